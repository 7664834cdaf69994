import { availableParallelism } from 'node:os';
import { type ParseArgsOptionsConfig, parseArgs } from 'node:util';

export const USAGE = `Plays simulated lives of clusters, and prints each one that fails as the shortest sequence of events.

  node tools/soak.ts --seeds 2000 [--from 1]   plays these lives
  node tools/soak.ts --minutes 60 [--from 1]   plays lives for this long
  node tools/soak.ts --seed 7                  plays one life, and prints its trace
  node tools/soak.ts --planted 600 [WORDS]     plants each known fault, or those with these words, and gives lives 600 s of one processor to find it
  node tools/soak.ts --seed 7 WORDS            plays one life with the fault that has these words
  node tools/soak.ts --pairs [WORDS]           plays all pairs of a change and a fault, or those with these words; one pair prints its trace
  node tools/soak.ts --list                    lists the faults, or with --pairs the pairs

  --life           plays lives of clusters on machines (default)
  --etcd-cluster   plays lives of an etcd on Kubernetes
  --jobs N         uses N processors (default: all)`;

const numbers = ['seed', 'seeds', 'from', 'minutes', 'planted', 'jobs'] as const;
const flags = ['life', 'etcd-cluster', 'pairs', 'list', 'help'] as const;

export interface Arguments
  extends Partial<Record<(typeof numbers)[number], number>>,
    Partial<Record<(typeof flags)[number], boolean>> {
  jobs: number;
  /** The words that choose planted faults. */
  words: readonly string[];
}

/** The flags that make no sense beside another one. */
const conflicts: Readonly<Partial<Record<keyof Arguments, readonly (keyof Arguments)[]>>> = {
  seed: ['seeds', 'from', 'minutes', 'planted'],
  planted: ['seeds', 'minutes', 'life', 'etcd-cluster'],
  life: ['etcd-cluster'],
  pairs: ['life', 'etcd-cluster', 'planted', 'seeds', 'from'],
};

/** Reads the command line. Throws an error that says what is wrong with it. */
export function readArguments(args: readonly string[]): Arguments {
  const options: ParseArgsOptionsConfig = Object.fromEntries([
    ...numbers.map((name) => [name, { type: 'string' }] as const),
    ...flags.map((name) => [name, { type: 'boolean', ...(name === 'help' ? { short: 'h' } : {}) }] as const),
  ]);
  const { values, positionals: words } = parseArgs({ args: [...args], options, allowPositionals: true });
  const given: Arguments = { jobs: availableParallelism(), words };
  for (const name of flags) if (values[name] === true) given[name] = true;
  for (const name of numbers) {
    const text = values[name];
    if (typeof text !== 'string') continue;
    if (!/^[1-9]\d{0,8}$/.test(text))
      throw new Error(`--${name} is "${text}"; it must be a whole number from 1 to 999999999`);
    given[name] = Number(text);
  }
  for (const [one, others] of Object.entries(conflicts)) {
    const other = one in given ? others.find((name) => name in given) : undefined;
    if (other !== undefined) throw new Error(`--${one} does not go together with --${other}`);
  }
  if (words.length > 0 && given.planted === undefined && given.seed === undefined && given.pairs === undefined)
    throw new Error(`"${words.join(' ')}" would choose a planted fault, which needs --planted or --seed`);
  return given;
}

/** Returns the names that have all these words, in any order and any case. */
export function withWords(names: readonly string[], words: readonly string[]): readonly string[] {
  const plain = (text: string): string => text.toLowerCase().replaceAll('’', "'");
  const wanted = words.flatMap((word) => plain(word).split(' '));
  return names.filter((name) => wanted.every((word) => plain(name).includes(word)));
}
