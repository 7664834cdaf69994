import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from './apply.ts';
import { type Shape, subjectOf } from './world.ts';

const HOURS = 6 * 3_600_000;

/** Changes cluster.yaml, and the software that it names. */
export function become(sim: SimCluster, to: Shape): void {
  const { config, software } = subjectOf(to);
  sim.reconfigure(config, software);
}

/**
 * Gives cluster.yaml other machines, and applies it until `isMoment` is true at a call. Then keelson dies. Returns whether it came so far.
 */
export async function applyUntil(
  sim: SimCluster,
  to: Shape,
  isMoment: (call: number) => boolean,
  subject: Subject = subjectOf(to),
): Promise<boolean> {
  become(sim, to);
  const onCall = (call: number): void => {
    if (isMoment(call)) sim.killOperators();
  };
  const applied = await sim.clock.drive(apply(sim.process({ onCall }), to, { subject }), HOURS);
  await sim.clock.advance(30_000);
  return applied.is === 'died';
}

/** `keelson apply`, with this cluster.yaml. */
export async function applyOnce(sim: SimCluster, to: Shape): Promise<string> {
  become(sim, to);
  const applied = describeApplied(await sim.clock.drive(apply(sim.process(), to), HOURS));
  await sim.clock.advance(20_000);
  return applied;
}
