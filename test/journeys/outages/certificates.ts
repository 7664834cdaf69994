import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { exchangeAll } from '../../e2e/other-times.ts';
import { expectWorkload } from '../../e2e/workload.ts';
import type { Case } from '../journey.ts';

const HOUR_S = 3_600;

export const renewalCase: Case = {
  name: 'certificates that are not due are renewed only on request',
  run: async (cluster) => {
    // `certificates renew` leaves out certificates of the last hour.
    const times = { validitySeconds: 8_000 * HOUR_S, backdateSeconds: 2 * HOUR_S };
    await exchangeAll(times, cluster.machine('cp-0'), [cluster.machine('worker-0')]);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await olderThanAnHour(cluster)).toHaveLength(10);
    await cluster.keelsonEnds(1, ['certificates', 'renew', 'cp-7', '--yes']);
    await cluster.keelsonEnds(0, ['certificates', 'renew', 'worker-0', '--yes']);
    expect(await olderThanAnHour(cluster)).toHaveLength(10);
    await cluster.keelsonEnds(0, ['certificates', 'renew', '--yes'], { timeoutMs: 300_000 });
    expect(await olderThanAnHour(cluster)).toEqual([]);
  },
};

export const expiryCase: Case = {
  name: 'a cluster that was off until all certificates had expired comes back, also without its vault',
  run: async (cluster) => {
    const [controlPlane, worker] = [cluster.machine('cp-0'), cluster.machine('worker-0')];
    await kubectl(controlPlane, 'create', 'configmap', 'before-expiry', '--from-literal=is=there');
    await exchangeAll({ validitySeconds: 1 }, controlPlane, [worker]);
    for (const machine of [controlPlane, worker]) await machine.reboot();
    const { findings } = await cluster.document(3, ['status']);
    expect(findings).toContainEqual(
      expect.objectContaining({ code: 'status.certificate-invalid', message: expect.stringMatching(/expired/) }),
    );

    rmSync(cluster.vault, { recursive: true });
    rmSync(cluster.identityFile);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cluster.keelsonEnds(0, ['vault', 'recover', '--yes'], { timeoutMs: 200_000 });
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
    expect(await kubectl(controlPlane, 'get', 'configmap/before-expiry', '-o', 'jsonpath={.data.is}')).toBe('there');
    await expectWorkload(controlPlane, 2);
  },
};

/** Returns the paths of the certificates that `apply` renews, and that were issued more than an hour ago. */
async function olderThanAnHour(cluster: TestCluster): Promise<string[]> {
  const { at, certificates } = await cluster.document(0, ['certificates']);
  return certificates
    .filter(({ renewedBy }: ClusterYaml) => renewedBy === 'apply')
    .filter(({ notBefore }: ClusterYaml) => Date.parse(at) - Date.parse(notBefore) > HOUR_S * 1000)
    .map(({ path }: ClusterYaml) => path);
}
