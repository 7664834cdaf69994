import { KUBELET_DIRECTORY, RUNTIME_DIRECTORY } from '../../facts/preflight/disks.ts';
import type { DiskFact } from '../../facts/preflight/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { size } from '../../model/text.ts';
import { liveNodeNamed } from '../../state/cluster-view.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { brokenDisks } from './disk-space.ts';
import { ofCluster } from './nodes.ts';

/** Reports node conditions that other programs have set, such as node-problem-detector. They are only warnings, because the node still runs pods. */
export const nodeConditions = ofCluster(({ view }, { nodes }) =>
  nodes.flatMap(({ name, host }): Finding[] => {
    const troubles = liveNodeNamed(view, name)?.troubles ?? [];
    if (troubles.length === 0) return [];
    const each = troubles.map(
      ({ type, message }) => `${sanitizedLine(type)}${message === '' ? '' : ` (${sanitizedLine(message)})`}`,
    );
    const message = `node ${sanitizedLine(name)} reports ${joinWords(each)}`;
    return [finding('status.node-condition', 'warning', message, host === null ? {} : { host })];
  }),
);

/** By default the kubelet evicts pods when less than this share of the image file system is free, or less than 10 % of the node file system. */
const FREE = 0.15;
const INODES_FREE = 0.05;

/** Finds nodes whose disk is nearly full. The check `room` covers machines with an etcd member, with stricter limits. */
export const nodeDisks = ofCluster((input) => {
  const { view, room } = input;
  const members = new Set(view.desired.members.map(({ host }) => host));
  return view.desired.nodes.flatMap(({ host, name }): Finding[] => {
    const disks = room.get(host)?.disks;
    if (members.has(host) || disks?.is !== 'known' || liveNodeNamed(view, name) === undefined) return [];
    if (brokenDisks(input, host).length > 0) return [];
    return [KUBELET_DIRECTORY, RUNTIME_DIRECTORY].flatMap((path) => {
      const disk = disks.value.get(path);
      const lack = disk === undefined ? null : lackOf(disk);
      if (disk === undefined || lack === null) return [];
      return [finding('status.disk-full', 'warning', `${sanitizedLine(disk.mount)} on ${host} ${lack}`, { host })];
    });
  });
});

function lackOf({ sizeBytes, availableBytes, inodes, freeInodes }: DiskFact): string | null {
  if (availableBytes < FREE * sizeBytes)
    return `has only ${size(availableBytes)} free, ${Math.floor((100 * availableBytes) / sizeBytes)} % of its size`;
  return freeInodes < INODES_FREE * inodes ? `has only ${freeInodes} of ${inodes} inodes free` : null;
}
