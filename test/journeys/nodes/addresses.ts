import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { ctl, expectEmptyPlan } from '../commands.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { reported, shOn, unwrapped } from './fixture.ts';

const LONG = { timeoutMs: 600_000 };

export const wrongAddressesCase: Case = {
  name: 'keelson names a leased address, and two machines with each other’s address',
  run: async (cluster) => {
    await expectLeaseNamed(cluster);
    await expectSwapNamed(cluster);
  },
};

export const hostNameCase: Case = {
  name: 'nodes whose kubelets have taken a new host name come back, and keep their names from then on',
  run: async (cluster) => {
    const machines = hostsOf(cluster);
    for (const machine of machines) {
      const flag = `--hostname-override=${machine.name}`;
      expect(await machine.readFile(paths.kubeletFlags)).toContain(flag);
      // kubeadm alone writes no name if it equals the host name.
      await shOn(cluster, machine.name, `sed -i -E 's/ ?${flag}//' ${paths.kubeletFlags}`);
      await shOn(cluster, machine.name, `echo ${machine.name}.example.net >/etc/hostname`);
    }
    await Promise.all(machines.map((machine) => machine.reboot()));
    for (const { name } of machines) await reported(cluster, new RegExp(`host name of ${name} has changed`));
    await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
    await becomesHealthy(cluster);
    await expectEmptyPlan(cluster);
    await shOn(cluster, 'worker-0', 'echo other >/etc/hostname');
    await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], LONG);
    expect(await ctl(cluster, 'get', 'nodes', '-o', 'name')).toBe('node/cp-0\nnode/worker-0\n');
  },
};

export const addressCase: Case = {
  name: 'a worker gets another address',
  run: async (cluster) => {
    const { address } = cluster.machine('worker-0');
    const other = address.replace(/\d+$/, '98');
    const move = `ip address del ${address}/24 dev host0; ip address add ${other}/24 dev host0`;
    await shOn(cluster, 'worker-0', `${move}; ip route replace default via ${cluster.lab.gateway}`);
    cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { address: other }));
    await cluster.keelsonEnds(0, ['hosts', 'trust', 'worker-0', '--yes']);
    await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
    expect(await ctl(cluster, 'get', 'node', 'worker-0', '-o', 'wide')).toContain(other);
    const proxies = ['logs', '--namespace=kube-system', '--selector=k8s-app=kube-proxy', '--tail=-1'];
    await expect
      .poll(() => ctl(cluster, ...proxies), { timeout: 20_000, interval: 1_000 })
      .toContain(`retrieved NodeIPs" NodeIPs=["${other}"`);
    expect(readFileSync(join(cluster.vault, 'known_hosts'), 'utf8')).not.toContain(`${address} `);
    await becomesHealthy(cluster);
  },
};

async function expectLeaseNamed(cluster: TestCluster): Promise<void> {
  const change = `ip address change ${cluster.machine('cp-0').address}/24 dev host0`;
  const checkWithLease = async (time: string): Promise<string> => {
    await shOn(cluster, 'cp-0', `${change} valid_lft ${time} preferred_lft ${time}`);
    return (await cluster.keelson(['check', '-o', 'json'])).stdout;
  };
  const [leased, fixed] = [await checkWithLease('86400'), await checkWithLease('forever')];
  expect(leased).toContain('cp-0 has only leased its address');
  expect(fixed).not.toContain('has only leased');
}

/** Also expects that no command offers to replace one of the machines. */
async function expectSwapNamed(cluster: TestCluster): Promise<void> {
  const file = join(cluster.vault, 'known_hosts');
  const recorded = readFileSync(file, 'utf8');
  const [one, other] = [cluster.machine('cp-0').address, cluster.machine('worker-0').address];
  const swapped = recorded.replace(/^\S+/gm, (address) => ({ [one]: other, [other]: one })[address] ?? address);
  // Swapped records look the same to keelson as swapped machines.
  writeFileSync(file, swapped);
  try {
    for (const command of ['check', 'status', 'plan', 'hosts trust --yes', 'hosts trust --replace worker-0 --yes']) {
      const { stdout, stderr } = await cluster.keelson(command.split(' '));
      const said = unwrapped(`${stdout}${stderr}`);
      expect(said).toMatch(/address of (?:cp-0 shows the host key of worker-0|worker-0 shows the host key of cp-0)/);
      expect(said).not.toContain('--replace');
    }
  } finally {
    writeFileSync(file, recorded);
  }
}
