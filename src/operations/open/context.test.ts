import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { configOf } from '../../testing/views/config.ts';
import { hostTargets, openContext } from './context.ts';

it('logs in by the address that a machine has for that alone, and by the common one elsewhere', () => {
  const config = configOf(`apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  etcd: { topology: stacked }
  hosts:
    - { name: cp-0, address: 10.77.0.10, roles: [control-plane], ssh: { address: 192.0.2.10 } }
    - { name: worker-0, address: 10.77.0.11, roles: [worker] }
`);
  const located = { config, text: '', folder: '/', vaultFolder: '/', identityFile: '', knownHostsFile: '' };
  expect(hostTargets(located as Parameters<typeof hostTargets>[0]).map(({ address }) => address)).toEqual([
    '192.0.2.10',
    '10.77.0.11',
  ]);
  expect(config.spec.hosts.map(({ address }) => address)).toEqual(['10.77.0.10', '10.77.0.11']);
});

it('a changed file of an add-on makes a saved plan stale', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-context-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'cluster.yaml');
  writeFileSync(
    file,
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  addons: [./own.yaml]
  hosts:
    - { name: cp-0, address: 10.77.0.10, roles: [control-plane] }
`,
  );
  const digestWith = async (name: string): Promise<string> => {
    writeFileSync(join(folder, 'own.yaml'), `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}}\n`);
    await using context = await openContext({ file });
    return context.subject.configDigest;
  };
  expect(await digestWith('shown')).not.toBe(await digestWith('other'));
});
