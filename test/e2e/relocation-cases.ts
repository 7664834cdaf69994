import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect } from 'vitest';
import { run } from '../../lab/command.ts';
import { changeAddress, moveToAnotherNetwork } from '../../lab/relocation.ts';
import { apiClient, operatorAccess } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import { seconds, tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { applyKilledIn } from './killed-apply.ts';
import { kubectl } from './nodes.ts';

const PATIENT = { timeoutMs: 1_200_000 };

/** All machines lose power under a writer, and boot in another network. A virtual IP moves with them. Works with any number of stacked control planes. */
export async function expectMoveToAnotherNetwork(cluster: TestCluster): Promise<void> {
  const prefix = () => cluster.lab.gateway.replace(/\d+$/, '');
  const [old, original, nodes] = [prefix(), cluster.machine('cp-0').address, await nodeIds(cluster)];
  const load = await startApiLoad(await operatorAccess(cluster), { name: 'relocation', pauseMs: 50 });
  try {
    await expect.poll(() => load.acknowledged.size, { timeout: 120_000 }).toBeGreaterThan(20);
    await moveToAnotherNetwork(cluster.lab);
  } finally {
    await load.stop();
  }
  writeFileSync(cluster.configFile, readFileSync(cluster.configFile, 'utf8').replaceAll(old, prefix()));

  const { findings } = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
  expect(findings[0]).toMatchObject({ code: 'change.address', action: expect.stringMatching(/^Run keelson apply/) });
  await expectCopyRefused(cluster, original);
  await applyKilledIn(cluster, 'etcd-member-address');
  tell(`the resumed move took ${seconds((await cluster.keelsonEnds(0, ['apply', '--yes'], PATIENT)).ms)}`);

  const client = apiClient(await operatorAccess(cluster), { label: 'relocation' });
  expect(await load.lost(client).finally(client.close)).toEqual([]);
  expect(await nodeIds(cluster)).toBe(nodes);
  await cluster.machine('cp-0').exec(['test', '-s', '/var/lib/etcd/.etcd-before-move/member/snap/db']);
  await expectForgotten(cluster, old);
}

/** cp-0 gets another address while it runs. */
export async function expectControlPlaneMoves(cluster: TestCluster): Promise<void> {
  const [old, nodes] = [cluster.machine('cp-0').address, await nodeIds(cluster)];
  const address = old.replace(/\d+$/, '77');
  await changeAddress(cluster.lab, 'cp-0', address);
  cluster.editConfig(({ spec }) => {
    for (const host of spec.hosts) if (host.name === 'cp-0') host.address = address;
  });
  tell(`the move of cp-0 took ${seconds((await cluster.keelsonEnds(0, ['apply', '--yes'], PATIENT)).ms)}`);
  expect(await nodeIds(cluster)).toBe(nodes);
  await expectForgotten(cluster, old);
}

function nodeIds(cluster: TestCluster): Promise<string> {
  return kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'jsonpath={.items[*].metadata.uid}');
}

/** This computer stands in for the original of cp-0, on the lab's bridge. */
async function expectCopyRefused(cluster: TestCluster, address: string): Promise<void> {
  const ip = (verb: string) => run(['ip', 'addr', verb, `${address}/32`, 'dev', cluster.lab.bridge]);
  await ip('add');
  const server = createServer((socket) => socket.destroy()).listen(2380, address);
  try {
    await once(server, 'listening');
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('[change.address]');
  } finally {
    server.close();
    await ip('del');
  }
}

async function expectForgotten(cluster: TestCluster, old: string): Promise<void> {
  const pattern = `${old.replaceAll('.', '\\.')}\\b`;
  const first = cluster.machine('cp-0');
  const texts = [
    await kubectl(first, 'get', 'nodes', '-o', 'yaml'),
    await kubectl(first, 'get', 'configmaps', '--all-namespaces', '-o', 'yaml'),
    readFileSync(`${cluster.vault}/known_hosts`, 'utf8'),
  ];
  const places = '/etc/kubernetes /etc/keelson /etc/haproxy /etc/keepalived /var/lib/kubelet/kubeadm-flags.env';
  for (const machine of cluster.machines())
    texts.push((await machine.exec(['sh', '-c', `grep -rsIE "$0" ${places}; ip -o addr`, pattern])).stdout);
  expect(texts.flatMap((text) => text.split('\n').filter((line) => new RegExp(pattern).test(line)))).toEqual([]);
}
