import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { foundSoftware } from './found-software.ts';

const folder = mkdtempSync(join(tmpdir(), 'found-software-'));
afterAll(() => rmSync(folder, { recursive: true }));
const at = (name: string): string => join(folder, name);

function run(state: string, ...names: string[]): string[] {
  const [program, ...args] = foundSoftware(at('stamps'), at(state), names.map(at)).argv;
  const { status, stdout } = spawnSync(program, args, { encoding: 'utf8' });
  expect(status).toBe(0);
  return stdout.split('\n').filter((line) => line !== '');
}

it('names what keelson has not placed, with its hash where it is a file', () => {
  writeFileSync(at('runc'), 'theirs');
  writeFileSync(at('run c'), 'ours');
  symlinkSync('/nonexistent', at('ctr'));
  writeFileSync(at('stamps'), `${at('kubelet')}|hash|1|2|3|4\n${at('run c')}|hash|1|2|3|4\n`);
  expect(run('none', 'runc', 'run c', 'kubelet', 'ctr')).toEqual([
    `program=${at('runc')}|${hashOf('theirs')}`,
    `program=${at('ctr')}|`,
  ]);
  rmSync(at('stamps'));
  expect(run('none', 'run c')).toEqual([`program=${at('run c')}|${hashOf('ours')}`]);
});

it('tells whether containerd has kept anything in its folder', () => {
  mkdirSync(at('state/lost+found'), { recursive: true });
  expect(run('state')).toEqual([]);
  mkdirSync(at('state/io.containerd.content.v1.content'));
  expect(run('state')).toEqual([`state=${at('state')}`]);
});

function hashOf(text: string): string {
  return spawnSync('sha256sum', { input: text, encoding: 'utf8' }).stdout.slice(0, 64);
}
