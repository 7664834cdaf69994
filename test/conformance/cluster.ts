import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { createNodes } from '../e2e/nodes.ts';
import { type ImageArchive, serveRegistry } from '../e2e/registry-server.ts';
import { wantNewest } from '../e2e/upgrade-cases.ts';

const ACCOUNT = { user: 'tests', password: 'tests' };
const LONG = { timeoutMs: 1_800_000 };

/**
 * Makes a control plane and two workers with the default version. They pull the tests' images from a registry on a
 * fourth machine. An aged cluster begins one version earlier, and has had an upgrade and a rotation of all keys.
 */
export async function createJudgedCluster(
  images: readonly ImageArchive[],
  isAged: boolean,
  progress: (line: string) => void,
): Promise<TestCluster> {
  let registry = { host: '', ca: '' };
  progress('making the cluster');
  const cluster = await createNodes({
    name: 'conformance',
    source: 'bundle',
    ...(isAged ? { kubernetesVersion: olderKubernetesVersion } : {}),
    machines: ['cp-0', 'worker-0', 'worker-1', 'site'].map((name) => ({ name })),
    config: async ({ spec }, lab) => {
      registry = await serveRegistry(lab.machine('site'), images, ACCOUNT);
      spec.hosts.pop();
      spec.registries = [
        { name: '*', mirrors: [`https://${registry.host}`] },
        { name: registry.host, ca: './registry.pem', user: ACCOUNT.user },
      ];
    },
  });
  try {
    writeFileSync(join(cluster.folder, 'registry.pem'), registry.ca);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cluster.keelsonEnds(0, ['login', registry.host, '--password-stdin'], { stdin: `${ACCOUNT.password}\n` });
    await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
    if (!isAged) return cluster;
    progress('upgrading it');
    await wantNewest(cluster);
    await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
    progress('rotating its keys');
    await cluster.keelsonEnds(0, ['rotate', 'all', '--yes'], LONG);
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}
