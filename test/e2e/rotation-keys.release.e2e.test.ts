import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { apiClient, operatorAccess } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import { createHaCluster, type HaCluster, seconds, tell } from './ha-cluster.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { kubectl } from './nodes.ts';
import { answerTo, expectRotationOver, halvesIn, KEYS } from './rotation-cases.ts';
import { applyObjects } from './upgrade-cases.ts';

const LONGEST_GAP_MS = 5_000;
const TOKEN_SECRET = `
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata: { name: ci, annotations: { kubernetes.io/service-account.name: default } }
`;

describe('three control planes with their etcd, and a worker, in use', () => {
  let ha: HaCluster;
  let former: readonly string[];
  let formerToken: string;
  const inPod = (...argv: string[]) =>
    kubectl(ha.machine('cp-0'), '-n', 'in-use', 'exec', 'deployment/shop', '--', ...argv);
  const inSecret = async () =>
    atob(await kubectl(ha.machine('cp-0'), 'get', 'secret', 'ci', '-o', 'jsonpath={.data.token}'));

  beforeAll(async () => {
    ha = await createHaCluster('rotation-keys', { config: configureForUse });
    await putToUse(ha.cluster);
    await applyObjects(ha.machine('cp-0'), TOKEN_SECRET);
    await vi.waitUntil(inSecret, { timeout: 60_000, interval: 500 });
    [former, formerToken] = [halvesIn(ha.cluster), await inSecret()];
  }, 900_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  function expectShortGaps(when: string, { reads, writes }: { reads: number; writes: number }): void {
    tell(`${when}: longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`);
    expect(Math.max(reads, writes)).toBeLessThanOrEqual(LONGEST_GAP_MS);
  }

  it('get four new authorities up to the last pass, and a client with an old kubeconfig goes on', async () => {
    ha.load.begin();
    const { stdout, stderr } = await survives(ha.cluster, () =>
      ha.cluster.keelsonEnds(0, ['rotate', 'all', '--yes'], { timeoutMs: 1_200_000 }),
    );
    tell(stdout);
    expectShortGaps('etcd’s CA, and two passes', ha.load.longest());
    expect(stderr).toMatch(/is paused before its last pass.*12 pods \(in-use\/.*1 Secret: default\/ci/s);
    const { keyRotation } = await ha.cluster.document(0, ['rotate', '--status']);
    expect(keyRotation).toMatchObject({ names: KEYS, pass: 'issue', missing: [] });
    expect((await ha.cluster.document(0, ['plan'])).steps).toEqual([]);
    expect(await answerTo(ha.cluster, formerToken)).toBe('200');
    await ha.expectNothingLost();
  }, 1_300_000);

  it('refuse the old kubeconfig and token after the last pass, while a new kubeconfig and pods go on', async () => {
    const access = await operatorAccess(ha.cluster);
    const load = await startApiLoad(access, { name: 'last-pass' });
    const { stdout } = await survives(ha.cluster, () =>
      ha.cluster.keelsonEnds(0, ['rotate', 'all', '--yes'], { timeoutMs: 900_000 }),
    );
    tell(stdout);
    expectShortGaps('the last pass', load.longest());
    await load.stop();
    const [present, old] = [access, { ...ha.access, ca: access.ca }].map((one) =>
      apiClient(one, { label: 'last-pass', timeoutMs: 10_000 }),
    );
    expect(present && (await load.lost(present))).toEqual([]);
    await expect(old?.read('anything')).rejects.toThrow(/401/);
    for (const client of [present, old]) client?.close();

    for (const [n, half] of halvesIn(ha.cluster).entries()) expect(half).not.toContain(former[n]);
    expect(await answerTo(ha.cluster, formerToken)).toBe('401');
    expect(await answerTo(ha.cluster, await inSecret())).toBe('200');
    expect(await answerTo(ha.cluster, await inPod('cat', '/var/run/secrets/kubernetes.io/serviceaccount/token'))).toBe(
      '200',
    );
    await expectRotationOver(ha.cluster);
  }, 1_000_000);
});
