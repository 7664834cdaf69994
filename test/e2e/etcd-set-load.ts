import { expect } from 'vitest';
import { memberEndpoint } from '../../src/etcd-cluster/facts/members.ts';
import { podNames } from '../../src/etcd-cluster/render/names.ts';
import { openEtcdCluster } from '../../src/operations/etcd-cluster/open.ts';
import { readEtcdCluster } from '../../src/operations/etcd-cluster/read.ts';
import type { TestSet } from './etcd-sets.ts';
import type { TestCluster } from './harness.ts';
import { startLoad, violations } from './load.ts';
import { kubectl } from './nodes.ts';

/** A client that writes all the time to an etcd on Kubernetes. */
interface SetLoad extends AsyncDisposable {
  readonly acknowledgedSoFar: () => number;
  /** Ends the client. Returns the writes that were acknowledged and are lost, and others that are wrong. */
  readonly stop: () => Promise<{ count: number; wrong: readonly string[] }>;
}

const TIMEOUT_MS = 2_000;

/** Does something while a client writes all the time. No acknowledged write may be lost, and nothing may be left to do. */
export async function underSetLoad(
  cluster: TestCluster,
  set: TestSet,
  name: string,
  change: () => Promise<unknown>,
): Promise<void> {
  await using load = await startSetLoad(cluster, set, name);
  await change();
  expect(load.acknowledgedSoFar(), 'writes during the change').toBeGreaterThan(0);
  await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  // A quick change ends before the client, which waits for the absent member, has written enough.
  await expect.poll(load.acknowledgedSoFar, { timeout: 120_000 }).toBeGreaterThan(100);
  const { count, wrong } = await load.stop();
  expect(count).toBeGreaterThan(100);
  expect(wrong).toEqual([]);
}

/** Starts a client of the first three members. It says at its end how long no write was acknowledged. */
async function startSetLoad(cluster: TestCluster, set: TestSet, name: string): Promise<SetLoad> {
  const config = await readEtcdCluster({ file: set.file });
  if (config === null) throw new Error(`${set.file} is no EtcdCluster`);
  const context = await openEtcdCluster({ config, file: set.file, kubeconfig: set.kubeconfig });
  const pods = podNames(config, 3);
  const put = async (pod: string, key: string, value: string): Promise<void> => {
    const reply = await context.etcd.put(memberEndpoint(config, pod), key, value, AbortSignal.timeout(TIMEOUT_MS));
    if (reply.is === 'failed') throw new Error(reply.message);
  };
  const load = startLoad(
    pods.map((pod) => ({ put: (key: string, value: string) => put(pod, key, value) })),
    { name },
  );
  return {
    acknowledgedSoFar: load.acknowledgedSoFar,
    stop: async () => {
      const report = await load.stop();
      process.stdout.write(`${name}: longest gap of writes ${(report.longestSilenceMs / 1000).toFixed(1)} s\n`);
      const read = ['exec', `${config.metadata.name}-1`, '--', 'etcdctl', 'get', '--prefix', `${name}/`];
      const lines = (await kubectl(cluster.machine('cp-0'), ...read)).trimEnd().split('\n');
      const found = lines.flatMap((line, n): [string, string][] => (n % 2 === 0 ? [[line, lines[n + 1] ?? '']] : []));
      return { count: report.acknowledged.size, wrong: violations(report, new Map(found)) };
    },
    [Symbol.asyncDispose]: async () => {
      await load.stop();
      await context[Symbol.asyncDispose]();
    },
  };
}
