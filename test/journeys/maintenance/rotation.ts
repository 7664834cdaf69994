import { expect, vi } from 'vitest';
import { type ApiAccess, apiClient, operatorAccess } from '../../e2e/api-client.ts';
import { type Gaps, startApiLoad } from '../../e2e/api-load.ts';
import { seconds, tell, watchHaCluster } from '../../e2e/ha-cluster.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { survives } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { answerTo, expectRotationOver, halvesIn, KEYS } from '../../e2e/rotation-cases.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import type { Case } from '../journey.ts';

const LONGEST_GAP_MS = 5_000;
/** A faster client would take too much of a slow computer from the machines. */
const PAUSE_MS = 200;
const TOKEN_IN_POD = '/var/run/secrets/kubernetes.io/serviceaccount/token';
const TOKEN_SECRET = `
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata: { name: ci, annotations: { kubernetes.io/service-account.name: default } }
`;

/** Both commands are one case, because no later case should begin with a paused rotation. */
export const rotationCase: Case = {
  name: 'all keys are rotated: an old kubeconfig and token work until the last pass, and clients and pods go on',
  run: async (cluster) => {
    const first = cluster.machine('cp-0');
    const inSecret = async () => atob(await kubectl(first, 'get', 'secret', 'ci', '-o', 'jsonpath={.data.token}'));
    await applyObjects(first, TOKEN_SECRET);
    const oldToken = await vi.waitUntil(inSecret, { timeout: 60_000, interval: 500 });
    const oldHalves = halvesIn(cluster);

    const oldAccess = await rotateUntilPause(cluster);
    expect(await answerTo(cluster, oldToken)).toBe('200');

    await runLastPass(cluster, oldAccess);
    for (const [n, half] of halvesIn(cluster).entries()) expect(half).not.toContain(oldHalves[n]);
    expect(await answerTo(cluster, oldToken)).toBe('401');
    expect(await answerTo(cluster, await inSecret())).toBe('200');
    const inPod = await kubectl(first, '-n', 'in-use', 'exec', 'deployment/shop', '--', 'cat', TOKEN_IN_POD);
    expect(await answerTo(cluster, inPod)).toBe('200');
    await expectRotationOver(cluster);
  },
};

/** Rotates under a client with a kubeconfig from before the rotation, and returns that client's access. */
async function rotateUntilPause(cluster: TestCluster): Promise<ApiAccess> {
  await using ha = await watchHaCluster(cluster, 'rotation', PAUSE_MS);
  const stderr = await rotate(cluster, 1_200_000);
  expectShortGaps('etcd’s CA, and two passes', ha.load.longest());
  // The workloads have eight pods, and an agent on each of the four nodes.
  expect(stderr).toMatch(/is paused before its last pass.*12 pods \(in-use\/.*1 Secret: default\/ci/s);
  const { keyRotation } = await cluster.document(0, ['rotate', '--status']);
  expect(keyRotation).toMatchObject({ names: KEYS, pass: 'issue', missing: [] });
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  await ha.expectNothingLost();
  return ha.access;
}

/** Ends the rotation under a client with a new kubeconfig. Expects that the old client certificate is then refused. */
async function runLastPass(cluster: TestCluster, oldAccess: ApiAccess): Promise<void> {
  const access = await operatorAccess(cluster);
  const load = await startApiLoad(access, { name: 'last-pass', pauseMs: PAUSE_MS });
  try {
    await rotate(cluster, 900_000);
    expectShortGaps('the last pass', load.longest());
  } finally {
    await load.stop();
  }
  const options = { label: 'last-pass', timeoutMs: 10_000 };
  const [present, old] = [apiClient(access, options), apiClient({ ...oldAccess, ca: access.ca }, options)];
  try {
    expect(await load.lost(present)).toEqual([]);
    await expect(old.read('anything')).rejects.toThrow(/401/);
  } finally {
    present.close();
    old.close();
  }
}

/** Returns the command's standard error. */
async function rotate(cluster: TestCluster, timeoutMs: number): Promise<string> {
  const { stdout, stderr } = await survives(cluster, () =>
    cluster.keelsonEnds(0, ['rotate', 'all', '--yes'], { timeoutMs }),
  );
  tell(stdout);
  return stderr;
}

function expectShortGaps(when: string, { reads, writes }: Gaps): void {
  tell(`${when}: longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`);
  expect(Math.max(reads, writes), when).toBeLessThanOrEqual(LONGEST_GAP_MS);
}
