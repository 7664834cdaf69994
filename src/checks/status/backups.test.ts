import { expect, it } from 'vitest';
import { paths } from '../../desired/paths.ts';
import { statusReport } from '../../operations/status/status.ts';
import { filesFact } from '../../testing/views/facts.ts';
import { madePlan } from '../../testing/views/plan.ts';
import { scene } from '../../testing/views/scene.ts';

const BACKUP = `  backup:
    schedule: 6h
    to: [{ kind: folder, path: /mnt/nas }, { kind: ssh, url: "backup@10.0.0.9:/srv" }]`;
const REACHED = [
  { target: '/mnt/nas', ok: true },
  { target: 'backup@10.0.0.9:/srv', ok: true },
];

type Files = Readonly<Record<string, object>>;

/** Returns what `status` says at this time of a cluster whose machines have such records of backups. The timers were placed at midnight. */
function told(time: string, files: Readonly<Record<string, Files>>, spec = BACKUP): string[] {
  const timer = { content: '', mode: '644', mtime: Date.parse('2026-12-21T00:00:00Z') / 1000 };
  const facts = Object.fromEntries(
    ['etcd-0', 'etcd-1', 'etcd-2'].map((host) => {
      const texts = Object.entries(files[host] ?? {}).map(([path, record]) => [path, JSON.stringify(record)]);
      return [host, { files: filesFact({ [paths.backupTimer]: timer, ...Object.fromEntries(texts) }) }];
    }),
  );
  const { view, preflight } = scene({ spec, facts });
  const at = new Date(`2026-12-21T${time}Z`);
  const { findings } = statusReport({ view, result: madePlan() }, preflight, at);
  return findings
    .filter(({ code }) => code.startsWith('backup.'))
    .map(({ severity, code, host, message }) => `${severity} ${code} ${host ?? '-'}: ${message}`);
}

const made = (at: string, targets: readonly object[] = REACHED): Files => ({
  [paths.backupDone]: { name: 'b', at: `2026-12-21T${at}Z`, member: 'etcd-0', revision: '7', bytes: 9, targets },
});

it.each([
  ['the last one is not due yet', '17:59:00', { 'etcd-0': made('12:00:02') }],
  ['the next one is being made', '18:20:00', { 'etcd-0': made('12:00:02') }],
  ['another machine knows of a newer one', '18:40:00', { 'etcd-0': made('06:00:02'), 'etcd-2': made('18:00:02') }],
  ['the first one is not due yet', '05:59:00', {}],
])('nothing is missing when %s', (_when, time, files) => {
  expect(told(time, files)).toEqual([]);
});

it('a backup that does not come is missed, with what a restore would lose', () => {
  expect(told('18:40:00', { 'etcd-0': made('12:00:02') })).toEqual([
    'error backup.late -: the last successful backup is 7 h old (2026-12-21T12:00:02Z, revision 7), and one was due at 2026-12-21T18:00:00.000Z: a restore would lose what was written since',
  ]);
  expect(told('06:40:00', {})).toEqual([
    'error backup.late -: no backup was ever made, and one was due at 2026-12-21T06:00:00.000Z',
  ]);
});

it('a machine that could make none says why, until another one has made it', () => {
  const failed = { [paths.backupFailed]: { at: '2026-12-21T12:00:05Z', why: 'age is missing on this machine' } };
  expect(told('12:10:00', { 'etcd-0': made('06:00:02'), 'etcd-1': failed })).toEqual([
    'error backup.failed etcd-1: etcd-1 could make no backup: age is missing on this machine',
  ]);
  expect(told('12:10:00', { 'etcd-0': made('12:00:09'), 'etcd-1': failed })).toEqual([]);
  expect(told('12:10:00', { 'etcd-0': made('12:00:01'), 'etcd-1': failed })).toEqual([
    'warning backup.failed etcd-1: etcd-1 could make no backup: age is missing on this machine',
  ]);
});

it('a backup that no target has taken is an error, although the one before is not late yet', () => {
  const targets = [{ target: '/mnt/nas', ok: false, why: 'it is not there' }];
  const failed = { [paths.backupFailed]: { at: '2026-12-21T12:05:00Z', why: 'no target has taken it', targets } };
  expect(told('12:10:00', { 'etcd-0': made('12:00:01'), 'etcd-1': failed })).toEqual([
    'error backup.failed etcd-1: etcd-1 could make no backup: no target has taken it; /mnt/nas: it is not there',
  ]);
});

it('a target that the last one did not reach is named', () => {
  const full = [REACHED[0] ?? {}, { target: 'backup@10.0.0.9:/srv', ok: false, why: 'No space left on device' }];
  expect(told('12:10:00', { 'etcd-0': made('12:00:02', full) })).toEqual([
    'error backup.target -: the backup of 2026-12-21T12:00:02Z did not reach backup@10.0.0.9:/srv: No space left on device',
  ]);
});

it('nothing is said without a schedule, nor of a damaged record', () => {
  expect(told('18:40:00', { 'etcd-0': made('06:00:02') }, '')).toEqual([]);
  expect(told('05:59:00', { 'etcd-0': { [paths.backupDone]: [] } })).toEqual([]);
});

it('a backup from the future counts for nothing, and is an error', () => {
  const record = made('23:00:00');
  expect(told('12:40:00', { 'etcd-0': made('06:00:02'), 'etcd-1': record })).toEqual([
    expect.stringMatching(/^error backup\.late -: the last successful backup is 7 h old/),
    'error backup.future -: the date of the backup b is in the future: etcd-0 has made it',
  ]);
  const [nas = {}, ssh = {}] = REACHED;
  expect(told('12:40:00', { 'etcd-0': made('12:00:02', [{ ...nas, ahead: 'lab-later.backup' }, ssh]) })).toEqual([
    'error backup.future -: the date of the backup lab-later.backup is in the future: it is on /mnt/nas',
  ]);
  // The other backup may be good: no advice to remove it.
  const good = { ...nas, ahead: 'lab-20261221T120000Z-1a2b3c4d.backup' };
  expect(told('12:10:00', { 'etcd-0': made('11:00:02', [good, ssh]) })).toEqual([
    'error backup.future -: the machines’ clocks differ: etcd-0 made the latest backup, b, but the older backup lab-20261221T120000Z-1a2b3c4d.backup has a later timestamp',
  ]);
});
