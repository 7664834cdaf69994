import { stat } from 'node:fs/promises';
import { memberHosts } from '../../config/members.ts';
import {
  accessPath,
  BACKUP_SSH_KEY_BEFORE,
  type BackupConfig,
  type BackupTarget,
  backupTargets,
  TARGET_HOST_KEYS,
} from '../../desired/backup.ts';
import { paths } from '../../desired/paths.ts';
import { fullName } from '../../etcd-cluster/render/names.ts';
import { KNOWN_HOSTS, runBackupJob } from '../../host/backup-job.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import type { Clock } from '../../ports/clock.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { Vault } from '../../ports/vault.ts';
import { backupSettings } from '../../render/backup-files.ts';
import { BACKUP_JOB } from '../../render/backup-job.ts';
import { journalFolder } from '../etcd-cluster/folder.ts';
import { readEtcdCluster } from '../etcd-cluster/read.ts';
import { openSetVault } from '../etcd-cluster/vault.ts';
import { type Context, locate, type OpenOptions, openContext } from '../open/context.ts';
import { identityFileOf } from '../open/identity-file.ts';
import { systemClock } from '../open/local.ts';
import { openVault } from '../open/ports.ts';
import { locateNewest } from '../vault/with-vault.ts';
import { placeOnMachine } from './on-machines.ts';
import { type AskJob, type BackupPlace, byAnyWay, placesOfTargets } from './places.ts';

/** The targets of a cluster's backups, and the identity that decrypts the backups. */
export interface LocatedBackups {
  /** The prefix of the backups' names. */
  cluster: string;
  config: BackupConfig;
  /** The machines with an etcd member. An EtcdCluster has none. */
  members: readonly HostId[];
  identityFile: string;
  vault: () => Vault;
  /** The directory with the vaults that resets of an EtcdCluster have retired. A cluster of machines restores no backup of those. */
  retiredIn?: string;
}

/** Reads the configuration of a cluster of machines, or of an etcd on Kubernetes. `find` decides whether the vault is fetched first. */
export async function locateBackups(options: OpenOptions, find = locate): Promise<LocatedBackups> {
  const set = await readEtcdCluster(options);
  if (set === null) {
    const located = await find(options);
    const { config, identityFile } = located;
    const members = memberHosts(config).map(({ name }) => hostId(name));
    return { cluster: config.metadata.name, config, members, identityFile, vault: () => openVault(located) };
  }
  const place = { ...options, config: set };
  return {
    cluster: fullName(set),
    config: set,
    members: [],
    identityFile: identityFileOf(options),
    vault: () => openSetVault(place),
    retiredIn: journalFolder(place),
  };
}

export function targetsOf({ cluster, config }: LocatedBackups): readonly BackupTarget[] {
  if (config.spec.backup !== undefined) return backupTargets(config);
  throw new KeelsonError('usage', `the configuration of ${cluster} has no spec.backup`, {
    action:
      'To restore a file, name it: keelson restore FILE. To make a backup now: keelson backup create. For backups on a schedule add spec.backup.',
  });
}

export interface OpenTargets extends LocatedBackups, AsyncDisposable {
  clusterUid: string;
  /** The targets, and then the machines of etcd. */
  places: readonly BackupPlace[];
  clock: Clock;
}

/** Opens all places that have backups. `context` is the cluster, if the caller has opened it already. */
export async function openTargets(options: OpenOptions, context?: Pick<Context, 'ports'>): Promise<OpenTargets> {
  const located = await locateBackups(options, context === undefined ? locateNewest : locate);
  const targets = targetsOf(located);
  const vault = located.vault();
  const state = await vault.read();
  const clusterUid = state.is === 'open' ? state.identity.clusterUid : '';
  const direct = placesOfTargets(targets, await localJob(located, vault, clusterUid));
  const { hosts, clock, close } = await openMembers(located, options, context);
  const mounted = (folder: string) => hosts.map((host) => placeOnMachine(host, folder, 'mounted'));
  const places = [
    ...direct.map((place) => (place.kind === 'folder' ? byAnyWay(place, mounted(place.label)) : place)),
    ...hosts.map((host) => placeOnMachine(host, paths.keptBackups, 'own')),
  ];
  return { ...located, clusterUid, places, clock, [Symbol.asyncDispose]: close };
}

/** If the machines cannot be opened, for example without an SSH key, each of them gives that error. The targets can be read all the same. */
async function openMembers(
  { members }: LocatedBackups,
  options: OpenOptions,
  context: Pick<Context, 'ports'> | undefined,
): Promise<{ hosts: readonly ReadHost[]; clock: Clock; close: () => Promise<void> }> {
  const none = { hosts: [], clock: systemClock, close: async () => {} };
  const of = ({ ports }: Pick<Context, 'ports'>) => ({
    hosts: members.flatMap((id) => ports.machines.get(id)?.read ?? []),
    clock: ports.clock,
  });
  if (members.length === 0) return none;
  if (context !== undefined) return { ...none, ...of(context) };
  try {
    const own = await openContext({ ...options, software: 'unread', lenient: true, offline: true, cached: true });
    return { ...of(own), close: async () => own[Symbol.asyncDispose]() };
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    return { ...none, hosts: members.map((id) => ({ id, runAll: () => Promise.reject(error) })) };
  }
}

async function localJob(located: LocatedBackups, vault: Vault, clusterUid: string): Promise<AskJob> {
  const targets = backupTargets(located.config);
  const known = await vault.backupAccess();
  const settings = backupSettings({
    cluster: located.cluster,
    clusterUid,
    etcdClusterId: '',
    kubernetesVersion: '',
    member: '',
    socket: '',
    needs: [],
    keep: {},
    targets: targets.map(({ label, kind, words }) => [label, kind, ...words]),
    access: '',
  });
  const files = {
    [relative(paths.backupJob)]: BACKUP_JOB,
    [relative(paths.backupSettings)]: settings,
    ...accessFiles(targets, known),
  };
  let hostKeys = known.get(TARGET_HOST_KEYS) ?? new Secret('');
  return async (args, signal) => {
    const result = await runBackupJob({ ...files, [KNOWN_HOSTS]: hostKeys }, args, signal);
    if (result.hostKeys !== null) {
      ({ hostKeys } = result);
      // A failure to store the host keys is ignored, so that backups stay accessible when the vault is on a read-only disk.
      await vault.storeBackupAccess(TARGET_HOST_KEYS, hostKeys).catch(() => {});
    }
    return result;
  };
}

function accessFiles(
  targets: readonly BackupTarget[],
  known: ReadonlyMap<string, Secret>,
): Readonly<Record<string, Secret>> {
  const found = targets.flatMap((target, n) => {
    const content = target.access === null ? undefined : known.get(target.access);
    return content === undefined ? [] : [[relative(accessPath(target, n)), content] as const];
  });
  const before = known.get(BACKUP_SSH_KEY_BEFORE);
  const isSsh = targets.some(({ kind }) => kind === 'ssh');
  return {
    ...Object.fromEntries(found),
    ...(isSsh && before !== undefined ? { [relative(paths.backupSshKeyBefore)]: before } : {}),
  };
}

function relative(path: string): string {
  return path.slice(paths.backupFolder.length + 1);
}

export async function isHere(file: string): Promise<boolean> {
  return (await stat(file).catch(() => null)) !== null;
}
