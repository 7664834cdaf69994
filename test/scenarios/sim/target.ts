import { Duplex } from 'node:stream';
import { KeelsonError } from '../../../src/model/errors.ts';
import { type OperationDeps, standardDeps } from '../../../src/operations/deps.ts';
import { machinesTarget } from '../../../src/operations/machines-target.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import type { PlannedRun, Restorer } from '../../../src/operations/restore/restorer.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { Target } from '../../../src/operations/target.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { Gate } from '../../../src/testing/sim/gate.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { portWith } from '../../../src/testing/world.ts';
import { configOf, policy, type Shape, subjectOf } from './world.ts';

/** Opens the simulated cluster as a command does. Runs send test writes, and backups are real files. */
export function targetOf(sim: SimCluster, shape: Shape, desk = 'desk'): Target {
  sim.reconfigure(configOf(shape));
  return machinesTarget(contextOf(sim.process({ desk }), subjectOf(shape)));
}

/** What a command has learned besides cluster.yaml before it plans. */
export type Opened = Pick<Subject, 'vaultProblem' | 'meant'>;

/** A process that may have opened the cluster. */
export type OpenProcess = SimProcess & { opened?: Opened };

export function subjectIn({ opened }: OpenProcess, subject: Subject): Subject {
  return opened === undefined ? subject : { ...subject, ...opened };
}

/** Returns what a command has opened. sshd allows every forward. */
export function contextOf(process: SimProcess, subject: Subject, more: Partial<Context> = {}): Context {
  const dial = async () =>
    new Duplex({
      read: function () {
        this.push(null);
      },
    });
  return portWith<Context>('context', {
    subject: subjectIn(process, subject),
    ports: process.ports,
    machines: portWith('machines', { asked: () => [], get: () => portWith('machine', { dial }) }),
    operator: async () => process,
    text: '',
    [Symbol.asyncDispose]: async () => process.exit(),
    ...more,
  });
}

/** These means touch no file and no real timer, so that a seed decides everything. An upgrade makes no backup with them. */
const simulatedMeans: OperationDeps = {
  ...standardDeps,
  policy,
  probedRun: async (_ports, _run, signals, run) => {
    const ran = await run(signals);
    return ran === 'nothing-to-do' ? { outcome: ran } : ran;
  },
  testAfterRun: async () => {},
  awaitHealthy: async () => [],
  withKnownReason: async (_opened, error) => error,
  saveBeforeUpgrade: async () => null,
  rehearse: async () => null,
  saveBeforeReset: async () => null,
  saveBeforeRestore: async () => null,
  lastSaved: () => Promise.reject(new KeelsonError('restore.no-way-back', 'no earlier restore has saved anything')),
  markSaved: async () => {},
};

/**
 * Opens the cluster for a command that faults may strike. Only the calls of planning and running have numbers. So a recorded cut stays at its place when a
 * command asks another question between the two.
 */
export function targetIn(
  process: SimProcess,
  subject: Subject,
  deps: Partial<OperationDeps> = {},
  more: Partial<Context> = {},
): Target {
  const target = machinesTarget(contextOf(process, subject, more), { ...simulatedMeans, ...deps });
  const { gate } = process;
  gate.numbers(false);
  return {
    ...target,
    plan: planning(gate, target.plan),
    restorer: async () => restoring(gate, await target.restorer()),
  };
}

type Work<Given extends unknown[], Result> = (...given: Given) => Promise<Result>;

function numbered<Given extends unknown[], Result>(gate: Gate, work: Work<Given, Result>): Work<Given, Result> {
  return (...given) => {
    gate.numbers(true);
    return work(...given).finally(() => gate.numbers(false));
  };
}

function planning<Given extends unknown[], Result extends object>(
  gate: Gate,
  plan: Work<Given, Result>,
): Work<Given, Result> {
  return async (...given) => {
    const planned = await numbered(gate, plan)(...given);
    const { run } = planned as Partial<PlannedRun>;
    if (run === undefined) return planned;
    return { ...planned, run: (...approved: Parameters<typeof run>) => numbered(gate, run(...approved)) };
  };
}

function restoring(gate: Gate, { lastSaved, markSaved, plan, machines }: Restorer): Restorer {
  if (machines === undefined) throw new Error('the simulated cluster has machines');
  const { planOldData, planSurvivors, reopen } = machines;
  return {
    lastSaved,
    markSaved,
    plan: planning(gate, plan),
    machines: { planOldData: planning(gate, planOldData), planSurvivors: planning(gate, planSurvivors), reopen },
  };
}
