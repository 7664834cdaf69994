import { joinWords, moment, sanitizedLine } from '../../../model/text.ts';
import type { AuditEvent, AuditReport, AuditRequest, AuditSource } from '../../../operations/audit.ts';
import type { Style } from './style.ts';
import { type Column, table } from './table.ts';

const columns: readonly Column<AuditEvent>[] = [
  { head: 'TIME', cell: ({ at }) => moment(at) },
  { head: 'USER', cell: userText },
  { head: 'VERB', cell: ({ verb }) => verb },
  { head: 'NAMESPACE', cell: ({ namespace = '-' }) => namespace },
  { head: 'OBJECT', cell: ({ resource, name, uri }) => `${resource ?? uri} ${name ?? ''}`.trim() },
  { head: 'CODE', cell: ({ code = '-' }) => String(code) },
  { head: 'ON', cell: ({ host }) => host },
];

function userText({ user, operator, as }: AuditEvent): string {
  const name = operator === undefined ? user || '-' : `${user} (${sanitizedLine(operator)})`;
  return as === undefined ? name : `${name} as ${as}`;
}

/** Returns one line for each event, however narrow the terminal is, so that grep finds whole events. */
export function auditLines({ events }: AuditReport, style: Style): string[] {
  return events.length === 0 ? [] : table(columns, events, style);
}

/** Returns notes about the list of events: why it is empty, and which events may be missing. */
export function auditNotes({ events, truncated, controlPlanes }: AuditReport, request: AuditRequest): string[] {
  const isEmpty = events.length === 0 && controlPlanes.some(({ is }) => is === 'read');
  const hint =
    request.resource === undefined ? '' : ' --resource takes the full name in the plural, such as deployments.';
  return [
    ...(isEmpty ? [`No event matches.${hint}`] : []),
    ...(truncated ? [`These are the newest ${events.length} events. Use --until or --limit to see older ones.`] : []),
    ...reachNotes(controlPlanes, request),
    ...controlPlanes.flatMap(sourceNotes),
  ];
}

/** Returns notes on how far back each audit log reaches, and whether the requested period starts earlier. */
function reachNotes(sources: readonly AuditSource[], { since, until }: AuditRequest): string[] {
  const logs = sources.flatMap((source) => (source.is === 'read' ? [source] : []));
  if (logs.length === 0) return [];
  const each = logs.map(({ host, oldest }) => `${oldest === undefined ? 'none' : moment(oldest)} on ${host}`);
  const asked = (since ?? until)?.getTime() ?? Number.POSITIVE_INFINITY;
  const short = logs.filter(({ oldest }) => oldest !== undefined && Date.parse(oldest) > asked).map(({ host }) => host);
  const gap = `${since === undefined ? '--until' : '--since'} is earlier than the start of the log of ${joinWords(short)}, so events may be missing.`;
  return [`Oldest event: ${each.join(', ')}.`, ...(short.length === 0 ? [] : [gap])];
}

function sourceNotes(source: AuditSource): string[] {
  const { host } = source;
  if (source.is === 'no-log') return [`${host} has no audit log.`];
  if (source.is === 'read')
    return source.damaged === 0 ? [] : [`Damaged lines in the log of ${host} were skipped: ${source.damaged}.`];
  const { code, message, action } = source.error;
  return [`${host} did not answer, so its events are missing: ${message} [${code}]`, `  ${action}`];
}
