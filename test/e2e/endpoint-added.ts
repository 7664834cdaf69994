import { expect, onTestFinished } from 'vitest';
import { adopt, configureAdopted, expectEmptyPlan, finish, LONG } from './adopt-cases.ts';
import { accessIn, apiClient } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import { createByHand, edits, expectEdits } from './by-hand.ts';
import { survives } from './in-use/index.ts';
import { kubectl, withVirtualIp } from './nodes.ts';
import { sh } from './plain-kubeadm.ts';

const ADDED = ['new-1', 'new-2'];

/** Adopts one control plane in use that has no endpoint. Expects that it gets one and two more control planes, and that the cluster then survives its loss. */
export async function expectEndpointAdded(kubernetesVersion: string): Promise<void> {
  await using cluster = await createByHand('e2e-endpoint', 'single', { spare: ADDED, kubernetesVersion });
  const [first, worker, added] = [cluster.machine('cp-0'), cluster.machine('worker-0'), ADDED.map(cluster.machine)];
  await adopt(cluster);
  await finish(cluster);
  configureAdopted(cluster);
  await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);

  // This client keeps the old address.
  const access = accessIn(await first.readFile('/etc/kubernetes/admin.conf'));
  const load = await startApiLoad(access, { name: 'endpoint', pauseMs: 250 });
  onTestFinished(load.stop);
  cluster.editConfig((file) => {
    const { controlPlane } = file.spec;
    withVirtualIp(file, cluster.lab);
    file.spec.controlPlane = { ...controlPlane, ...file.spec.controlPlane };
  });
  await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], LONG), edits.maxPods);
  const toFirst = `ss -Htnp state established dst ${first.address}:6443`;
  await expect.poll(() => sh(worker, toFirst), { message: 'the worker’s connections to the old address' }).toBe('');

  cluster.editConfig(({ spec }) => {
    spec.hosts.push(...added.map(({ name, address }) => ({ name, address, roles: ['control-plane'] })));
  });
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
  await load.stop();
  const through = apiClient(access, { label: 'endpoint' });
  expect([load.wrong, await load.lost(through).finally(through.close)]).toEqual([[], []]);
  await expectEdits(cluster.lab, [first, ...added]);
  await expectEmptyPlan(cluster);

  await first.powerOff();
  const ask = (...args: string[]) => kubectl(cluster.machine('new-1'), ...args).catch(String);
  const patient = { timeout: 180_000, interval: 1_000 };
  await expect
    .poll(() => ask('create', 'service', 'clusterip', 'later', '--tcp=80'), patient)
    .toMatch(/created|exists/);
  const address = await kubectl(
    cluster.machine('new-1'),
    'get',
    'service',
    'later',
    '-o',
    'jsonpath={.spec.clusterIP}',
  );
  await expect.poll(() => sh(worker, 'nft list ruleset 2>/dev/null'), patient).toContain(`daddr ${address} `);
  await ask('-n', 'in-use', 'delete', 'pod', 'debug', '--wait=false');
  // Only the worker's kubelet can end the deletion.
  await expect.poll(() => ask('-n', 'in-use', 'get', 'pod', 'debug'), patient).toContain('NotFound');
}
