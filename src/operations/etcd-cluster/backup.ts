import { memberEndpoint } from '../../etcd-cluster/facts/members.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { fullName, podNames } from '../../etcd-cluster/render/names.ts';
import { isBootstrapping } from '../../etcd-cluster/state/bootstrap.ts';
import { objectFact } from '../../etcd-cluster/state/set.ts';
import { word } from '../../model/shell-word.ts';
import { type BackupNote, backupIdentity } from '../../vault/backup.ts';
import { realFileSystem } from '../../vault/files.ts';
import { makeIdentity } from '../../vault/identity.ts';
import { wantedRecipients } from '../../vault/recipients.ts';
import { saveOrRefuse } from '../backup/before-reset.ts';
import { nameBeforeUpgrade, verifiedBackup } from '../backup/before-upgrade.ts';
import { type Candidate, snapshotOfBest } from '../backup/best-member.ts';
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
    request.note(
      `made the age identity ${word(identityFile)}: keep a copy of it, without it the backup cannot be opened`,
    );
  const recipients = wantedRecipients(await backupIdentity(identityFile), []);
  const { name, status, revision, snapshot, partial } = await begin(context, signal);
  const note: BackupNote = {
    keelson: 'backup',
    version: 1,
    cluster: fullName(config),
    clusterUid: state.is === 'open' ? state.identity.clusterUid : '',
    etcdClusterId: status.clusterId,
    createdAt: at,
    member: name,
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

/** Runs {@link saveOrRefuse} for an etcd on Kubernetes. */
export function saveBeforeReset(
  context: EtcdClusterContext,
  view: EtcdClusterView,
  note: SetBackupRequest['note'],
  signal: AbortSignal,
): Promise<BackupReport | null> {
  const { config, configFolder: folder, clock, identityFile } = context;
  // Not every EtcdCluster has a vault. Each has a Service, which a reset removes only after the volumes.
  const service = objectFact(view, `Service ${config.metadata.name}`)?.live;
  return saveOrRefuse(
    {
      name: fullName(config),
      uid: service?.metadata.uid,
      folder,
      identityFile,
      now: clock.now(),
      isHalfMade: isBootstrapping(view),
      older: 'Check that you have an older backup, if you need the data.',
      backUp: (out) => backUpEtcdCluster(context, { out, force: true, note }, signal),
    },
    signal,
  );
}

async function begin({ config, etcd }: EtcdClusterContext, signal: AbortSignal) {
  let why = 'no member of etcd answers';
  const asked = podNames(config).map(async (name): Promise<Candidate[]> => {
    const endpoint = memberEndpoint(config, name);
    const status = await etcd.status(endpoint, signal);
    if (status.is === 'ok') return [{ name, endpoint, status: status.value }];
    why = `${name}: ${status.message}`;
    return [];
  });
  const members = (await Promise.all(asked)).flat();
  return snapshotOfBest(etcd, members, why, signal);
}
