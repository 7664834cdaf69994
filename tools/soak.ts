import { formerFaults } from '../test/scenarios/life/former-faults.ts';
import { type Arguments, readArguments, USAGE, withWords } from './soak/arguments.ts';
import { CRASH, Player } from './soak/player.ts';

const PROGRESS_MS = 60_000;

const given = argumentsOrEnd();
if (given.help) end(USAGE, 0);
if (given.list) end((await (given.pairs ? namedPairs() : faults())).join('\n'), 0);

const began = performance.now();
const seen = { tasks: 0, failed: 0, days: 0, kinds: new Set<string>() };
const interrupted = new AbortController();
process.once('SIGINT', () => {
  console.error('The present lives are played to their end. A second Ctrl-C ends at once.');
  interrupted.abort();
});
const work = await (given.pairs ? pairing() : given.planted === undefined ? playing() : hunting(given.planted));
if (given.seed === undefined) console.error(`Playing ${given.jobs} at a time. Ctrl-C ends with the totals.`);
setInterval(() => console.error(`so far: ${totals()}`), PROGRESS_MS);
await Promise.all(Array.from({ length: given.jobs }, work));

const years = seen.days / 365;
const { user, system } = process.cpuUsage();
const hourly = (seconds: number): number => Math.round((years * 3600) / seconds);
const rates = `${hourly((performance.now() - began) / 1000)} an hour, or ${hourly((user + system) / 1e6)} in an hour of processor time`;
if (years >= 10) console.log(`${Math.round(years)} simulated years of clusters: ${rates}`);
end(`${totals()}${interrupted.signal.aborted ? ' (interrupted)' : ''}`, seen.failed === 0 ? 0 : 1);

function totals(): string {
  const { tasks, failed } = seen;
  const [what, wrong] =
    given.planted === undefined
      ? [given.pairs ? ['pair', 'pairs'] : ['life', 'lives'], 'failed']
      : [['fault', 'faults'], 'not found'];
  return `${tasks} ${what[tasks === 1 ? 0 : 1]} in ${Math.round((performance.now() - began) / 1000)} s, ${failed} ${wrong}`;
}

function goesOn(): boolean {
  const { minutes = Number.POSITIVE_INFINITY } = given;
  return performance.now() - began < minutes * 60_000 && !interrupted.signal.aborted;
}

function* seeds(): Generator<number> {
  const { seed: one, from = 1 } = given;
  const usual = given.minutes === undefined ? 2000 : Number.POSITIVE_INFINITY;
  const [first, count] = one === undefined ? [from, given.seeds ?? usual] : [one, 1];
  for (let seed = first; seed < first + count && goesOn(); seed += 1) yield seed;
}

/** Returns the work of one processor. All CPUs share the seeds. */
async function playing(): Promise<() => Promise<void>> {
  const [fault, ...others] = given.words.length === 0 ? [] : await faults();
  if (others.length > 0) end(`Several faults have these words:\n  ${[fault, ...others].join('\n  ')}`, 2);
  const is = formerFaults[fault ?? '']?.lives ?? (given['etcd-cluster'] ? 'etcd-cluster' : 'life');
  const left = seeds();
  return async () => {
    await using player = new Player(fault);
    for (const seed of left) {
      const task = { is, seed, known: [...seen.kinds], traces: given.seed !== undefined } as const;
      const { lines, failure, days } = await player.play(task);
      if (failure !== undefined) seen.kinds.add(failure);
      seen.days += days;
      report(lines, failure !== undefined);
    }
  };
}

/** Returns the names of the pairs that have the given words. */
async function namedPairs(): Promise<readonly string[]> {
  const { allPairs } = await import('../test/scenarios/pairs/all.ts');
  const named = withWords([...allPairs.keys()], given.words);
  const whole = named.filter((name) => name === given.words.join(' '));
  if (named.length === 0) end(`No pair has the words "${given.words.join(' ')}". --pairs --list shows all.`, 2);
  return whole.length > 0 ? whole : named;
}

/** Returns the work of one processor. All CPUs share the pairs. With `--minutes` they come in a random order. */
async function pairing(): Promise<() => Promise<void>> {
  const { seed = 1, minutes } = given;
  const names = await namedPairs();
  const placed = names.map((name, n) => ({ name, at: minutes === undefined ? n : Math.random() }));
  const left = placed.toSorted((a, b) => a.at - b.at).values();
  return async () => {
    await using player = new Player();
    for (const { name: pair } of left) {
      if (!goesOn()) return;
      const { lines, failure } = await player.play({ is: 'pair', pair, seed, known: [], traces: names.length === 1 });
      report(lines, failure !== undefined);
    }
  };
}

/** Returns the faults that have the given words. */
async function faults(): Promise<readonly string[]> {
  const { portFaults } = await import('./soak/lives.ts');
  const named = withWords(Object.keys({ ...portFaults, ...formerFaults }), given.words);
  return named.length > 0 ? named : end(`No fault has the words "${given.words.join(' ')}". --list shows all.`, 2);
}

/** Returns the work of one processor. All CPUs share the faults. */
async function hunting(within: number): Promise<() => Promise<void>> {
  const left = (await faults()).values();
  return async () => {
    await using sound = new Player();
    for (const fault of left) {
      const { said, isFound } = await hunt(fault, sound, within);
      if (!isFound && interrupted.signal.aborted) return;
      report([fault, `  ${said}`], !isFound);
    }
  };
}

/** Plays lives until one fails with the fault, and not without it. */
async function hunt(fault: string, sound: Player, within: number): Promise<{ said: string; isFound: boolean }> {
  await using faulty = new Player(fault);
  const [is, first] = [formerFaults[fault]?.lives ?? 'life', given.from ?? 1];
  const spent = (): string => `${Math.round(faulty.seconds)} s of one processor`;
  let seed = first;
  for (; faulty.seconds < within && !interrupted.signal.aborted; seed += 1) {
    const task = { is, seed, known: 'all', traces: false } as const;
    const { failure, lines } = await faulty.play(task);
    // A keelson that does not load shows nothing about the lives.
    if (failure === CRASH) return { said: lines.join('\n'), isFound: false };
    if (failure !== undefined && (await sound.play(task)).failure === undefined)
      return { said: `--seed ${seed} breaks ${failure.split(':')[0]}, after ${spent()}`, isFound: true };
  }
  return { said: `NOT FOUND by ${seed - first} lives, in ${spent()}`, isFound: false };
}

function report(lines: readonly string[], hasFailed: boolean): void {
  for (const line of lines) console.log(line);
  seen.tasks += 1;
  seen.failed += Number(hasFailed);
}

function argumentsOrEnd(): Arguments {
  try {
    return readArguments(process.argv.slice(2));
  } catch (error) {
    return end(`${error instanceof Error ? error.message.split('. ')[0] : String(error)}\n\n${USAGE}`, 2);
  }
}

function end(last: string, code: number): never {
  console.log(last);
  process.exit(code);
}
