import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Interrupted } from '../lib/run-command.ts';
import { openResults } from './results.ts';

let root: string;
const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' };
const git = (...args: string[]) => execFileSync('git', args, { cwd: root, env, encoding: 'utf8', stdio: 'pipe' });
const edit = (file: string) => appendFileSync(join(root, file), 'more\n');
const open = () => openResults(root, '1.0.0');
const ends = (counts = {}) => Promise.resolve({ passed: 3, failed: 0, skipped: 0, problems: [], ...counts });

function commit(file: string): string {
  edit(file);
  git('add', file);
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '--message', file);
  return git('rev-parse', '--short=12', 'HEAD').trim();
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-results-'));
  git('init');
  commit('a.ts');
});
afterEach(() => rmSync(root, { recursive: true }));

it('keeps a pass and its commit through an interruption and a fix, for this version alone', async () => {
  const tested = commit('source.ts');
  await open().record('a.ts', ends);
  await expect(open().record('b.ts', () => Promise.reject(new Interrupted()))).rejects.toThrow(Interrupted);
  commit('source.ts');
  expect(open().passOf('a.ts')).toMatchObject({ commit: tested, passed: 3 });
  expect(open().passOf('b.ts')).toBeUndefined();
  expect(openResults(root, '1.1.0').passOf('a.ts')).toBeUndefined();
});

it.each([
  ['it has failed since', () => open().record('a.ts', () => ends({ failed: 1 }))],
  ['it has skipped a case since', () => open().record('a.ts', () => ends({ skipped: 1 }))],
  ['its file has changed', () => commit('a.ts')],
  ['its commit is not in this history', () => git('reset', '--hard', 'HEAD~')],
])('runs a test again when %s', async (_, happen) => {
  commit('source.ts');
  await open().record('a.ts', ends);
  await happen();
  expect(open().passOf('a.ts')).toBeUndefined();
});

it('refuses a checkout with changes, and names them', () => {
  edit('new.ts');
  expect(open).toThrow('new.ts');
});

it('records nothing when the code changes during a test', async () => {
  const run = () => ends().finally(() => commit('source.ts'));
  await expect(open().record('a.ts', run)).rejects.toThrow('source.ts');
  expect(open().passOf('a.ts')).toBeUndefined();
});
