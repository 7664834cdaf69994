import { advise, makeWritable } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { Symptom } from '../causes.ts';
import { diskSpace, fileSystem } from '../preflight/disk.ts';
import { unknown } from '../preflight/unknown.ts';
import { sanitizedLine } from '../text.ts';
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
    const data = factIfKnown(view.facts, host, 'etcdData');
    return view.desired.members.some((member) => member.host === host) && data?.is === 'data';
  });
  const found = { view, preflight: new Map(holding.filter(([host]) => brokenDisks(input, host).length === 0)) };
  return [
    ...[...input.room.keys()].flatMap((host) => brokenDisks(input, host)),
    ...[diskSpace, fileSystem, unknown].flatMap((check) => check.judge(found)).map((f) => weighed(f, input)),
  ];
};

const MiB = 2 ** 20;
/** etcd prepares its next write-ahead log of 64 MiB in advance. */
const FOR_ETCD = 128 * MiB;
const FOR_OTHERS = 10 * MiB;
const FEWEST_INODES = 100;

/** Finds the file systems of a machine to which its programs cannot write. */
export function brokenDisks({ view, room: all }: StatusInput, host: HostId): readonly Symptom[] {
  const fact = all.get(host)?.disks;
  if (fact?.is !== 'known') return [];
  const isMember = view.desired.hosts.has(host);
  const ofEtcd = isMember ? fact.value.get(view.desired.config.spec.etcd.dataDir)?.mount : undefined;
  const mounts = [...new Map([...fact.value.values()].map((disk) => [disk.mount, disk])).values()];
  return mounts
    .toSorted((a, b) => Number(b.mount === ofEtcd) - Number(a.mount === ofEtcd))
    .flatMap(({ mount, writable, availableBytes, inodes, freeInodes }): Symptom[] => {
      const then = mount === ofEtcd ? ' etcd then starts by itself, within five minutes.' : '';
      if (!writable) {
        const advice = advise`Read dmesg on ${host}: after errors of a disk, the kernel allows no more writes. Repair it, and ${makeWritable(host)}.${then}`;
        const message = `the disk of ${host} is read-only (${sanitizedLine(mount)})`;
        return [{ ...finding('check.file-system', 'error', message, { host, ...advice }), part: 'disk' }];
      }
      const lacksInodes = inodes > 0 && freeInodes < FEWEST_INODES;
      if (!lacksInodes && availableBytes >= (mount === ofEtcd ? FOR_ETCD : FOR_OTHERS)) return [];
      const free = lacksInodes ? `${freeInodes} inodes` : `${Math.floor(availableBytes / MiB)} MiB`;
      const message = `the disk of ${host} is full (${sanitizedLine(mount)}, ${free} free)`;
      const action = `Free space on ${host}${mount === ofEtcd ? ', but delete none of etcd’s files' : ''}.${then}`;
      return [
        {
          ...finding(isMember ? 'check.disk-space' : 'status.disk-full', 'error', message, { host, action }),
          part: 'disk',
        },
      ];
    });
}

function weighed(found: Finding, { view, room: disks }: StatusInput): Finding {
  if (found.code !== 'check.disk-space' || found.severity !== 'warning' || found.host === undefined) return found;
  const fact = disks.get(found.host)?.disks;
  const disk = fact?.is === 'known' ? fact.value.get(view.desired.config.spec.etcd.dataDir) : undefined;
  const plenty = disk !== undefined && disk.availableBytes >= PLENTY * disk.sizeBytes;
  return plenty && found.message.startsWith(`${disk.mount} on `) ? { ...found, severity: 'info' } : found;
}
