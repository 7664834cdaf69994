import type { Ports } from '../../engine/types.ts';
import { gatherDiskSpace } from '../../facts/preflight/disk-space.ts';
import { KUBELET_DIRECTORY, RUNTIME_DIRECTORY } from '../../facts/preflight/disks.ts';
import type { DiskFact } from '../../facts/preflight/types.ts';
import type { Fields } from '../../model/fields.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { size } from '../../model/text.ts';
import { pressureThreshold } from '../../state/nodes/eviction-thresholds.ts';
import { newThresholds } from '../../steps/kubernetes/kubelet/node-kubelet-config.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

/** Finds the nodes that have less free disk space, or fewer free inodes, than their new eviction thresholds demand. */
export async function findBelowThresholds(
  made: MadePlan,
  { machines, clock }: Pick<Ports, 'machines' | 'clock'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const nodes = stepsNeeding('evictionThresholds', made).map(({ on }) => ({ host: on }));
  const hosts = new Map([...machines].map(([id, { read }]) => [id, read]));
  return [...(await gatherDiskSpace(made.view, hosts, clock, signal, nodes))].flatMap(([host, { disks }]) => {
    if (disks.is !== 'known') {
      const message = `keelson cannot compare the new eviction thresholds with the disks of ${host}: ${disks.because}`;
      return finding('check.unknown', 'warning', message, { host });
    }
    const settings = newThresholds(made.view, host);
    return settings === null ? [] : belowThresholds(host, disks.value, settings).slice(0, 1);
  });
}

const FILE_SYSTEMS = [
  ['nodefs', KUBELET_DIRECTORY],
  ['imagefs', RUNTIME_DIRECTORY],
] as const;

/** A node that is under pressure already may get any threshold, because a lower one can be the repair. */
function belowThresholds(
  host: HostId,
  disks: ReadonlyMap<string, DiskFact>,
  { present, next }: { present: Fields; next: Fields },
): readonly Finding[] {
  return FILE_SYSTEMS.flatMap(([name, path]) => {
    const disk = disks.get(path);
    if (disk === undefined) return [];
    const signals = [
      [`${name}.available`, disk.availableBytes, disk.sizeBytes, size],
      [`${name}.inodesFree`, disk.freeInodes, disk.inodes, (n: number) => `${Math.round(n)} inodes`],
    ] as const;
    return signals.flatMap(([signal, free, all, text]) => {
      const threshold = pressureThreshold(next, signal, all);
      if (all === 0 || free >= threshold || free < pressureThreshold(present, signal, all)) return [];
      const has = `${disk.mount} has ${text(free)} free (${Math.floor((100 * free) / all)} %)`;
      const message = `the kubelet of ${host} would evict its pods: ${has}, and the new threshold for ${signal} is ${text(threshold)}`;
      const action = `Lower ${signal} in the kubelet’s settings, or first free space on ${host}.`;
      return finding('check.disk-space', 'error', message, { host, action });
    });
  });
}
