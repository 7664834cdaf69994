import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { expectWorkload } from '../../e2e/workload.ts';
import type { Case } from '../journey.ts';

const UNTIL = { timeout: 150_000, interval: 1_000 };
const MACHINE_ID = '.status.nodeInfo.machineID';
const READY = '.status.conditions[?(@.type=="Ready")].status';

/** One case has to run `apply` before the cluster misses a machine, so the cluster waits longer than usual. */
export function configureGracePeriod({ spec }: ClusterYaml): void {
  spec.controlPlane = { controllerManager: { extraArgs: [{ name: 'node-monitor-grace-period', value: '80s' }] } };
}

export const workerCases: readonly Case[] = [
  {
    name: 'a Node that was deleted long ago comes back, and its pods are reachable again',
    run: async (cluster) => {
      await kubectl(cluster.machine('cp-0'), 'delete', 'node', 'worker-0');
      await podsAreCollected(cluster);
      const { steps } = await cluster.document(2, ['plan', '--detailed-exitcode']);
      expect(steps.filter(({ kind }: ClusterYaml) => kind === 'pod-subnet')).toContainEqual(
        expect.objectContaining({
          on: 'worker-0',
          changes: [expect.objectContaining({ summary: expect.stringContaining('and the node was deleted') })],
        }),
      );
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectWorkload(cluster.machine('cp-0'), 2);
    },
  },
  {
    name: 'another machine takes the name and the place of a worker that is permanently lost',
    run: async (cluster) => {
      const old = await fieldOfNode(cluster, MACHINE_ID);
      await cluster.lab.exchange('worker-0');
      expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('host.key-changed');
      const { hosts } = await cluster.document(0, ['hosts', 'trust', '--replace', 'worker-0', '--yes']);
      expect(hosts).toContainEqual(expect.objectContaining({ host: 'worker-0', replaced: true }));
      // The old machine might still run until the cluster misses it.
      expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('leave.not-dead');
      await expect.poll(() => fieldOfNode(cluster, READY), UNTIL).toBe('Unknown');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      const machineId = await fieldOfNode(cluster, MACHINE_ID);
      expect(machineId).toBe((await cluster.machine('worker-0').readFile('/etc/machine-id')).trim());
      expect(machineId).not.toBe(old);
      await expectWorkload(cluster.machine('cp-0'), 2);
    },
  },
];

function fieldOfNode(cluster: TestCluster, path: string): Promise<string> {
  return kubectl(cluster.machine('cp-0'), 'get', 'node', 'worker-0', '-o', `jsonpath={${path}}`);
}

/** Waits until Kubernetes has deleted the pods of the deleted Node, which takes about a minute, and until the kubelet has stopped flannel. */
async function podsAreCollected(cluster: TestCluster): Promise<void> {
  const pods = ['get', 'pods', '--all-namespaces', '--field-selector=spec.nodeName=worker-0', '-o', 'name'];
  await expect.poll(() => kubectl(cluster.machine('cp-0'), ...pods), UNTIL).toBe('');
  const flannel = () => cluster.machine('worker-0').exec(['pgrep', '-x', 'flanneld'], { allowFailure: true });
  await expect.poll(async () => (await flannel()).stdout, UNTIL).toBe('');
}
