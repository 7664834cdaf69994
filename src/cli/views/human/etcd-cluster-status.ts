import type { SetMemberReport, SetVolumeReport } from '../../../operations/etcd-cluster/member-status.ts';
import type { EtcdClusterStatus } from '../../../operations/etcd-cluster/status.ts';
import { nextCommand } from '../../next-command.ts';
import type { Session } from '../../session.ts';
import { backupText } from './backup.ts';
import { findingsBlock } from './finding.ts';
import { table } from './table.ts';
import { bytes, harmlessReport, pluralize, wrap } from './text.ts';

/** Returns the lines about an etcd on Kubernetes: its members with their volumes, and the problems. */
export function setStatusLines(given: EtcdClusterStatus, { out, columns, options }: Session): string[] {
  const report = harmlessReport(given);
  const { cluster, namespace, healthy, founded, quorum, members, certificates, backup, findings } = report;
  const name = `${out.bold(`etcd ${cluster}`)} in namespace ${namespace}`;
  if (!report.exists && findings.length === 0)
    return [`${name}: there is none yet`, `next: ${nextCommand(options, 'apply')}`];
  const state = healthy ? out.green('healthy') : out.red('not healthy');
  const rows = table<SetMemberReport>(
    [
      { head: 'MEMBER', cell: ({ pod }) => pod },
      { head: 'NODE', cell: ({ node }) => node ?? '-' },
      ...(members.some(({ zone }) => zone !== null)
        ? [{ head: 'ZONE', cell: ({ zone }: SetMemberReport) => zone ?? '-' }]
        : []),
      { head: 'STATE', cell: ({ ready }) => (ready ? out.green('ready') : out.red('not ready')) },
      { head: 'LEADER', cell: ({ etcd }) => (etcd === null ? '?' : etcd.leader ? 'yes' : '-') },
      { head: 'DATABASE', cell: ({ etcd }) => (etcd === null ? '?' : bytes(etcd.dbSizeBytes)), spare: 2 },
      { head: 'REVISION', cell: ({ etcd }) => etcd?.revision ?? '?', spare: 3 },
      { head: 'VOLUMES', cell: ({ volumes }) => volumes.map(sizeOf).join(' + ') || '-', spare: 1 },
      { head: 'SETTINGS', cell: ({ current }) => (current ? 'current' : 'older') },
    ],
    members,
    out,
    columns,
  );
  const first = findings.find(({ severity }) => severity !== 'info');
  return [
    ...wrap(`${name}: ${state}, ${quorum.ready} of ${quorum.members} members ready; ${bearsText(quorum)}`, columns),
    ...(first === undefined ? [] : wrap(`next: ${first.action}`, columns, '  ')),
    '',
    ...rows,
    ...members.flatMap(({ pod, problem }) => (problem === null ? [] : wrap(`${pod}: ${problem}`, columns, '  '))),
    '',
    ...certificates.map(({ name, ready, notAfter, problem }) =>
      ready
        ? `certificate ${name}: until ${notAfter?.slice(0, 10) ?? 'unknown'}${olderIn(members, name)}`
        : `certificate ${name}: ${problem}`,
    ),
    ...(certificates.length === 0 ? [] : ['']),
    ...(backup === undefined ? [] : [`last backup: ${backup === null ? 'none' : backupText(backup)}`, '']),
    ...findingsBlock('Findings', findings, out, columns),
    ...(founded ? [] : [`The bootstrap has not finished: ${nextCommand(options, 'apply')}`]),
  ];
}

export function bearsText({ ready, needed }: EtcdClusterStatus['quorum']): string {
  const spare = ready - needed;
  if (spare < 0) return 'without a quorum it takes no writes';
  return spare === 0 ? 'it tolerates no failure' : `it tolerates ${pluralize(spare, 'failure')}`;
}

export function sizeOf({ size, wanted, growing }: SetVolumeReport): string {
  return growing ? `${size} of ${wanted}` : (size ?? 'none yet');
}

/** Returns a note about etcd members that still use the previous certificate. Their nodes mount the new one within two minutes. */
function olderIn(members: readonly SetMemberReport[], name: string): string {
  const older = members.filter(({ shows }) => shows.some((shown) => shown.name === name && !shown.current));
  return older.length === 0 ? '' : `; ${older.map(({ pod }) => pod).join(' and ')} will serve it within two minutes`;
}
