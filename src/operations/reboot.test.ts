import { expect, it } from 'vitest';
import { runningCluster } from '../../test/scenarios/sim/founded.ts';
import { watchBoots } from '../../test/scenarios/sim/reboot.ts';
import { shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';
import { hostId } from '../model/ids.ts';
import type { Plan } from '../plan/types.ts';
import { machinesTarget } from './machines-target.ts';
import type { Context } from './open/context.ts';
import { previewReboot, reboot } from './reboot.ts';
import type { PlanReport } from './reports/plan-report.ts';
import { readStatus } from './status/status.ts';

const shape = shapeOf('stacked-3+1', 'preinstalled');
const { signal } = new AbortController();

it('asks again when another machine asks for a reboot meanwhile', async () => {
  const sim = await runningCluster(shape, 1);
  const boots = watchBoots(sim);
  const { ports, ...operator } = sim.process();
  const context = { subject: subjectOf(shape), ports, machines: { asked: () => [] }, operator: async () => operator };
  const ask = (name: string): void => {
    const machine = sim.machines.get(hostId(name));
    if (machine !== undefined) machine.rebootFor = [];
  };
  ask('worker-0');
  const plans: number[] = [];
  const confirm = async ({ steps }: Plan): Promise<true> => {
    plans.push(steps.length);
    ask('cp-0');
    return true;
  };
  const ran = reboot(machinesTarget(context as unknown as Context), { confirm });
  expect(await sim.clock.drive(ran, 3_600_000)).toMatchObject({ outcome: 'done' });
  expect([plans, boots()]).toEqual([
    [3, 4],
    ['cp-0', 'worker-0'],
  ]);
});

it('asks once, reboots what asks for it, and says so in the status', async () => {
  const sim = await runningCluster(shape, 1);
  const boots = watchBoots(sim);
  const { ports, ...operator } = sim.process();
  const context = { subject: subjectOf(shape), ports, machines: { asked: () => [] }, operator: async () => operator };
  const target = machinesTarget(context as unknown as Context);
  const drive = <T>(work: Promise<T>): Promise<T> => sim.clock.drive(work, 3_600_000);
  const asking = async (): Promise<readonly string[]> =>
    (await drive(readStatus(context, signal))).findings.flatMap(({ code, host }) =>
      code === 'status.reboot-asked' && host !== undefined ? [host] : [],
    );

  expect(await drive(reboot(target, { confirm: async () => true }))).toMatchObject({ outcome: 'nothing-to-do' });
  const machine = sim.machines.get(hostId('cp-1'));
  if (machine !== undefined) machine.rebootFor = ['libc6'];
  expect(await asking()).toEqual(['cp-1']);

  const { result } = await drive(previewReboot(target, {}));
  const titles = result.ok ? result.plan.steps.map(({ title }) => title) : [];
  expect(titles).toContain('reboot cp-1');
  const shown: PlanReport[] = [];
  const no = { confirm: async () => false, plan: (report: PlanReport) => shown.push(report) };
  expect(await drive(reboot(target, no))).toBeNull();
  expect([shown.length, boots()]).toEqual([1, []]);
  const report = await drive(reboot(target, { confirm: async () => true }));
  expect(report).toMatchObject({ cluster: 'lab', outcome: 'done' });
  expect([boots(), await asking()]).toEqual([['cp-1'], []]);

  const { inventory } = sim.vault;
  const left = { 'cp-0': sim.machines.get(hostId('cp-0'))?.bootId ?? '', 'cp-1': 'an older one' };
  if (inventory !== null) sim.vault.inventory = { ...inventory, reboot: { of: 'cp-0,cp-1', boots: left } };
  expect((await drive(readStatus(context, signal))).findings).toContainEqual(
    expect.objectContaining({
      code: 'status.reboot-left',
      message: 'a reboot was interrupted: cp-0 did not reboot yet',
      action: 'Run keelson reboot cp-0 cp-1: it resumes where it has stopped.',
    }),
  );

  await expect(reboot(target, { hosts: ['cp-9'], confirm: no.confirm })).rejects.toMatchObject({
    code: 'host.unknown',
  });
  await expect(reboot(target, { hosts: ['cp-1'], all: true, confirm: no.confirm })).rejects.toMatchObject({
    code: 'usage',
  });
});
