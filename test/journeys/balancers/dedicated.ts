import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { holderOf, kubectl, virtualIpOf } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import {
  BALANCERS,
  HAPROXY_CONFIG,
  holders,
  KEEPALIVED_CONFIG,
  outputOf,
  readyz,
  servicesOn,
  UNLISTED,
  withStranger,
} from './machines.ts';

/** Describes a new cluster of one control plane and two dedicated load balancers, and trusts its machines. */
export async function configureDedicated(cluster: TestCluster): Promise<void> {
  const virtualIP = virtualIpOf(cluster.lab);
  cluster.editConfig(({ spec }) => {
    delete spec.etcd.allowEvenMembers;
    spec.controlPlane = {
      endpoint: `${virtualIP}:6443`,
      loadBalancer: { kind: 'haproxy-keepalived', hosts: 'load-balancer', virtualIP },
    };
  });
  listBalancers(cluster, ['lb-0', 'lb-1']);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
}

/** Makes cp-0 and these load balancers the machines of cluster.yaml. */
export function listBalancers(cluster: TestCluster, names: readonly string[]): void {
  const host = (name: string, role: string) => ({ name, address: cluster.machine(name).address, roles: [role] });
  cluster.editConfig(({ spec }) => {
    spec.hosts = [host('cp-0', 'control-plane'), ...names.map((name) => host(name, 'load-balancer'))];
  });
}

function listedBalancers(cluster: TestCluster): Machine[] {
  return hostsOf(cluster).filter(({ name }) => BALANCERS.includes(name));
}

export async function expectCleared(machine: Machine): Promise<void> {
  const left = `ls -d /etc/keelson ${HAPROXY_CONFIG} /etc/keepalived/*.conf /etc/keepalived/*.sh 2>/dev/null`;
  expect([await outputOf(machine, left), await servicesOn(machine)], machine.name).toEqual(['', 'inactive']);
}

export async function expectOnlyNode(cluster: TestCluster): Promise<void> {
  expect((await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'name')).trim()).toBe('node/cp-0');
}

export const takenCase: Case = {
  name: 'dedicated load balancers take no address and no virtual router ID that somebody has',
  beforeCluster: true,
  run: async (cluster) => {
    await withStranger(cluster, async () => {
      const stale = `ip neigh replace ${virtualIpOf(cluster.lab)} lladdr 02:00:00:00:00:01 dev host0 nud stale`;
      for (const machine of hostsOf(cluster)) await machine.exec(['sh', '-ec', stale]);
      const { stdout, stderr } = await cluster.keelsonEnds(5, ['plan']);
      expect(`${stdout}${stderr}`).toContain('load-balancer.address-taken');
    });
    // The machines still have the stranger in their neighbour tables.
    await cluster.keelsonEnds(0, ['plan']);
    await expectRouterIdRefused(cluster);
  },
};

async function expectRouterIdRefused(cluster: TestCluster): Promise<void> {
  const other = cluster.machine(UNLISTED);
  const address = virtualIpOf(cluster.lab).replace(/\d+$/, '201');
  const group = `vrrp_instance other {\n state BACKUP\n interface host0\n virtual_router_id 51\n priority 200\n advert_int 1\n virtual_ipaddress {\n  ${address}/24\n }\n}\n`;
  await other.writeFile(KEEPALIVED_CONFIG, group);
  try {
    await other.exec(['systemctl', 'start', 'keepalived']);
    await expect.poll(() => holderOf(cluster, address), { timeout: 20_000, interval: 500 }).toEqual([UNLISTED]);
    expect((await cluster.document(3, ['check'])).findings).toContainEqual(
      expect.objectContaining({
        code: 'load-balancer.router-id',
        message: expect.stringContaining(
          `${other.address} announces itself as virtual router 51 on the network of lb-0`,
        ),
      }),
    );
    // `keelson check` is not the only guard: the step that starts keepalived listens as well, before keepalived takes any address.
    const applied = await cluster.keelson(['apply', '--yes']);
    expect(`${applied.stdout}${applied.stderr}`).toContain('load-balancer.router-id');
    expect(applied.exitCode).not.toBe(0);
    for (const machine of listedBalancers(cluster))
      expect(await outputOf(machine, 'systemctl is-active keepalived'), machine.name).toBe('inactive');
  } finally {
    await other.exec(['sh', '-ec', `systemctl stop keepalived; rm ${KEEPALIVED_CONFIG}`]);
  }
}

export const bootstrapCase: Case = {
  name: 'dedicated load balancers serve the API at the virtual IP, and have no kubelet',
  needed: true,
  run: async (cluster) => {
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await readyz(cluster, 'cp-0')).toBe('ok');
    await expectOnlyNode(cluster);
    expect(await holders(cluster)).toEqual(['lb-0']);
    for (const machine of listedBalancers(cluster)) {
      expect(JSON.parse(await machine.readFile('/etc/keelson/host.json'))).toMatchObject({ host: machine.name });
      const found = 'command -v kubelet; command -v containerd; ls /etc/kubernetes 2>/dev/null';
      expect(await outputOf(machine, found), machine.name).toBe('');
    }
    const { kubernetes } = await cluster.document(0, ['status']);
    expect(kubernetes.reached).toMatchObject({ answers: true, virtualIp: virtualIpOf(cluster.lab), holders: ['lb-0'] });
  },
};

export const resetCase: Case = {
  name: 'a reset clears the dedicated load balancers',
  last: true,
  run: async (cluster) => {
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await holders(cluster)).toEqual([]);
    for (const machine of listedBalancers(cluster)) await expectCleared(machine);
  },
};
