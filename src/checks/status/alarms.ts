import { alarmsIn } from '../../facts/etcd-alarms.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { corruptMembers, hasCorruptAlarm, undecidedData } from '../../state/etcd/corrupt-members.ts';
import { type Answered, alarmFindings } from '../common/etcd.ts';
import { joinWords } from '../text.ts';
import type { StatusCheck } from './types.ts';

export function statuses(view: View): readonly Answered[] {
  if (view.facts.etcd.is === 'unknown') return [];
  return [...view.facts.etcd.value.endpoints].flatMap(([host, { status }]) =>
    status.is === 'ok' ? [{ host, ...status.value }] : [],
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

export const alarms: StatusCheck = ({ view }) => [
  ...(hasCorruptAlarm(view) ? [] : undecidedData(view)),
  ...alarmFindings(statuses(view)).map((one) =>
    one.code === 'status.alarm-corrupt' ? { ...one, message: `${one.message}${whose(view)}` } : one,
  ),
];

/** Returns the part of the message that names the members with corrupt data. They may differ from the member that the alarm names. */
function whose(view: View): string {
  const corrupt = corruptMembers(view);
  if (corrupt === null) return '; keelson cannot tell whose data is right';
  return corrupt.length === 0 ? '' : `; the data of ${joinWords(corrupt)} differs from that of most members`;
}
