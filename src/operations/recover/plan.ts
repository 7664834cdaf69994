import { etcdCa } from '../../desired/certificates.ts';
import { loginsOf, passwordName } from '../../desired/registries.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { VaultRemains } from '../../vault/recover.ts';
import { encryptionFilesOn } from './encryption.ts';
import type { Recovery } from './judge.ts';
import { commandFor, rotationFinding } from './key-rotation.ts';
import { firstEnd, type LentClient } from './lost-ca.ts';

/** Describes the vault that a recovery will write. It contains no secrets. */
export interface RecoveryPlan {
  cluster: string;
  clusterUid: string;
  /** The vault's directory. */
  folder: string;
  /** The reason for the recovery: what is missing or wrong in the current vault. */
  lost: string;
  etcdClusterId: string;
  kubernetesVersion: string;
  /** The machines that the new vault will contain. */
  hosts: readonly HostId[];
  /** The private keys, and where they come from: a machine, the old vault, the file that cluster.yaml names, or nowhere. */
  keys: readonly { name: string; path: string; from: HostId | 'vault' | 'cluster.yaml' | null }[];
  /** Warnings about what the user still has to do after the recovery. */
  findings: readonly Finding[];
  /** The command that finishes a rotation of Kubernetes' keys; absent when the new vault records none. */
  resume?: string;
}

export function planOf(
  view: View,
  folder: string,
  lost: string,
  recovery: Recovery,
  remains: VaultRemains,
  found: readonly Finding[],
): RecoveryPlan {
  const { identity, inventory, keys, rotation } = recovery;
  const held = remains.etcdCa === null ? null : remains.etcdCa === remains.own ? 'cluster.yaml' : 'vault';
  const encryption = encryptionFilesOn(view)
    .slice(0, 1)
    .map((file) => ({ name: 'encryption-key', ...file }));
  return {
    cluster: view.desired.cluster.name,
    clusterUid: identity.clusterUid,
    folder,
    lost,
    etcdClusterId: identity.etcd.clusterId ?? '',
    kubernetesVersion: inventory.kubernetesVersion,
    hosts: inventory.hosts.map(({ name }) => name),
    keys: [...keys, ...encryption].map(({ name, path, on }) => ({
      name,
      path,
      from: on ?? (name === 'etcd-ca' ? held : null),
    })),
    findings: [
      ...found,
      ...(rotation === null ? [] : [rotationFinding(rotation)]),
      ...(isCaLost(recovery, remains) ? [] : secondCa(view)),
      ...passwords(view, remains),
    ],
    ...(rotation === null ? {} : { resume: commandFor(rotation) }),
  };
}

/** Whether the private key of etcd's CA is lost: neither the old vault nor any machine has it. */
export function isCaLost({ keys }: Recovery, remains: VaultRemains): boolean {
  return remains.etcdCa === null && !keys.some(({ name, on }) => name === 'etcd-ca' && on !== null);
}

const LOST = 'no machine has the key of etcd’s CA';

/** Returns the finding that explains how a new CA replaces the lost one. */
export function caReplaced({ desired }: View, lent: LentClient | null): Finding {
  if (lent !== null)
    return finding(
      'recover.ca-replaced',
      'warning',
      `${LOST}: keelson creates a new CA, which must then be rolled out to the members`,
      {
        action: `After the recovery, run keelson rotate etcd-ca. The rotation must finish before ${lent.notAfter.slice(0, 16).replace('T', ' ')} UTC, when the first certificate from the old CA expires.`,
      },
    );
  const who = desired.controlPlanes.size === 0 ? 'members' : 'members and API servers';
  const message = `${LOST}, and the certificates that it signed can no longer be used. keelson creates a new CA, which must replace the old CA on all members in one pass, with downtime`;
  return finding('recover.ca-replaced', 'warning', message, {
    action: `After the vault is recovered, run keelson rotate etcd-ca. All ${who} restart, and etcd is down meanwhile; its data stays. Other clients of etcd then need new files: keelson certificates client.`,
  });
}

/** Returns the finding for a lost CA that cluster.yaml names. keelson does not replace the user's CA with a generated one. */
export function ownCaLost(view: View): Finding {
  const first = firstEnd(view);
  const until = first === undefined ? '' : `, and the first one expires on ${first.slice(0, 10)}`;
  const message = `${LOST}: keelson cannot renew etcd’s certificates${until}`;
  const action =
    'Put the CA’s private key at the path that spec.pki.ca names, or remove spec.pki.ca so that keelson makes a new CA. Then run keelson vault recover again.';
  return finding('vault.ca-key-missing', 'warning', message, { action });
}

/**
 * Warns that a rotation of etcd's CA was in progress, and that the new vault cannot finish it. etcd members go on trusting both CAs: they read the CA file only
 * at startup, and `apply` does not restart them.
 */
function secondCa({ desired, facts }: View): readonly Finding[] {
  const hasTwo = desired.members.some(({ host }) => {
    const files = factIfKnown(facts, host, 'files');
    return files !== undefined && certificatesIn(files.text.get(etcdCa.certPath) ?? '').length > 1;
  });
  const message =
    'a rotation of etcd’s CA was in progress, and the new vault cannot finish it: the members trust both the old and the new CA until they restart';
  const action =
    'After the vault is recovered, run keelson apply. Then run keelson rotate etcd-ca, with --stolen if a key was stolen.';
  return hasTwo ? [finding('recover.rotation', 'warning', message, { action })] : [];
}

function passwords({ desired }: View, { backupAccess }: VaultRemains): readonly Finding[] {
  const missing = loginsOf(desired.config.spec).filter(({ host }) => !backupAccess.has(passwordName(host)));
  if (missing.length === 0) return [];
  const message = `the new vault has no password for ${missing.map(({ host }) => host).join(', ')}`;
  return [finding('recover.password', 'warning', message)];
}
