import { KeelsonError } from '../model/errors.ts';
import { type HostId, OPERATOR, type StepId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import type { WriteHost } from '../ports/host.ts';
import type { Machine } from '../ports/machine.ts';
import type { StepContext, Turn } from '../ports/step-context.ts';
import type { EventLog } from './event-log.ts';
import { fencedPorts } from './fenced-ports.ts';
import { type HostGate, hostGate } from './host-gate.ts';
import type { Turns } from './turns.ts';
import type { EngineDeps } from './types.ts';
import type { ViewStore } from './view-store.ts';

/** Everything that the steps of one run share. */
export interface RunContext<V> {
  deps: EngineDeps<V>;
  log: EventLog;
  store: ViewStore<V>;
  /** Aborted when all steps must end at once: the run was stopped, the lock was lost, or the journal cannot be written. */
  hard: AbortSignal;
  cancel: AbortSignal;
  /** Ends all steps at once. Only the first error is reported. `step` is the step in which it occurred. */
  abort: (error: KeelsonError, step?: StepId) => void;
  gate: (host: HostId) => HostGate;
  turns: Turns;
  /** Machines that have stored this run's fencing number (the serial number of its lock). The run writes only to these. */
  fenced: Set<HostId>;
  /** Machines that became unreachable during this run, even if they answer again. */
  lost: Set<HostId>;
  /** Rejects when this run no longer holds the cluster's lock: see `lockKept`. */
  kept: () => Promise<void>;
}

export function hostGates(): (host: HostId) => HostGate {
  const gates = new Map<HostId, HostGate>();
  return (host) => {
    const gate = gates.get(host) ?? hostGate();
    gates.set(host, gate);
    return gate;
  };
}

export function machineOf<V>(ctx: RunContext<V>, id: HostId): Machine {
  const machine = ctx.deps.machines.get(id);
  if (machine === undefined) throw new KeelsonError('internal', `the plan names ${id}, and no machine has that name`);
  return machine;
}

/**
 * Returns the interfaces that a step uses. All of them refuse writes after the run has lost the cluster's lock. The step's machine rejects a write with an
 * outdated fencing number. Before each write to etcd, an API server or the vault, keelson calls `ctx.kept` to check that it still holds the lock.
 */
export function stepContextFor<V>(ctx: RunContext<V>, step: StepId, on: HostId): StepContext {
  const { pki, clock, random, holder, runLocally = noShell } = ctx.deps;
  const { etcd, kube, vault } = fencedPorts(ctx.deps, () => endsRun(ctx, step, ctx.kept));
  const binding = { run: holder.run, step, fence: holder.fence, vaultMark: ctx.deps.vaultMark?.() };
  const host = on === OPERATOR ? operatorHost() : guarded(machineOf(ctx, on).bind(binding), ctx, step);
  const note: StepContext['note'] = (text, level) => ctx.log.note(step, text, level);
  const output = (text: string): void => ctx.log.output(step, text);
  const idle = AbortSignal.any([ctx.hard, ctx.cancel]);
  const waits = ({ shares }: Turn): void =>
    note(`waiting until another node is done${shares.length === 0 ? '' : `: it has pods of ${joinWords(shares)}`}`);
  const takeTurn: StepContext['takeTurn'] = (read) => ctx.turns.take(step, read, waits, idle);
  const { patience = 1 } = ctx.deps.limits;
  return {
    host,
    reader: (id) => machineOf(ctx, id).read,
    etcd,
    kube,
    pki,
    vault,
    clock,
    patience,
    random,
    runLocally,
    takeTurn,
    endTurn: () => ctx.turns.ended(step, true),
    signal: ctx.hard,
    idle,
    note,
    output,
  };
}

/** Runs `call`, and aborts the whole run if it fails with `lock.lost`. So a step cannot continue by ignoring that error. */
async function endsRun<T, V>(ctx: RunContext<V>, step: StepId, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'lock.lost') ctx.abort(error, step);
    throw error;
  }
}

/** Wraps a host so that no command is sent after the run was aborted, even if an adapter or a step ignores the abort signal. */
function guarded<V>(host: WriteHost, ctx: RunContext<V>, step: StepId): WriteHost {
  async function pass<T>(call: () => Promise<T>): Promise<T> {
    ctx.hard.throwIfAborted();
    return endsRun(ctx, step, call);
  }
  return {
    id: host.id,
    runAll: (commands, signal) => pass(() => host.runAll(commands, signal)),
    run: (command, signal) => pass(() => host.run(command, signal)),
    putFiles: (files, signal) => pass(() => host.putFiles(files, signal)),
    putArtefact: (artefact, signal) => pass(() => host.putArtefact(artefact, signal)),
  };
}

async function noShell(): Promise<never> {
  throw new KeelsonError('internal', 'a step asked for a shell, and this run has none');
}

function operatorHost(): WriteHost {
  async function refuse(): Promise<never> {
    throw new KeelsonError('internal', 'a step that runs on this computer asked for a machine');
  }
  return { id: OPERATOR, runAll: refuse, run: refuse, putFiles: refuse, putArtefact: refuse };
}
