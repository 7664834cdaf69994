import { expect } from 'vitest';
import { defaultEtcdVersion } from '../../lab/bundle/versions.ts';
import { prepareForEtcdSets } from '../../lab/etcd-set-nodes.ts';
import { underSetLoad } from '../e2e/etcd-set-load.ts';
import { createSet, wipe } from '../e2e/etcd-sets.ts';
import type { ClusterYaml } from '../e2e/harness.ts';
import { ofAll, processesOf } from '../e2e/machine-state.ts';
import { createNodes } from '../e2e/nodes.ts';
import { expectNewest } from '../e2e/upgrade-cases.ts';
import { expectWorkload } from '../e2e/workload.ts';
import { ctl } from './commands.ts';
import { journey } from './journey.ts';

// Three nodes have their etcd on three further machines. The control plane takes pods, so that each member of an EtcdCluster gets a node.

const create = () =>
  createNodes({
    name: 'external',
    machines: ['cp-0', 'worker-0', 'worker-1', 'etcd-0', 'etcd-1', 'etcd-2'].map((name) => ({ name })),
    config: ({ spec }) => {
      spec.hosts.find(({ name }: ClusterYaml) => name === 'cp-0').taints = [];
      // By default a pod sees a changed Secret or ConfigMap only after a minute.
      spec.kubelet.syncFrequency = '5s';
    },
  });

journey(create, [
  {
    name: 'the machines become a cluster whose etcd runs on its own machines alone',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      const etcd = await ofAll(cluster.machines(), async (machine) => (await processesOf(machine)).etcd.length);
      expect(etcd).toEqual({ 'cp-0': 0, 'etcd-0': 1, 'etcd-1': 1, 'etcd-2': 1, 'worker-0': 0, 'worker-1': 0 });
      expect(await cluster.document(0, ['status'])).toMatchObject({ etcd: { quorum: { voters: 3, healthy: 3 } } });
      await expectNewest(cluster);
      await expectWorkload(cluster.machine('cp-0'), 3);
    },
  },
  {
    name: 'an EtcdCluster replaces a member whose volume is lost, and loses no write',
    run: async (cluster) => {
      await prepareForEtcdSets(['cp-0', 'worker-0', 'worker-1'].map(cluster.machine), 'cp-0');
      const set = await createSet(cluster, 'etcd');
      await set.keelsonEnds(0, ['apply', '--yes']);
      await underSetLoad(cluster, set, 'lost-volume', async () => {
        await wipe(cluster, 'etcd-1');
        const planned = async () => (await set.document(0, ['plan'])).steps.map(({ kind }: ClusterYaml) => kind);
        await expect.poll(planned, { timeout: 90_000, interval: 1_000 }).toContain('set-member-joins');
        await set.keelsonEnds(0, ['apply', '--yes']);
      });
      expect(await set.document(0, ['status'])).toMatchObject({
        quorum: { members: 3, ready: 3, needed: 2 },
        members: Array(3).fill({ etcd: { version: defaultEtcdVersion, errors: [] } }),
      });
      // This cluster's flannel does not enforce the EtcdCluster's NetworkPolicy.
      const { findings } = await cluster.document(3, ['status']);
      expect(findings).toContainEqual(expect.objectContaining({ code: 'status.policies-ignored' }));
      await ctl(cluster, 'delete', 'networkpolicy', '--all');
    },
  },
]);
