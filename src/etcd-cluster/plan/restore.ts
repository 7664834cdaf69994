import { type Finding, finding, refusal } from '../../model/finding.ts';
import type { Digest } from '../../model/ids.ts';
import { pathWord } from '../../model/shell-word.ts';
import type { BackupToRestore, PlanResult } from '../../plan/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { fullName } from '../render/names.ts';
import { etcdClusterFacts, statefulSetIn } from '../state/set.ts';
import { doubtAboutSettings } from '../state/settings.ts';
import { membersToRestore, setRestored } from '../steps/restored.ts';
import { sealed } from './candidates.ts';
import { foreign, unread } from './refusals.ts';

export interface SetRestore {
  backup: BackupToRestore;
  /** The time at which the restore was requested. It distinguishes this restore from an interrupted one. */
  at: string;
  /**
   * `folder` is where `keelson reset` would have archived the vault of the backup's cluster: `retired-UID`. If that directory exists (`isThere`), this etcd
   * counts as the successor of the backup's cluster, and may restore its backups.
   */
  retired?: { folder: string; isThere: boolean };
}

/** Plans a restore of a verified backup to all members. */
export function planSetRestore(view: EtcdClusterView, config: Digest, now: string, restore: SetRestore): PlanResult {
  const { backup, at } = restore;
  const refusals = [...unread(view), ...foreign(view)];
  if (refusals.length === 0)
    refusals.push(...otherCluster(view, restore), ...unfit(view, backup), ...mayNotStart(view));
  if (refusals.length > 0) return { ok: false, refusals, warnings: [] };
  const { file, bytes, createdAt, revision } = backup;
  const params = { file, bytes: String(bytes), createdAt, revision, token: at };
  const intent = { kind: 'restore', backup, destroyed: [] } as const;
  const candidates = [{ step: setRestored, params, why: 'all members are created again together' }];
  const warnings = [
    finding('restore.loses', 'warning', `the restore discards everything that was written since ${createdAt}`),
  ];
  return { ...sealed(view, candidates, intent, config, now), warnings };
}

/** Refuses the backup of another cluster. Two Kubernetes clusters can have an etcd with the same name, and store backups in the same place. */
function otherCluster(view: EtcdClusterView, { backup, retired }: SetRestore): readonly Finding[] {
  const { file, cluster, clusterUid } = backup;
  const own = fullName(view.desired.config);
  if (cluster !== own) return [refusal('restore.other-cluster', `${file} is a backup of ${cluster}, not of ${own}`)];
  const vault = etcdClusterFacts(view).backup?.vault;
  // A backup that was made without a vault has no cluster uid, so keelson cannot tell whose it is, and accepts it.
  if (vault?.is !== 'open' || clusterUid === '' || clusterUid === vault.identity.clusterUid) return [];
  if (retired?.isThere === true) return [];
  const message = `${file} is a backup of another etcd named ${cluster}: its UID is ${clusterUid}, but this vault has ${vault.identity.clusterUid}`;
  const action = `Use a backup of this etcd. If this etcd replaces the one in the backup, create an empty directory, which keelson takes as your confirmation. Then run the same command again. To create the directory, run mkdir ${pathWord(retired?.folder ?? `retired-${clusterUid}`)}`;
  return [finding('restore.other-cluster', 'error', message, { action })];
}

function unfit(view: EtcdClusterView, { etcdVersion }: BackupToRestore): readonly Finding[] {
  const { config } = view.desired;
  const { backup, version } = config.spec;
  if (minorOf(version) !== minorOf(etcdVersion)) {
    const message = `the backup is from etcd ${etcdVersion}, but spec.version is ${version}: etcd takes only data of its own minor version`;
    const action = 'Restore with the etcd version of the backup, and upgrade afterwards.';
    return [finding('backup.version', 'error', message, { action })];
  }
  if (backup === undefined) {
    const action = 'Add spec.backup with an image: keelson copies the data to the volumes with a pod of this image.';
    return [
      finding(
        'config.backup',
        'error',
        'a restore needs the image of spec.backup, which has a shell, but spec.backup is not set',
        { action },
      ),
    ];
  }
  if (statefulSetIn(view).live !== null && membersToRestore(view).length > 0) return [];
  const action =
    'Create the etcd again before you restore: run keelson reset if anything is left of the old one, then keelson apply.';
  return [finding('set.volumes-gone', 'error', 'there are no members to which the data could be restored', { action })];
}

/** Refuses a restore if the members might fail to start afterwards. All restored members get the StatefulSet's latest settings. */
function mayNotStart(view: EtcdClusterView): readonly Finding[] {
  const doubt = doubtAboutSettings(view);
  if (doubt === null) return [];
  const message = `a restore would give all members the settings of an unfinished update, but ${doubt}`;
  return [refusal('set.update-unfinished', message)];
}

function minorOf(version: string): string | undefined {
  return /\d+\.\d+/.exec(version)?.[0];
}
