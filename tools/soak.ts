import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { plantedFaults } from '../test/scenarios/life/hunt.ts';
import type { Played, Task } from './soak/player.ts';

const USAGE = `Plays simulated lives of clusters, and prints each one that fails as the shortest sequence of events.

  node tools/soak.ts --life --seeds 2000 [--from 1]   plays these lives
  node tools/soak.ts --life --minutes 60 [--from 1]   plays lives for this long
  node tools/soak.ts --life --seed 7                  plays one life, with its whole trace
  node tools/soak.ts --planted 600 [WORDS]            plants each known fault, or those with these words, and gives lives 600 s to find it

  --etcd-cluster   plays the lives of an etcd on Kubernetes
  --jobs N         uses N processors (default: all)`;

/** A thread remembers certificates and rendered files, so it is replaced after this many lives. */
const MOST_TASKS = 1_000;

const flag = { type: 'boolean', default: false } as const;
const text = { type: 'string' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    life: flag,
    'etcd-cluster': flag,
    help: flag,
    seed: text,
    seeds: text,
    from: text,
    minutes: text,
    planted: text,
    jobs: text,
  },
});
if (values.help) end(USAGE, 0);

const began = performance.now();
const seen = { tasks: 0, failed: 0, days: 0, kinds: new Set<string>() };
const tasks = values.planted === undefined ? lives() : hunts();
await Promise.all(Array.from({ length: numberOf('jobs') ?? availableParallelism() }, work));

const seconds = (performance.now() - began) / 1000;
const years = seen.days / 365;
const { user, system } = process.cpuUsage();
const busy = (user + system) / 1e6;
const hourly = (spent: number): number => Math.round((years * 3600) / spent);
if (years > 0)
  console.log(`${years.toFixed(1)} years of clusters, ${hourly(seconds)} an hour, ${hourly(busy)} a processor hour`);
const [what, wrong] = values.planted === undefined ? ['seeds', 'failed'] : ['planted faults', 'not found'];
end(`${seen.tasks} ${what} in ${Math.round(seconds)} s, ${seen.failed} ${wrong}`, seen.failed === 0 ? 0 : 1);

function* lives(): Generator<Task> {
  const [one, minutes] = [numberOf('seed'), numberOf('minutes') ?? Number.POSITIVE_INFINITY];
  const first = one ?? numberOf('from') ?? 1;
  const usual = values.minutes === undefined ? 2000 : Number.POSITIVE_INFINITY;
  const count = one === undefined ? (numberOf('seeds') ?? usual) : 1;
  const is = values['etcd-cluster'] ? 'etcd-cluster' : 'life';
  for (let seed = first; seed < first + count && performance.now() - began < minutes * 60_000; seed += 1)
    yield { is, seed, known: [...seen.kinds], traces: one !== undefined };
}

function* hunts(): Generator<Task> {
  for (const fault of Object.keys(plantedFaults).filter((name) => name.includes(positionals.join(' '))))
    yield { is: 'planted', fault, seconds: numberOf('planted') ?? 0 };
}

/** Gives one task after the other to a thread, until none is left. */
async function work(): Promise<void> {
  let [player, played] = [undefined as Worker | undefined, 0];
  for (let next = tasks.next(); next.done !== true; next = tasks.next()) {
    player ??= new Worker(new URL('./soak/player.ts', import.meta.url));
    player.postMessage(next.value);
    const [{ lines, failure, days }] = (await once(player, 'message')) as [Played];
    for (const line of lines) console.log(line);
    if (failure !== undefined) seen.kinds.add(failure);
    Object.assign(seen, {
      tasks: seen.tasks + 1,
      failed: seen.failed + Number(failure !== undefined),
      days: seen.days + days,
    });
    played += next.value.is === 'planted' ? MOST_TASKS : 1;
    if (played % MOST_TASKS !== 0) continue;
    await player.terminate();
    player = undefined;
  }
  await player?.terminate();
}

function numberOf(name: 'seed' | 'seeds' | 'from' | 'minutes' | 'planted' | 'jobs'): number | undefined {
  const given = values[name];
  if (given !== undefined && !/^[1-9]\d*$/.test(given))
    end(`--${name} is "${given}"; it must be a whole number above 0\n\n${USAGE}`, 2);
  return given === undefined ? undefined : Number(given);
}

function end(last: string, code: number): never {
  console.log(last);
  process.exit(code);
}
