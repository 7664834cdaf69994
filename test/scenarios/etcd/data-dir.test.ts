import { describe, expect, it } from 'vitest';
import type { HostId } from '../../../src/model/ids.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { statusReport } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const { signal } = new AbortController();
const NEW = '/srv/etcd';

function moved(shape: Shape): Subject {
  const { config, ...subject } = subjectOf(shape);
  const etcd = { ...config.spec.etcd, dataDir: NEW };
  return { ...subject, config: { ...config, spec: { ...config.spec, etcd } } };
}

async function look(sim: SimCluster, shape: Shape) {
  const process = sim.process();
  const made = await sim.clock.drive(makePlan(moved(shape), process.ports, { kind: 'apply' }, signal, policy));
  process.exit();
  const { result } = made;
  const steps = result.ok
    ? result.plan.steps.map(({ kind, on }) => `${kind} ${on}`)
    : result.refusals.map(({ code }) => code);
  return { steps, status: statusReport(made, new Map(), sim.clock.now()) };
}

const members = (sim: SimCluster): HostId[] => [...sim.machines.keys()].filter((id) => !id.startsWith('worker'));
const places = (sim: SimCluster): string[] =>
  members(sim).flatMap((id) => [...(sim.machines.get(id)?.files.keys() ?? [])].filter((path) => path.endsWith('.wal')));

describe.each(['3', 'stacked-3+1'])('a data directory that cluster.yaml changes (%s)', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it('gets the data of one member after the other, and the old one goes', async () => {
    const sim = await runningCluster(shape, 1);
    const { steps, status } = await look(sim, shape);
    expect(steps.filter((step) => step.startsWith('etcd-member-replace'))).toHaveLength(3);
    expect(status.healthy).toBe(true);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject: moved(shape) })))).toBe('done');
    expect(places(sim)).toEqual(members(sim).map(() => `${NEW}/member/wal/0.wal`));
    expect(sim.etcd.serving()).toHaveLength(3);
    expect((await look(sim, shape)).steps).toEqual([]);
  });

  it('must not hold the data of an etcd already', async () => {
    const sim = await runningCluster(shape, 1);
    const [first] = members(sim);
    if (first !== undefined) sim.machines.get(first)?.putFile(`${NEW}/member/wal/0.wal`, 'a copy', '600', 0);
    expect((await look(sim, shape)).steps).toEqual(['safety.foreign-data']);
  });
});

it('a single member has nobody to get its data from', async () => {
  const shape = shapeOf('1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const { steps, status } = await look(sim, shape);
  expect(steps).toEqual(['change.data-dir']);
  expect(status.findings.map(({ severity, code }) => `${severity} ${code}`)).toEqual(['warning change.data-dir']);
  expect(status.healthy).toBe(true);
});
