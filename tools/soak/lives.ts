import { setLineOf } from '../../test/scenarios/life/etcd-set-events.ts';
import { fileText } from '../../test/scenarios/life/etcd-set-file.ts';
import { liveSetSeed } from '../../test/scenarios/life/etcd-set-play.ts';
import { lineOf } from '../../test/scenarios/life/events.ts';
import { liveSeed } from '../../test/scenarios/life/play.ts';
import { kindOf, shrink, shrinkSet } from '../../test/scenarios/life/shrink.ts';
import { playNamed } from '../../test/scenarios/pairs/all.ts';
import type { Mutation } from '../../test/scenarios/sim/commands.ts';
import { keyMutations } from '../../test/scenarios/sim/key-mutations.ts';
import { lateMutations } from '../../test/scenarios/sim/late-mutations.ts';
import { mutations } from '../../test/scenarios/sim/mutations.ts';
import { useMutations } from '../../test/scenarios/sim/use-mutations.ts';
import { shapeText } from '../../test/scenarios/sim/world.ts';

/** A task tells a thread which life to play. */
export interface Task {
  is: 'life' | 'etcd-cluster' | 'pair';
  seed: number;
  /** The name of the pair. */
  pair?: string;
  /** The kinds of failure that need not be made short, or all of them. */
  known: readonly string[] | 'all';
  /** Whether the whole trace is printed. */
  traces: boolean;
}

export interface Played {
  lines: readonly string[];
  /** The kind of failure; absent when all went well. */
  failure?: string;
  /** The simulated time that has passed. */
  days: number;
}

/** A life of either kind, as a person reads it. */
interface Told {
  /** This text describes the cluster at the beginning of the life. */
  born: string;
  events: readonly unknown[];
  /** The story has one line for each event. */
  story: readonly string[];
  violations: readonly string[];
  trace: readonly string[];
  days: number;
}

/** The faults that are planted through ports and policy, by name. */
export const portFaults: Readonly<Record<string, Mutation>> = {
  ...mutations,
  ...lateMutations,
  ...useMutations,
  ...keyMutations,
};

/** The first violations say what is wrong. The others follow from them. */
const MOST_VIOLATIONS = 3;

export async function play(task: Task, planted = ''): Promise<Played> {
  const { is, seed, known, traces } = task;
  if (is === 'pair') return ofPair(task);
  const [whole, shortest] = await (is === 'life' ? ofMachines(seed, portFaults[planted]) : ofPods(seed));
  const { days } = whole;
  if (whole.violations.length === 0) return { lines: traces ? [...storyOf(whole), ...traceOf(whole)] : [], days };
  const failure = kindOf(whole);
  const head = `FAILED: node tools/soak.ts ${is === 'life' ? '' : '--etcd-cluster '}--seed ${seed}`;
  if (known === 'all' || known.includes(failure))
    return { failure, days, lines: [head, `  as before: ${whole.violations[0]}`] };
  const short = await shortest();
  const broken = short.violations.slice(0, MOST_VIOLATIONS).map((violation) => `  breaks ${violation}`);
  const more = traces ? [...traceOf(short), `the events, for a test: ${JSON.stringify(short.events)}`] : [];
  return { failure, days, lines: [head, ...storyOf(short), ...broken, ...more] };
}

function storyOf({ born, story }: Told): readonly string[] {
  const events = story.map((line, n) => `  ${n + 1}. ${line}`);
  return [`  the cluster: ${born}`, ...events, '  then the faults end, and the operator does what keelson says'];
}

/** Returns the trace, with days and the time of day in place of seconds. */
function traceOf({ trace }: Pick<Told, 'trace'>): readonly string[] {
  const timeOf = (seconds: number): string =>
    `day ${Math.floor(seconds / 86_400)} ${new Date(seconds * 1000).toISOString().slice(11, 23)}`;
  return [
    'the trace:',
    ...trace.map((line) => `  ${line.replace(/^[\d.]+ s/, (at) => timeOf(Number.parseFloat(at)))}`),
  ];
}

async function ofPair({ pair: name, seed, traces }: Task): Promise<Played> {
  const { violations, trace } = await playNamed(name ?? '', seed);
  const more = traces ? traceOf({ trace }) : [];
  if (violations.length === 0) return { lines: more, days: 0 };
  const broken = violations.slice(0, MOST_VIOLATIONS).map((violation) => `  breaks ${violation}`);
  const head = `FAILED: node tools/soak.ts --pairs --seed ${seed} ${name}`;
  return { failure: 'pair', days: 0, lines: [...more, head, ...broken] };
}

/** Plays a life, and returns it with a function that makes it short. */
async function ofMachines(seed: number, mutation: Mutation = {}): Promise<[Told, () => Promise<Told>]> {
  const lived = await liveSeed(seed, mutation);
  const told = (one: typeof lived): Told => {
    const { shape, isNew, isAdopted, events } = one;
    const parts = [
      shapeText(shape),
      shape.source,
      shape.version ?? [],
      shape.changed ?? [],
      shape.patched ? 'with a kubelet patch' : [],
      isNew ? 'not made yet' : [],
      isAdopted ? 'adopted' : [],
    ];
    return { ...one, born: parts.flat().join(', '), story: events.map(lineOf) };
  };
  return [told(lived), async () => told(await shrink(lived, mutation))];
}

async function ofPods(seed: number): Promise<[Told, () => Promise<Told>]> {
  const lived = await liveSetSeed(seed);
  const told = (one: typeof lived): Told => {
    const born = fileText(one.first).trim().split('\n').at(-1) ?? '';
    return { ...one, born, days: 0, story: one.events.map(setLineOf) };
  };
  return [told(lived), async () => told(await shrinkSet(lived))];
}
