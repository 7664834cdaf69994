import { finding } from '../../model/finding.ts';
import { etcdQuota } from '../../state/etcd/etcd-space.ts';
import { databaseFindings } from '../common/etcd.ts';
import { statuses } from './alarms.ts';
import type { StatusCheck } from './types.ts';

export const databaseSize: StatusCheck = ({ view }) =>
  statuses(view).flatMap((member) => databaseFindings(member, etcdQuota(view, member.host)));

/** `uncompacted` reports nothing until a member's data in use reaches this fraction of etcd's storage quota. */
const GROWN = 0.1;

/**
 * Reports a standalone etcd (one without Kubernetes) that has automatic compaction turned off. A Kubernetes cluster is skipped, because its API servers compact
 * etcd.
 */
export const uncompacted: StatusCheck = ({ view }) => {
  const { nodes, members, config } = view.desired;
  const told = config.spec.etcd.extraArgs.some(
    ({ name, omit }) => name === 'auto-compaction-retention' && omit !== true,
  );
  if (nodes.length > 0 || told || view.facts.etcd.is === 'unknown') return [];
  const { endpoints } = view.facts.etcd.value;
  const grown = members.some(({ host }) => {
    const status = endpoints.get(host)?.status;
    return status?.is === 'ok' && status.value.dbSizeInUseBytes >= GROWN * etcdQuota(view, host);
  });
  if (!grown) return [];
  return [
    finding(
      'status.no-compaction',
      'info',
      'automatic compaction is off: etcd keeps every old revision unless a client runs a compaction',
    ),
  ];
};
