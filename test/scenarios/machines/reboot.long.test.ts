import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import { reboot as rebootCommand } from '../../../src/ports/commands/node/reboot.ts';
import type { Step } from '../../../src/steps/lib/types.ts';
import type { Cut, CutForm } from '../../../src/testing/sim/gate.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { all, cordoned, named, reboot, watchBoots } from '../sim/reboot.ts';
import { present } from '../sim/versions.ts';
import { policy, shapeOf } from '../sim/world.ts';

const FORMS: readonly CutForm[] = ['not-run', 'reply-lost', 'still-running', 'run-twice'];

/** Cuts a reboot of all machines off at one call, and gives the same command again. Returns what went wrong. */
async function cutAt(text: string, cut: Cut): Promise<readonly string[]> {
  const shape = shapeOf(text, 'preinstalled');
  const sim = await runningCluster(shape, cut.at);
  const boots = watchBoots(sim);
  const first = await reboot(sim, shape, all, { cuts: [cut] });
  // Only the end of the command can be missing when its request is over.
  const isOver = first.is === 'died' && boots().length > 0 && sim.vault.inventory?.reboot === undefined;
  const last = first.is === 'done' || isOver ? first : await reboot(sim, shape, all);
  await sim.clock.advance(60_000);
  const wrong = [
    ...(isOver || last.is === 'done' ? [] : [describeApplied(last)]),
    ...[...sim.machines.keys()].flatMap((id) => {
      const times = boots().filter((host) => host === id).length;
      return times === 1 ? [] : [`${id} has rebooted ${times} times`];
    }),
    ...cordoned(sim).map((node) => `${node} is cordoned`),
    ...sim.check(),
  ];
  sim.stopClients();
  return wrong.map((what) => `${cut.at} ${cut.form}: ${what}`);
}

describe('an interrupted reboot resumes by the same command, and no machine reboots twice', () => {
  it.each([
    ['3', 5, 240],
    ['stacked-3+1', 29, 620],
    ['external-3+2+1', 61, 800],
  ])('%s', async (text, every, last) => {
    const wrong: string[] = [];
    for (let at = 1; at <= last; at += every)
      wrong.push(...(await cutAt(text, { at, form: FORMS[at % FORMS.length] ?? 'not-run' })));
    expect(wrong).toEqual([]);
  });
});

/** Returns the step in a form that does not wait for its machine. */
function hasty(step: Step): Step {
  if (step.kind !== 'machine-rebooted') return step;
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      let told = false;
      return {
        ...bound,
        judge: (view) => (told ? { is: 'satisfied' } : bound.judge(view)),
        apply: async (world) => {
          await world.host.run(rebootCommand((params as { from: string }).from), world.signal);
          told = true;
        },
      };
    },
  };
}

it('the simulation finds that two members reboot at once', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const unsafe: Policy = { ...policy, rules: [], kinds: policy.kinds.map(hasty) };
  const sim = await runningCluster(shape, 3);
  await reboot(sim, shape, all, { policy: unsafe });
  expect(sim.check().join('\n')).toMatch(/^quorum-kept: /m);
});

it('no node reboots into a kubelet that is newer than the API servers', async () => {
  const shape = { ...shapeOf('stacked-1+1', 'preinstalled'), version: 'v1.35.4' };
  const sim = await runningCluster(shape, 1);
  const worker = sim.machines.get(hostId('worker-0'));
  if (worker !== undefined) installPackage(worker, 'kubelet', '1.36.3', 0);
  expect(describeApplied(await reboot(sim, shape, all))).toMatch(
    /^check\.next-boot: .* worker-0 starts the kubelet v1\.36\.3/,
  );
  if (worker !== undefined) installPackage(worker, 'kubelet', '1.35.5', 0);
  expect([describeApplied(await reboot(sim, shape, all)), sim.check()]).toEqual(['done', []]);
});

it('a worker that was given up, and stays after all, is not out of service after its reboot', async () => {
  const shape = shapeOf('stacked-1+2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const isTainted = () =>
    JSON.stringify(present(sim)?.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' })?.spec ?? {}).includes(
      'out-of-service',
    );
  sim.powerOff(hostId('worker-1'));
  await sim.clock.advance(120_000);
  expect(await applyUntil(sim, shapeOf('stacked-1+1', 'preinstalled'), isTainted)).toBe(true);
  sim.powerOn(hostId('worker-1'));
  become(sim, shape);
  await sim.clock.advance(60_000);
  expect(describeApplied(await reboot(sim, shape, named('worker-1')))).toBe('done');
  expect([isTainted(), cordoned(sim), sim.check()]).toEqual([false, [], []]);
});
