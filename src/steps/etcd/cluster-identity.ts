import { recordedEdition } from '../../config/defaults.ts';
import { goDurationSeconds } from '../../config/fields/duration.ts';
import { etcdCa } from '../../desired/certificates.ts';
import { leavesOfAll } from '../../desired/desire.ts';
import type { Desired } from '../../desired/types.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { isBootstrapped, type VaultState } from '../../ports/vault.ts';
import { makeVault } from '../lib/make-vault.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { recordJoining } from '../vault/joining.ts';

/** Creates the cluster's identity, and the CA that its members trust. Both are stored only in the vault. */
export const clusterIdentity = defineStep({
  kind: 'cluster-identity',
  risk: 'safe',
  title: () => 'create the cluster’s identity and the etcd CA in the vault',
  reads: () => ['vault'],
  judge: (_params, { facts, desired }) => {
    if (facts.vault.is === 'unknown') throw new Error('the vault is not known');
    const { value: vault, at } = facts.vault;
    if (vault.is === 'sealed') {
      return {
        is: 'blocked',
        finding: {
          code: vault.code,
          severity: 'error',
          message: vault.because,
          action: vault.action ?? 'Put the age identity back, or name it with --identity.',
        },
      };
    }
    const changed = isToChange(vault, desired);
    // After the bootstrap, etcd's members trust only their existing CA. So keelson must not create a new CA, even if the vault has lost both the certificate
    // and the key of the existing one.
    const isTrusted =
      vault.is === 'open' && (vault.caCertificate !== undefined || isBootstrapped(vault.identity.etcd.phase));
    if (isTrusted && !vault.hasCaKey && !changed) {
      return {
        is: 'blocked',
        finding: {
          code: 'vault.ca-key-missing',
          severity: 'error',
          message: 'the vault does not have the key of etcd’s CA, so no certificate can be issued',
          action: 'Restore etcd-ca.key.age from the vault’s backup.',
        },
      };
    }
    const changes: Change[] = [];
    if (vault.is === 'absent')
      changes.push({
        summary: `create the vault of cluster ${desired.cluster.name}, with a unique etcd cluster token`,
      });
    if (vault.is === 'absent' || !vault.hasCaKey || changed) {
      const { algorithm, caValidity, ca } = desired.config.spec.pki;
      const summary =
        ca === undefined
          ? `create CA etcd-ca (${algorithm}, valid for ${caValidity}), its key sealed`
          : `seal the CA that the configuration names${endOf(desired, at)}`;
      changes.push({ summary: changed ? `${summary}, in place of the one before` : summary });
    }
    return changes.length === 0 ? { is: 'satisfied' } : { is: 'needed', changes };
  },
  apply: async (_params, ctx, view) => {
    const { desired, facts } = view;
    const { pki } = desired.config.spec;
    const before = facts.vault.is === 'known' ? facts.vault.value : ({ is: 'absent' } as const);
    const changed = isToChange(before, desired);
    // The user's own CA is checked first: if etcd would reject it, keelson creates nothing, not even a vault.
    const own =
      pki.ca === undefined || (before.is === 'open' && before.hasCaKey && !changed)
        ? null
        : await ctx.pki.loadCa(pki.ca, leavesOfAll(desired.hosts));
    if (before.is === 'absent') {
      await makeVault(ctx, desired.cluster.name, recordedEdition(desired.config));
      await recordJoining(ctx.vault, view);
    }
    const state = await ctx.vault.read();
    if (state.is === 'open' && state.hasCaKey && !changed) return;
    const ca =
      own ??
      (await ctx.pki.createCa({
        commonName: etcdCa.commonName,
        algorithm: pki.algorithm,
        validitySeconds: goDurationSeconds(pki.caValidity),
      }));
    await ctx.vault.storeEtcdCa(ca);
  },
});

/** Returns a note about the expiry of the user's CA, if that expiry shortens the validity of leaf certificates. */
function endOf({ config, configuredCa }: Desired, now: string): string {
  const end = configuredCa === null ? undefined : tryParseCertificate(configuredCa)?.notAfter;
  const wanted = Date.parse(now) + goDurationSeconds(config.spec.pki.leafValidity) * 1000;
  return end === undefined || wanted <= Date.parse(end)
    ? ''
    : `; it expires on ${end.slice(0, 10)}, and leaf certificates expire with it`;
}

/** Whether the vault has a different CA than the one that the configuration wants. This is possible only before the bootstrap of etcd. */
function isToChange(vault: VaultState, { caCertificate }: Desired): boolean {
  return vault.is === 'open' && vault.caCertificate !== undefined && vault.caCertificate !== caCertificate;
}

/**
 * Records in the vault that the bootstrap of etcd begins. From then on, keelson must assume that etcd members may be running. It refuses a machine with etcd
 * data, unless the data belongs to this cluster.
 */
export const bootstrapBegins = defineStep({
  kind: 'founding-begins',
  risk: 'safe',
  title: () => 'record in the vault that the bootstrap of etcd begins',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    desired.cluster.phase === 'new'
      ? { is: 'needed', changes: [{ summary: 'bootstrap: not started -> in progress' }] }
      : { is: 'satisfied' },
  apply: (_params, ctx) => ctx.vault.updateEtcd({ phase: 'founding' }),
});
