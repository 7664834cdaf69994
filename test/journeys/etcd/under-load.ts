import { expect } from 'vitest';
import type { EtcdGateway } from '../../e2e/etcd-gateway.ts';
import { type Load, startLoad } from '../../e2e/load.ts';
import { type QuorumReport, watchQuorum } from '../../e2e/quorum-watch.ts';
import { expectNothingLost, expectSameContents } from '../../e2e/watched-cluster.ts';

let loads = 0;

/** Starts a client that writes all the time, below a prefix of its own. Returns when it has written enough to prove something. */
export async function startWriting(
  members: readonly EtcdGateway[],
): Promise<Load & AsyncDisposable & { prefix: string }> {
  loads += 1;
  const load = startLoad(members, { name: `load-${loads}` });
  try {
    await expect.poll(load.acknowledgedSoFar).toBeGreaterThan(100);
  } catch (error) {
    await load.stop();
    throw error;
  }
  return {
    ...load,
    prefix: `load-${loads}/`,
    [Symbol.asyncDispose]: async () => {
      await load.stop();
    },
  };
}

/**
 * Does the work while a client writes through these members. Expects that no two of them are down at once, that writes never pause for long, and that the
 * members which `afterwards` returns have every acknowledged write.
 */
export async function underLoad(
  members: readonly EtcdGateway[],
  work: () => Promise<unknown>,
  afterwards = async () => members,
): Promise<QuorumReport> {
  const watch = watchQuorum(members);
  try {
    await using load = await startWriting(members);
    await work();
    await expect.poll(watch.questionsSoFar).toBeGreaterThan(100);
    const [written, quorum] = await Promise.all([load.stop(), watch.stop()]);
    const holders = await afterwards();
    await expectNothingLost(holders, written);
    await expectSameContents(holders);
    expect(quorum.overlaps).toEqual([]);
    expect(written.longestSilenceMs).toBeLessThan(10_000);
    return quorum;
  } finally {
    await watch.stop();
  }
}
