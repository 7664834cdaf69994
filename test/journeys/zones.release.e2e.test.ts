import { join } from 'node:path';
import { expect } from 'vitest';
import { accessIn, apiClient } from '../e2e/api-client.ts';
import { CONTROL_PLANES } from '../e2e/ha-cluster.ts';
import { type ClusterYaml, hostsOf, type TestCluster } from '../e2e/harness.ts';
import { kubectl } from '../e2e/nodes.ts';
import { NEWEST, wantNewest } from '../e2e/upgrade-cases.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';
import { createZones, SUCCESSORS } from './zones/fixture.ts';
import { underWriter } from './zones/writer.ts';

// Three control planes and a worker lie in two routed subnets, so no virtual IP could serve them. Each node has a load balancer of its own.

const anyControlPlane = (cluster: TestCluster) => hostsOf(cluster, 'control-plane')[0] ?? expect.fail();

journey(createZones, [
  {
    name: 'the file of init becomes a cluster',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      const { stdout } = await cluster
        .machine('worker-0')
        .exec(['ip', 'route', 'get', cluster.machine('cp-0').address]);
      expect(stdout).toContain(' via ');
    },
  },
  {
    name: 'each control plane loses power in turn, and the worker has the API again within 5 s',
    run: (cluster) =>
      underWriter(cluster, 'power', async ({ measure, cutPower }) => {
        for (const machine of CONTROL_PLANES.map(cluster.machine)) {
          try {
            const { reads, writes } = await measure(`${machine.name} loses power`, async () =>
              expect.soft(await cutPower(machine)).toBeLessThanOrEqual(5_000),
            );
            expect.soft(Math.max(reads, writes), machine.name).toBeLessThanOrEqual(5_000);
            await expectKubeconfigWorks(cluster);
          } finally {
            await machine.boot();
          }
          await becomesHealthy(cluster);
        }
      }),
  },
  {
    name: 'a new flag restarts all API servers, and no request fails',
    run: (cluster) =>
      underWriter(cluster, 'restarts', async ({ measure }) => {
        cluster.editConfig(({ spec }) => {
          spec.controlPlane.apiServer = { extraArgs: [{ name: 'event-ttl', value: '2h' }] };
        });
        const { failed } = await measure('all API servers restart', () => cluster.keelsonEnds(0, ['apply', '--yes']));
        expect(failed).toEqual([]);
        for (const machine of hostsOf(cluster, 'control-plane'))
          expect((await machine.exec(['pgrep', '-a', 'kube-apiserver'])).stdout).toContain('--event-ttl=2h');
      }),
  },
  {
    name: 'status names a stopped load balancer, and apply starts it',
    run: async (cluster) => {
      await cluster.machine('worker-0').exec(['systemctl', 'stop', 'haproxy-local']);
      const { findings } = await cluster.document(3, ['status']);
      expect(findings[0]).toMatchObject({ code: 'status.load-balancer', host: 'worker-0' });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'all three control planes are replaced, one by one',
    run: async (cluster) => {
      await underWriter(cluster, 'replacements', async ({ measure }) => {
        for (const [old, name] of Object.entries(SUCCESSORS)) {
          cluster.editConfig(({ spec }) => {
            const host = spec.hosts.find((one: ClusterYaml) => one.name === old);
            Object.assign(host, { name, address: cluster.machine(name).address });
          });
          await cluster.keelsonEnds(0, ['hosts', 'trust', name, '--yes']);
          await measure(`${name} replaces ${old}`, () => cluster.keelsonEnds(0, ['apply', '--yes']));
        }
      });
      const config = await cluster.machine('worker-0').readFile('/etc/haproxy/haproxy-local.cfg');
      expect(config.match(/(?<=^ {2}server )\S+/gm)).toEqual(Object.values(SUCCESSORS));
      const left = 'ls /etc/haproxy/haproxy-local.cfg /etc/systemd/system/haproxy-local.service; pidof haproxy';
      expect((await cluster.machine('cp-0').exec(['sh', '-c', left], { allowFailure: true })).stdout).toBe('');
    },
  },
  {
    name: 'the cluster is upgraded, and no request fails',
    run: async (cluster) => {
      await wantNewest(cluster);
      await cluster.keelsonEnds(0, ['prepare', '--yes'], { timeoutMs: 900_000 });
      await underWriter(cluster, 'upgrade', async ({ measure }) => {
        const upgrade = () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 1_200_000 });
        expect.soft((await measure('the upgrade', upgrade)).failed).toEqual([]);
      });
      const versions = ['get', 'nodes', '-o', 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}'];
      expect((await kubectl(anyControlPlane(cluster), ...versions)).split(' ')).toEqual(Array(4).fill(NEWEST));
    },
  },
  {
    name: 'a restore brings back all writes of the backup, and nothing newer',
    run: async (cluster) => {
      const [first, backup] = [anyControlPlane(cluster), join(cluster.folder, 'lab.backup')];
      await kubectl(first, 'create', 'configmap', 'before');
      const stored = () => kubectl(first, 'get', 'configmaps', '-o', 'name');
      const before = await stored();
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
      await kubectl(first, 'delete', 'configmap', 'before');
      await kubectl(first, 'create', 'configmap', 'since');
      await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], { timeoutMs: 900_000 });
      expect(await stored()).toBe(before);
    },
  },
]);

/** A new kubeconfig names a control plane that answers, and keelson names the others. */
async function expectKubeconfigWorks(cluster: TestCluster): Promise<void> {
  const { stdout, stderr } = await cluster.keelsonEnds(0, ['kubeconfig', '--out', '-']);
  expect(stderr.match(/--server https:/g)).toHaveLength(2);
  const client = apiClient(accessIn(stdout), { label: 'outside', timeoutMs: 10_000 });
  expect(await client.ready().finally(client.close)).toBe(true);
}
