import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { CERTIFICATE_MODE, etcdCa, KEY_MODE } from '../../../desired/certificates.ts';
import { type ClusterKeyFile, clusterKeyFiles } from '../../../desired/cluster-keys.ts';
import { hasNewChain } from '../../../desired/company-ca.ts';
import { serviceAccountAlgorithm, signerOf } from '../../../desired/key-rotation.ts';
import type { FilesFact, View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { publicKeySha256 } from '../../../model/x509.ts';
import { factOf } from '../../../state/fact.ts';
import { keepsOneCa, readersOfChangedKeys, rotationFiles } from '../../../state/keys/key-files.ts';
import { attributeChanges, fileChanges, pemChanges, verdictFor, writing } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { companyCaChange, storeChain, takeCa } from './company-ca.ts';
import { prepareRestart } from './control-plane-component.ts';

/** Creates the keys that all control planes share. kubeadm uses existing keys, so a repeated init keeps the same CA. */
export const clusterKeys = defineStep({
  kind: 'cluster-keys',
  risk: 'safe',
  title: () => 'create the Kubernetes CAs and the service account key in the vault',
  reads: () => ['vault'],
  judge: (_params, { desired }) => {
    const { algorithm, caValidity } = desired.config.spec.pki;
    const chain = hasNewChain(desired) ? [{ summary: 'store the Kubernetes CA’s chain to the company’s root' }] : [];
    return verdictFor(
      clusterKeyFiles
        .filter(({ name }) => !desired.clusterKeys.has(name))
        .map(({ name, commonName }) => ({
          summary:
            commonName === null
              ? `create the key pair ${name} (${serviceAccountAlgorithm(desired)}), its private half sealed`
              : (companyCaChange(desired, name) ??
                `create CA ${commonName} (${algorithm}, valid for ${caValidity}), its key sealed`),
        }))
        .concat(chain),
    );
  },
  apply: async (_params, ctx, { desired }) => {
    const { algorithm, caValidity } = desired.config.spec.pki;
    if (hasNewChain(desired)) await storeChain(ctx, desired, (await ctx.vault.clusterKey('kubernetes-ca')).key);
    for (const { name, commonName } of clusterKeyFiles) {
      if (desired.clusterKeys.has(name)) continue;
      if (commonName === null) {
        await ctx.vault.storeClusterKey(name, await ctx.pki.createKeyPair(serviceAccountAlgorithm(desired)));
        continue;
      }
      const own = await takeCa(ctx, desired, name);
      if (own !== null) {
        await ctx.vault.storeClusterKey(name, own);
        continue;
      }
      const ca = await ctx.pki.createCa({ commonName, algorithm, validitySeconds: goDurationSeconds(caValidity) });
      await ctx.vault.storeClusterKey(name, { public: ca.certificate, key: ca.key });
    }
  },
});

/**
 * Writes the shared keys to a control plane before kubeadm runs on it. The first control plane always gets the keys from this step. Other control planes skip
 * it if they download the keys from the cluster. With a stacked etcd, the shared keys include the etcd CA. Keys that kubeadm has already written are identical,
 * and are left unchanged.
 */
export const controlPlaneKeys = defineStep({
  kind: 'control-plane-keys',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `place the control plane’s shared keys on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    return verdictFor([
      ...rotationFiles(view, on).flatMap((file) =>
        fileChanges(files, file).map(({ summary }) => writing(file.path, summary)),
      ),
      ...keysOn(view, on).flatMap((pair) => pairChanges(files, pair)),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    for (const component of readersOfChangedKeys(view, on)) await prepareRestart(ctx, view, on, component);
    const put: FileSpec[] = [...rotationFiles(view, on)];
    for (const pair of keysOn(view, on)) {
      const { public: half, key } =
        pair.name === 'etcd-ca' ? await etcdPair(ctx.vault) : await ctx.vault.clusterKey(pair.name);
      const isKept = pair.name === 'kubernetes-ca' && keepsOneCa(view, on);
      put.push({ path: pair.public, content: isKept ? (pair.half ?? half) : half, mode: CERTIFICATE_MODE });
      put.push({ path: pair.key, content: key, mode: KEY_MODE });
    }
    await placeFiles(ctx, view, on, put);
  },
});

type PlacedKey = Pick<ClusterKeyFile, 'public' | 'key'> & {
  name: ClusterKeyFile['name'] | 'etcd-ca';
  /** The certificate or public key in PEM; null until the vault has it. */
  half: string | null;
};

/** Returns the keys that control planes share, with the paths where kubeadm expects them. */
export function sharedKeys({ desired }: View): readonly PlacedKey[] {
  const shared = clusterKeyFiles.map(({ name, public: path, key }) => ({
    name,
    public: path,
    key,
    half: desired.clusterKeys.get(name) ?? null,
  }));
  if (desired.config.spec.etcd.topology !== 'stacked') return shared;
  return [...shared, { name: 'etcd-ca', public: etcdCa.certPath, key: etcdCa.keyPath, half: desired.caCertificate }];
}

function keysOn(view: View, on: HostId): readonly PlacedKey[] {
  const half = signerOf(view.desired, 'kubernetes-ca');
  return sharedKeys(view).map((pair) =>
    pair.name === 'kubernetes-ca' && keepsOneCa(view, on) ? { ...pair, half } : pair,
  );
}

async function etcdPair(vault: { etcdCa: () => Promise<{ certificate: string; key: FileSpec['content'] }> }) {
  const { certificate, key } = await vault.etcdCa();
  return { public: certificate, key };
}

function pairChanges(files: FilesFact, { public: path, key, half }: PlacedKey): Change[] {
  const shown = pemChanges(files, path, half, CERTIFICATE_MODE);
  const fact = files.at.get(key);
  if (fact === undefined || fact.is === 'absent') return [...shown, writing(key, `create ${key} (${KEY_MODE})`)];
  const sha256 = half === null ? null : publicKeySha256(half);
  const other = sha256 === null || files.publicKeys.get(key) !== sha256;
  return [
    ...shown,
    ...(other ? [{ summary: `change ${key}: it does not belong to ${path}` }] : []),
    ...attributeChanges(files, key, KEY_MODE),
  ];
}
