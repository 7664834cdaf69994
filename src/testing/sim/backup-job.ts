import { lastDue, parseSchedule } from '../../config/fields/schedule.ts';
import { paths } from '../../desired/paths.ts';
import { BACKUP_TIMER } from '../../desired/units.ts';
import type { SimCluster } from './cluster.ts';
import { args, fail, type Handler, type HandlerWorld, ok, text } from './handler.ts';
import type { SimMachine } from './machine.ts';
import { unitOf } from './systemd.ts';

/** What a simulated backup holds until test/scenarios/sim/kept-backups.ts encrypts it. */
export interface SimBackup {
  note: string;
  configuration: string;
  /** etcd's snapshot, in base64. */
  snapshot: string;
}

const KEPT = 4;

/**
 * Simulates the backup job of a machine that has no targets. The simulation has no backup server, so test/scenarios/life runs the real script for the others.
 */
export function runBackupJob(m: SimMachine, { etcd, kube }: Pick<HandlerWorld, 'etcd' | 'kube'>, atMs: number): void {
  const read = (path: string): string => m.files.get(path)?.content ?? '';
  const settings = read(paths.backupSettings);
  if (settings === '' || /^1 /m.test(settings)) return;
  const setting = (name: string): string => new RegExp(`^${name}='?([^'\n]*)`, 'm').exec(settings)?.[1] ?? '';
  const seconds = Math.floor(atMs / 1000);
  const at = new Date(seconds * 1000).toISOString().replace('.000', '');
  const put = (path: string, content: object) => m.putFile(path, `${JSON.stringify(content)}\n`, '600', seconds);
  const data = etcd.data(m.id);
  const lacksAge = m.program('age') === null;
  if (lacksAge || !data || !etcd.serving().includes(m.id)) {
    put(paths.backupFailed, { at, why: lacksAge ? 'age is missing on this machine' : 'etcd does not answer' });
    return;
  }
  const { bytes, sha256 } = etcd.snapshot(data);
  kube.keep(data.clusterId, sha256);
  const [cluster, clusterUid, member] = [setting('cluster'), setting('cluster_uid'), setting('member')];
  const name = `${cluster}-${at.replace(/[-:]/g, '')}-${clusterUid.slice(0, 8)}.backup`;
  const revision = String(data.log.length + 1);
  const note = {
    keelson: 'backup',
    version: 1,
    cluster,
    clusterUid,
    etcdClusterId: setting('etcd_cluster_id'),
    createdAt: at,
    member,
    etcdVersion: /image: \S+:v?(\d+\.\d+\.\d+)/.exec(read(paths.manifest))?.[1] ?? '',
    kubernetesVersion: setting('kubernetes_version'),
    ...(read(paths.backupKeys) !== '' && { keys: JSON.parse(read(paths.backupKeys)) }),
    revision,
  };
  const snapshot = Buffer.from(bytes).toString('base64');
  const backup: SimBackup = { note: JSON.stringify(note), configuration: read(paths.backupConfiguration), snapshot };
  put(`${paths.keptBackups}/${name}`, backup);
  for (const old of backupsIn(m, paths.keptBackups).slice(0, -KEPT)) m.remove(old);
  put(paths.backupDone, { ended: seconds, at, name, member, revision, bytes: bytes.length, targets: [] });
  m.remove(paths.backupFailed);
}

/** Makes the last backup that was due on each machine. The earlier ones would have been displaced by now. */
export function runBackupTimers(sim: SimCluster): void {
  const schedule = parseSchedule(sim.options.config.spec.backup?.schedule ?? '6h');
  if (schedule === null) return;
  const due = lastDue(schedule, sim.clock.now()).getTime();
  for (const m of sim.machines.values()) {
    const last = m.files.get(paths.backupDone)?.mtime ?? 0;
    if (m.up && unitOf(m, BACKUP_TIMER).state === 'active' && last * 1000 < due) runBackupJob(m, sim, due);
  }
}

/** Returns the paths of the backups in a directory, the oldest first. */
export function backupsIn(m: SimMachine, folder: string): readonly string[] {
  return m
    .children(folder)
    .filter((path) => path.endsWith('.backup'))
    .toSorted();
}

/** Each character of a backup's content stands for one byte. */
export const backupHandlers = {
  'list-backups': (m, c) => {
    const [folder = '', kind] = args(c);
    if (kind === 'mounted' && !m.files.has(folder)) return fail(1, `${folder} is not there`);
    const line = (path: string): string => `${path.slice(folder.length + 1)} ${m.files.get(path)?.content.length}`;
    return ok(text(backupsIn(m, folder).map(line)));
  },
  // The archive is a directory here, so that the simulation still finds the writes in it.
  'encrypt-aside': (m, c) => {
    const [directory = '', archive = ''] = args(c);
    if (m.program('age') === null) return fail(1, 'sh: age: not found');
    const folders = m
      .children(directory)
      .filter((path) => /^\/\.etcd-before-[^/]+$/.test(path.slice(directory.length)));
    if (folders.length === 0) return ok();
    m.makeDirectory(archive, '700', 0);
    for (const [n, folder] of folders.entries()) m.move(folder, `${archive}/${n}`);
    return ok(`${archive}\n`);
  },
  'read-backup': (m, c) => {
    const [path = '', size, piece] = args(c);
    const from = Number(size) * Number(piece);
    const bytes = Buffer.from(m.files.get(path)?.content ?? '', 'latin1');
    return ok(bytes.subarray(from, from + Number(size)).toString('base64'));
  },
} satisfies Record<string, Handler>;
