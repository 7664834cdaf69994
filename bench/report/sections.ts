import { pairsOf, type RunRecord, valuesOf } from '../lib/records.ts';
import { estimate, ratio } from '../lib/statistics.ts';
import { shown, table, type Unit, units } from './format.ts';
import { comparison } from './verdict.ts';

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
    '## Three machines become an etcd\n',
    caseTable(records, times),
    caseTable(records, [...traffic, ...cost]),
    "keelson's values divided by the other's; below 1 keelson is better:\n",
    table(['ratio', 'median [95 %]', 'keelson has'], rows),
  ].join('\n');
}

export function noOpSection(records: readonly RunRecord[]): string {
  return [
    '## Nothing to do, from a cold start\n',
    caseTable(records, [wall, ...traffic]),
    caseTable(records, cost),
    perHost(records, ['connectsPerHost', 'roundTripsPerHost', 'commandsPerHost'], 'keelson-library'),
  ].join('\n');
}

export function fanOutSection(records: readonly RunRecord[]): string {
  return [
    '## Up to 1,000 addresses of one sshd\n',
    caseTable(records, [wall, ...traffic, { head: 'refused by sshd', metric: 'refused', unit: units.count }]),
    caseTable(records, cost),
    perHost(records, ['failedHosts', 'connectsPerHost', 'roundTripsPerHost'], 'keelson-facts-100'),
  ].join('\n');
}

export function startSection(records: readonly RunRecord[]): string {
  const columns = [{ head: 'time', metric: 'ms', unit: units.shortTime }, ...cost];
  return ['## Start\n', caseTable(records, columns)].join('\n');
}

/** `where` says which machines. */
export function clusterSection(where: string): (records: readonly RunRecord[]) => string {
  return (records) =>
    [
      `## ${where} become a Kubernetes cluster\n`,
      caseTable(records, [wall, ...traffic]),
      caseTable(records, cost),
      ...timeRatios(records, 'cluster'),
    ].join('\n');
}

export function restoreSection(records: readonly RunRecord[]): string {
  const answers = { head: 'the API has the backup’s data', metric: 'answersMs', unit: units.milliseconds };
  return [
    '## Three control planes and a worker are restored\n',
    caseTable(records, [wall, answers, ...cost]),
    ...timeRatios(records, 'restore'),
  ].join('\n');
}

/** Compares keelson's time with that of the shell and of the previous release. The contenders' names end with `work`. */
function timeRatios(records: readonly RunRecord[], work: string): readonly string[] {
  return Object.entries({ shell: 'the shell’s', previous: 'the previous release’s' }).flatMap(([other, whose]) => {
    const pairs = pairsOf(records, 'ms', `keelson-${work}`, `${other}-${work}`);
    return pairs.length === 0 ? [] : [`keelson’s time divided by ${whose}: ${shown(ratio(pairs), units.times)}.\n`];
  });
}

export function farSection(records: readonly RunRecord[]): string {
  return [
    '## Nothing to do in a cluster with all production fields, 50 ms away\n',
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
  return ['## Reading a cluster of 1,000 nodes and 100,000 pods\n', caseTable(records, columns)].join('\n');
}

export function transferSection(records: readonly RunRecord[]): string {
  const columns = [
    wall,
    { head: 'sent', metric: 'sentKiB', unit: units.kibibytes },
    { head: 'sent, divided by the compressed files', metric: 'sentPerCompressed', unit: units.times },
    ...costWithoutCache,
  ];
  return ['## Twelve workers get a bundle over 100 Mbit/s and 50 ms\n', caseTable(records, columns)].join('\n');
}

export function upgradeSection(records: readonly RunRecord[]): string {
  const gaps = [
    { head: 'longest time without an answer to a read', metric: 'readGapMs', unit: units.milliseconds },
    { head: 'to a write', metric: 'writeGapMs', unit: units.milliseconds },
  ];
  return [
    '## Three control planes and a worker get the next minor version\n',
    caseTable(records, [wall, ...gaps]),
    caseTable(records, [...traffic, ...costWithoutCache]),
  ].join('\n');
}

export function setSection(records: readonly RunRecord[]): string {
  const pairs = pairsOf(records, 'ms', 'keelson-set', 'kubectl-set');
  return [
    '## An etcd of three pods comes to be on Kubernetes\n',
    caseTable(records, [wall, ...cost]),
    pairs.length === 0 ? '' : `keelson’s time divided by kubectl’s: ${shown(ratio(pairs), units.times)}.\n`,
  ].join('\n');
}

export const sizes = { '100mb': '100 MB', '1gb': '1 GB', '2gb': '2 GB' } as const;

export function backupSection(records: readonly RunRecord[]): string {
  const rows = Object.entries(sizes).flatMap(([size, name]) => {
    const pairs = pairsOf(records, 'ms', `keelson-backup-${size}`, `etcdctl-age-${size}`);
    return pairs.length === 0 ? [] : [[name, shown(ratio(pairs), units.times)]];
  });
  return [
    '## All that etcd holds becomes an encrypted file\n',
    caseTable(records, [wall, ...costWithoutCache]),
    table(['database', 'keelson’s time divided by that of `etcdctl` and `age`'], rows),
  ].join('\n');
}

export function memorySection(records: readonly RunRecord[]): string {
  const own = cost.filter(({ metric }) => metric !== 'machinesCpuSeconds');
  return ['## An apply against simulated machines\n', caseTable(records, [wall, ...own])].join('\n');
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
