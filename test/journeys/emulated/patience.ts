import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import type { Ran } from '../../e2e/keelson-process.ts';

// Machines with their own kernel are usually emulated, and then many times slower than containers.

/** This limit only ends a command or a case that hangs. */
export const LIMIT_MS = 60 * 60_000;

/** The deadline for what a cluster does by itself. */
export const PATIENT = { timeout: 900_000, interval: 5_000 };

/** `spec.timeouts`, as the lab prints them for such machines. */
export const TIMEOUTS = { connect: '2m', nodeReady: '15m', hostReturn: '20m', drain: '20m' };

const longLease = () => ({
  extraArgs: [
    { name: 'leader-elect-lease-duration', value: '45s' },
    { name: 'leader-elect-renew-deadline', value: '40s' },
  ],
});

/** `spec.controlPlane`. With their default of 10 s, these components lose their Leases on a slow computer, and exit. */
export const LONG_LEASES = { controllerManager: longLease(), scheduler: longLease() };

/** Runs a command of keelson that must succeed. */
export function run(cluster: TestCluster, ...args: readonly string[]): Promise<Ran> {
  return cluster.keelsonEnds(0, args, { timeoutMs: LIMIT_MS });
}

/** Returns the document of `status`, whether the cluster is healthy or not. */
export async function statusOf(cluster: TestCluster): Promise<ClusterYaml> {
  return JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
}

/** Waits until the cluster is healthy again by itself. */
export async function recovers(cluster: TestCluster): Promise<void> {
  await expect.poll(() => statusOf(cluster), PATIENT).toMatchObject({ healthy: true });
}
