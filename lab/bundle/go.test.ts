import { expect, test } from 'vitest';
import { toolchainFor } from './go.ts';
import { graphOf, requirementsOf } from './go-graph.ts';
import { graphPrograms } from './graph-programs.ts';

test('any Go from 1.21 on builds, with a toolchain that it fetches where it is too old itself', () => {
  for (const version of ['1.21.0', '1.24.4', '1.26rc1'])
    expect(toolchainFor(`go version go${version} linux/amd64`)).toMatch(/^go1\.\d+\.\d+\+auto$/);
  expect(toolchainFor('go version go1.40.0 linux/amd64')).toBe('auto');
  expect(() => toolchainFor('go version go1.19.8 linux/amd64')).toThrow('the PATH has 1.19.8');
  expect(() => toolchainFor('')).toThrow('the PATH has none');
});

test('excluded and replaced versions are no requirements', () => {
  const goMod =
    'require a v1.0.0\nrequire (\n\tb v2.0.0 // indirect\n)\nexclude (\n\tb v2.1.0\n)\nreplace c => c v3.0.0\n';
  expect(Object.fromEntries(requirementsOf(goMod))).toEqual({ a: 'v1.0.0', b: 'v2.0.0' });
});

test('the shared graph has the versions of the recipes, and no other', () => {
  const missing = graphPrograms.map(({ module }) => module).filter((module) => graphOf(module) === null);
  expect(missing, 'run `npm run go-graph`').toEqual([]);
  expect(graphOf({ path: 'k8s.io/kubernetes', version: 'v1.35.4' })).toBeNull();
});
