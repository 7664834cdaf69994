import { type ReleaseReport, type ReleaseRequest, release } from '../../../src/operations/release/release.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { describeApplied, reported } from './apply.ts';
import { runningCluster } from './founded.ts';
import { targetIn } from './target.ts';
import { type Shape, subjectOf } from './world.ts';

/** Runs `keelson release`, and agrees. Returns how it ended, and its report if it ended well. */
export async function releaseOnce(
  sim: SimCluster,
  subject: Subject,
  request: Partial<ReleaseRequest> = {},
  process: SimProcess = sim.process(),
): Promise<{ end: string; report: ReleaseReport | null }> {
  let report: ReleaseReport | null = null;
  const work = async () => {
    report = await release(targetIn(process, subject), { confirm: async () => true, ...request });
    return report;
  };
  const end = describeApplied(await sim.clock.drive(reported(process, work), 3_600_000));
  await sim.clock.advance(20_000);
  return { end, report };
}

/** Returns a running cluster without a vault, whose machines have no record and no mark of keelson, like a cluster that was made by hand. */
export async function releasedCluster(shape: Shape, seed = 1): Promise<SimCluster> {
  const sim = await runningCluster(shape, seed);
  const { end } = await releaseOnce(sim, subjectOf(shape));
  if (end !== 'done') throw new Error(`the cluster could not be released: ${end}`);
  return sim;
}
