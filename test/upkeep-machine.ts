import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type UpkeepSettings, upkeepSettings } from '../src/render/upkeep-files.ts';
import { upkeepJob } from '../src/render/upkeep-job.ts';
import { spaceBounds } from '../src/state/etcd/etcd-space.ts';
import { memoryFolder } from './memory-folder.ts';

export const DAY = 86_400;
const folders: string[] = [];
const started: ChildProcess[] = [];

/** Ends what the machines of a test still do, and removes them. */
export function removeMachines(): void {
  for (const child of started.splice(0)) child.kill();
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
}

export function scratch(): string {
  const folder = mkdtempSync(join(memoryFolder, 'keelson-upkeep-job-'));
  folders.push(folder);
  mkdirSync(join(folder, 'bin'));
  return folder;
}

/** Puts a program in the place of one of the machine's. */
export function standIn(path: string, text: string): void {
  writeFileSync(path, `#!/bin/sh\n${text}\n`);
  chmodSync(path, 0o755);
}

/** Makes the directories of a machine below a scratch folder, and the job with its paths there. */
export function machine(folder: string, settings: Partial<UpkeepSettings> = {}, hasCompanyCa = false) {
  const at = (path: string): string => join(folder, path);
  for (const path of ['etc/next/etcd', 'var/upkeep', 'run', 'kubernetes/pki/etcd', 'kubernetes/manifests'])
    mkdirSync(at(path), { recursive: true });
  const job = upkeepJob(spaceBounds, hasCompanyCa)
    .replaceAll('/etc/keelson/upkeep', at('etc'))
    .replaceAll('/var/lib/keelson', at('var'))
    .replaceAll('/run/keelson', at('run'))
    .replaceAll('/etc/kubernetes', at('kubernetes'));
  writeFileSync(at('job'), job, { mode: 0o700 });
  const usual = { socket: '', member: 'etcd-0', lasts: 7200, before: 60 * DAY, next: [] };
  writeFileSync(at('etc/settings'), upkeepSettings({ ...usual, ...settings }));
  const env = { ...process.env, PATH: `${folder}/bin:${join(folder, '..', 'bin')}:${process.env.PATH}` };
  const read = (path: string): string | null => (existsSync(at(path)) ? readFileSync(at(path), 'utf8') : null);
  return {
    at,
    read,
    run: (duty: string) => spawnSync('sh', [at('job'), duty], { env, encoding: 'utf8' }),
    start: (duty: string) => {
      const child = spawn('sh', [at('job'), duty], { env, stdio: ['ignore', 'pipe', 'pipe'] });
      started.push(child);
      return child;
    },
  };
}
