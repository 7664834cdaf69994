import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { machinesTarget } from '../../../src/operations/machines-target.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import { previewReboot, type WhichMachines } from '../../../src/operations/reboot.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { portWith } from '../../../src/testing/world.ts';
import { describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { all, asked, cordoned, reboot, watchBoots } from '../sim/reboot.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+2', 'preinstalled');
const MONTH_MS = 30 * 86_400_000;

function installKernel(sim: SimCluster, names: readonly string[]): void {
  for (const name of names) {
    const machine = sim.machines.get(hostId(name));
    if (machine !== undefined) machine.rebootFor = ['linux-image-amd64'];
  }
}

/** Returns a cluster whose reboot was interrupted at its last machine. */
async function interrupted(intent: typeof all): Promise<SimCluster> {
  const sim = await runningCluster(shape, 1);
  installKernel(sim, ['cp-0', 'worker-0', 'worker-1']);
  const boots = watchBoots(sim);
  const onCall = (): void => {
    if (cordoned(sim).includes('worker-1')) sim.killOperators();
  };
  await reboot(sim, shape, intent, { onCall });
  expect(boots()).toEqual(['cp-0', 'worker-0']);
  return sim;
}

async function previewed(sim: SimCluster, which: WhichMachines) {
  const process = sim.process();
  const context = portWith<Context>('context', {
    subject: subjectOf(shape),
    ports: process.ports,
    machines: portWith('machines', { asked: () => [] }),
    operator: async () => process,
  });
  const { result } = await sim.clock.drive(previewReboot(machinesTarget(context), which));
  process.exit();
  return result;
}

async function warningsOf(sim: SimCluster, which: WhichMachines): Promise<readonly string[]> {
  const { warnings } = await previewed(sim, which);
  return warnings.filter(({ code }) => code.startsWith('status.reboot-')).map(({ message }) => message);
}

it.each([
  [['worker-0'], 'record 1 machine'],
  [['worker-0', 'worker-1'], 'record 2 machines'],
])('the plan for a reboot of %j says “%s”', async (hosts, summary) => {
  const result = await previewed(await runningCluster(shape, 1), { hosts });
  expect(result.ok && result.plan.steps[0]?.changes).toEqual([{ summary }]);
});

it.each([asked, all])(
  'reboots a machine again that was updated after an interrupted reboot ($which)',
  async (intent) => {
    const sim = await interrupted(intent);
    installKernel(sim, ['worker-0']);
    const boots = watchBoots(sim);
    expect(describeApplied(await reboot(sim, shape, intent))).toBe('done');
    expect([boots().toSorted(), cordoned(sim)]).toEqual([['worker-0', 'worker-1'], []]);
  },
);

it('says that it continues an interrupted reboot, how old that is, and which machines it skips', async () => {
  const sim = await interrupted(all);
  const { inventory } = sim.vault;
  if (inventory?.reboot?.since === undefined) throw new Error('the request has no date');
  const { since, ...undated } = inventory.reboot;
  sim.vault.inventory = {
    ...inventory,
    reboot: { ...undated, since: new Date(Date.parse(since) - MONTH_MS).toISOString() },
  };
  expect(await warningsOf(sim, { all: true })).toEqual([
    expect.stringMatching(/interrupted reboot from \d{4}-.* \(30 days ago\), and skips cp-0 and worker-0, /),
  ]);
  expect(await warningsOf(sim, { hosts: ['worker-0'] })).toEqual([]);

  // Earlier versions recorded no date.
  sim.vault.inventory = { ...inventory, reboot: undated };
  expect(await warningsOf(sim, { all: true })).toEqual([expect.stringMatching(/interrupted reboot, and skips cp-0 /)]);
  const boots = watchBoots(sim);
  expect(describeApplied(await reboot(sim, shape, all))).toBe('done');
  expect(boots()).toEqual(['worker-1']);
});
