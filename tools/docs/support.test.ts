import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { minors } from '../../src/model/kubernetes/minors.ts';
import { minorOf } from '../../src/model/version.ts';

const root = join(import.meta.dirname, '../..');
const [, tested = ''] = readFileSync(join(root, 'docs/support.md'), 'utf8').split('\n## What has run\n');
const rows = tested
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .map(([, what = '', state = '', test = '']) => ({ what, state, test: test.replaceAll('`', '') }))
  .filter(({ state }) => state !== 'state');

/** The kind of test that each state must name. */
const proofs: Readonly<Record<string, RegExp>> = {
  'tested on machines': /\.e2e\.test\.ts$/,
  'tested in the simulation': /^test\/scenarios\/.*\.test\.ts$/,
};

it('the support matrix has rows of each state, and of no other', () => {
  expect([...new Set(rows.map(({ state }) => state))].sort()).toEqual(Object.keys(proofs).sort());
});

it('each row of the support matrix names an existing test of its kind', () => {
  const wrong = rows.filter(({ state, test }) => proofs[state]?.test(test) !== true || !existsSync(join(root, test)));
  expect(wrong).toEqual([]);
});

it('the support matrix names each supported version of Kubernetes', () => {
  const named = rows.flatMap(({ what }) => (what.startsWith('Kubernetes 1.') ? (what.match(/1\.\d+/g) ?? []) : []));
  expect([...new Set(named)].sort()).toEqual(minors.map(({ release }) => `1.${minorOf(release)}`));
});
