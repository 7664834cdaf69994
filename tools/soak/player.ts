import { parentPort } from 'node:worker_threads';
import { fileText, setLineOf } from '../../test/scenarios/life/etcd-set-events.ts';
import { liveSetSeed } from '../../test/scenarios/life/etcd-set-play.ts';
import { lineOf } from '../../test/scenarios/life/events.ts';
import { hunt, plantedFaults } from '../../test/scenarios/life/hunt.ts';
import { liveSeed } from '../../test/scenarios/life/play.ts';
import { kindOf, shrink, shrinkSet } from '../../test/scenarios/life/shrink.ts';
import { shapeText } from '../../test/scenarios/sim/world.ts';

// A thread of `tools/soak.ts`, which plays one life or one hunt at a time.

export type Task =
  /** `known` lists the kinds of failure that have been made short already. With `traces` the whole trace is printed. */
  | { is: 'life' | 'etcd-cluster'; seed: number; known: readonly string[]; traces: boolean }
  | { is: 'planted'; fault: string; seconds: number };

export interface Played {
  lines: readonly string[];
  /** The kind of failure; absent when all went well. */
  failure?: string;
  /** The simulated time that has passed. */
  days: number;
}

type LifeTask = Exclude<Task, { is: 'planted' }>;

async function playLife({ seed, known, traces }: LifeTask): Promise<Played> {
  const lived = await liveSeed(seed);
  const played = { lines: traces ? lived.trace : [], days: lived.days };
  if (lived.violations.length === 0) return played;
  const failure = kindOf(lived);
  const { shape, isNew, events, violations } = known.includes(failure) ? lived : await shrink(lived);
  const born = [isNew === true ? 'bare machines' : [], shapeText(shape), shape.source, shape.version ?? []];
  const first = [...born.flat(), ...(shape.changed ?? [])].join(', ');
  const story = known.includes(failure) ? [] : told(first, events.map(lineOf));
  return { ...played, failure, lines: [...played.lines, `--life --seed ${seed}: ${violations.join('; ')}`, ...story] };
}

async function playSet({ seed, known, traces }: LifeTask): Promise<Played> {
  const lived = await liveSetSeed(seed);
  if (lived.violations.length === 0) return { lines: traces ? lived.trace : [], days: 0 };
  const failure = kindOf(lived);
  const { first, events, violations, trace } = known.includes(failure) ? lived : await shrinkSet(lived);
  const born = fileText(first).trim().split('\n').at(-1) ?? '';
  const story = known.includes(failure) ? [] : told(born, events.map(setLineOf));
  const lines = [...(traces ? trace : []), `--etcd-cluster --seed ${seed}: ${violations.join('; ')}`, ...story];
  return { failure, lines, days: 0 };
}

function told(born: string, events: readonly string[]): readonly string[] {
  return [`  ${born}`, ...events.map((event, n) => `  ${n + 1}. ${event}`)];
}

async function huntFor(name: string, seconds: number): Promise<Played> {
  const start = performance.now();
  const fault = plantedFaults[name as keyof typeof plantedFaults];
  const found = await hunt(fault, () => performance.now() - start < seconds * 1000);
  const took = `${Math.round((performance.now() - start) / 1000)} s`;
  if (found === null) return { lines: [`${name}: NOT FOUND in ${took}`], failure: name, days: 0 };
  return { lines: [`${name}: life ${found.seed} breaks ${found.violations[0]?.split(':')[0]} after ${took}`], days: 0 };
}

function play(task: Task): Promise<Played> {
  if (task.is === 'planted') return huntFor(task.fault, task.seconds);
  return task.is === 'life' ? playLife(task) : playSet(task);
}

parentPort?.on('message', (task: Task) => void play(task).then((played) => parentPort?.postMessage(played)));
