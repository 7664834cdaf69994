import type { LifeEvent } from './events.ts';
import { lineOf } from './events.ts';
import type { Life } from './life.ts';

/** An event of a test. `changesNothing` says that keelson must refuse the command, or find nothing to do. */
export type Scripted = LifeEvent & { changesNothing?: true };

const COMMANDS: readonly LifeEvent['is'][] = ['apply', 'restore', 'run', 'renew', 'from-member', 'reset'];

/** Lets an event of a test happen, and throws unless it has the effect that the test expects. Otherwise the test could pass without having tried anything. */
export async function withEffect(life: Life, event: Scripted, happens: () => Promise<void>): Promise<void> {
  // These faults only lie in wait for a later command.
  if (event.is === 'fault' && ['in-kubeadm', 'command-fails'].includes(event.fault.is)) return happens();
  const before = traceOf(life, event);
  await happens();
  const hasChanged = traceOf(life, event) !== before;
  if (hasChanged === (event.changesNothing === true))
    throw new Error(`“${lineOf(event)}” has changed ${hasChanged ? 'something' : 'nothing'}: ${life.sim.trace.at(-1)}`);
}

/** Returns a text that changes with each effect of the event. A command has one if it begins a step, or a fault strikes it. */
function traceOf({ sim, shape, overloadedUntil }: Life, event: LifeEvent): string {
  if (COMMANDS.includes(event.is)) {
    const steps = [...sim.journals.values()].flat().filter(({ type }) => type === 'step.started');
    return [steps.length, sim.backups.length, sim.trace.filter((line) => /^\S+ s: call \d+/.test(line)).length].join();
  }
  const machines = [...sim.machines.values()].map((machine) => ({ ...machine, files: null, outline: null }));
  const { vault, desk, deskAheadMs, trace, clock } = sim;
  const state = [shape, overloadedUntil, machines, vault, desk, deskAheadMs, trace.length, clock.monotonicMs()];
  return sim.fingerprint() + JSON.stringify(state);
}
