import { adoptedVault } from '../../../src/operations/unmanaged/adopted-vault.ts';
import { surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import type { RecoveredVault } from '../../../src/vault/recover.ts';
import { apply } from '../sim/apply.ts';
import { type Shape, subjectOf } from '../sim/world.ts';
import { madeByHand, reachOf } from './by-hand.ts';

const never = new AbortController().signal;

export function putVault(
  sim: SimCluster,
  { etcdCa: { certificate, key }, rotation: _none, ...contents }: RecoveredVault,
): void {
  sim.vault = { ...emptyVault(), ...contents, ca: key === null ? null : { certificate, key } };
}

/** Returns a cluster that was made by hand, adopted with the shape's own cluster.yaml, and applied once. It touches no file, so that a seed decides everything. */
export async function adoptedAs(shape: Shape, seed: number): Promise<SimCluster> {
  const [sim, subject] = [await madeByHand({ ...shape, changed: [] }, seed), subjectOf(shape)];
  sim.reconfigure(subject.config);
  const process = sim.process();
  const { survey } = await sim.clock.drive(surveyCluster(reachOf(sim, ['cp-0'], process), never));
  putVault(sim, await sim.clock.drive(adoptedVault(subject, process.ports, survey, never)));
  process.exit();
  for (const kind of ['adopt', 'apply'] as const) {
    const ended = await sim.clock.drive(apply(sim.process(), shape, { intent: { kind } }));
    if (ended.is === 'failed') throw ended.error;
  }
  return sim;
}
