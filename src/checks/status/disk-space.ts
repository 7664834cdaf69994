import type { Finding } from '../../model/finding.ts';
import { diskSpace, fileSystem } from '../preflight/disk.ts';
import { unknown } from '../preflight/unknown.ts';
import type { StatusCheck, StatusInput } from './types.ts';

/**
 * A small disk may have too little room for etcd's database to grow, even when much of the disk is free. A warning about such a disk would never go away. So
 * the finding is only `info` if at least this share of the disk is free.
 */
const PLENTY = 0.25;

/**
 * Finds file systems of etcd members that have become full or read-only. etcd exits when it cannot write. The limits are the same as in the preflight checks.
 * Members without data are skipped, because `keelson check` covers them.
 */
export const room: StatusCheck = (input) => {
  const { view } = input;
  const holding = [...input.room].filter(([host]) => {
    const data = view.facts.hosts.get(host)?.etcdData;
    return (
      view.desired.members.some((member) => member.host === host) && data?.is === 'known' && data.value.is === 'data'
    );
  });
  const found = { view, preflight: new Map(holding) };
  return [diskSpace, fileSystem, unknown].flatMap((check) => check.judge(found)).map((f) => weighed(f, input));
};

function weighed(found: Finding, { view, room: disks }: StatusInput): Finding {
  if (found.code !== 'check.disk-space' || found.severity !== 'warning' || found.host === undefined) return found;
  const fact = disks.get(found.host)?.disks;
  const disk = fact?.is === 'known' ? fact.value.get(view.desired.config.spec.etcd.dataDir) : undefined;
  const plenty = disk !== undefined && disk.availableBytes >= PLENTY * disk.sizeBytes;
  return plenty && found.message.startsWith(`${disk.mount} on `) ? { ...found, severity: 'info' } : found;
}
