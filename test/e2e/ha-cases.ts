import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { operatorAccess } from './api-client.ts';
import { CONTROL_PLANES, FAULT_MS, type HaCluster } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { holderOf, kubectl, virtualIpOf } from './nodes.ts';
import { expectWorkload } from './workload.ts';

/** Makes the cases of a highly available cluster that stands: what it consists of, and what it bears. The client has written since before them. */
export function testHighAvailability(ha: () => HaCluster): void {
  it('are highly available', () => expectHighlyAvailable(ha().cluster));
  it('go on when the holder of the virtual IP loses power, and when it is back', () => expectFailover(ha()));
  it('have lost no write that was acknowledged', () => ha().expectNothingLost(ha().servers));
}

export async function expectHighlyAvailable(cluster: TestCluster): Promise<void> {
  await expectWell(cluster);
  await expectNoSecondEtcd(cluster);
  await expectSpreadDns(cluster);
  await expectWorkload(cluster.machine('cp-0'), cluster.machines().length);
}

/** Expects Ready nodes, three voters, and one holder of the virtual IP. */
async function expectWell(cluster: TestCluster): Promise<void> {
  const { machine } = cluster;
  const virtualIp = virtualIpOf(cluster.lab);
  await machine('worker-0').writeFile(
    '/root/operator.kubeconfig',
    (await cluster.keelsonEnds(0, ['kubeconfig', '--out', '-'])).stdout,
    0o600,
  );
  const { stdout } = await machine('worker-0').exec([
    'kubectl',
    '--kubeconfig=/root/operator.kubeconfig',
    'get',
    'nodes',
    '-o',
    'jsonpath={range .items[*]}{.metadata.name}|{.status.conditions[?(@.type=="Ready")].status}|{.spec.taints[*].key}{"\\n"}{end}',
  ]);
  const taint = 'node-role.kubernetes.io/control-plane';
  expect((await operatorAccess(cluster)).server).toBe(`https://${virtualIp}:8443`);
  expect(stdout.trim().split('\n')).toEqual([
    ...CONTROL_PLANES.map((name) => `${name}|True|${taint}`),
    ...cluster.machines().flatMap(({ name }) => (name.startsWith('worker-') ? [`${name}|True|`] : [])),
  ]);
  const report = await cluster.document(0, ['status']);
  expect(report).toMatchObject({
    healthy: true,
    etcd: { topology: 'stacked', quorum: { voters: 3, learners: 0, healthy: 3, tolerates: 1 } },
    kubernetes: { endpoint: `${virtualIp}:8443`, reached: { answers: true } },
  });
  expect(report.kubernetes.reached.holders).toEqual(await holderOf(cluster, virtualIp));
  expect(report.kubernetes.reached.holders).toHaveLength(1);
}

/** Expects that no member could bootstrap a second etcd. */
async function expectNoSecondEtcd({ machine }: TestCluster): Promise<void> {
  for (const name of CONTROL_PLANES) {
    const manifest = await machine(name).readFile('/etc/kubernetes/manifests/etcd.yaml');
    expect(manifest).toContain('--initial-cluster-state=existing');
    expect(manifest).toContain(`--initial-cluster=${name}=https://${machine(name).address}:2380\n`);
  }
}

async function expectSpreadDns({ machine }: TestCluster): Promise<void> {
  const stdout = await kubectl(
    machine('cp-0'),
    '--namespace=kube-system',
    'get',
    'pods',
    '--selector=k8s-app=kube-dns',
    '--output=jsonpath={range .items[*]}{.spec.nodeName}{"\\n"}{end}',
  );
  const nodes = stdout.trim().split('\n');
  expect(nodes).toHaveLength(2);
  expect(new Set(nodes).size).toBe(2);
}

/** Cuts the power of the machine that holds the virtual IP, and boots it again. Expects that the client goes on both times. */
export async function expectFailover(ha: HaCluster): Promise<void> {
  const was = await ha.holder();
  await ha.measured('the holder of the virtual IP loses power', async () => {
    await was.powerOff();
    // Its node is shown as Ready for most of a minute.
    const seen = await ha.status();
    expect(seen.healthy).toBe(false);
    expect(seen.findings).toContainEqual(
      expect.objectContaining({ code: 'host.unreachable', severity: 'error', host: was.name }),
    );
    await sleep(FAULT_MS);
  });
  expect((await ha.holder()).name).not.toBe(was.name);
  await ha.measured('it is back', async () => {
    await was.boot();
    await ha.allBack();
  });
}

/** Makes the cases of rarer faults of such a cluster. */
export function testRarerFaults(ha: () => HaCluster): void {
  const machine = (name: string): Machine => ha().machine(name);

  it('go on when the etcd that leads is killed', async () => {
    const { leader } = (await ha().cluster.document(0, ['status'])).etcd;
    await ha().measured('the etcd that leads is killed', async () => {
      await machine(leader).exec(['pkill', '-KILL', '-x', 'etcd']);
      await sleep(FAULT_MS);
    });
    await ha().measured('its API server is back', ha().allBack);
  });

  it('are not well when they do not hear each other: each takes the virtual IP', async () => {
    const all = (script: string) => Promise.all(CONTROL_PLANES.map((name) => machine(name).exec(['sh', '-c', script])));
    await all('iptables -I INPUT -p vrrp -j DROP');
    await expect.poll(() => holderOf(ha().cluster, ha().virtualIp), { timeout: 60_000 }).toHaveLength(3);
    const { stderr } = await ha().cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr).toContain('load-balancer.split');
    await all('iptables -D INPUT -p vrrp -j DROP');
    await expect.poll(() => holderOf(ha().cluster, ha().virtualIp), { timeout: 60_000 }).toHaveLength(1);
    await ha().cluster.keelsonEnds(0, ['apply', '--yes']);
  });
}
