import { expect, it } from 'vitest';
import { planLines } from '../../src/cli/views/human/plan.ts';
import { plainStyle } from '../../src/cli/views/human/style.ts';
import { hostId } from '../../src/model/ids.ts';
import { preview } from '../../src/operations/apply.ts';
import type { PlanReport } from '../../src/operations/reports/plan-report.ts';
import type { PlannedStep } from '../../src/plan/types.ts';
import { runningCluster } from './sim/founded.ts';
import { targetOf } from './sim/target.ts';
import { configOf, newCluster, type Shape, shapeOf } from './sim/world.ts';

const four = shapeOf('stacked-3+1@services', 'packages');
const planFor = (shape: Shape, sim = newCluster(shape, 1)) => sim.clock.drive(preview(targetOf(sim, shape)));
const shown = (report: PlanReport, more = {}): string =>
  planLines(report, { style: plainStyle, columns: 100, diff: false, verbose: false, ...more }).join('\n');

function accepted({ result }: PlanReport) {
  if (!result.ok) throw new Error(`the plan is refused: ${JSON.stringify(result.refusals)}`);
  return result;
}

it.each([
  ['3', 'bundle'],
  ['stacked-3+1@services', 'packages'],
  ['external-3+2+1@pods', 'bundle'],
  ['external-3+2+1@hosts', 'packages'],
  ['stacked-3+100', 'packages'],
] as const)('the first plan for %s from %s fits on two screens, and has each kind of step', async (text, source) => {
  const report = await planFor(shapeOf(text, source));
  for (const columns of [80, 100]) {
    const lines = shown(report, { columns }).split('\n');
    expect(lines.length).toBeLessThanOrEqual(60);
    expect(lines.filter((line) => line.length > columns)).toEqual([]);
  }
  const all = shown(report);
  for (const [first] of Map.groupBy(accepted(report).plan.steps, ({ kind }) => kind).values())
    expect(all).toContain(first?.title);
});

it('a step for several machines is shown once, and -v and --diff list every step and file', async () => {
  const report = await planFor(four);
  await expect(`${shown(report)}\n`).toMatchFileSnapshot('__golden__/outline-stacked-3+1.txt');
  for (const flag of [{ verbose: true }, { diff: true }]) {
    const text = shown(report, { ...flag, columns: 300 });
    for (const { title, changes } of accepted(report).plan.steps)
      for (const line of [title, ...changes.map(({ summary }) => summary)]) expect(text).toContain(line);
  }
});

it('a file that is overwritten is shown, for the one machine that has it', async () => {
  const sim = newCluster(four, 1);
  sim.machines.get(hostId('cp-2'))?.putFile('/etc/sysctl.d/99-keelson.conf', 'vm.swappiness = 1\n', '644', 0);
  const text = shown(await planFor(four, sim));
  expect(text).toMatch(/sysctls for pods on cp-0 +also cp-1 and worker-0\n/);
  expect(text).toMatch(/sysctls for pods on cp-2\n +~ change \/etc\/sysctl.d\/99-keelson.conf/);
});

it('a join is short, and hides no repair or restart of the other machines', async () => {
  const sim = await runningCluster(shapeOf('stacked-3+1', 'preinstalled'), 1);
  const grown: Shape = { ...shapeOf('stacked-3+9', 'preinstalled'), changed: ['an argument of etcd'] };
  sim.reconfigure(configOf(grown));
  sim.machines.get(hostId('worker-0'))?.files.delete('/etc/sysctl.d/99-keelson.conf');
  const report = await planFor(grown, sim);
  const text = shown(report);
  expect(text).toMatch(/join the worker worker-1 +all 8 new machines/);
  expect(text).toMatch(/on worker-0\n +\+ create \/etc\/sysctl.d\/99-keelson.conf/);
  for (const host of ['cp-0', 'cp-1', 'cp-2'])
    expect(text).toContain(`restart etcd on ${host} with new arguments [disruptive]\n`);
  expect(text.match(/2 of 3 members (?:of etcd )?stay up/g)).toHaveLength(3);
});

it('a running machine that has lost its host record is not shown as new', async () => {
  const sim = await runningCluster(shapeOf('stacked-3+1', 'preinstalled'), 1);
  const grown = shapeOf('stacked-3+3', 'preinstalled');
  sim.reconfigure(configOf(grown));
  const lost = ['/etc/keelson/host.json', '/etc/sysctl.d/99-keelson.conf'];
  for (const path of lost) sim.machines.get(hostId('worker-0'))?.files.delete(path);
  const text = shown(await planFor(grown, sim));
  expect(text).toMatch(/New machines\n {2}worker-1 \S+, worker-2 \S+\n/);
  for (const path of lost) expect(text).toContain(`+ create ${path}`);
});

it.each<[Partial<PlannedStep>, string, number]>([
  [{ risk: 'disruptive' }, '[disruptive]\n        + enable kubelet.service', 4],
  [{ risk: 'destructive' }, '[destructive]\n        + enable kubelet.service', 4],
  [{ effect: 'clients reconnect' }, 'clients reconnect', 1],
  [{ changes: [{ summary: 'remove /etc/old' }] }, '- remove /etc/old', 1],
  [{ changes: [{ summary: 'create /etc/a, which takes precedence over b' }] }, 'takes precedence', 1],
])('a new machine’s step with %j stays visible, and so do warnings', async (more, line, times) => {
  const report = await planFor(four);
  const { plan } = accepted(report);
  const steps = plan.steps.map((step) => (step.kind === 'node-kubelet' ? { ...step, ...more } : step));
  const warning = {
    code: 'host.command-failed',
    severity: 'warning',
    message: 'a clock is ahead',
    action: '',
  } as const;
  const text = shown({ ...report, result: { ok: true, plan: { ...plan, steps }, warnings: [warning] } });
  expect(text.split(line).length - 1).toBe(times);
  expect(text).toContain(warning.message);
});
