import type * as z from 'zod';
import type { Draft } from '../draft.ts';
import { parseQuantity } from '../fields/quantity.ts';
import { parseSchedule } from '../fields/schedule.ts';
import { backupTargets } from '../rules/backup.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { formatPath, type Path, quote } from '../yaml/path.ts';
import { defaults, type EtcdClusterFile, isNumber } from './schema.ts';

export type EtcdClusterDraft = Draft<z.input<typeof EtcdClusterFile>>;
type Rule = (draft: EtcdClusterDraft) => readonly FieldProblem[];

const GIB = 2 ** 30;
/**
 * The disk space for etcd's write-ahead log. etcd keeps five files of 64 MiB each, and prepares one more in advance. It keeps further files for followers that
 * lag behind.
 */
const LOG_BYTES = GIB;

/**
 * Requires volumes of twice etcd's storage quota. The database may grow to its quota, and a defragmentation or a snapshot from the leader needs the same space
 * again. On a full disk etcd exits before its quota can stop the writes.
 */
const room: Rule = ({ spec }) => {
  const quota = bytesOf(spec?.quotaBackendBytes, defaults.quotaBackendBytes);
  const size = bytesOf(spec?.storage?.size, null);
  const wal = spec?.storage?.wal;
  if (quota === null) return [];
  const needed = 2 * quota + (wal === undefined ? LOG_BYTES : 0);
  const found: FieldProblem[] = [];
  if (size !== null && size < needed) found.push(tooSmall(['spec', 'storage', 'size'], size, needed, quota));
  const walSize = bytesOf(wal?.size, null);
  if (walSize !== null && walSize < LOG_BYTES)
    found.push({
      code: 'config.invalid-value',
      path: ['spec', 'storage', 'wal', 'size'],
      message: `${inGi(walSize)} are not enough for the log`,
      action: `write ${inGi(LOG_BYTES)} or more`,
    });
  return found;
};

function tooSmall(path: Path, size: number, needed: number, quota: number): FieldProblem {
  return {
    code: 'config.invalid-value',
    path,
    message: `${inGi(size)} are not enough for a database of ${inGi(quota)}, its copy during defragmentation, and the log`,
    action: `write ${inGi(needed)} or more, or lower spec.quotaBackendBytes`,
  };
}

/** Returns a size in bytes. Returns `missing` when the field is absent, and null when its value is invalid. */
function bytesOf(value: string | number | undefined, missing: number | null): number | null {
  return value === undefined ? missing : parseQuantity(String(value));
}

function inGi(bytes: number): string {
  return `${Math.ceil((bytes / GIB) * 100) / 100}Gi`;
}

const flags = [
  ['quotaBackendBytes', 'quota-backend-bytes'],
  ['heartbeatIntervalMs', 'heartbeat-interval'],
  ['electionTimeoutMs', 'election-timeout'],
] as const;

/** Refuses a flag that is set twice, because a reader cannot know which value takes effect. */
const duplicateArguments: Rule = ({ spec }) => {
  const first = new Map<string, Path>([
    ['auto-compaction-mode', ['spec', 'compaction', 'mode']],
    ['auto-compaction-retention', ['spec', 'compaction', 'retention']],
    ...flags.flatMap(([field, flag]) => (spec?.[field] === undefined ? [] : [[flag, ['spec', field]] as const])),
  ]);
  return (spec?.extraArgs ?? []).flatMap((arg, index): FieldProblem[] => {
    if (arg?.name === undefined) return [];
    const path: Path = ['spec', 'extraArgs', index, 'name'];
    const before = first.get(arg.name);
    if (before === undefined) {
      first.set(arg.name, path);
      return [];
    }
    const message = `${quote(arg.name)} is already set by ${formatPath(before)}`;
    return [{ code: 'config.duplicate-argument', path, message, action: 'keep one of them' }];
  });
};

/**
 * Refuses a duration as the compaction retention in revision mode. etcd would keep one revision for each nanosecond. It would never compact, and the
 * quota would finally stop all writes.
 */
const revisions: Rule = ({ spec }) => {
  const { mode, retention } = spec?.compaction ?? {};
  if (mode !== 'revision' || retention === undefined || isNumber(retention)) return [];
  return [
    {
      code: 'config.invalid-value',
      path: ['spec', 'compaction', 'retention'],
      message: `${quote(retention)} is not a number of revisions, so etcd would never compact`,
      action: 'write a number, such as 10000, or mode: periodic',
    },
  ];
};

/** etcd refuses to start when the election timeout is shorter than five heartbeats. */
const electionTimeout: Rule = ({ spec }) => {
  const [heartbeat, election] = [spec?.heartbeatIntervalMs ?? 100, spec?.electionTimeoutMs ?? 1000];
  const given = spec?.electionTimeoutMs === undefined ? 'heartbeatIntervalMs' : 'electionTimeoutMs';
  if (spec?.[given] === undefined || election >= 5 * heartbeat) return [];
  return [
    {
      code: 'config.election-timeout',
      path: ['spec', given],
      message: `the election timeout of ${election} ms is less than 5 times the heartbeat of ${heartbeat} ms`,
      action: `set electionTimeoutMs to ${5 * heartbeat} or more, better ${10 * heartbeat}`,
    },
  ];
};

/** Refuses a certificate issuer when TLS is off, because it would have no effect. */
const neededIssuer: Rule = ({ spec }) => {
  const { clients, peers, issuer } = spec?.tls ?? {};
  if (clients !== false || peers !== false || issuer === undefined) return [];
  const action = 'remove it, or switch TLS on for clients or peers';
  return [
    { code: 'config.invalid-value', path: ['spec', 'tls', 'issuer'], message: 'has no effect: TLS is off', action },
  ];
};

/**
 * The maximum length of the cluster's name if it has backups. The backup CronJob's name may have only 52 characters, because Kubernetes appends a time to it
 * for each Job.
 */
const MOST_OF_CRONJOB = 52 - '-backup'.length;

/** Refuses backup settings that a CronJob cannot have: a name that is too long, or a schedule that only a systemd timer supports. */
const cronJob: Rule = ({ spec, metadata }) => {
  const found: FieldProblem[] = [];
  const code = 'config.backup';
  if (spec?.backup !== undefined && (metadata?.name?.length ?? 0) > MOST_OF_CRONJOB)
    found.push({
      code,
      path: ['metadata', 'name'],
      message: `is longer than ${MOST_OF_CRONJOB} characters, which is too long for the name of its backup CronJob`,
      action: 'shorten it, or remove spec.backup',
    });
  const schedule = parseSchedule(spec?.backup?.schedule ?? '');
  // A schedule may limit both the day of the month and the day of the week. If one of the two is written like `*/2`, cron requires both to match. A CronJob
  // cannot do that: it runs when either one matches.
  const bothDays = schedule !== null && schedule.days.length < 31 && schedule.weekdays.length < 7;
  if (bothDays && !schedule.eitherDay)
    found.push({
      code,
      path: ['spec', 'backup', 'schedule'],
      message: 'restricts both the day of the month and the day of the week, which a CronJob cannot do',
      action: 'restrict only one of them',
    });
  return found;
};

export const etcdClusterRules: readonly Rule[] = [
  room,
  duplicateArguments,
  revisions,
  electionTimeout,
  neededIssuer,
  backupTargets,
  cronJob,
];
