import { lastDue, type Schedule } from '../config/fields/schedule.ts';
import { isMap, parseJson } from '../model/fields.ts';
import { type Finding, finding } from '../model/finding.ts';
import { sanitizedLine, span } from './text.ts';

/** A backup that was made on a schedule. Before sending it to the targets, the job restored it and compared the data. */
export interface MadeBackup {
  name: string;
  /** The time of the backup, in ISO 8601. */
  at: string;
  /** The etcd member that the data was read from. */
  member: string;
  revision: string;
  sizeBytes: number;
  /** The result for each target. `ahead` is the name of a backup on the target that is dated in the future, if there is one. */
  targets: readonly { target: string; ok: boolean; why?: string; ahead?: string }[];
}

/** The longest grace period: a backup that is still missing this long after its scheduled time counts as late. */
const MOST_MS = 1_800_000;
/** The clocks of machines may differ by this much. */
const CLOCKS_MS = 30_000;
/** A backup counts as dated in the future when its time is more than this far ahead. The backup job on the machines uses the same value. */
const AHEAD_MS = 300_000;

/** Two ssh errors from a backup target, each with its advice: the target refuses the SSH key, or its host key has changed. */
const ACTIONS = [
  [
    /Permission denied \(/,
    'Run keelson backup access: it shows the key that the target must accept. The next backup will go to this target again.',
  ],
  [
    /Host key verification failed/,
    'Find out why the target has another host key. If the target was installed again, run keelson backup access --replace, and then keelson apply.',
  ],
] as const;

/** Returns advice if the error `why` says that a backup target refuses the SSH key, or has an unknown host key. Returns `{}` for other errors. */
export function actionFor(why: string): { action?: string } {
  const action = ACTIONS.find(([pattern]) => pattern.test(why))?.[1];
  return action === undefined ? {} : { action };
}

/** Parses the record that a backup job writes; null when there is none. */
export function parseBackup(text: string): MadeBackup | null {
  const record = parseJson(text);
  return isMap(record) ? madeBackup(record) : null;
}

export function madeBackup({
  name,
  at,
  member,
  revision,
  bytes,
  targets,
}: Readonly<Record<string, unknown>>): MadeBackup | null {
  if (typeof name !== 'string' || typeof at !== 'string') return null;
  const word = (value: unknown): string => (typeof value === 'string' ? value : '');
  const known = { name, at, member: word(member), revision: word(revision), sizeBytes: Number(bytes) };
  return { ...known, targets: Array.isArray(targets) ? targets : [] };
}

interface Due {
  schedule: Schedule;
  last: MadeBackup | null;
  /**
   * The time at which backups were first scheduled, in milliseconds since 1970; null when unknown. If no backup was ever made, only a backup that was due after
   * this time counts as late.
   */
  since: number | null;
  now: number;
  /** The advice to show for a late backup, instead of the default advice of `backup.late`. */
  action?: string;
}

/** Whether the backup's time is in the future. */
export function isAhead({ at }: Pick<MadeBackup, 'at'>, now: number): boolean {
  return Date.parse(at) > now + AHEAD_MS;
}

/** Returns the time in a backup's name: `2026-12-21T18:00:00Z` for `lab-20261221T180000Z-1a2b3c4d.backup`. */
export function timeIn(name: string): string {
  return name.replace(/^.*-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(?:-[0-9a-f]{8})?\.backup$/, '$1-$2-$3T$4:$5:$6Z');
}

/** Finds backups whose time is in the future: the last backup of each machine, and backups on targets. */
export function fromFuture(made: readonly MadeBackup[], last: MadeBackup | null, now: number): Finding[] {
  const names = new Map<string, string>();
  for (const { name, at, member } of made) if (isAhead({ at }, now)) names.set(name, `${member} has made it`);
  const past: string[] = [];
  for (const { target, ahead } of last?.targets ?? []) {
    if (ahead === undefined) continue;
    if (Date.parse(timeIn(ahead)) <= now + AHEAD_MS) past.push(ahead);
    else if (!names.has(ahead)) names.set(ahead, `it is on ${target}`);
  }
  return [
    ...[...names].map(([name, where]) =>
      finding(
        'backup.future',
        'error',
        `the date of the backup ${sanitizedLine(name)} is in the future: ${sanitizedLine(where)}`,
      ),
    ),
    ...(last === null ? [] : [...new Set(past)].map((name) => clocksDiffer(last, name))),
  ];
}

/**
 * Reports that the machines' clocks differ: the last backup was made after the backup `other`, but has an earlier timestamp. The finding blames neither backup,
 * because either machine's clock may have been wrong.
 */
function clocksDiffer({ name, member }: MadeBackup, other: string): Finding {
  const message = `the machines’ clocks differ: ${sanitizedLine(member)} made the latest backup, ${sanitizedLine(name)}, but the older backup ${sanitizedLine(other)} has a later timestamp`;
  const action = 'Correct the clocks of the machines, and make a new backup: keelson backup create --to-targets.';
  return finding('backup.future', 'error', message, { action });
}

/** Finds a backup that was due but was not made. */
export function lateBackup({ schedule, last, since, now, ...advice }: Due): Finding[] {
  const newest = lastDue(schedule, new Date(now)).getTime();
  const interval = newest - lastDue(schedule, new Date(newest - 1)).getTime();
  const due = lastDue(schedule, new Date(now - Math.min(MOST_MS, interval / 2))).getTime();
  const wanted = `one was due at ${new Date(due).toISOString()}`;
  if (last === null) {
    if (since === null || due <= since) return [];
    return [finding('backup.late', 'error', `no backup was ever made, and ${wanted}`, advice)];
  }
  if (Date.parse(last.at) >= due - CLOCKS_MS) return [];
  const message = `the last successful backup is ${span(now - Date.parse(last.at))} old (${last.at}, revision ${last.revision}), and ${wanted}: a restore would lose what was written since`;
  return [finding('backup.late', 'error', message, advice)];
}

/** Finds the targets that the last backup did not reach. */
export function missedTargets({ at, targets }: MadeBackup): Finding[] {
  return targets.flatMap(({ target, ok, why = '' }) =>
    ok
      ? []
      : [
          finding(
            'backup.target',
            'error',
            `the backup of ${at} did not reach ${target}: ${sanitizedLine(why)}`,
            actionFor(why),
          ),
        ],
  );
}
