import { alarmsIn } from '../../facts/etcd-alarms.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { size } from '../../model/text.ts';
import type { MemberStatus } from '../../ports/etcd-admin.ts';
import { joinWords, sanitizedLine } from '../text.ts';

/** The status of an etcd member that has answered. */
export interface Answered extends MemberStatus {
  host: HostId;
}

const EXPLAINED: Readonly<Record<string, { code: ErrorCode; means: string }>> = {
  NOSPACE: {
    code: 'status.alarm-nospace',
    means:
      'the database has reached its quota; etcd takes no writes until the alarm is disarmed, only reads and deletes',
  },
  CORRUPT: {
    code: 'status.alarm-corrupt',
    means: 'members hold different data at the same revision; what clients read depends on the member they ask',
  },
};

/** Makes one finding for each kind of etcd alarm, with the members that have raised it. */
export function alarmFindings(all: readonly Answered[]): readonly Finding[] {
  const raised = all.flatMap(({ host, errors }) =>
    alarmsIn(errors).map(({ type, memberId }) => ({
      type,
      by: memberId === null ? host : (all.find((one) => one.memberId === memberId)?.host ?? `member ${memberId}`),
    })),
  );
  return [...Map.groupBy(raised, ({ type }) => type)].map(([type, same]) => {
    const by = joinWords([...new Set(same.map((alarm) => alarm.by))].sort());
    const { code = 'status.alarm', means = 'keelson does not know this alarm' } = EXPLAINED[type] ?? {};
    return finding(code, 'error', `alarm ${sanitizedLine(type)} raised by ${by}: ${means}`);
  });
}

const WARN = 0.8;
const ERROR = 0.95;
/** If less than this share of etcd's database file is in use, defragmentation releases more than half of the file. */
const MOSTLY_FREE = 0.5;

/** Reports a database that is close to its quota. */
export function databaseFindings({ host, dbSizeBytes, dbSizeInUseBytes }: Answered, quota: number): readonly Finding[] {
  const part = dbSizeBytes / quota;
  if (part < WARN) return [];
  const message = `the database of ${host} is ${size(dbSizeBytes)} of ${size(quota)} (${Math.floor(part * 100)} %), ${size(dbSizeInUseBytes)} of it in use`;
  const isWasted = dbSizeInUseBytes < MOSTLY_FREE * dbSizeBytes;
  const action = isWasted ? 'Run keelson apply: it defragments one member after the other.' : undefined;
  return [finding('status.database-size', part >= ERROR ? 'error' : 'warning', message, { host, action })];
}
