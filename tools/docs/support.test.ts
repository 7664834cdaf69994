import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { minors } from '../../src/model/kubernetes/minors.ts';
import { minorOf } from '../../src/model/version.ts';

const root = join(import.meta.dirname, '../..');

function tableRows(page: string): string[][] {
  return readFileSync(join(root, page), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.split('|').map((cell) => cell.trim()));
}

const supported = minors.map(({ release }) => `1.${minorOf(release)}`);
const rows = tableRows('test/README.md')
  .map(([, what = '', state = '', test = '']) => ({ what, state, test: test.replaceAll('`', '') }))
  .filter(({ state }) => state !== 'state');

/** The kind of test that each state must name. */
const proofs: Readonly<Record<string, RegExp>> = {
  'tested on machines': /\.e2e\.test\.ts$/,
  'tested in the simulation': /^test\/scenarios\/.*\.test\.ts$/,
};

it('the map of tests has rows of each state, and of no other', () => {
  expect([...new Set(rows.map(({ state }) => state))].sort()).toEqual(Object.keys(proofs).sort());
});

it('each row of the map of tests names an existing test of its kind', () => {
  const wrong = rows.filter(({ state, test }) => proofs[state]?.test(test) !== true || !existsSync(join(root, test)));
  expect(wrong).toEqual([]);
});

it('the map of tests names each supported version of Kubernetes', () => {
  const named = rows.flatMap(({ what }) => (what.startsWith('Kubernetes 1.') ? (what.match(/1\.\d+/g) ?? []) : []));
  expect([...new Set(named)].sort()).toEqual(supported);
});

it('the support matrix names each supported version of Kubernetes', () => {
  const [, , tested = ''] = tableRows('docs/support.md').find(([, subject]) => subject === '**Kubernetes**') ?? [];
  expect(tested.match(/1\.\d+/g)?.sort()).toEqual(supported);
});
