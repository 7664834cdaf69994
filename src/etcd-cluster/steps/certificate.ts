import { goDurationSeconds } from '../../config/fields/duration.ts';
import { etcdCa } from '../../desired/certificates.ts';
import { KeelsonError } from '../../model/errors.ts';
import { refusal } from '../../model/finding.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { CertificatePair } from '../../ports/issuer.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { makeVault } from '../../steps/lib/make-vault.ts';
import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { type SetLeaf, secretObject } from '../render/certificates.ts';
import { formOfPod, KEELSON } from '../render/tls-form.ts';
import { leafProblem, ownLeaves, replacedLeaves } from '../state/certificates.ts';
import { etcdClusterFacts, keyOf } from '../state/set.ts';
import { applyObject, removeObject } from './writes.ts';

/** Issues a certificate with the vault's CA, and writes it to its Secret. etcd reads the certificate at its next handshake, so nothing is restarted. */
export const setCertificate = defineStep<{ certificate: string }, { certificate: string }, EtcdClusterView>({
  kind: 'set-certificate',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  parse: textParams('certificate'),
  title: ({ certificate }) => `issue certificate ${certificate}`,
  reads: () => ['kube'],
  judge: (params, view): StepVerdict => {
    const leaf = leafIn(view, params);
    const { secrets, ca } = etcdClusterFacts(view);
    const { secret } = leaf;
    const known = secrets.get(secret);
    if (known === null)
      return {
        is: 'blocked',
        finding: refusal('kube.refused', `Secret ${secret} cannot be read, so keelson cannot check its certificate`),
      };
    if (known?.isOurs === false)
      return {
        is: 'blocked',
        finding: refusal('set.foreign', `Secret ${secret} exists, but does not have the labels of this etcd`),
      };
    const why = leafProblem(view, leaf);
    if (why === null) return { is: 'satisfied' };
    if (isOfOthers(view, leaf))
      return {
        is: 'blocked',
        finding: refusal(
          'vault.conflict',
          `this vault’s CA would issue certificate ${leaf.name}, but the members trust a different CA`,
        ),
      };
    if (known !== undefined && ca === null && !isFirstUse(view))
      return {
        is: 'blocked',
        finding: refusal(
          'vault.absent',
          `certificate ${leaf.name} must be issued, because ${why}, but no vault here has its CA`,
        ),
      };
    return { is: 'needed', changes: [{ summary: `issue certificate ${leaf.name}: ${why}` }] };
  },
  apply: async (params, ctx, view, on) => {
    const { config } = view.desired;
    const leaf = leafIn(view, params);
    const ca = await authority(ctx, view);
    const { certificate, key } = await ctx.pki.issue(
      {
        commonName: config.metadata.name,
        ekus: ['serverAuth', 'clientAuth'],
        dns: leaf.dnsNames,
        ips: leaf.ipAddresses ?? [],
        algorithm: 'ecdsa-p256',
        validitySeconds: goDurationSeconds(config.spec.tls.validity),
      },
      ca,
    );
    // The Certificate object is removed first. Otherwise cert-manager would overwrite the Secret with its own certificate.
    const managed = etcdClusterFacts(view).others.find((one) => keyOf(one) === `Certificate ${leaf.name}`);
    if (managed !== undefined) await removeObject(ctx, on, managed);
    const data = { 'ca.crt': base64(ca.certificate), 'tls.crt': base64(certificate), 'tls.key': key.base64() };
    await applyObject(ctx, on, { ...secretObject(config, leaf.secret), type: 'kubernetes.io/tls', data });
  },
});

function leafIn(view: EtcdClusterView, { certificate }: { certificate: string }): SetLeaf {
  const leaf = ownLeaves(view).find(({ name }) => name === certificate);
  if (leaf === undefined) throw new KeelsonError('internal', `keelson issues no certificate ${certificate}`);
  return leaf;
}

/**
 * Whether the running members would reject a certificate from the vault's CA, because they trust a different CA. False during a change of issuer or a CA
 * rotation, because members then trust both the old and the new CA.
 */
function isOfOthers(view: EtcdClusterView, { name, secret }: SetLeaf): boolean {
  const { pods, secrets, ca, rotation } = etcdClusterFacts(view);
  if (replacedLeaves(view).some((leaf) => leaf.name === name)) return false;
  const known = publicKeySha256(secrets.get(secret)?.ca ?? '');
  const isChange = view.desired.tls.issuers.length > 1 || known === publicKeySha256(rotation?.other ?? '');
  return pods.length > 0 && !isChange && known !== null && ca !== null && known !== publicKeySha256(ca);
}

/**
 * Whether the members are starting to switch from another issuer to keelson's CA. Normally, a certificate Secret without a CA in the vault means that the right
 * vault is missing. At the start of a switch, however, such a Secret is only left over from an earlier switch.
 */
function isFirstUse(view: EtcdClusterView): boolean {
  const { pods } = etcdClusterFacts(view);
  const isUnknown = pods.length > 0 && pods.every((pod) => !formOfPod(pod).issuers.includes(KEELSON));
  return view.desired.tls.issuers[1] === KEELSON && isUnknown;
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** Returns the vault's CA. Creates the vault and the CA if they do not exist yet. */
async function authority(ctx: StepContext, { desired: { config } }: EtcdClusterView): Promise<CertificatePair> {
  const { vault, pki } = ctx;
  const before = await vault.read();
  if (before.is === 'sealed') throw new KeelsonError(before.code, before.because);
  if (before.is === 'absent') await makeVault(ctx, config.metadata.name);
  else if (before.hasCaKey) return vault.etcdCa();
  else if (before.caCertificate !== undefined)
    throw new KeelsonError('vault.ca-key-missing', 'the vault has the certificate of the CA, but not its key');
  const validitySeconds = goDurationSeconds(config.spec.tls.caValidity);
  await vault.storeEtcdCa(
    await pki.createCa({ commonName: etcdCa.commonName, algorithm: 'ecdsa-p256', validitySeconds }),
  );
  return vault.etcdCa();
}
