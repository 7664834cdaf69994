import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { CONTROL_PLANES, FAULT_MS, type HaCluster } from './ha-cluster.ts';
import { holderOf } from './nodes.ts';
import { expectWorkload } from './workload.ts';

/** Makes the cases of a highly available cluster that stands: what it consists of, and what it bears. The client has written since before them. */
export function testHighAvailability(ha: () => HaCluster): void {
  const machine = (name: string): Machine => ha().machine(name);

  it('are well: nodes Ready, three voters, one holder of the virtual IP', async () => {
    await machine('worker-0').writeFile(
      '/root/operator.kubeconfig',
      (await ha().cluster.keelsonEnds(0, ['kubeconfig', '--out', '-'])).stdout,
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
    expect(ha().access.server).toBe(`https://${ha().virtualIp}:8443`);
    expect(stdout.trim().split('\n')).toEqual([
      ...CONTROL_PLANES.map((name) => `${name}|True|${taint}`),
      ...ha()
        .cluster.machines()
        .flatMap(({ name }) => (name.startsWith('worker-') ? [`${name}|True|`] : [])),
    ]);
    // Whatever has joined last may still be busy with its start.
    let report = await ha().status();
    const healthy = async (): Promise<boolean> => {
      report = await ha().status();
      return report.healthy;
    };
    await expect.poll(healthy, { timeout: 120_000, interval: 2_000 }).toBe(true);
    expect(report).toMatchObject({
      healthy: true,
      etcd: { topology: 'stacked', quorum: { voters: 3, learners: 0, healthy: 3, tolerates: 1 } },
      kubernetes: { endpoint: `${ha().virtualIp}:8443`, reached: { answers: true } },
    });
    expect(report.kubernetes.reached.holders).toEqual(await holderOf(ha().cluster, ha().virtualIp));
    expect(report.kubernetes.reached.holders).toHaveLength(1);
  });

  it('could none of them found a second etcd', async () => {
    for (const name of CONTROL_PLANES) {
      const manifest = await machine(name).readFile('/etc/kubernetes/manifests/etcd.yaml');
      expect(manifest).toContain('--initial-cluster-state=existing');
      expect(manifest).toContain(`--initial-cluster=${name}=https://${machine(name).address}:2380\n`);
    }
  });

  it('find names when any one of them is lost: CoreDNS runs on two', async () => {
    const { stdout } = await machine('worker-0').exec([
      'kubectl',
      '--kubeconfig=/root/operator.kubeconfig',
      '--namespace=kube-system',
      'get',
      'pods',
      '--selector=k8s-app=kube-dns',
      '--output=jsonpath={range .items[*]}{.spec.nodeName}{"\\n"}{end}',
    ]);
    const nodes = stdout.trim().split('\n');
    expect(nodes).toHaveLength(2);
    expect(new Set(nodes).size).toBe(2);
  });

  it('carry a workload: pods on different machines, a Service with an endpoint on each, DNS', () =>
    expectWorkload(machine('cp-0'), ha().cluster.machines().length));

  it('go on when the holder of the virtual IP loses power, and when it is back', async () => {
    const was = await ha().holder();
    await ha().measured('the holder of the virtual IP loses power', async () => {
      await was.powerOff();
      // Its node is shown as Ready for most of a minute.
      const seen = await ha().status();
      expect(seen.healthy).toBe(false);
      expect(seen.findings).toContainEqual(
        expect.objectContaining({ code: 'host.unreachable', severity: 'error', host: was.name }),
      );
      await sleep(FAULT_MS);
    });
    expect((await ha().holder()).name).not.toBe(was.name);
    await ha().measured('it is back', async () => {
      await was.boot();
      await ha().allBack();
    });
  });

  it('have lost no write that was acknowledged', () => ha().expectNothingLost(ha().servers));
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
