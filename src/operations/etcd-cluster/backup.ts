import { memberEndpoint } from '../../etcd-cluster/facts/members.ts';
import { fullName, podNames } from '../../etcd-cluster/render/names.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { EtcdSnapshot, MemberStatus } from '../../ports/etcd-admin.ts';
import { type BackupNote, backupIdentity } from '../../vault/backup.ts';
import { realFileSystem } from '../../vault/files.ts';
import { makeIdentity } from '../../vault/identity.ts';
import { wantedRecipients } from '../../vault/recipients.ts';
import { nameBeforeUpgrade, verifiedBackup } from '../backup/before-upgrade.ts';
import { laterLog } from '../backup/compare-raft-log.ts';
import { type BackupReport, type BackupRequest, placeFor, writeBackup } from '../backup/create.ts';
import type { EtcdClusterContext } from './open.ts';

export interface SetBackupRequest extends Omit<BackupRequest, 'configuration'> {
  note: (text: string) => void;
}

/** Saves all data of an etcd on Kubernetes to an encrypted file. */
export async function backUpEtcdCluster(
  context: EtcdClusterContext,
  request: SetBackupRequest,
  signal: AbortSignal,
): Promise<BackupReport> {
  const { config, text, clock, vault, identityFile } = context;
  const at = clock.now().toISOString();
  const named = await placeFor(request, fullName(config), at);
  const state = await vault.read();
  // With certificates from cert-manager, etcd needs no vault, so there may be no age identity yet.
  const made = state.is === 'absent' && (await makeIdentity(realFileSystem, identityFile, clock)).made;
  if (made)
    request.note(`made the age identity ${identityFile}: keep a copy of it, without it the backup cannot be opened`);
  const recipients = wantedRecipients(await backupIdentity(identityFile), []);
  const { pod, status, revision, snapshot, partial } = await begin(context, signal);
  const note: BackupNote = {
    keelson: 'backup',
    version: 1,
    cluster: fullName(config),
    clusterUid: state.is === 'open' ? state.identity.clusterUid : '',
    etcdClusterId: status.clusterId,
    createdAt: at,
    member: pod,
    etcdVersion: status.version,
    kubernetesVersion: '',
    revision,
  };
  const parts = { note, snapshot, recipients, configuration: text, onProgress: request.onProgress };
  return { ...(await writeBackup(named, parts, signal)), ...(partial ? { partial } : {}) };
}

/** Saves the data to the working directory before etcd's minor version changes, and verifies the file. */
export function saveBeforeUpgrade(
  context: EtcdClusterContext,
  note: SetBackupRequest['note'],
  signal: AbortSignal,
): Promise<BackupReport> {
  const { config, clock, identityFile } = context;
  const out = nameBeforeUpgrade(fullName(config), config.spec.version, clock.now());
  return verifiedBackup(backUpEtcdCluster(context, { out, force: false, note }, signal), identityFile);
}

interface Member {
  pod: string;
  status: MemberStatus;
}

interface Begun extends Member {
  revision: string;
  snapshot: EtcdSnapshot;
  /** Whether the data comes from a member without a quorum. */
  partial: boolean;
}

/**
 * Starts a snapshot on the first member that can deliver one. The leader is tried last, because it has the most load. Without a quorum, the member with the
 * most recent Raft log is tried first.
 */
async function begin({ config, etcd }: EtcdClusterContext, signal: AbortSignal): Promise<Begun> {
  let why = 'no member of etcd answers';
  const asked = podNames(config).map(async (pod): Promise<Member[]> => {
    const status = await etcd.status(memberEndpoint(config, pod), signal);
    if (status.is === 'ok') return status.value.isLearner ? [] : [{ pod, status: status.value }];
    why = `${pod}: ${status.message}`;
    return [];
  });
  const members = (await Promise.all(asked)).flat();
  const leads = ({ status }: Member): number => Number(status.leaderId === status.memberId);
  const orders = [
    members.toSorted((a, b) => leads(a) - leads(b)),
    members.toSorted((a, b) => laterLog(a.status, b.status)),
  ];
  for (const [n, order] of orders.entries())
    for (const member of order) {
      const endpoint = memberEndpoint(config, member.pod);
      const partial = n > 0;
      const read = await etcd.get(endpoint, 'keelson', signal, { linearizable: !partial });
      const snapshot = read.is === 'ok' ? await etcd.snapshot(endpoint, signal) : read;
      if (read.is === 'ok' && snapshot.is === 'ok')
        return { ...member, revision: read.value.revision, snapshot: snapshot.value, partial };
      why = `${member.pod}: ${snapshot.is === 'failed' ? snapshot.message : ''}`;
    }
  throw new KeelsonError('backup.member', why);
}
