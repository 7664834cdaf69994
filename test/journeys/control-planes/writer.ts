import { expect } from 'vitest';
import { apiClient } from '../../e2e/api-client.ts';
import { FAULT_MS, type HaCluster, seconds, tell, watchHaCluster } from '../../e2e/ha-cluster.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';

const PAUSE_MS = 100;

/** Runs `action` while a client reads and writes. Expects that each control plane has all acknowledged writes afterwards. `label` must be new in the cluster. */
export async function underWriter(
  cluster: TestCluster,
  label: string,
  action: (ha: HaCluster) => Promise<unknown>,
): Promise<void> {
  await using ha = await watchHaCluster(cluster, label, PAUSE_MS);
  await action(ha);
  const servers = hostsOf(cluster, 'control-plane').map(({ address }) =>
    apiClient({ ...ha.access, server: `https://${address}:6443` }, { label }),
  );
  try {
    await ha.expectNothingLost(servers);
  } finally {
    for (const server of servers) server.close();
  }
}

/** Waits for as many further writes as the client makes in `ms` at best, so that the late effects of a fault are measured too. */
export async function writesGoOn({ load }: HaCluster, ms = FAULT_MS): Promise<void> {
  const wanted = load.acknowledged.size + ms / PAUSE_MS;
  await expect.poll(() => load.acknowledged.size, { timeout: 120_000 }).toBeGreaterThanOrEqual(wanted);
}

/** Prints the time and the longest gaps of an action. Unlike `measured`, it sets no limit for them. */
export async function timed({ load }: HaCluster, what: string, action: () => Promise<unknown>): Promise<void> {
  load.begin();
  const began = performance.now();
  await action();
  const { reads, writes } = load.longest();
  const gaps = `longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`;
  tell(`${what}: ${seconds(performance.now() - began)}; ${gaps}`);
  expect(load.wrong).toEqual([]);
}
