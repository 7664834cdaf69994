import { AUDIT_VOLUME } from '../config/fields/component-files.ts';
import { nodesOf } from '../desired/nodes.ts';
import type { Ports } from '../engine/types.ts';
import { type AuditEvent, parseAuditEvents } from '../facts/audit-events.ts';
import { lines } from '../facts/probe.ts';
import { asKeelsonError, type ErrorJson, KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { runRead } from '../ports/answer.ts';
import { type AuditFilter, auditEvents } from '../ports/commands/audit-events.ts';
import type { Subject } from './run/run.ts';

export type { AuditEvent };

const MOST = 20_000;

export interface AuditRequest extends AuditFilter {
  /** How many of the newest matching events are returned: 1,000 by default, 20,000 at most. */
  limit?: number;
}

/**
 * This entry describes the log of one control plane. `damaged` counts lines of its log that could not be read, for example after a power failure.
 * `oldest` is the time of the log's first event, in ISO 8601. It is absent if the log is empty.
 */
export type AuditSource =
  | { host: HostId; is: 'read'; damaged: number; oldest?: string }
  | { host: HostId; is: 'no-log' }
  | { host: HostId; is: 'unanswered'; error: ErrorJson };

export interface AuditReport {
  cluster: string;
  /** The matching events of all control planes that answered, the oldest first. */
  events: readonly AuditEvent[];
  /** Whether the limit was reached, so that older events may match, too. */
  truncated: boolean;
  controlPlanes: readonly AuditSource[];
}

/** Reads the audit logs of all control planes over SSH, so it needs no API server. Each machine filters its own log. Changes nothing. */
export async function readAudit(
  { subject: { config }, ports }: { subject: Pick<Subject, 'config'>; ports: Pick<Ports, 'machines'> },
  { limit = 1000, ...filter }: AuditRequest,
  signal: AbortSignal,
): Promise<AuditReport> {
  if (!Number.isInteger(limit) || limit < 1 || limit > MOST)
    throw new KeelsonError('usage', `the number of audit events (--limit) must be between 1 and ${MOST}`, {
      action: 'Read more events in parts, with --since and --until.',
    });
  const command = auditEvents(AUDIT_VOLUME.mountPath, filter, limit + 1);
  const read = async (host: HostId): Promise<{ source: AuditSource; events: AuditEvent[]; full?: boolean }> => {
    try {
      const machine = ports.machines.get(host);
      if (machine === undefined) throw new Error(`${host} is not connected`);
      const found = lines((await runRead(machine.read, command, signal)).stdout);
      if (found[0] === 'absent') return { source: { host, is: 'no-log' }, events: [] };
      const oldest = /^oldest (\S+)$/.exec(found[0] ?? '')?.[1];
      const matches = oldest === undefined ? found : found.slice(1);
      const { events, damaged } = parseAuditEvents(matches, host);
      const source = { host, is: 'read', damaged, ...(oldest === undefined ? {} : { oldest }) } as const;
      return { source, events, full: matches.length > limit };
    } catch (error) {
      signal.throwIfAborted();
      return { source: { host, is: 'unanswered', error: asKeelsonError(error).toJSON() }, events: [] };
    }
  };
  const hosts = nodesOf(config).filter(({ role }) => role === 'control-plane');
  const answers = await Promise.all(hosts.map(({ host }) => read(host)));
  if (answers.every(({ source }) => source.is === 'no-log'))
    throw new KeelsonError('usage', `no control plane has an audit log in ${AUDIT_VOLUME.mountPath}`, {
      action: `${config.spec.audit === undefined ? 'Add audit: { space: 5Gi } below spec, and run' : 'Run'} keelson apply.`,
    });
  const all = answers.flatMap(({ events }) => events).toSorted(byTime);
  // A machine with more than `limit` matches returns only its newest events. Anything older than the first of those events is dropped for all machines, so that
  // the merged list has no gap.
  const starts = answers.flatMap(({ full, events }) => (full === true ? events.toSorted(byTime).slice(0, 1) : []));
  const events = all.filter((event) => starts.every((start) => byTime(start, event) <= 0)).slice(-limit);
  return {
    cluster: config.metadata.name,
    events,
    truncated: starts.length > 0 || all.length > limit,
    controlPlanes: answers.map(({ source }) => source),
  };
}

function byTime(a: AuditEvent, b: AuditEvent): number {
  return a.at < b.at ? -1 : Number(a.at > b.at);
}
