import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseConfig } from '../../config/parse.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { KeelsonError } from '../../model/errors.ts';
import { readPatches } from './patch-files.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-patches-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(path: string, text = 'metadata: {labels: {a: b}}\n'): void {
  mkdirSync(join(folder, path, '..'), { recursive: true });
  writeFileSync(join(folder, path), text);
}

function config(own = '', etcd = 'stacked'): ClusterConfig {
  const member = etcd === 'external' ? '    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }\n' : '';
  const text = `
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: ${etcd} }
  kubeadm: { patches: ./patches }
  hosts:
${member}    - { name: cp-0, address: 10.77.0.20, roles: [control-plane]${own.startsWith('cp') ? `, patches: ./${own}` : ''} }
    - { name: worker-0, address: 10.77.0.30, roles: [worker]${own.startsWith('worker') ? `, patches: ./${own}` : ''} }
`;
  const parsed = parseConfig(text, 'cluster.yaml');
  if (!parsed.ok) throw new Error(parsed.problems.map(({ message }) => message).join('\n'));
  return parsed.config;
}

describe('patches', () => {
  it('of kube-proxy need the kubeadm of v1.37', async () => {
    put('patches/kubeproxydaemonset.yaml');
    await expect(readPatches(config(), folder)).rejects.toThrow('has a target that kubeadm knows only since v1.37');
    const newer = { ...config(), spec: { ...config().spec, kubernetesVersion: 'v1.37.3' } };
    expect(Object.keys(await readPatches(newer, folder))).toEqual(['cp-0']);
  });

  it('come to the machines that they concern, and a machine’s own take the place of others', async () => {
    put('patches/etcd0+merge.yaml');
    put('patches/kube-apiserver1.yaml');
    put('patches/kubeletconfiguration.yaml', 'maxPods: 50\n');
    put('patches/.gitkeep', '');
    put('cp/kubeletconfiguration.yaml', 'maxPods: 20\n');
    put('cp/kube-apiserver0.yaml');
    const patches = await readPatches(config('cp'), folder);
    expect(Object.entries(patches).map(([host, files]) => [host, files.map(({ name }) => name)])).toEqual([
      ['cp-0', ['etcd0+merge.yaml', 'kube-apiserver0.yaml', 'kube-apiserver1.yaml', 'kubeletconfiguration.yaml']],
      ['worker-0', ['kubeletconfiguration.yaml']],
    ]);
    expect(patches['cp-0']?.at(-1)?.content).toBe('maxPods: 20\n');
    expect(patches['worker-0']?.at(-1)?.content).toBe('maxPods: 50\n');
  });

  it('that cannot be used are refused, each with its file', async () => {
    put('patches/kube-apiserver.yml');
    put('patches/etcd.yaml', 'spec: {volumes: []}\n');
    put('patches/old/etcd.yaml');
    put('worker/kube-scheduler.yaml');
    put('worker/corednsdeployment.yaml');
    const refused: unknown = await readPatches(config('worker'), folder).catch((error: unknown) => error);
    expect(refused instanceof KeelsonError && refused.message.split('\n')).toEqual([
      'patches for kubeadm cannot be used:',
      './patches/old: is not a file; patches must be directly in this directory',
      './patches/etcd.yaml: spec.volumes cannot be patched: keelson needs this value to create and check etcd',
      expect.stringContaining('./patches/kube-apiserver.yml: is not a valid name for a patch'),
      './worker/corednsdeployment.yaml: is for the whole cluster: it belongs in the directory of spec.kubeadm.patches',
      './worker/kube-scheduler.yaml: is for a control plane, and worker-0 is a worker',
    ]);
  });

  it.each([
    ['an alias without its anchor', 'spec:\n  priority: *high\n', ':2: the alias *high refers to nothing'],
    [
      'an alias within its anchor',
      'a: 1\nspec: &s\n  x: *s\n',
      ':3: the alias *s is inside the value that it refers to',
    ],
    ['a field given twice', 'spec: {}\n---\nspec: {}\nspec: {}\n', ':4: Map keys must be unique'],
    ['a tab', 'spec:\n\tpriority: 1\n', ':2: Tabs are not allowed as indentation'],
  ])('that are no YAML are refused with file, line and cause: %s', async (_what, text, fault) => {
    put('patches/kube-scheduler.yaml', text);
    await expect(readPatches(config(), folder)).rejects.toMatchObject({
      code: 'kubeadm.patch',
      message: expect.stringContaining(`\n./patches/kube-scheduler.yaml${fault}`),
    });
  });

  it('of etcd need an etcd on control planes', async () => {
    put('patches/etcd.yaml');
    await expect(readPatches(config('', 'external'), folder)).rejects.toMatchObject({
      code: 'kubeadm.patch',
      message: expect.stringContaining('./patches/etcd.yaml: is for an etcd on control planes, and'),
    });
  });

  it('in a directory that is not there are an error, and none are none', async () => {
    await expect(readPatches(config(), folder)).rejects.toMatchObject({
      code: 'config.unreadable',
      message: `${join(folder, 'patches')} does not exist`,
    });
    mkdirSync(join(folder, 'patches'));
    expect(await readPatches(config(), folder)).toEqual({});
  });
});
