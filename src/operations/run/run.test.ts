import { beforeEach, expect, it } from 'vitest';
import { newCluster, policy, type Shape, subjectOf } from '../../../test/scenarios/sim/world.ts';
import type { Ports } from '../../engine/types.ts';
import type { RunEvent } from '../../model/events.ts';
import { hostId } from '../../model/ids.ts';
import { checkApproved } from '../../plan/approved.ts';
import type { Machine } from '../../ports/machine.ts';
import { memoryLockHost, memoryLockMachine } from '../../testing/memory-lock-host.ts';
import type { SimCluster } from '../../testing/sim/cluster.ts';
import type { SimTransient } from '../../testing/sim/machine.ts';
import type { SimProcess } from '../../testing/sim/process.ts';
import { makePlan, runPlan } from './run.ts';

const shape: Shape = { members: 3, source: 'bundle' };
const never = new AbortController().signal;
const intent = { kind: 'apply' } as const;
let sim: SimCluster;
beforeEach(() => {
  sim = newCluster(shape, 1);
});

async function start(
  process: SimProcess,
  change: (ports: Ports) => Ports = (ports) => ports,
  note: (text: string) => void = () => {},
) {
  const ports = change(process.ports);
  const subject = subjectOf(shape);
  const made = await sim.clock.drive(makePlan(subject, ports, intent, never, policy));
  if (!made.result.ok) throw new Error('no plan');
  const signals = { cancel: never, stop: never };
  const request = { intent, approved: made.result.plan, emit: () => {}, note, signals };
  return () => runPlan(subject, ports, process, request, policy);
}

const journals = (): RunEvent[][] => [...sim.journals.values()].map((events) => [...events]);

/** Returns ports whose locks never answer, so that the process waits for the first machine as long as it lives. */
function lockThatHangs(ports: Ports): Ports {
  const machines = [...ports.machines].map(([id, machine]): [typeof id, Machine] => {
    const lock = memoryLockHost(memoryLockMachine(id), { before: () => new Promise(() => {}) });
    return [id, { ...machine, lock }];
  });
  return { ...ports, machines: new Map(machines) };
}

it('has a journal, with its process, before it touches the lock', async () => {
  const operator = sim.process();
  const run = await start(operator, lockThatHangs);
  void run();
  await sim.clock.advance(1_000);
  const { pid, pidStart } = operator.owner;
  expect(journals()).toEqual([
    [
      expect.objectContaining({
        type: 'run.opened',
        seq: 0,
        command: 'apply',
        process: expect.objectContaining({ pid, pidStart }),
      }),
    ],
  ]);
});

it('says in the journal why it never began', async () => {
  const first = sim.process();
  const second = await start(sim.process());
  void (await start(first))();
  await sim.clock.advance(500);
  await expect(sim.clock.drive(second())).rejects.toMatchObject({ code: 'lock.held' });
  const refused = journals().find((events) => events.some((e) => e.type === 'run.finished'));
  expect(refused?.map((e) => [e.seq, e.type])).toEqual([
    [0, 'run.opened'],
    [1, 'run.finished'],
  ]);
  expect(refused?.[1]).toMatchObject({ outcome: 'failed', error: { code: 'lock.held' } });
});

it('says for what of an earlier run it waits, and for how long at most', async () => {
  const notes: string[] = [];
  const run = await start(sim.process(), undefined, (text) => notes.push(text));
  const transient: SimTransient = {
    name: 'keelson-20261121t101500z-3f9a1c-0123456789abcdef.service',
    builder: 'kubeadm',
    state: 'running',
    result: { exitCode: 0, stdout: '', stderr: '' },
  };
  sim.machines.get(hostId('etcd-1'))?.transients.push(transient);
  void run();
  await sim.clock.advance(20_000);
  expect(notes).toEqual(['etcd-1: waiting for 1 command of an earlier run, for 2 min at most']);
  transient.state = 'ended';
  await sim.clock.advance(2_000);
  expect(notes[1]).toBe('etcd-1: 1 command of an earlier run has ended');
});

it('does nothing that has become riskier since somebody saw it', async () => {
  const { ports } = sim.process();
  const { result } = await sim.clock.drive(makePlan(subjectOf(shape), ports, intent, never, policy));
  if (!result.ok) throw new Error('no plan');
  const { plan } = result;
  const [first, ...others] = plan.steps;
  if (first === undefined) throw new Error('an empty plan');
  const disruptive = { ...plan, steps: [{ ...first, risk: 'disruptive' } as const, ...others] };
  expect(() => checkApproved(disruptive, plan)).toThrow(
    `these steps are now riskier: “${first.title}” on ${first.on} (disruptive, was safe)`,
  );
  expect(() => checkApproved(plan, disruptive)).not.toThrow();
});
