import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { CONTROL_PLANES, HAPROXY_CONFIG, KEEPALIVED_CONFIG, outputOf, readyz, UNLISTED } from './machines.ts';

const NAME = 'api.lab.test';

/** Gives two control planes an endpoint. cluster.yaml does not name the load balancer behind it. */
export function configureUsers({ spec }: ClusterYaml): void {
  spec.etcd.allowEvenMembers = 'a test of load balancers, not of etcd';
  spec.controlPlane = { endpoint: `${NAME}:8443` };
  spec.hosts = spec.hosts.filter(({ name }: ClusterYaml) => CONTROL_PLANES.includes(name));
}

export const unreachableCase: Case = {
  name: 'the user’s load balancer must have a known name and must not be silent, before an API server is made',
  beforeCluster: true,
  run: async (cluster) => {
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const unknown = await cluster.keelson(['apply', '--yes']);
    expect(unknown.exitCode).not.toBe(0);
    expect(unknown.stderr).toContain('endpoint.unreachable');
    expect(unknown.stderr).toMatch(
      /api\.lab\.test:8443, as seen from cp-[01]: the address cannot be reached: (?:nobody knows its name|no name server)/,
    );

    await publishName(cluster);
    await cluster.machine(UNLISTED).partition();
    try {
      const silent = await cluster.keelson(['apply', '--yes']);
      expect(silent.exitCode).not.toBe(0);
      expect(silent.stderr).toContain('endpoint.timeout');
    } finally {
      await cluster.machine(UNLISTED).heal();
    }
    for (const machine of CONTROL_PLANES.map(cluster.machine))
      expect(await outputOf(machine, 'ls /etc/kubernetes/manifests')).not.toContain('kube-apiserver');
  },
};

export const usersBootstrapCase: Case = {
  name: 'the user’s load balancer needs no backend before init, and status and the plan notice when it is down',
  needed: true,
  run: async (cluster) => {
    await publishName(cluster);
    await startUsersBalancer(cluster);
    await cluster.install();
    // An API server whose etcd has just got its last manifest may call itself not ready for a moment.
    for (const name of CONTROL_PLANES)
      await expect.poll(() => readyz(cluster, name), { timeout: 20_000, interval: 500 }).toBe('ok');
    const server = ['config', 'view', '-o', 'jsonpath={.clusters[0].cluster.server}'];
    expect(await kubectl(cluster.machine('cp-1'), ...server)).toBe(`https://${NAME}:8443`);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    for (const machine of CONTROL_PLANES.map(cluster.machine))
      expect(await outputOf(machine, `grep -l keelson ${HAPROXY_CONFIG} ${KEEPALIVED_CONFIG}`)).toBe('');
    await expectOutageNoticed(cluster);
  },
};

async function expectOutageNoticed(cluster: TestCluster): Promise<void> {
  const balancer = cluster.machine(UNLISTED);
  await balancer.exec(['systemctl', 'stop', 'haproxy']);
  try {
    const { findings } = await cluster.document(3, ['status']);
    expect(findings).toContainEqual(expect.objectContaining({ code: 'status.endpoint' }));
    await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
  } finally {
    await balancer.exec(['systemctl', 'start', 'haproxy']);
  }
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
}

async function publishName(cluster: TestCluster): Promise<void> {
  const line = `${cluster.machine(UNLISTED).address} ${NAME}`;
  for (const machine of CONTROL_PLANES.map(cluster.machine))
    await machine.exec(['sh', '-c', 'grep -qxF "$1" /etc/hosts || echo "$1" >>/etc/hosts', 'sh', line]);
}

async function startUsersBalancer(cluster: TestCluster): Promise<void> {
  const servers = CONTROL_PLANES.map((name) => `  server ${name} ${cluster.machine(name).address}:6443 check\n`);
  const defaults = 'defaults\n  mode tcp\n  timeout connect 2s\n  timeout client 4h\n  timeout server 4h\n';
  const balancer = cluster.machine(UNLISTED);
  await balancer.writeFile(HAPROXY_CONFIG, `${defaults}listen api\n  bind :8443\n${servers.join('')}`);
  await balancer.exec(['systemctl', 'start', 'haproxy']);
}

/** Removes the configuration too, because keelson would refuse the machine with it. */
export async function removeUsersBalancer(cluster: TestCluster): Promise<void> {
  await cluster.machine(UNLISTED).exec(['sh', '-ec', `systemctl stop haproxy; rm -f ${HAPROXY_CONFIG}`]);
}
