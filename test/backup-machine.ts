import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type BackupSettings, backupSettings } from '../src/render/backup-files.ts';
import { BACKUP_JOB } from '../src/render/backup-job.ts';
import { etcdTools, machinePrograms } from './backup-stand-ins.ts';

export const DAY = 86_400;
const OURS = '1a2b3c4d-0000-4000-8000-000000000001';
export const OTHERS = '5e6f7a8b-0000-4000-8000-000000000002';

export let folder: string;
/** A mounted target. */
export let target: string;

/** Makes a machine whose programs are stand-ins, with the job for backups. */
export function makeMachine(): void {
  folder = mkdtempSync(join(tmpdir(), 'keelson-backup-run-'));
  target = join(folder, 'nas');
  mkdirSync(target);
  put('key', '');
  put('mounted', `${target}\n`);
  put('machine/cluster.yaml', 'kind: Cluster\n');
  for (const [name, text] of Object.entries(machinePrograms)) put(`bin/${name}`, text, 0o755);
  for (const [name, text] of Object.entries(etcdTools)) put(`tools/usr/local/bin/${name}`, text, 0o755);
  put('machine/job', BACKUP_JOB, 0o755);
  configure({});
}

export function removeMachine(): void {
  rmSync(folder, { recursive: true });
}

export function put(path: string, content: string, mode = 0o600): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), content, { mode });
}

export function configure(settings: Partial<BackupSettings>): void {
  const targets = [[target, 'folder', target]];
  const common = { etcdClusterId: '', kubernetesVersion: '', member: 'etcd-0', socket: '', needs: [], access: '' };
  put(
    'machine/settings',
    backupSettings({ cluster: 'lab', clusterUid: OURS, ...common, keep: {}, targets, ...settings }),
  );
}

export const environment = (ahead = 0) => ({
  PATH: `${join(folder, 'bin')}:${process.env.PATH}`,
  KEELSON_BACKUP: join(folder, 'machine'),
  KEELSON_TOOLS: join(folder, 'tools'),
  STAND: folder,
  AHEAD: String(ahead),
});

export function job(...args: readonly string[]) {
  return spawnSync('sh', [join(folder, 'machine/job'), ...args], { env: environment(), encoding: 'utf8' });
}

/** Makes a backup on a machine whose clock is ahead by so many seconds. */
export function backUp(ahead = 0, more: Readonly<Record<string, string>> = {}) {
  rmSync(join(folder, 'machine/work'), { recursive: true, force: true });
  mkdirSync(join(folder, 'machine/work'));
  // The backup before has ended by then, even when it did in this second.
  const began = Math.floor(Date.now() / 1000) + ahead + 1;
  const env = { ...environment(ahead), ...more };
  return spawnSync('sh', [join(folder, 'machine/job'), 'locked', String(began)], { env, encoding: 'utf8' });
}

export const record = () => JSON.parse(readFileSync(join(folder, 'key'), 'utf8'));
export const onMachine = () => readdirSync(join(folder, 'machine/kept')).toSorted();
export const onTarget = () => readdirSync(target).toSorted();

export function nameAt(seconds: number, uid: string | null = OURS): string {
  const time = new Date(Date.now() + seconds * 1000).toISOString().slice(0, 19).replace(/[-:]/g, '');
  return `lab-${time}Z${uid === null ? '' : `-${uid.slice(0, 8)}`}.backup`;
}

export const place = (...names: readonly string[]) => {
  for (const name of names) put(`nas/${name}`, 'x');
  return names;
};
