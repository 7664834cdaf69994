import { pairsOf } from '../lib/records.ts';
import { estimate, ratio } from '../lib/statistics.ts';
import { shown, table, units } from './format.ts';
import { roundsIn, type SuiteResults } from './source.ts';

interface Row {
  readonly what: string;
  readonly suite: string;
  readonly cases: readonly [keelson: string, byHand: string];
  /** `ms` by default. */
  readonly metric?: string;
  /** Whether to show the worst round, without a ratio. */
  readonly worst?: true;
}

const clusters = ['keelson-cluster', 'shell-cluster'] as const;
const restores = ['keelson-restore', 'shell-restore'] as const;
const upgrades = ['keelson-upgrade', 'shell-upgrade'] as const;
const rows: readonly Row[] = [
  { what: 'a new stacked cluster, four machines', suite: 'stacked', cases: clusters },
  { what: 'a new cluster with an external etcd, six machines', suite: 'external', cases: clusters },
  { what: 'the restore of a stacked cluster', suite: 'restore', cases: restores },
  { what: 'its time until the API has the backup’s data', suite: 'restore', cases: restores, metric: 'answersMs' },
  { what: 'an upgrade to the next minor version, four machines', suite: 'upgrade', cases: upgrades },
  { what: 'its part after `prepare`', suite: 'upgrade', cases: upgrades, metric: 'afterPrepareMs' },
  {
    what: 'its longest gap in API reads, in the worst round',
    suite: 'upgrade',
    cases: upgrades,
    metric: 'readGapMs',
    worst: true,
  },
  { what: '`plan` without changes, 50 ms away', suite: 'far', cases: ['keelson-plan', 'kubectl-and-ssh'] },
  { what: 'an encrypted backup of 1 GB', suite: 'backup', cases: ['keelson-backup-1gb', 'etcdctl-age-1gb'] },
];

/** Returns the table of bench/README.md. It has only what was measured. */
export function headline(suites: readonly SuiteResults[]): string {
  const cells = rows.flatMap(({ what, suite, cases, metric = 'ms', worst }) => {
    const results = suites.find(({ name }) => name === suite);
    const pairs = pairsOf(results?.counting ?? [], metric, ...cases);
    if (results === undefined || pairs.length === 0) return [];
    const times = ([0, 1] as const).map((side) => {
      const values = pairs.map((pair) => pair[side]);
      return `${((worst ? Math.max(...values) : estimate(values).median) / 1000).toFixed(1)} s`;
    });
    return [[what, ...times, worst ? '' : shown(ratio(pairs), units.times), roundsIn(results.counting).toString()]];
  });
  const used = suites.filter(({ name }) => rows.some(({ suite }) => suite === name));
  return `${table(['', 'keelson', 'by hand', 'ratio', 'rounds'], cells)}\n${computers(used)}`;
}

/** Returns a list that names each kind of CPU once, with the suites that ran on it. */
function computers(suites: readonly SuiteResults[]): string {
  const measured = suites.flatMap(({ name, runs, counting }) => {
    const load = runs.some(({ anyLoad }) => anyLoad) ? ' (**with `--any-load`: disturbed rounds count**)' : '';
    return [...new Set(counting.map(({ processors }) => processors))].map((cpus) => ({ cpus, suite: name + load }));
  });
  return [...Map.groupBy(measured, ({ cpus }) => cpus)]
    .map(([cpus, its]) => `- CPUs for ${its.map(({ suite }) => suite).join(', ')}: ${cpus}\n`)
    .join('');
}
