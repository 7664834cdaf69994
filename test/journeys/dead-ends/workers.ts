import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { survivesOutage } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { APPLY, endsWith } from './advice.ts';

/** The workloads take the last two nodes by name, so this worker has no local volume. */
export const SPARE = 'aux-0';

export const workerCases: readonly Case[] = [
  {
    name: 'a worker that was removed while a control plane is off gets a new host key, and blocks no revocation',
    run: (cluster) =>
      survivesOutage(cluster, async () => {
        await cluster.machine('cp-0').powerOff();
        cluster.editConfig(({ spec }) => {
          spec.hosts = spec.hosts.filter(({ name }: ClusterYaml) => name !== SPARE);
        });
        await endsWith(cluster, [...APPLY, '--remove', SPARE], 'host.unreachable', 'cp-0');
        expect(await kubectl(cluster.machine('cp-1'), 'get', 'nodes', '-o', 'name')).not.toContain(SPARE);

        await cluster.machine(SPARE).changeHostKey();
        revoke(cluster, 'erik');
        await endsWith(cluster, APPLY, 'host.unreachable', 'cp-0');
        expect(await isAdmin(cluster, 'erik')).toBe(false);

        await cluster.machine('cp-0').boot();
        await becomesHealthy(cluster);
        await cluster.keelsonEnds(0, APPLY);
      }),
  },
];

function revoke(cluster: TestCluster, user: string): void {
  cluster.editConfig(({ spec }) => {
    spec.access.admins = spec.access.admins.filter((name: string) => name !== user);
  });
}

async function isAdmin(cluster: TestCluster, user: string): Promise<boolean> {
  const subjects = ['get', 'clusterrolebindings', '-o', 'jsonpath={.items[*].subjects[*].name}'];
  return (await kubectl(cluster.machine('cp-1'), ...subjects)).includes(user);
}
