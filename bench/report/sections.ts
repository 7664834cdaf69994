import { fleets, LARGE_READS } from '../lib/fleets.ts';
import { failedRuns, pairsOf, type RunRecord, valuesOf } from '../lib/records.ts';
import { type Estimate, estimate, ratio } from '../lib/statistics.ts';
import { shown, table, type Unit, units } from './format.ts';
import { atMost, comparison } from './verdict.ts';

/** The records that count, by benchmark. */
export type Counting = Readonly<Record<string, readonly RunRecord[]>>;

interface Column {
  readonly head: string;
  readonly metric: string;
  readonly unit: Unit;
}

const traffic: readonly Column[] = [
  { head: 'SSH connects', metric: 'connects', unit: units.count },
  { head: 'remote executions', metric: 'executions', unit: units.count },
  { head: 'sent', metric: 'sentKiB', unit: units.kibibytes },
  { head: 'received', metric: 'receivedKiB', unit: units.kibibytes },
];
const cost: readonly Column[] = [
  { head: 'own CPU', metric: 'cpuSeconds', unit: units.seconds },
  { head: "machines' CPU", metric: 'machinesCpuSeconds', unit: units.seconds },
  { head: 'peak memory', metric: 'peakMiB', unit: units.mebibytes },
];
const resident: Column = { head: 'highest resident memory', metric: 'residentMiB', unit: units.mebibytes };
/** For commands that read or write large files, whose peak memory is mostly page cache. */
const costWithoutCache = [...cost.filter(({ metric }) => metric !== 'peakMiB'), resident];
const wall: Column = { head: 'time', metric: 'ms', unit: units.milliseconds };

export function installSection(records: readonly RunRecord[]): string {
  const times = [
    { head: 'all healthy, from the start', metric: 'healthyMs', unit: units.milliseconds },
    { head: 'from the first connect', metric: 'healthyFromConnectMs', unit: units.milliseconds },
    { head: 'end', metric: 'endMs', unit: units.milliseconds },
  ];
  const compared = [...times, ...cost].map((column) => ({
    ...column,
    head: column.head.replace(', from the start', ''),
  }));
  const others = casesOf(records).filter((name) => name !== 'keelson');
  const rows = others.flatMap((other) =>
    compared.flatMap(({ head, metric }) => {
      const pairs = pairsOf(records, metric, 'keelson', other);
      if (pairs.length === 0) return [];
      const found = ratio(pairs);
      return [[`${head} / ${other}`, shown(found, units.times), comparison(found)]];
    }),
  );
  return [
    '### Three machines become an etcd\n',
    caseTable(records, times),
    caseTable(records, [...traffic, ...cost]),
    "keelson's values divided by the other's; below 1 keelson is better:\n",
    table(['ratio', 'median [95 %]', 'keelson has'], rows),
  ].join('\n');
}

export function noOpSection(records: readonly RunRecord[]): string {
  return [
    '### Nothing to do, from a cold start\n',
    caseTable(records, [wall, ...traffic]),
    caseTable(records, cost),
    perHost(records, ['connectsPerHost', 'roundTripsPerHost', 'commandsPerHost'], 'keelson-library'),
  ].join('\n');
}

export function fanOutSection(records: readonly RunRecord[]): string {
  return [
    '### Up to 1,000 addresses of one sshd\n',
    caseTable(records, [wall, ...traffic, { head: 'refused by sshd', metric: 'refused', unit: units.count }]),
    caseTable(records, cost),
    perHost(records, ['failedHosts', 'connectsPerHost', 'roundTripsPerHost'], 'keelson-facts-100'),
  ].join('\n');
}

export function startSection(records: readonly RunRecord[]): string {
  const columns = [{ head: 'time', metric: 'ms', unit: units.shortTime }, ...cost];
  return ['### Start\n', caseTable(records, columns)].join('\n');
}

/** `where` says which machines. */
export function clusterSection(where: string): (records: readonly RunRecord[]) => string {
  return (records) => {
    const pairs = pairsOf(records, 'ms', 'keelson-cluster', 'shell-cluster');
    return [
      `### ${where} become a Kubernetes cluster\n`,
      caseTable(records, [wall, ...traffic]),
      caseTable(records, cost),
      pairs.length === 0 ? '' : `keelson’s time divided by the shell’s: ${shown(ratio(pairs), units.times)}.\n`,
    ].join('\n');
  };
}

export function farSection(records: readonly RunRecord[]): string {
  return [
    '### Nothing to do in a cluster with all production fields, 50 ms away\n',
    caseTable(records, [wall, ...traffic, ...cost]),
    perHost(records, ['connectsPerHost', 'roundTripsPerHost', 'commandsPerHost'], 'keelson-library'),
  ].join('\n');
}

export function largeSection(records: readonly RunRecord[]): string {
  const columns = [
    wall,
    { head: 'own CPU', metric: 'cpuSeconds', unit: units.seconds },
    { head: "API server's and etcd's CPU", metric: 'serversCpuSeconds', unit: units.seconds },
    resident,
  ];
  return ['### Reading a cluster of 1,000 nodes and 100,000 pods\n', caseTable(records, columns)].join('\n');
}

