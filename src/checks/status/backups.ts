import { lastDue, parseSchedule } from '../../config/fields/schedule.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { isMap, parseJson } from '../../model/fields.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { appliedLast } from '../../state/last-applied.ts';
import { awaitsDefaultPackages, unscheduledBackups } from '../../state/software/backup-obstacle.ts';
import {
  actionFor,
  fromFuture,
  isAhead,
  lateBackup,
  type MadeBackup,
  madeBackup,
  missedTargets,
} from '../made-backup.ts';
import { sanitizedLine } from '../text.ts';
import type { StatusInput } from './types.ts';

interface Failure {
  host: HostId;
  at: string;
  why: string;
  targets: MadeBackup['targets'];
}

/** Returns the newest backup that any machine has recorded; null when there is none. Backups whose time is in the future are ignored. */
export function lastBackup(view: View, now: number): MadeBackup | null {
  const made = allMade(view).filter((one) => !isAhead(one, now));
  return made.toSorted((a, b) => Number(a.at > b.at) - Number(a.at < b.at)).at(-1) ?? null;
}

function allMade(view: View): readonly MadeBackup[] {
  return records(view, paths.backupDone).flatMap(({ record }) => madeBackup(record) ?? []);
}

function targetsIn({ targets }: Readonly<Record<string, unknown>>): MadeBackup['targets'] {
  return Array.isArray(targets) ? targets : [];
}

function records(view: View, path: string): { host: HostId; record: Readonly<Record<string, unknown>> }[] {
  return [...view.facts.hosts].flatMap(([host, { files }]) => {
    const text = files.is === 'known' ? files.value.text.get(path) : undefined;
    const record = parseJson(text ?? '');
    return isMap(record) ? [{ host, record }] : [];
  });
}

/** The clocks of machines may differ by this much. */
const CLOCKS_MS = 30_000;

/** Finds backups that were not made, or that did not reach all of their targets. */
export function backups({ view, now }: Pick<StatusInput, 'view' | 'now'>): readonly Finding[] {
  const schedule = parseSchedule(view.desired.config.spec.backup?.schedule ?? '');
  if (schedule === null) return [];
  const last = lastBackup(view, now);
  const failures = records(view, paths.backupFailed)
    .map(
      ({ host, record }): Failure => ({
        host,
        at: String(record.at),
        why: String(record.why),
        targets: targetsIn(record),
      }),
    )
    .filter(({ at }) => last === null || at > last.at);
  // A failed backup on one machine is only a warning, provided that some machine has made the latest scheduled backup. A later backup that no target
  // has taken is always an error, because the next ones will fail as well.
  const made = last !== null && Date.parse(last.at) >= lastDue(schedule, new Date(now)).getTime() - CLOCKS_MS;
  return [
    ...unscheduled(view),
    ...lateBackup({ schedule, last, since: scheduledSince(view), now }),
    ...failures.map(({ host, why, targets }) => {
      const each = targets.map((target) => `${target.target}: ${sanitizedLine(target.why ?? '')}`);
      return finding(
        'backup.failed',
        made && targets.length === 0 ? 'warning' : 'error',
        `${host} could make no backup: ${sanitizedLine([why, ...each].join('; '))}`,
        {
          host,
          ...actionFor(each.join(' ')),
        },
      );
    }),
    ...(last === null ? [] : missedTargets(last)),
    ...fromFuture(allMade(view), last, now),
  ];
}

/** Finds the machines on which `apply` cannot schedule backups. A machine that has yet to be set up lacks all packages, so it is not named for these. */
function unscheduled(view: View): readonly Finding[] {
  const isNew = (on: HostId): boolean => appliedLast(view)?.includes(on) !== true && awaitsDefaultPackages(view, on);
  return unscheduledBackups(view).filter(({ host }) => host === undefined || !isNew(host));
}

/** Returns when the first machine got its backup timer, in milliseconds; null when this is unknown. */
function scheduledSince(view: View): number | null {
  const since = [...view.facts.hosts.values()].flatMap(({ files }) => {
    const timer = files.is === 'known' ? files.value.at.get(paths.backupTimer) : undefined;
    return timer?.is === 'file' ? [timer.mtime * 1000] : [];
  });
  return since.length === 0 ? null : Math.min(...since);
}
