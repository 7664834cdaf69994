import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parseEtcdCluster } from '../../config/parse.ts';
import { restorePod } from './restore-pod.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-restore-pod-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Returns the commands of both containers with a shell, with the pod's paths below this test's directory. */
function commandsOf(hasLogVolume: boolean): { receive: string[]; replace: string[] } {
  const spec = '{ version: v3.6.8, storage: { size: 8Gi } }';
  const text = `apiVersion: keelson.dev/v1alpha1\nkind: EtcdCluster\nmetadata: { name: etcd }\nspec: ${spec}\n`;
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const member = { pod: 'etcd-0', all: ['etcd-0'], peers: 'plain' as const, hasLogVolume, token: 't', bump: 1 };
  const pod = restorePod(parsed.config, member).spec as Record<string, { command: string[] }[]>;
  const here = (words: string[] = []) => words.map((word) => word.replace(/^\/(?=data|wal|snapshot)/, `${folder}/`));
  return { receive: here(pod.initContainers?.[0]?.command), replace: here(pod.containers?.[0]?.command) };
}

function put(path: string, content: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), content);
}

it.each([
  ['one volume', false, 'data'],
  ['a volume for its log', true, 'wal'],
])('replaces the data of a member with %s', (_what, hasLogVolume, log) => {
  put('data/member/snap/db', 'old');
  put(`${log}/wal/0.wal`, 'old');
  put('data/.restored/member/snap/db', 'new');
  put(`${log}/.restored-wal/0.wal`, 'new');
  const [shell = '', ...words] = commandsOf(hasLogVolume).replace;
  expect(spawnSync(shell, words, { encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  const read = (path: string) => readFileSync(join(folder, path), 'utf8');
  expect([read('data/member/snap/db'), read(`${log}/wal/0.wal`)]).toEqual(['new', 'new']);
  expect(readdirSync(join(folder, log)).filter((name) => name.startsWith('.'))).toEqual([]);
});

it('removes what an interrupted restore has left, and waits for the snapshot', async () => {
  put('data/member/snap/db', 'old');
  put('data/.restored/member/snap/db', 'half');
  const [shell = '', ...words] = commandsOf(false).receive;
  const child = spawn(shell, words, { stdio: 'ignore' });
  const ended = once(child, 'close');
  await expect.poll(() => existsSync(join(folder, 'data/.restored'))).toBe(false);
  expect(child.exitCode).toBeNull();
  put('snapshot/etcd.db', 'data');
  expect(await ended).toEqual([0, null]);
  expect(readdirSync(join(folder, 'data'))).toEqual(['member']);
});
