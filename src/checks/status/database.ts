import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { size } from '../../model/text.ts';
import { etcdQuota } from '../../state/etcd-space.ts';
import type { StatusCheck } from './types.ts';

const WARN = 0.8;
const ERROR = 0.95;
/** If less than this share of etcd's database file is in use, defragmentation releases more than half of the file. */
const MOSTLY_FREE = 0.5;

export const databaseSize: StatusCheck = ({ view }) => {
  if (view.facts.etcd.is === 'unknown') return [];
  return [...view.facts.etcd.value.endpoints].flatMap(([host, { status }]): Finding[] => {
    if (status.is === 'failed') return [];
    const { dbSizeBytes, dbSizeInUseBytes } = status.value;
    const quota = etcdQuota(view, host);
    const part = dbSizeBytes / quota;
    if (part < WARN) return [];
    const message = `the database of ${host} is ${size(dbSizeBytes)} of ${size(quota)} (${Math.floor(part * 100)} %), ${size(dbSizeInUseBytes)} of it in use`;
    const action =
      dbSizeInUseBytes < MOSTLY_FREE * dbSizeBytes
        ? 'Run keelson apply: it defragments one member after the other.'
        : undefined;
    return [
      finding('status.database-size', part >= ERROR ? 'error' : 'warning', message, {
        host,
        ...(action === undefined ? {} : { action }),
      }),
    ];
  });
};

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
