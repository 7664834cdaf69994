import { alarmsIn } from '../../facts/etcd-alarms.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { corruptMembers } from '../../state/corrupt-members.ts';
import { raisedAlarms } from '../../state/etcd-alarms.ts';
import { list, said } from '../text.ts';
import type { StatusCheck } from './types.ts';

function statuses(view: View) {
  if (view.facts.etcd.is === 'unknown') return [];
  return [...view.facts.etcd.value.endpoints].flatMap(([host, { status }]) =>
    status.is === 'ok' ? [{ host, memberId: status.value.memberId, errors: status.value.errors }] : [],
  );
}

/** Returns the alarms that this machine's etcd member has raised. */
export function alarmsOf(view: View, host: HostId): string[] {
  const all = statuses(view);
  const own = all.find((s) => s.host === host);
  if (own === undefined) return [];
  const types = all.flatMap((s) =>
    alarmsIn(s.errors).filter((a) => a.memberId === own.memberId || (a.memberId === null && s === own)),
  );
  return [...new Set(types.map((a) => a.type))].sort();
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
export const alarms: StatusCheck = ({ view }) => {
  const all = statuses(view);
  return [...Map.groupBy(raisedAlarms(view), (alarm) => alarm.type)].map(([type, same]) => {
    const hosts = same.map(({ memberId, seenOn }) => {
      if (memberId === null) return seenOn;
      return all.find((s) => s.memberId === memberId)?.host ?? `member ${memberId}`;
    });
    const by = list([...new Set(hosts)].sort());
    const { code, means } = EXPLAINED[type] ?? {
      code: 'status.alarm' as const,
      means: 'keelson does not know this alarm',
    };
    return finding(
      code,
      'error',
      `alarm ${said(type)} raised by ${by}: ${means}${type === 'CORRUPT' ? whose(view) : ''}`,
    );
  });
};

/** Returns the part of the message that names the members with corrupt data. They may differ from the member that the alarm names. */
function whose(view: View): string {
  const corrupt = corruptMembers(view);
  if (corrupt === null) return '; keelson cannot tell whose data is right';
  return corrupt.length === 0 ? '' : `; the data of ${list(corrupt)} differs from that of most members`;
}
