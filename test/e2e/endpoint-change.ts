import { expect } from 'vitest';
import { apiClient, operatorAccess } from './api-client.ts';
import { specOf, type TestCluster } from './harness.ts';
import { ended, KILLED } from './keelson-process.ts';
import { applyKilledAt } from './killed-apply.ts';
import { holderOf, kubectl } from './nodes.ts';

/** Moves a cluster with haproxy and keepalived to the next IPv4 address. The run is killed when the first node has moved, and then continued. */
export async function changeVirtualIp(cluster: TestCluster): Promise<void> {
  const access = await operatorAccess(cluster);
  const { hostname: old, port } = new URL(access.server);
  const next = old.replace(/\d+$/, (last) => String(Number(last) + 1));
  const answers = (address: string): Promise<boolean> => {
    const client = apiClient(
      { ...access, server: `https://${address}:${port}` },
      { label: 'moved', timeoutMs: 10_000 },
    );
    return client.ready().finally(client.close);
  };
  cluster.editConfig(({ spec: { controlPlane } }) => {
    controlPlane.endpoint = `${next}:${port}`;
    controlPlane.loadBalancer.virtualIP = next;
  });

  let moving: string | undefined;
  const killed = applyKilledAt(cluster, ({ type, step, plan }) => {
    moving ??= plan?.steps.find(({ kind }) => kind === 'endpoint-used')?.id;
    return type === 'step.finished' && step === moving;
  });
  ended(await killed.done, KILLED);
  expect([await answers(old), await answers(next)]).toEqual([true, true]);

  const { stdout, stderr } = await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
  expect(`${stdout}${stderr}`.replace(/\s+/g, ' ')).toContain(`kubeconfigs with the server ${access.server} stop`);
  expect([await holderOf(cluster, old), (await holderOf(cluster, next)).length]).toEqual([[], 1]);
  expect(await answers(next)).toBe(true);

  const first = cluster.machine('cp-0');
  const certificate = await first.exec(['openssl', 'x509', '-text', '-in', '/etc/kubernetes/pki/apiserver.crt']);
  expect(certificate.stdout).not.toContain(old);
  expect(await kubectl(first, 'get', 'configmaps,daemonsets', '--all-namespaces', '-o', 'json')).not.toContain(old);
  for (const machine of cluster.machines()) {
    const found = await machine.exec(['sh', '-c', 'grep -lF "$0" /etc/kubernetes/*.conf || true', old]);
    expect(found.stdout, machine.name).toBe('');
  }
}

/** Moves a cluster from haproxy and keepalived to local load balancers, and back. Each time nothing of the other kind may be left. */
export async function changeToLocalAndBack(cluster: TestCluster): Promise<void> {
  const { controlPlane } = specOf(cluster);
  const { virtualIP } = controlPlane.loadBalancer;
  const changeTo = async (wanted: object, gone: string): Promise<void> => {
    cluster.editConfig(({ spec }) => {
      spec.controlPlane = { ...controlPlane, ...wanted };
    });
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const objects = ['get', 'configmaps,daemonsets', '--all-namespaces', '-o', 'json'];
    expect(await kubectl(cluster.machine('cp-0'), ...objects)).not.toContain(gone);
    for (const machine of cluster.machines()) {
      const script = 'grep -lF "$0" /etc/kubernetes/*.conf /etc/haproxy/*.cfg; ss -Hltn | grep -F "$0"; true';
      expect((await machine.exec(['sh', '-c', script, gone])).stdout, machine.name).toBe('');
    }
  };
  await changeTo({ endpoint: undefined, loadBalancer: { kind: 'local' } }, virtualIP);
  expect(await holderOf(cluster, virtualIP)).toEqual([]);
  await changeTo({}, '127.0.0.1:7445');
  expect(await holderOf(cluster, virtualIP)).toEqual(['cp-0']);
}
