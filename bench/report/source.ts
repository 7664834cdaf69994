import { type RunDescription, readDescriptions } from '../lib/computer.ts';
import { countingRounds, type RunRecord, readRecords } from '../lib/records.ts';

// Suites are measured singly, so each says where its own figures come from.

export interface SuiteResults {
  readonly name: string;
  readonly runs: readonly RunDescription[];
  readonly all: readonly RunRecord[];
  /** The records of the rounds that count. */
  readonly counting: readonly RunRecord[];
}

export function readSuite(folder: string, name: string): SuiteResults {
  const [runs, all] = [readDescriptions(folder, name), readRecords(folder, name)];
  return {
    name,
    runs,
    all,
    counting: countingRounds(
      all,
      runs.some(({ anyLoad }) => anyLoad),
    ),
  };
}

/** Returns the rounds that count, the CPUs and the commit. */
function shortSource({ runs, counting }: SuiteResults): string {
  const computers = [...Map.groupBy(counting, ({ processors }) => processors)].map(
    ([processors, its]) => `${roundsIn(its)} ${roundsIn(its) === 1 ? 'round' : 'rounds'} on ${processors}`,
  );
  const commits = [...new Set(runs.map(({ commit }) => commit))].join(' and ') || 'not recorded';
  const load = runs.some(({ anyLoad }) => anyLoad) ? ', **with `--any-load`: disturbed rounds count**' : '';
  return `${computers.join(' and ') || 'no round counts'}, commit ${commits}${load}`;
}

/** Returns a list with the computers, the contenders, and the runs that gave no figure. */
export function fullSource(suite: SuiteResults): string {
  const { name, runs, all, counting } = suite;
  const disturbed = roundsIn(all.filter(({ round }) => round > 0)) - roundsIn(counting);
  const failed = all
    .filter(({ outcome }) => outcome === 'failed')
    .map((one) => `${one.case} in ${one.round === 0 ? 'the warm-up' : `round ${one.round}`}`);
  const lines = [
    `[${name}](${name}.jsonl), ${all.at(-1)?.at.slice(0, 10)}: ${shortSource(suite)}`,
    ...runs.flatMap(({ computer, versions, contenders, missing }) => [
      Object.entries({ ...computer, ...versions })
        .map(([what, value]) => `${what}: ${value}`)
        .join('; '),
      ...Object.entries(contenders).map(([contender, does]) => `**${contender}**: ${does}`),
      ...missing,
    ]),
    ...(disturbed === 0 ? [] : [`Disturbed rounds, which do not count: ${disturbed}`]),
    ...(failed.length === 0 ? [] : [`Failed: ${failed.join(', ')}. The raw results have the output`]),
  ];
  return [...new Set(lines)].map((line) => `- ${line}\n`).join('');
}

export function roundsIn(records: readonly RunRecord[]): number {
  return new Set(records.map(({ round }) => round)).size;
}
