import { expect, it } from 'vitest';
import type { ErrorJson } from '../../../model/errors.ts';
import type { RunEvent } from '../../../model/events.ts';
import type { LockReport } from '../../../operations/lock.ts';
import { listedRun, reportOf } from '../../../operations/reports/run-report.ts';
import {
  checkReport,
  clusterStatusReport,
  planReport,
  refusal,
  refusedReport,
  runEvents,
  statusReport,
} from '../../testing/reports.ts';
import { checkLines } from './check.ts';
import { errorLines } from './error.ts';
import { lockLines } from './lock.ts';
import { planLines } from './plan.ts';
import { runLines, runListLines, summaryLines } from './runs.ts';
import { statusLines } from './status.ts';
import { plainStyle } from './style.ts';

/** Sets the window's title, clears the screen, colours what follows, turns the text around, and begins a line. */
const SPOILT = '\u001b]0;x\u0007\u001b[2J\u009b31m\u202e\n  next: made up';
/** Words that keelson compares. Others in their place would not be shown. */
const OWN = /^(?:type|is|code|severity|outcome|state|risk|role|kind|health|phase|topology|at|since|step|id)$/;

/** Adds the text to every text that machines, backups, journals or clusters may have given. */
function spoil<T>(value: T, key = ''): T {
  if (typeof value === 'string') return (OWN.test(key) ? value : `${value}${SPOILT}`) as T;
  if (Array.isArray(value)) return value.map((one) => spoil(one, key)) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, spoil(one, name)])) as T;
}

const at = { style: plainStyle, columns: 100, verbose: true, rows: 24 };
const run = reportOf(spoil(runEvents()) as readonly RunEvent[]);
const backup = {
  name: 'lab-1',
  at: '2026-11-21T10:15:00Z',
  member: 'etcd-0',
  revision: '7',
  sizeBytes: 9,
  targets: [],
};
const holder = {
  run: '20261121t101500z-3f9a1c',
  fence: 4,
  command: 'apply',
  user: 'ops',
  operator: 'desk',
  since: '2026-11-21T10:15:00Z',
  pid: 4711,
};
const locked = {
  fence: 4,
  holder,
  last: { fence: 4, run: holder.run, step: 'a1' },
  units: [{ name: 'keelson-1', state: 'running' }],
};
const hosts = [
  { host: 'etcd-0', is: 'known', state: locked },
  { host: 'etcd-1', is: 'unreachable', because: 'no route' },
];
const lock = spoil({ holder, hosts, dead: [] }) as unknown as LockReport;

it.each([
  ['a run', () => [...runLines(run, at), ...summaryLines(run, { style: plainStyle, next: [] })]],
  ['the list of runs', () => runListLines([listedRun(run)], plainStyle, 100)],
  ['the status', () => statusLines(spoil({ ...statusReport, backup } as typeof statusReport), at)],
  ['the status of a cluster', () => statusLines(spoil(clusterStatusReport), at)],
  ['a check', () => checkLines(spoil(checkReport), plainStyle, 100)],
  ['a plan', () => planLines(spoil(planReport), { ...at, diff: true })],
  ['a refusal', () => planLines(spoil(refusedReport), { ...at, diff: true })],
  [
    'an error',
    () =>
      errorLines(spoil({ ...refusal, where: 'etcd.db', host: 'etcd-0', output: 'line' }) as unknown as ErrorJson, at),
  ],
  ['the lock', () => lockLines(lock, new Date(0), plainStyle, 100)],
])('%s cannot control the terminal, whoever has written its texts', (_what, lines) => {
  const text = lines().join('\n');
  expect(text).not.toBe('');
  expect(text.split('\n').filter((line) => /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u202e]/.test(line))).toEqual([]);
  expect(lines().filter((line) => line.includes('\n'))).toEqual([]);
});
