import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseConfig } from '../src/config/parse.ts';
import { linesForClusterYaml, newestBundle } from './for-cluster-yaml.ts';

it.each([
  ['external', ['etcd-0', 'etcd-1', 'etcd-2'], '/cache/bundle'],
  ['stacked', ['cp-0', 'worker-0'], null],
])('what is printed for an etcd that is %s makes a whole cluster.yaml', (topology, names, bundle) => {
  const machines = names.map((name, n) => ({ name, address: `10.78.0.1${n}` }));
  const lines = linesForClusterYaml({
    identityFile: '/lab/id_ed25519',
    bundle,
    machines,
    software: 'bare',
    hasContainers: true,
    isEmulated: topology === 'stacked',
  });
  const head = ['apiVersion: keelson.dev/v1alpha1', 'kind: Cluster', 'metadata: { name: mine }', 'spec:'];
  const own = ['kubernetesVersion: v1.36.3', `etcd: { topology: ${topology} }`, ...lines].map((line) => `  ${line}`);
  const parsed = parseConfig([...head, ...own, ''].join('\n'), 'cluster.yaml');
  expect(parsed.ok ? parsed.config.spec.hosts.map(({ name }) => name) : parsed.problems).toEqual(names);
});

it('names the bundle that has most, and no half one', () => {
  const cache = mkdtempSync(join(tmpdir(), 'keelson-bundles-'));
  try {
    expect(newestBundle(cache)).toBeNull();
    for (const name of ['v1-amd64-a', 'v1-amd64-cluster-b', 'v1-amd64-cluster-half'])
      mkdirSync(join(cache, 'bundles', name), { recursive: true });
    for (const name of ['v1-amd64-a', 'v1-amd64-cluster-b'])
      writeFileSync(join(cache, 'bundles', name, 'bundle.json'), '{}');
    expect(newestBundle(cache)).toBe(join(cache, 'bundles/v1-amd64-cluster-b'));
  } finally {
    rmSync(cache, { recursive: true });
  }
});
