import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type Shape, subjectOf } from './world.ts';

const DAY_MS = 86_400_000;

/** Returns what `keelson certificates renew` applies. Simulated certificates begin at midnight, so those of today count as new. */
export function renewing(sim: SimCluster, shape: Shape): Subject {
  const issuedBefore = new Date(Math.floor(sim.clock.wallMs() / DAY_MS) * DAY_MS - 3_600_000).toISOString();
  return { ...subjectOf(shape), renewal: { issuedBefore, hosts: [] } };
}
