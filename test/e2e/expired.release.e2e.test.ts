import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { exchangeAll } from './other-times.ts';
import { expectWorkload } from './workload.ts';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await createNodes({ name: 'e2e-expired', machines: [{ name: 'cp-0' }, { name: 'worker-0' }] });
  await cluster.install();
}, 400_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

it('a cluster that was off until all certificates had ended comes back, also without its vault', {
  timeout: 900_000,
}, async () => {
  const [controlPlane, worker] = [cluster.machine('cp-0'), cluster.machine('worker-0')];
  await kubectl(controlPlane, 'create', 'configmap', 'kept', '--from-literal=is=there');
  await exchangeAll({ validitySeconds: 1 }, controlPlane, [worker]);
  for (const machine of [controlPlane, worker]) await machine.reboot();
  const found = await cluster.keelson(['status']);
  expect(found.exitCode).toBe(3);
  expect(found.stdout).toMatch(/expired/);
  // The vault is lost, too.
  rmSync(cluster.vault, { recursive: true });
  rmSync(cluster.identityFile);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  await cluster.keelsonEnds(0, ['vault', 'recover', '--yes'], { timeoutMs: 200_000 });
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
  expect(await kubectl(controlPlane, 'get', 'configmap/kept', '-o', 'jsonpath={.data.is}')).toBe('there');
  await expectWorkload(controlPlane, 2);
  await cluster.keelsonEnds(0, ['status']);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});

it('certificates are renewed when somebody asks, and only then', { timeout: 400_000 }, async () => {
  const hour = 3_600;
  const times = { validitySeconds: 8_000 * hour, backdateSeconds: 2 * hour };
  await exchangeAll(times, cluster.machine('cp-0'), [cluster.machine('worker-0')]);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  const old = async (): Promise<string[]> => {
    const { at, certificates } = await cluster.document(0, ['certificates']);
    return certificates
      .filter(({ renewedBy }: ClusterYaml) => renewedBy === 'apply')
      .filter(({ notBefore }: ClusterYaml) => Date.parse(at) - Date.parse(notBefore) > hour * 1000)
      .map(({ path }: ClusterYaml) => path);
  };
  expect(await old()).toHaveLength(10);
  await cluster.keelsonEnds(1, ['certificates', 'renew', 'cp-7', '--yes']);
  await cluster.keelsonEnds(0, ['certificates', 'renew', 'worker-0', '--yes']);
  expect(await old()).toHaveLength(10);
  await cluster.keelsonEnds(0, ['certificates', 'renew', '--yes'], { timeoutMs: 300_000 });
  expect(await old()).toEqual([]);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});