export function transferSection(records: readonly RunRecord[]): string {
  const columns = [
    wall,
    { head: 'sent', metric: 'sentKiB', unit: units.kibibytes },
    { head: 'sent, divided by the compressed files', metric: 'sentPerCompressed', unit: units.times },
    ...costWithoutCache,
  ];
  return ['### Twelve workers get a bundle over 100 Mbit/s and 50 ms\n', caseTable(records, columns)].join('\n');
}

export function upgradeSection(records: readonly RunRecord[]): string {
  const gaps = [
    { head: 'longest time without an answer to a read', metric: 'readGapMs', unit: units.milliseconds },
    { head: 'to a write', metric: 'writeGapMs', unit: units.milliseconds },
  ];
  return [
    '### Three control planes and a worker get the next minor version\n',
    caseTable(records, [wall, ...gaps]),
    caseTable(records, [...traffic, ...costWithoutCache]),
  ].join('\n');
}

export function setSection(records: readonly RunRecord[]): string {
  const pairs = pairsOf(records, 'ms', 'keelson-set', 'kubectl-set');
  return [
    '### An etcd of three pods comes to be on Kubernetes\n',
    caseTable(records, [wall, ...cost]),
    pairs.length === 0 ? '' : `keelson’s time divided by kubectl’s: ${shown(ratio(pairs), units.times)}.\n`,
  ].join('\n');
}

const sizes = { '100mb': '100 MB', '1gb': '1 GB', '2gb': '2 GB' } as const;

export function backupSection(records: readonly RunRecord[]): string {
  const rows = Object.entries(sizes).flatMap(([size, name]) => {
    const pairs = pairsOf(records, 'ms', `keelson-backup-${size}`, `etcdctl-age-${size}`);
    return pairs.length === 0 ? [] : [[name, shown(ratio(pairs), units.times)]];
  });
  return [
    '### All that etcd holds becomes an encrypted file\n',
    caseTable(records, [wall, ...costWithoutCache]),
    table(['database', 'keelson’s time divided by that of `etcdctl` and `age`'], rows),
  ].join('\n');
}

export function memorySection(records: readonly RunRecord[]): string {
  const own = cost.filter(({ metric }) => metric !== 'machinesCpuSeconds');
  return ['### An apply against simulated machines\n', caseTable(records, [wall, ...own])].join('\n');
}

/** The targets, fixed before the first run. */
export function targetsSection(all: Counting): string {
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
      '1000 simulated machines: `apply`, at most 10 times that of 100',
      compared('ms', 'keelson-100-simulated', 'memory', 'keelson-1000-simulated'),
      10,
      times,
    ],
    [
      '1000 simulated machines: memory, at most 500 MiB',
      value('memory', 'keelson-1000-simulated', 'peakMiB'),
      500,
      mebibytes,
    ],
    [
      '50 ms away: no-op `plan`, at most 2 times `kubectl get nodes,pods -A` and one ssh login',
      compared('ms', 'kubectl-and-ssh', 'far', 'keelson-plan'),
      2,
      times,
    ],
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
    ...['stacked', 'external'].map(
      (topology) =>
        [
          `${topology} cluster: end of \`apply\`, at most 1.1 times the shell`,
          compared('ms', 'shell-cluster', topology, 'keelson-cluster'),
          1.1,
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
    ['upgrade, at most 0.25 times the documented commands', compared('ms', ...upgrades), 0.25, times],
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
  return `### Targets\n\n${table(['target', 'measured', 'verdict'], rows)}`;
}

export function failuresSection(records: readonly RunRecord[]): string {
  const failed = records.filter(({ outcome }) => outcome === 'failed');
  if (failed.length === 0) return '';
  const stands = new Set(failedRuns(records));
  const entries = failed.map(
    (one) =>
      `${one.benchmark}, round ${one.round}, ${one.case}${stands.has(one) ? '' : ' (run again later, or a warm-up)'}:\n\n\`\`\`\n${(one.said ?? '').slice(-1500)}\n\`\`\`\n`,
  );
  return `### Failed runs\n\n${entries.join('\n')}`;
}

function caseTable(records: readonly RunRecord[], columns: readonly Column[]): string {
  const rows = casesOf(records).map((name) => [
    name,
    ...columns.map(({ metric, unit }) => {
      const values = valuesOf(records, metric, name);
      return values.length === 0 ? '-' : shown(estimate(values), unit);
    }),
    `${records.filter((one) => one.case === name && one.outcome === 'ok').length}`,
  ]);
  return table(['', ...columns.map(({ head }) => head), 'runs'], rows);
}

function perHost(records: readonly RunRecord[], metrics: readonly string[], name: string): string {
  const words = metrics.flatMap((metric) => {
    const values = valuesOf(records, metric, name);
    const label = metric.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
    return values.length === 0 ? [] : [`${label}: ${shown(estimate(values), units.mean)}`];
  });
  return words.length === 0 ? '' : `${name}: ${words.join('; ')}.\n`;
}

function casesOf(records: readonly RunRecord[]): string[] {
  return [...new Set(records.map((one) => one.case))].sort();
}
