import { PREVIOUS } from '../contenders/baseline.ts';
import { fleets, LARGE_READS } from '../lib/fleets.ts';
import { pairsOf, type RunRecord, valuesOf } from '../lib/records.ts';
import { type Estimate, estimate, ratio } from '../lib/statistics.ts';
import { shown, table, type Unit, units } from './format.ts';
import { sizes } from './sections.ts';
import { atMost } from './verdict.ts';

const AGAINST_PREVIOUS = [
  ['etcd: end of `apply`', 'install', '', 0.6],
  ['stacked cluster: end of `apply`', 'stacked', '-cluster', 0.8],
  ['external cluster: end of `apply`', 'external', '-cluster', 0.7],
  ['stacked cluster: end of `restore`', 'restore', '-restore', 0.7],
] as const;

/** Returns all targets, each with its verdict. */
export function targetsSection(all: Readonly<Record<string, readonly RunRecord[]>>): string {
  const of = (benchmark: string): readonly RunRecord[] => all[benchmark] ?? [];
  const compared = (metric: string, to: string, benchmark = 'install', keelson = 'keelson'): Estimate | undefined => {
    const pairs = pairsOf(of(benchmark), metric, keelson, to);
    return pairs.length === 0 ? undefined : ratio(pairs);
  };
  const value = (benchmark: string, name: string, metric: string): Estimate | undefined => {
    const values = valuesOf(of(benchmark), metric, name);
    return values.length === 0 ? undefined : estimate(values);
  };
  // A median would hide the one upgrade in which clients had to wait.
  const longestGap = (metric: string): Estimate | undefined => {
    const values = valuesOf(of('upgrade'), metric, 'keelson-upgrade');
    return values.length === 0 ? undefined : estimate([Math.max(...values)]);
  };
  const upgrades = ['shell-upgrade', 'upgrade', 'keelson-upgrade'] as const;
  const { times, milliseconds, shortTime, mean, count, mebibytes } = units;
  const targets: readonly (readonly [string, Estimate | undefined, number, Unit])[] = [
    [
      'all members healthy, from the first connect, at most 1.0 times the parallel shell',
      compared('healthyFromConnectMs', 'shell-parallel'),
      1,
      times,
    ],
    ['end of `apply`, at most 1.0 times the serial shell', compared('endMs', 'shell-serial'), 1, times],
    ['no-op `plan` on three hosts, under 1 s', value('no-op', 'keelson-plan', 'ms'), 1000, milliseconds],
    ['connects per host, at most 1', value('no-op', 'keelson-library', 'connectsPerHost'), 1, mean],
    ['round trips of facts per host, at most 2', value('no-op', 'keelson-library', 'roundTripsPerHost'), 2, mean],
    ['100 addresses: connects per host, at most 1', value('fan-out', 'keelson-facts-100', 'connectsPerHost'), 1, mean],
    [
      '100 addresses: round trips per host, at most 2',
      value('fan-out', 'keelson-facts-100', 'roundTripsPerHost'),
      2,
      mean,
    ],
    ['100 addresses: hosts that failed, 0', value('fan-out', 'keelson-facts-100', 'failedHosts'), 0, count],
    ...fleets.map(
      (size) =>
        [
          `${size} addresses: facts and plan, at most 1.1 times \`xargs\` and ssh with the same questions`,
          compared('ms', `xargs-${size}`, 'fan-out', `keelson-${size}`),
          1.1,
          times,
        ] as const,
    ),
    ['1000 addresses: hosts that failed, 0', value('fan-out', 'keelson-1000', 'failedHosts'), 0, count],
    ['1000 addresses: memory, at most 500 MiB', value('fan-out', 'keelson-1000', 'peakMiB'), 500, mebibytes],
    [
      '1000 simulated machines: `apply`, at most 12 times that of 100, both without the time of 4',
      growth(of('memory')),
      12,
      times,
    ],
    [
      '1000 simulated machines: memory, at most 500 MiB',
      value('memory', 'keelson-1000-simulated', 'peakMiB'),
      500,
      mebibytes,
    ],
    [
      '50 ms away: no-op `plan`, at most 3 times `kubectl get nodes,pods -A` and one ssh login',
      compared('ms', 'kubectl-and-ssh', 'far', 'keelson-plan'),
      3,
      times,
    ],
    ...['plan', 'status'].map(
      (command) =>
        [
          `four nodes: CPU time of \`${command}\`, at most 0.4 times that of commit caff0fb0`,
          compared('cpuSeconds', `baseline-${command}`, 'far', `keelson-${command}`),
          0.4,
          times,
        ] as const,
    ),
    [
      '50 ms away: round trips of facts per host, at most 3',
      value('far', 'keelson-library', 'roundTripsPerHost'),
      3,
      mean,
    ],
    ...LARGE_READS.flatMap((what) => [
      [
        `100,000 pods: \`${what}\`, at most 1.5 times \`kubectl get nodes,pods -A -o json\``,
        compared('ms', 'kubectl-get', 'large', `keelson-${what}`),
        1.5,
        times,
      ] as const,
      [
        `100,000 pods: memory of \`${what}\`, at most 500 MiB`,
        value('large', `keelson-${what}`, 'residentMiB'),
        500,
        mebibytes,
      ] as const,
    ]),
    ...Object.entries({ stacked: 0.85, external: 1.1 }).map(
      ([topology, limit]) =>
        [
          `${topology} cluster: end of \`apply\`, at most ${limit} times the shell`,
          compared('ms', 'shell-cluster', topology, 'keelson-cluster'),
          limit,
          times,
        ] as const,
    ),
    ...AGAINST_PREVIOUS.map(
      ([what, suite, work, limit]) =>
        [
          `${what}, at most ${limit} times keelson ${PREVIOUS.version}`,
          compared('ms', `previous${work}`, suite, `keelson${work}`),
          limit,
          times,
        ] as const,
    ),
    [
      '12 workers over a slow link: bytes sent, at most 1.2 times the compressed files',
      value('transfer', 'keelson-transfer', 'sentPerCompressed'),
      1.2,
      times,
    ],
    [
      '12 workers over a slow link: the transfer, at most 0.2 times parallel `scp`',
      compared('ms', 'scp-parallel', 'transfer', 'keelson-transfer'),
      0.2,
      times,
    ],
    [
      '12 workers over a slow link: memory, at most 500 MiB',
      value('transfer', 'keelson-transfer', 'residentMiB'),
      500,
      mebibytes,
    ],
    [
      'upgrade after `prepare`, at most 0.4 times the documented commands with their files in place',
      compared('afterPrepareMs', ...upgrades),
      0.4,
      times,
    ],
    ['upgrade: longest gap of reads in any round, at most 1 s', longestGap('readGapMs'), 1000, milliseconds],
    ['upgrade: longest gap of writes in any round, at most 1 s', longestGap('writeGapMs'), 1000, milliseconds],
    ['upgrade: memory, at most 500 MiB', value('upgrade', 'keelson-upgrade', 'residentMiB'), 500, mebibytes],
    [
      'etcd of pods: all ready, at most 1.2 times `kubectl apply` and `kubectl wait`',
      compared('ms', 'kubectl-set', 'statefulset', 'keelson-set'),
      1.2,
      times,
    ],
    [
      'backup of 1 GB, at most 1.2 times `etcdctl snapshot save` and `age`',
      compared('ms', 'etcdctl-age-1gb', 'backup', 'keelson-backup-1gb'),
      1.2,
      times,
    ],
    ...Object.entries(sizes).map(
      ([size, name]) =>
        [
          `memory of a backup of ${name}, at most 286 MiB (300 MB)`,
          value('backup', `keelson-backup-${size}`, 'residentMiB'),
          286,
          mebibytes,
        ] as const,
    ),
    ['`keelson version`, at most 0.2 s', value('start', 'keelson-version', 'ms'), 200, shortTime],
    ['`keelson --help`, at most 0.2 s', value('start', 'keelson-help', 'ms'), 200, shortTime],
  ];
  const rows = targets.map(([what, found, limit, unit]) =>
    found === undefined ? [what, 'not measured', ''] : [what, shown(found, unit), atMost(found, limit)],
  );
  return `## Targets\n\n${table(['target', 'measured', 'verdict'], rows)}`;
}

/** Compares 1,000 simulated machines with 100. The time of 4 machines stands for the fixed cost of a run. */
function growth(records: readonly RunRecord[]): Estimate | undefined {
  const beyondFixed = (size: number) =>
    pairsOf(records, 'ms', `keelson-${size}-simulated`, 'keelson-4-simulated').map(([ms, fixed]) => ms - fixed);
  const [many, few] = [beyondFixed(1000), beyondFixed(100)];
  if (many.length === 0 || many.length !== few.length) return undefined;
  return ratio(many.map((ms, round) => [ms, few[round] ?? 0]));
}
