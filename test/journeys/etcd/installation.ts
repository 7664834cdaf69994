import { expect } from 'vitest';
import { clientCredentials, type EtcdGateway, etcdGateway } from '../../e2e/etcd-gateway.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from '../../e2e/machine-state.ts';
import { expectWorks } from '../../e2e/watched-cluster.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';

const names = ['etcd-0', 'etcd-1', 'etcd-2'];

export const installationCases: readonly Case[] = [
  {
    name: 'three bare machines become one etcd, as the plan says',
    needed: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
      expect(plan.stdout).toMatch(/bootstrap etcd on etcd-0 +all 3 new machines/);
      expect(plan.stdout).toMatch(/place in \/usr\/local\/bin:[^+]* kubelet\b/);
      for (const name of names) expect(plan.stdout).toContain(`${name} ${cluster.machine(name).address}`);
      const applied = await cluster.keelsonEnds(0, ['apply', '--yes']);
      for (const name of names)
        expect(applied.stderr).toMatch(new RegExp(`\\[${name}\\] .*done: bootstrap etcd on ${name}`));
      expect(applied.stdout).toMatch(/done|changed/);
      await expectOneCluster(cluster, await cluster.gateways());
      await expectWorks(cluster);
    },
  },
  {
    name: 'status says the same as etcd, which refuses clients without a certificate',
    run: async (cluster) => {
      await expectStatusAgrees(cluster, await cluster.gateways());
      const machine = cluster.machine('etcd-0');
      const { ca } = await clientCredentials(machine);
      const nobody = etcdGateway('nobody', machine.address, { ca });
      await expect(nobody.status()).rejects.toThrow(/certificate required|bad certificate/);
      nobody.close();
    },
  },
  {
    name: 'a second apply changes no file and no process',
    run: async (cluster) => {
      const look = async () => ({
        trees: await ofAll(hostsOf(cluster), (m) => treeOf(m)),
        processes: await ofAll(hostsOf(cluster), processesOf),
      });
      const before = await look();
      await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
      const { steps, refusals } = await cluster.document(0, ['plan']);
      expect([steps, refusals]).toEqual([[], []]);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      const after = await look();
      for (const name of names) {
        const [old, now] = [before.trees[name], after.trees[name]];
        if (old === undefined || now === undefined) throw new Error(`${name} was not looked at`);
        expect(old.get('/etc/kubernetes/manifests/etcd.yaml')?.sha256).toMatch(/^[0-9a-f]{64}$/);
        expect(old.get('/usr/local/bin/kubelet')?.inode).toMatch(/^\d+$/);
        expect(treeDifferences(old, now)).toEqual([]);
        expect(before.processes[name]).toMatchObject({ kubelet: [{}], containerd: [{}], etcd: [{}] });
      }
      expect(after.processes).toEqual(before.processes);
      await expectChangesAreSeen(cluster);
    },
  },
];

/** Expects one cluster with one leader, whose members could never bootstrap a second one. */
async function expectOneCluster(cluster: TestCluster, members: readonly EtcdGateway[]): Promise<void> {
  const answers = await Promise.all(members.map((m) => Promise.all([m.status(), m.members()])));
  expect(new Set(answers.map(([status]) => status.clusterId)).size).toBe(1);
  const leaders = new Set(answers.map(([status]) => status.leader));
  expect(leaders.size).toBe(1);
  expect(answers.map(([status]) => status.memberId)).toContain([...leaders][0]);
  for (const [, list] of answers) {
    expect([...list].map(({ id: _, ...member }) => member).sort((a, b) => (a.name < b.name ? -1 : 1))).toEqual(
      hostsOf(cluster).map(({ name, address }) => ({
        name,
        isLearner: false,
        peerUrls: [`https://${address}:2380`],
        clientUrls: [`https://${address}:2379`],
      })),
    );
  }
  for (const name of names) {
    const manifest = await cluster.machine(name).readFile('/etc/kubernetes/manifests/etcd.yaml');
    expect(manifest).toContain('--initial-cluster-state=existing');
    expect(manifest).toContain(`--initial-cluster=${name}=https://${cluster.machine(name).address}:2380\n`);
    expect(manifest).toMatch(/InitialCorruptCheck=true|--experimental-initial-corrupt-check=true/);
  }
}

async function expectStatusAgrees(cluster: TestCluster, members: readonly EtcdGateway[]): Promise<void> {
  const status = await cluster.document(0, ['status']);
  const [first] = members;
  const told = await first?.status();
  expect(status).toMatchObject({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Status',
    cluster: 'lab',
    healthy: true,
    etcd: {
      clusterId: BigInt(told?.clusterId ?? 0).toString(16),
      topology: 'external',
      quorum: { voters: 3, healthy: 3, tolerates: 1 },
    },
  });
  expect(status.findings.filter((f: { severity: string }) => f.severity === 'error')).toEqual([]);
  const list = (await first?.members()) ?? [];
  const leader = list.find(({ id }) => id === BigInt(told?.leader ?? 0).toString(16));
  expect(status.etcd.leader).toBe(leader?.name);
  for (const { id, name } of list) {
    expect(status.etcd.members).toContainEqual(
      expect.objectContaining({
        id,
        name,
        host: name,
        role: 'voter',
        leader: name === leader?.name,
        healthy: true,
        version: told?.version,
        problems: [],
      }),
    );
  }
  const served = status.certificates.filter((c: { served: boolean | null }) => c.served !== null);
  expect(served).toHaveLength(6);
  expect(served.every((c: { served: boolean }) => c.served)).toBe(true);
}

/** Proves that the comparison of files and processes can fail. */
async function expectChangesAreSeen(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('etcd-1');
  const before = await treeOf(machine);
  await machine.exec([
    'sh',
    '-c',
    'cp -p /etc/keelson/kubelet.yaml /root/k && cat /root/k > /etc/keelson/kubelet.yaml && touch -r /root/k /etc/keelson/kubelet.yaml',
  ]);
  expect(treeDifferences(before, await treeOf(machine))).toEqual(['/etc/keelson/kubelet.yaml: changed']);
  const processes = await processesOf(machine);
  await machine.exec(['systemctl', 'restart', 'kubelet']);
  expect((await processesOf(machine)).kubelet).not.toEqual(processes.kubelet);
  expect((await processesOf(machine)).etcd).toEqual(processes.etcd);
  await becomesHealthy(cluster);
}
