import type { Ports } from '../../../src/engine/types.ts';
import type { PlannedStep } from '../../../src/plan/types.ts';
import type { BuilderName } from '../../../src/ports/command.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { commandFaults } from '../../../src/testing/sim/machine.ts';
import { oldCertificates } from './ageing.ts';
import { type Applied, describeApplied, planOf } from './apply.ts';
import type { Mutation } from './commands.ts';
import { otherVersions } from './versions.ts';
import type { Shape } from './world.ts';

/** Checks that the command has nothing left to do, and that everything is as cluster.yaml says. */
export async function checkConverged(
  sim: SimCluster,
  shape: Shape,
  applied: Applied,
  mutation: Mutation,
): Promise<void> {
  if (applied.is !== 'done' && applied.is !== 'nothing-to-do')
    sim.violate('comes-to-its-end', `the same command does not converge: ${describeApplied(applied)}`);
  for (const wrong of [...checkMade(sim), ...oldCertificates(sim), ...versionsIn(sim, shape)])
    sim.violate('comes-to-its-end', wrong);
  const before = sim.fingerprint();
  const changed = (own: Ports): Ports => mutation.ports?.(own, sim) ?? own;
  const asked = new Set<BuilderName>();
  const shown = await planOf(sim, shape, mutation.policy, undefined, (own) => noting(changed(own), asked));
  if (!('plan' in shown))
    sim.violate('comes-to-its-end', `the plan is refused: ${shown.refusals.map((f) => f.code).join(', ')}`);
  else if (shown.plan.steps.length > 0)
    sim.violate('comes-to-its-end', `the plan is not empty: ${shown.plan.steps.map(lineOf).join('; ')}`);
  if (sim.fingerprint() !== before) sim.violate('asking-is-free', 'planning changed a machine');
  if (sim.violations.length === 0) await checkFailedRead(sim, shape, changed, [...asked].toSorted());
}

function lineOf({ title, changes: [first] }: PlannedStep): string {
  return first === undefined ? title : `${title} (${first.summary})`;
}

/** The machines of an upgrade have a version that cluster.yaml decides, and not the software's first one. */
function versionsIn(sim: SimCluster, { version }: Shape): readonly string[] {
  return version === undefined ? [] : otherVersions(sim);
}

/** Returns ports that note which commands they are asked to run. */
function noting(ports: Ports, asked: Set<BuilderName>): Ports {
  const machines = [...ports.machines].map(([id, machine]) => {
    const runAll: typeof machine.read.runAll = (commands, ...rest) => {
      for (const { builder } of commands) asked.add(builder);
      return machine.read.runAll(commands, ...rest);
    };
    return [id, { ...machine, read: { ...machine.read, runAll } }] as const;
  });
  return { ...ports, machines: new Map(machines) };
}

/** Plans while one of the plan's commands fails on one machine. There was nothing to do before, so the plan must have no step. */
async function checkFailedRead(
  sim: SimCluster,
  shape: Shape,
  changed: (ports: Ports) => Ports,
  builders: readonly BuilderName[],
): Promise<void> {
  const machines = [...sim.machines.values()].filter(({ id }) => sim.lists(id));
  const machine = machines[sim.rng.below(machines.length)];
  const builder = builders[sim.rng.below(builders.length)];
  if (machine === undefined || builder === undefined) return;
  machine.fail(builder, sim.rng.pick(commandFaults));
  const shown = await planOf(sim, shape, undefined, undefined, changed);
  machine.fail(builder, 'no-fork', 0);
  if ('plan' in shown && shown.plan.steps.length > 0)
    sim.violate(
      'failed-is-not-absent',
      `${builder} fails on ${machine.id}, and the plan is to ${shown.plan.steps.map((s) => s.title).join('; ')}`,
    );
}
