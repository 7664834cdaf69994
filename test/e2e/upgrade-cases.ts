import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import type { Machine } from '../../lab/index.ts';
import { readBundle } from '../../lab/software-layer.ts';
import { createHaCluster, type HaCluster, type HaClusterOptions } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

/** The version to which tests upgrade. */
export const NEWEST = defaultKubernetesVersion;

/** Makes three control planes and a worker from the bundle of an older version. */
export function createOlderCluster(
  name: string,
  kubernetesVersion: string,
  options: Pick<HaClusterOptions, 'machines' | 'config' | 'pauseMs'> = {},
): Promise<HaCluster> {
  return createHaCluster(name, { source: 'bundle', kubernetesVersion, ...options });
}

/** Writes the newest version into cluster.yaml, with its bundle or with the given one. */
export async function wantNewest(cluster: TestCluster, bundle?: string, version = NEWEST): Promise<void> {
  const folder = bundle ?? (await ensureBundle({ content: 'cluster' })).dir;
  cluster.editConfig(({ spec }) => {
    spec.kubernetesVersion = version;
    spec.software.bundle = folder;
  });
}

/** Expects that all kubelets and kube-proxy have the newest version, and that the plan is empty. */
export async function expectNewest(cluster: TestCluster, version = NEWEST): Promise<void> {
  const first = cluster.machine('cp-0');
  const kubelets = await kubectl(first, 'get', 'nodes', '-o', 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}');
  const nodes = cluster.machines().filter(({ name }) => !name.startsWith('etcd-'));
  expect(kubelets.split(' ')).toEqual(nodes.map(() => version));
  const proxy = await kubectl(first, '-n', 'kube-system', 'get', 'daemonset', 'kube-proxy', '-o', 'yaml');
  expect(proxy).toContain(`kube-proxy:${version}`);
  expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
}

/** Applies manifests with kubectl on a control plane. */
export async function applyObjects(machine: Machine, manifests: string): Promise<void> {
  await machine.writeFile('/root/objects.yaml', manifests);
  await kubectl(machine, 'apply', '-f', '/root/objects.yaml');
}

/** Gives a machine the images of a bundle, as if it had pulled them: the lab has no registry. */
export async function bringImages(machine: Machine, directory: string): Promise<void> {
  const { images } = await readBundle(directory);
  for (const { path } of images) {
    const file = '/var/tmp/image.tar';
    copyFileSync(join(directory, path), join(machine.rootDir, file));
    await machine.exec(['ctr', '-n', 'k8s.io', 'images', 'import', file]);
    rmSync(join(machine.rootDir, file));
  }
}
