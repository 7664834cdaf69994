import { kubeletOf } from '../../desired/kubelet.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import type { MachineFacts, UnitFacts, View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords, sanitizedLine } from '../../model/text.ts';
import { hiddenAtBoot } from '../etcd/missing-mount.ts';
import { unknownEndpointName } from '../network/endpoint-name.ts';

/** Finds all reasons why a machine would not work after its next boot. */
export function nextBoot(view: View, host: HostId): readonly Finding[] {
  return [...undoneAtBoot(view, host), ...unknownEndpointName(view, host)];
}

/** Finds settings and services that work on a machine now, but will not work after its next boot. */
export function undoneAtBoot({ desired, facts }: View, host: HostId): readonly Finding[] {
  const { machine, units } = facts.hosts.get(host) ?? {};
  if (machine?.is !== 'known') return [];
  const failsOnSwap = kubeletOf(desired, host).failSwapOn !== false;
  const hasContainerd = desired.criSocket.includes('containerd') && units?.is === 'known';
  return [
    ...bootObstacles(host, machine.value, { failsOnSwap, isNode: desired.nodes.some((node) => node.host === host) }),
    ...(hasContainerd ? notEnabled(host, CONTAINERD, units.value.get(CONTAINERD)) : []),
    ...hiddenAtBoot({ desired, facts }, host),
  ];
}

/** Finds swap that the next boot turns on, and kernel modules that it blocks. */
export function bootObstacles(
  host: HostId,
  { swapKiB, bootSwap = [], deniedModules = [] }: MachineFacts,
  { failsOnSwap, isNode }: { failsOnSwap: boolean; isNode: boolean },
): readonly Finding[] {
  const found: Finding[] = [];
  if (bootSwap.length > 0 && swapKiB === 0 && failsOnSwap) {
    const message = `swap is off on ${host}, but the next boot turns it on (${joinWords(bootSwap.map(sanitizedLine))}): then the kubelet does not start`;
    found.push(
      finding('check.swap', 'warning', message, {
        host,
        action: 'Remove the swap entry from the named file, or mask the systemd unit that turns swap on.',
      }),
    );
  }
  if (isNode)
    for (const { file, module } of deniedModules) {
      const message = `${sanitizedLine(file)} on ${host} blocks the kernel module ${module} at each boot: then pods get no network, or do not start`;
      found.push(
        finding('check.next-boot', 'warning', message, {
          host,
          action: `Remove ${module} from ${sanitizedLine(file)}.`,
        }),
      );
    }
  return found;
}

/** Reports a service that runs, but is not enabled. */
export function notEnabled(host: HostId, name: string, unit: UnitFacts | undefined): readonly Finding[] {
  if (unit?.active !== 'active' || unit.enabled) return [];
  const service = name.replace(/\.service$/, '');
  const effect = [KUBELET, CONTAINERD].includes(name) ? ': then no pod runs there' : '';
  const message = `${service} runs on ${host}, but will not start at the next boot${effect}`;
  const action = `On the machine, run systemctl enable ${service}.`;
  return [finding('check.next-boot', 'warning', message, { host, action })];
}

/** Reports files that a running program has read at its start, and that are gone. */
export function lackedFiles(host: HostId, program: string, paths: readonly string[]): readonly Finding[] {
  if (paths.length === 0) return [];
  const message = `${program} on ${host} would not start again: it needs ${joinWords(paths.map(sanitizedLine), 3)}, which the machine lacks`;
  const action = 'Put the file back, from another control plane or from a backup.';
  return [finding('check.next-boot', 'warning', message, { host, action })];
}
