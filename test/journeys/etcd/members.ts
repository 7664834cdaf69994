import { expect } from 'vitest';
import { type ClusterYaml, hostsOf, specOf, type TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';
import { underLoad } from './under-load.ts';

const namesIn = (cluster: TestCluster): string[] => hostsOf(cluster).map(({ name }) => name);

/** Edits the hosts of cluster.yaml, and trusts the new ones. */
async function list(
  cluster: TestCluster,
  { add = [], remove = [] }: { add?: string[]; remove?: string[] },
): Promise<void> {
  cluster.editConfig(({ spec }) => {
    spec.hosts = [
      ...spec.hosts.filter(({ name }: ClusterYaml) => !remove.includes(name)),
      ...add.map((name) => ({ name, address: cluster.machine(name).address, roles: ['etcd'] })),
    ];
  });
  for (const name of add) await cluster.keelsonEnds(0, ['hosts', 'trust', name, '--yes']);
}

/** Applies while a client writes through the members that stay. Expects that each host of cluster.yaml is a voter then, and has all writes. */
async function change(cluster: TestCluster, staying: readonly string[], ...flags: readonly string[]): Promise<void> {
  const apply = () => cluster.keelsonEnds(0, ['apply', '--yes', ...flags]);
  await underLoad(await cluster.gateways(staying), apply, () => cluster.gateways());
  const names = namesIn(cluster);
  const { etcd } = await cluster.document(0, ['status']);
  expect(etcd.members.map(({ name }: ClusterYaml) => name).sort()).toEqual(names.sort());
  expect(etcd.quorum).toMatchObject({ voters: names.length, learners: 0, healthy: names.length });
}

async function replace(cluster: TestCluster, old: string, by: string): Promise<void> {
  const staying = namesIn(cluster).filter((name) => name !== old);
  await list(cluster, { add: [by], remove: [old] });
  await change(cluster, staying);
}

export const memberCases: readonly Case[] = [
  {
    name: 'three members become five, and three again',
    run: async (cluster) => {
      const [three, more] = [namesIn(cluster), ['etcd-3', 'etcd-4']];
      await list(cluster, { add: more });
      await change(cluster, three);
      await list(cluster, { remove: more });
      await change(cluster, three, ...more.flatMap((name) => ['--remove', name]));
      const left =
        'find /etc/kubernetes /etc/keelson /var/lib/etcd -type f ! -name .kubelet-keep 2>/dev/null; pidof etcd kubelet; true';
      for (const name of more) expect((await cluster.machine(name).exec(['sh', '-c', left])).stdout).toBe('');
    },
  },
  {
    name: 'the healthy leader is replaced',
    run: async (cluster) => {
      const { etcd } = await cluster.document(0, ['status']);
      await replace(cluster, etcd.leader, 'etcd-3');
    },
  },
  {
    name: 'a member whose machine is permanently lost is replaced',
    run: async (cluster) => {
      const [lost = ''] = namesIn(cluster);
      await cluster.machine(lost).powerOff();
      await replace(cluster, lost, 'etcd-4');
    },
  },
  {
    name: 'a member gets another address',
    run: async (cluster) => {
      const [moved = '', ...staying] = namesIn(cluster);
      const { address } = specOf(cluster).hosts[0];
      const other = address.replace(/\d+$/, '201');
      // The first address of a network is the one from which the machine speaks.
      const give = `dev=$(ip -o address show to ${address} | awk '{ print $2 }')
      ip address del ${address}/24 dev $dev; ip address add ${other}/24 dev $dev; ip address add ${address}/24 dev $dev`;
      await cluster.machine(moved).exec(['sh', '-euc', give]);
      cluster.editConfig(({ spec }) => Object.assign(spec.hosts[0], { address: other }));
      await cluster.keelsonEnds(0, ['hosts', 'trust', moved, '--yes']);
      // Nobody writes through the member that moves: its old address stops answering.
      await change(cluster, staying);
      const [first] = await cluster.gateways();
      expect((await first?.members())?.find(({ name }) => name === moved)?.peerUrls).toEqual([`https://${other}:2380`]);
    },
  },
  {
    name: 'a running member whose data is deleted rejoins',
    run: async (cluster) => {
      const [name = ''] = namesIn(cluster);
      await cluster.machine(name).exec(['rm', '-rf', '/var/lib/etcd/member']);
      const { steps } = await cluster.document(2, ['plan', '--detailed-exitcode']);
      expect(steps).toContainEqual(expect.objectContaining({ kind: 'etcd-member-replace', on: name }));
      await change(cluster, namesIn(cluster));
    },
  },
];
