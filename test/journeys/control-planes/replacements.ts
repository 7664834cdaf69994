import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { CONTROL_PLANES, type HaCluster } from '../../e2e/ha-cluster.ts';
import { type ClusterYaml, hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { holderOf, kubectl, virtualIpOf } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { proxiesCatchUp } from '../settled.ts';
import { listControlPlanes } from './hosts.ts';
import { timed, underWriter } from './writer.ts';

// cp-1 stays through all cases, so kubectl runs there.

const MACHINE_ID = '.status.nodeInfo.machineID';
const READY = '.status.conditions[?(@.type=="Ready")].status';

export const replacementCases: readonly Case[] = [
  {
    name: 'the healthy first control plane is replaced by one that is listed before all others',
    needed: true,
    run: async (cluster) => {
      await underWriter(cluster, 'healthy', async (ha) => {
        listControlPlanes(cluster, ['cp-3', 'cp-1', 'cp-2']);
        await cluster.keelsonEnds(0, ['hosts', 'trust', 'cp-3', '--yes']);
        const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
        expect.soft(plan.stdout).toMatch(/Taken out of the cluster permanently\n {2}- cp-0 /);
        await applyHosts(ha, 'the first control plane is replaced');
      });
      await expectBare(cluster, 'cp-0');
    },
  },
  {
    name: 'a dead control plane is replaced by a machine that was in the cluster before',
    needed: true,
    run: (cluster) =>
      underWriter(cluster, 'dead', async (ha) => {
        await cluster.machine('cp-3').powerOff();
        listControlPlanes(cluster, CONTROL_PLANES);
        await cluster.keelsonEnds(0, ['hosts', 'trust', 'cp-0', '--yes']);
        // The cluster does not know at once that the machine is dead.
        const { refusals } = await cluster.document(5, ['plan']);
        expect.soft(refusals.map(({ code }: ClusterYaml) => code)).toContain('leave.not-dead');
        await isMissed(cluster, 'cp-3');
        await applyHosts(ha, 'a dead control plane is replaced');
      }),
  },
  {
    name: 'another machine takes the name and the place of a control plane that is permanently lost',
    run: (cluster) =>
      underWriter(cluster, 'same-name', async (ha) => {
        const old = await fieldOfNode(cluster, 'cp-0', MACHINE_ID);
        await cluster.lab.exchange('cp-0');
        expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('host.key-changed');
        await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace', 'cp-0', '--yes']);
        await isMissed(cluster, 'cp-0');
        await applyHosts(ha, 'a control plane is replaced by one of its name');
        const machineId = await fieldOfNode(cluster, 'cp-0', MACHINE_ID);
        expect(machineId).toBe((await cluster.machine('cp-0').readFile('/etc/machine-id')).trim());
        expect(machineId).not.toBe(old);
      }),
  },
  {
    name: 'two control planes leave at once, but only when each is named',
    run: async (cluster) => {
      await underWriter(cluster, 'two-leave', async (ha) => {
        listControlPlanes(cluster, ['cp-1']);
        const { stderr } = await cluster.keelsonEnds(5, ['apply', '--yes', '--remove', 'cp-0']);
        expect.soft(stderr).toContain('leave.unnamed');
        expect.soft(stderr.replace(/\s+/g, ' ')).toContain('--remove cp-0 --remove cp-2');
        await applyHosts(ha, 'two control planes leave', '--remove', 'cp-0', '--remove', 'cp-2');
      });
      await expectBare(cluster, 'cp-0');
      await expectBare(cluster, 'cp-2');
    },
  },
];

function fieldOfNode(cluster: TestCluster, name: string, path: string): Promise<string> {
  return kubectl(cluster.machine('cp-1'), 'get', 'node', name, '-o', `jsonpath={${path}}`);
}

/** Waits until the cluster misses a machine. keelson refuses to remove it before that. */
async function isMissed(cluster: TestCluster, name: string): Promise<void> {
  await expect.poll(() => fieldOfNode(cluster, name, READY), { timeout: 120_000, interval: 2_000 }).toBe('Unknown');
}

/** Runs `apply`. Expects that the cluster and the vault have exactly the hosts of cluster.yaml then, and that the first one holds the virtual IP. */
async function applyHosts(ha: HaCluster, what: string, ...flags: readonly string[]): Promise<void> {
  const { cluster, virtualIp } = ha;
  const names = namesOf(hostsOf(cluster));
  const controlPlanes = hostsOf(cluster, 'control-plane');
  await timed(ha, what, () => cluster.keelsonEnds(0, ['apply', '--yes', ...flags]));
  const nodes = await kubectl(cluster.machine('cp-1'), 'get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}');
  expect(nodes.split(' ').sort()).toEqual(names);
  await expect.poll(() => holderOf(cluster, virtualIp), { timeout: 20_000 }).toEqual([controlPlanes[0]?.name]);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  await proxiesCatchUp(cluster);
  const report = await cluster.document(0, ['status']);
  const voters = controlPlanes.length;
  expect(report).toMatchObject({ healthy: true, etcd: { quorum: { voters, learners: 0, healthy: voters } } });
  expect(namesOf(report.kubernetes.nodes)).toEqual(names);
  const inVault = (file: string): string => readFileSync(join(cluster.vault, file), 'utf8');
  expect.soft(namesOf(JSON.parse(inVault('inventory.json')).hosts)).toEqual(names);
  for (const { name, address } of cluster.machines())
    expect.soft(inVault('known_hosts').includes(`${address} `), name).toBe(names.includes(name));
}

function namesOf(all: readonly { readonly name: string }[]): string[] {
  return all.map(({ name }) => name).sort();
}

/** Expects that nothing of the cluster is left: no keys, records, processes, firewall rules or pod network. `.kubelet-keep` belongs to the kubelet's package. */
async function expectBare(cluster: TestCluster, name: string): Promise<void> {
  const script = [
    'find /etc/kubernetes /etc/keelson /var/lib/etcd /var/lib/kubelet /etc/haproxy/haproxy.cfg /etc/keepalived/keepalived.conf -type f ! -name .kubelet-keep 2>/dev/null',
    'for p in kubelet etcd kube-apiserver kube-proxy haproxy keepalived; do pidof "$p" >/dev/null && echo "$p runs"; done',
    'iptables-save 2>/dev/null | grep -E "KUBE-|FLANNEL|CNI-"',
    'ip -o link show | grep -E "cni0|flannel"',
    `ip -o addr show to ${virtualIpOf(cluster.lab)}`,
    'true',
  ].join('; ');
  expect.soft((await cluster.machine(name).exec(['sh', '-c', script])).stdout, name).toBe('');
}
