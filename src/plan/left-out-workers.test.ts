import { expect, it } from 'vitest';
import { planOf } from '../../test/scenarios/sim/apply.ts';
import { runningCluster } from '../../test/scenarios/sim/founded.ts';
import { policy, shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { KeelsonError } from '../model/errors.ts';
import { hostId } from '../model/ids.ts';
import { refuseLocked } from '../operations/lock.ts';
import { makePlan } from '../operations/run/run.ts';

type Host = ClusterConfig['spec']['hosts'][number];

const never = new AbortController().signal;
const intent = { kind: 'apply' } as const;

/** Plans while the machine `off` has no power, with this change to its entry in cluster.yaml. Returns the codes of the refusals, or the number of steps. */
async function planned(off: string, change: Partial<Host>): Promise<unknown> {
  const shape = shapeOf('stacked-3+2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  sim.powerOff(hostId(off));
  await sim.clock.advance(60_000);
  const subject = subjectOf(shape);
  const { spec } = subject.config;
  const hosts = spec.hosts.map((host) => (host.name === off ? { ...host, ...change } : host));
  const config = { ...subject.config, spec: { ...spec, hosts } };
  const made = await planOf(sim, shape, policy, { ...subject, config });
  return 'refusals' in made ? made.refusals.map(({ code }) => code) : made.plan.steps.length;
}

it('a worker that is away is left out', async () => {
  expect(await planned('worker-1', {})).toBe(0);
});

it('a control plane that is away is not, and not by calling it a worker', async () => {
  expect(await planned('cp-2', {})).toEqual(['host.unreachable']);
  expect(await planned('cp-2', { roles: ['worker'] })).toContain('change.hosts');
});

it('one that has another name since is not taken for dead', async () => {
  expect(await planned('worker-1', { name: 'worker-9' })).toContain('leave.renamed');
});

it('a worker that refuses the login has no say in the lock, either', async () => {
  const shape = shapeOf('stacked-1+2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const { ports } = sim.process();
  const shut = hostId('worker-1');
  const machine = ports.machines.get(shut);
  if (machine === undefined) throw new Error('it is not there');
  const refuses = (): Promise<never> => Promise.reject(new KeelsonError('host.auth', 'no login', { host: shut }));
  const closed = { ...machine, read: { ...machine.read, runAll: refuses }, lock: { ...machine.lock, state: refuses } };
  const all = { ...ports, machines: new Map([...ports.machines, [shut, closed]]) };
  const { result } = await sim.clock.drive(makePlan(subjectOf(shape), all, intent, never, policy));
  expect(result).toMatchObject({ ok: true, warnings: [{ code: 'host.auth', host: shut }] });
  await sim.clock.drive(refuseLocked(all.machines, () => false, never));
});
