import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recordHostKeys } from '../host/known-hosts.ts';
import type { RunId } from '../model/ids.ts';
import { writeClusterFile } from '../operations/init.ts';
import { writeSavedPlan } from '../operations/run/saved-plan.ts';
import { realFileSystem, writeAtomic } from '../vault/files.ts';
import { createRunStore } from '../vault/run-store.ts';
import { makeFolder } from './owner.ts';

// Only root can give files away. For any other user the tests show that files stay that user's own.
const isRoot = process.getuid?.() === 0;
const [uid, gid] = isRoot ? [4242, 4243] : [process.getuid?.() ?? 0, process.getgid?.() ?? 0];
const { SUDO_UID } = process.env;

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-owner-'));
  chownSync(folder, uid, gid);
  process.env.SUDO_UID = String(uid);
});
afterEach(() => {
  if (SUDO_UID === undefined) delete process.env.SUDO_UID;
  else process.env.SUDO_UID = SUDO_UID;
  rmSync(folder, { recursive: true });
});

function ofFile(path: string): unknown {
  const found = statSync(path);
  return { uid: found.uid, gid: found.gid, mode: (found.mode & 0o777).toString(8) };
}

const writers: [string, (path: string) => Promise<unknown>][] = [
  ['known_hosts', (path) => recordHostKeys(path, ['10.0.0.1 ssh-ed25519 AAAA'])],
  ['cluster.yaml', (path) => writeClusterFile(path, 'kind: Cluster\n', true)],
  ['a saved plan', (path) => writeSavedPlan(path, { kind: 'Plan' })],
  ['a file of the vault', (path) => writeAtomic(realFileSystem, path, 'new')],
];

it.each(writers)('%s keeps its owner, group and mode', async (_what, write) => {
  const file = join(folder, 'file');
  writeFileSync(file, '');
  chownSync(file, uid, gid);
  chmodSync(file, 0o640);
  delete process.env.SUDO_UID;
  await write(file);
  expect(statSync(file).size).toBeGreaterThan(0);
  expect([ofFile(file), readdirSync(folder)]).toEqual([{ uid, gid, mode: '640' }, ['file']]);
});

it.each(writers)('%s that is new belongs to who called sudo, in a directory of theirs', async (_what, write) => {
  await write(join(folder, 'file'));
  expect(ofFile(join(folder, 'file'))).toMatchObject({ uid, gid });
});

it('is given to nobody else', async () => {
  process.env.SUDO_UID = '4244';
  await writeAtomic(realFileSystem, join(folder, 'file'), 'new');
  expect(statSync(join(folder, 'file')).uid).toBe(process.getuid?.());
});

it('holds for folders that are made, and for a journal', async () => {
  mkdirSync(join(folder, 'there'));
  chownSync(join(folder, 'there'), uid, gid);
  const vault = join(folder, 'there/.keelson/lab');
  const run = '20261121t101500z-3f9a1c' as RunId;
  await (await createRunStore({ folder: vault }).open(run)).close();
  for (const path of ['', '..', 'runs', `runs/${run}.jsonl`])
    expect(ofFile(join(vault, path))).toMatchObject({ uid, gid });
});

it.runIf(process.platform === 'linux')(
  'ends below /proc, where a HOME may lead by mistake and nothing can be made',
  async () => {
    await expect(makeFolder('/proc/no-home/.cache/keelson')).rejects.toMatchObject({ code: 'ENOENT' });
  },
);
