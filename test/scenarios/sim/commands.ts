import type { Ports } from '../../../src/engine/types.ts';
import { readLock, unlock } from '../../../src/operations/lock.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { ProcessOptions } from '../../../src/testing/sim/process.ts';
import { type Applied, type ApplyOptions, apply, describeApplied } from './apply.ts';
import type { BackupFile, Restores } from './restoring.ts';
import type { Opened, OpenProcess } from './target.ts';
import { policy, type Shape } from './world.ts';

/** A fault that is planted in keelson, to see that the simulation finds it. */
export interface Mutation {
  policy?: Policy;
  ports?: (ports: Ports, sim: SimCluster) => Ports;
  /** Changes the ports of `keelson reboot` alone. */
  ofReboots?: (ports: Ports) => Ports;
  /** Changes the scripts that the machines' timers run. */
  script?: (text: string) => string;
  /** Fetches the vault before each command. Without it, commands take the directory as it is. */
  open?: () => Promise<Opened>;
}

/** One process of an operator. */
export type Process = OpenProcess;

const never = new AbortController().signal;

export function mutated(process: Process, sim: SimCluster, { ports }: Mutation): Process {
  return ports === undefined ? process : { ...process, ports: ports(process.ports, sim) };
}

export function fresh(sim: SimCluster, desk: string, mutation: Mutation): Process {
  return mutated(sim.process({ desk }), sim, mutation);
}

/** Starts a command as the command line does: it fetches the vault first, and only then chooses its machines. */
export async function started(sim: SimCluster, mutation: Mutation, options: ProcessOptions = {}): Promise<Process> {
  const opened = await mutation.open?.();
  return { ...mutated(sim.process(options), sim, mutation), ...(opened && { opened }) };
}

export async function runOne(
  sim: SimCluster,
  process: Process,
  shape: Shape,
  options: Mutation & Pick<ApplyOptions, 'cancel' | 'subject' | 'request'>,
): Promise<Applied> {
  const applied = await noted(
    sim,
    process,
    'apply',
    apply(process, shape, {
      ...options,
      unshown: (step) => sim.violate('shown-is-run', `step ${step} was taken, and nobody was shown it`),
    }),
  );
  if (applied.is === 'done' && sim.handedOver && sim.vault.identity?.etcd.phase !== 'handed-over')
    sim.violate('one-founding', 'a wrong vault did not keep apply from writing');
  return applied;
}

export interface Restoring {
  restores: Restores;
  mutation: Mutation;
}

export async function restoreOne(
  sim: SimCluster,
  process: Process,
  shape: Shape,
  { restores, mutation }: Restoring,
  { file, whole }: { file?: BackupFile; whole?: boolean },
): Promise<Applied> {
  const reopen = whole === true ? () => started(sim, mutation) : undefined;
  return noted(sim, process, 'restore', restores.run(process, shape, mutation.policy ?? policy, [], { file, reopen }));
}

/** Writes down how a command begins and ends. Its errors must be those that it knows. */
export async function noted(
  sim: SimCluster,
  { owner, gate }: Process,
  command: string,
  running: Promise<Applied>,
): Promise<Applied> {
  sim.note(`${owner.operator} ${owner.pid}: ${command}`);
  const applied = await running;
  sim.note(`${owner.operator} ${owner.pid}: ${describeApplied(applied)} after ${gate.calls()} calls`);
  if (applied.is === 'failed' && applied.error.code === 'internal')
    sim.violate('comes-to-its-end', `internal error: ${applied.error.message} ${applied.error.details.output ?? ''}`);
  return applied;
}

/** `keelson unlock` with the id that `keelson lock` shows, leaving out the machines that are not reached. */
export async function releaseLock(sim: SimCluster, desk: string): Promise<void> {
  const { ports, exit } = sim.process({ desk });
  const report = await readLock(ports.machines, () => false, never);
  const holders = report.hosts.flatMap((h) =>
    h.is === 'known' && h.state.holder !== null ? [h.state.holder.run] : [],
  );
  const away = report.hosts.flatMap((h) => (h.is === 'unreachable' ? [h.host] : []));
  for (const run of new Set(holders)) {
    try {
      await unlock(ports.machines, run, away, never);
      sim.note(`${desk} released the lock of ${run}`);
    } catch (error) {
      sim.note(
        `${desk} could not release the lock of ${run}: ${error instanceof Error ? error.message : String(error)}`,
      );
    }
  }
  exit();
}
