import type { Mutation } from '../sim/commands.ts';
import { fateOf } from './draw.ts';
import { type Scripted, withEffect } from './effects.ts';
import { fits, happens, type LifeEvent, lineOf } from './events.ts';
import { heal } from './heal.ts';
import { keepingData } from './kept-data.ts';
import { type Born, Life } from './life.ts';
import { takeAway } from './take-away.ts';

/** How a life went. */
export interface Lived extends Born {
  /** What has happened, up to the first broken invariant. */
  events: readonly LifeEvent[];
  violations: readonly string[];
  trace: readonly string[];
  days: number;
}

/** Plays a seed's life. */
export function liveSeed(seed: number, mutation: Mutation = {}): Promise<Lived> {
  const fate = fateOf(seed);
  let left = fate.length;
  return live(fate, mutation, (life) => {
    left -= 1;
    return left < 0 ? null : fate.draw(life);
  });
}

/** Plays the events of a test. The life fails if one of them makes no sense, or changes nothing. */
export function liveAsTold(born: Born, events: readonly Scripted[]): Promise<Lived> {
  const left = [...events];
  const next = (life: Life): Scripted | null => {
    const event = left.shift() ?? null;
    if (event !== null && !fits(life, event)) throw new Error(`“${lineOf(event)}” makes no sense now`);
    return event;
  };
  return live(born, {}, next, withEffect);
}

/** Plays these events, as far as they make sense. */
export function liveAgain(born: Born, events: readonly LifeEvent[], mutation: Mutation = {}): Promise<Lived> {
  const left = [...events];
  return live(born, mutation, (life) => {
    for (let event = left.shift(); event !== undefined; event = left.shift()) if (fits(life, event)) return event;
    return null;
  });
}

async function live(
  born: Born,
  mutation: Mutation,
  next: (life: Life) => LifeEvent | null,
  watched: typeof withEffect = (_life, _event, happening) => happening(),
): Promise<Lived> {
  const life = await Life.begin(born, mutation).catch((error: unknown) => String(error));
  if (typeof life === 'string')
    return { ...born, events: [], violations: [`comes-to-its-end: ${life}`], trace: [], days: 0 };
  const { sim, events } = life;
  const began = sim.clock.monotonicMs();
  try {
    await happens(life, { is: 'back-up' });
    while (!life.isOver) {
      const event = next(life);
      if (event === null) break;
      events.push(event);
      const before = { ...sim.vault };
      life.watch.seeCommand();
      const happening = () => watched(life, event, () => happens(life, event));
      await (mayRemoveData(event) ? happening() : keepingData(sim, happening));
      // Only the extras of an apply come after it.
      if (life.hasWritten('inventory', before) && (event.is === 'apply' || event.is === 'renew'))
        life.applies({ isDone: false });
      if (event.is !== 'vault-file' && event.is !== 'no-versions') life.compare(before);
      if (sim.check().length > 0) break;
      // Whoever makes a cluster makes a backup.
      if (sim.vault.inventory !== null && !life.isOver && !life.restores.hasBackup)
        await happens(life, { is: 'back-up' });
    }
    if (sim.violations.length === 0 && !life.isOver) await keepingData(sim, () => heal(life));
    // Whatever wrong clock or lock came before, the next night's timers must work.
    if (sim.violations.length === 0 && !life.isOver && life.timers.areSet) await happens(life, { is: 'age', days: 1 });
    if (sim.violations.length === 0 && life.isOver) await takeAway(life);
  } catch (error) {
    sim.violate('comes-to-its-end', `the simulation ended: ${error instanceof Error ? error.stack : String(error)}`);
  }
  sim.stopClients();
  life.watch.end();
  life.use.pause();
  const days = (sim.clock.monotonicMs() - began) / 86_400_000;
  return { ...born, events, violations: sim.check(), trace: sim.trace, days };
}

/** Whether the event is a fault of the world, or a command with which a person asks for the removal of data. */
function mayRemoveData(event: LifeEvent): boolean {
  if (event.is === 'run') return event.intent.kind === 'discard-old';
  return !['apply', 'renew', 'restore', 'from-member'].includes(event.is);
}
