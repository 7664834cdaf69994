import { expect } from 'vitest';
import { answer, expectRefused, SITE, serveSite, sh } from '../../e2e/foreign-services.ts';
import { virtualIpOf } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';

export const foreignBalancerCases: readonly Case[] = [
  {
    name: 'a haproxy that serves somebody’s sites is refused, and keeps running',
    beforeCluster: true,
    run: async (cluster) => {
      const machine = cluster.machine('cp-0');
      await serveSite(machine);
      const pid = await sh(machine, 'systemctl show -P MainPID haproxy');
      for (const runAs of ['static-pod', 'service']) {
        cluster.editConfig(({ spec }) => Object.assign(spec.controlPlane.loadBalancer, { runAs }));
        await expectRefused(cluster, 'load-balancer.foreign', `${SITE} on cp-0 is not from keelson`);
      }
      expect([await answer(machine), await sh(machine, 'systemctl show -P MainPID haproxy')]).toEqual(['theirs', pid]);
      await sh(machine, 'systemctl stop haproxy; rm -r /etc/haproxy/sites; : >/etc/default/haproxy');
    },
  },
  {
    name: 'a keepalived keeps somebody’s address, from an included file or behind a symbolic link',
    beforeCluster: true,
    run: async (cluster) => {
      const machine = cluster.machine('cp-0');
      const theirs = virtualIpOf(cluster.lab).replace(/\d+$/, '210');
      const config = '/etc/keepalived/keepalived.conf';
      const group = `vrrp_instance theirs {\n state MASTER\n interface host0\n virtual_router_id 77\n priority 200\n advert_int 1\n virtual_ipaddress {\n  ${theirs}/24\n }\n}\n`;
      const holds = () => sh(machine, `ip -o addr show to ${theirs} | grep -c host0`);
      await machine.writeFile('/etc/keepalived/groups/theirs.conf', group);
      for (const place of [
        `echo 'include /etc/keepalived/groups/*.conf' >${config}`,
        `ln -sf groups/theirs.conf ${config}`,
      ]) {
        await sh(machine, `${place}; systemctl restart keepalived`);
        await expect.poll(holds, { timeout: 20_000 }).toBe('1');
        await expectRefused(cluster, 'load-balancer.foreign', `${config} on cp-0 is not from keelson`);
        expect(await holds()).toBe('1');
      }
      await sh(machine, `systemctl stop keepalived; rm -r ${config} /etc/keepalived/groups`);
    },
  },
];
