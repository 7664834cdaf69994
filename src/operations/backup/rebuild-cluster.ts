import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import { rebuildRefusals } from '../../plan/refusals/etcd/rebuild.ts';
import { newerVersion } from '../../plan/refusals/vault/newer-version.ts';
import { backupWarnings } from '../../plan/workflows/restore.ts';
import type { InventoryHost, Seed, VaultState } from '../../ports/vault.ts';
import { wasCleared } from '../../state/control-plane/control-plane.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { givenUpBy, tokenInstead } from '../../state/etcd/replaced-cluster-id.ts';
import { factIfKnown } from '../../state/fact.ts';
import { encryptionForRebuild, stolenAfter } from '../../state/keys/backup-keys.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { revisionBump } from '../../steps/etcd/bring-data.ts';
import { type MadePlan, makePlan, refused } from '../run/run.ts';
import type { BackupContext } from './create.ts';
import type { PlannedRestore } from './restore.ts';

/** A plan that bootstraps a lost cluster again, on machines without any of its data. */
export interface Rebirth {
  plan: MadePlan;
  seed: Seed;
  /** The machines that the cluster had. Some of them may still exist. */
  former: readonly InventoryHost[];
  warnings: readonly Finding[];
  /** Records in the vault that the cluster is rebuilt from a backup. After that `apply` creates the cluster. */
  begin: () => Promise<void>;
}

/**
 * Whether the cluster is completely lost, so that a restore must rebuild it. This is true if every etcd machine answers, and either has no record of the
 * cluster or was cleared, as by a manual `kubeadm reset`.
 */
export function isGone(view: View): boolean {
  return view.desired.members.every(({ host }) => {
    const record = factIfKnown(view.facts, host, 'record');
    // An etcd member that still has its data belongs to the cluster, even if its host record is lost.
    if (isKnownMachine(view, host) && holdsData(view, host)) return false;
    return record !== undefined && (record.is === 'absent' || wasCleared(view, host));
  });
}

/**
 * Plans to rebuild the cluster from a backup. Used when `planRestore` has found no machine that still belongs to the cluster. Nothing changes until `begin` of
 * the result is called.
 */
export async function planRebirth(
  { subject, ports }: Pick<BackupContext, 'subject' | 'ports'>,
  { view, intent }: Pick<PlannedRestore, 'view' | 'intent'>,
  signal: AbortSignal,
): Promise<Rebirth> {
  const old = newerVersion(view, intent);
  const refusals = old.length > 0 ? old : rebuildRefusals.flatMap((refusal) => refusal(view, intent));
  if (refusals.length > 0) throw refused(refusals);
  const { backup } = intent;
  const path = backup.file;
  const vault = await ports.vault.read();
  const name = subject.config.metadata.name;
  if (vault.is !== 'open')
    throw new KeelsonError(
      'vault.absent',
      'a restore needs the keys in the vault, but the vault is missing or cannot be decrypted',
      {
        action:
          'Check that you are in the right directory, and give your age identity with --identity FILE. If the vault is lost, restore its directory from a backup.',
      },
    );
  const { sha256, bytes: sizeBytes, createdAt, revision, etcdVersion } = backup;
  const bump = revisionBump(Number(revision), ports.clock.now());
  const seed = { file: path, sha256, sizeBytes, createdAt, revision, etcdVersion, bump };
  const former = vault.identity.etcd.clusterId ?? givenUpBy(vault.identity.clusterToken);
  const token = tokenInstead(`${name}-${ports.random.hex(8)}`, former);
  const off = encryptionForRebuild(view, backup);
  const state = off === null ? vault : { ...vault, encryption: { ...off, sha256: '' } };
  const plan = await makePlan(subject, withVault(ports, reborn(state, seed, token)), { kind: 'apply' }, signal);
  const hosts = vault.inventory?.hosts ?? [];
  const staying = hosts.filter(
    ({ name: host }) => view.desired.machines.some(({ id }) => id === host) && isKnownMachine(view, host),
  );
  const begin = async (): Promise<void> => {
    const stolen = stolenAfter(view, backup);
    if (stolen.length > 0) await ports.vault.recordTheft({ at: ports.clock.now().toISOString(), keys: stolen });
    if (off !== null) await ports.vault.storeEncryption(off, new Map());
    await ports.vault.beginAnew(seed, token);
    // Records the machines that still have files of the cluster. The user may delete one of them from cluster.yaml before `apply` finishes. With this record,
    // keelson still knows that machine and removes it properly.
    if (staying.length > 0) await ports.vault.saveJoining(staying);
  };
  return { plan, seed, former: hosts, warnings: backupWarnings(view, intent), begin };
}

type OpenVault = Extract<VaultState, { is: 'open' }>;

/** Returns the vault state for the rebuilt cluster, with a new token and without the old inventory. {@link Rebirth.begin} writes it later. */
function reborn(
  { inventory: _inventory, joining: _joining, told: _told, ...vault }: OpenVault,
  seed: Seed,
  clusterToken: string,
): OpenVault {
  return { ...vault, identity: { ...vault.identity, clusterToken, etcd: { phase: 'new' }, seed } };
}

function withVault(ports: Ports, state: VaultState): Ports {
  return { ...ports, vault: { ...ports.vault, read: async () => state } };
}
