import { kubeletOf } from '../desired/kubelet.ts';
import { CONTAINERD } from '../desired/units.ts';
import type { View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import { finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { list, said } from '../model/text.ts';

/** Finds settings and services that work on a machine now, but will not work after its next boot. */
export function nextBoot({ desired, facts }: View, host: HostId): readonly Finding[] {
  const { machine, units } = facts.hosts.get(host) ?? {};
  if (machine?.is !== 'known') return [];
  const { swapKiB, bootSwap = [], deniedModules = [] } = machine.value;
  const found: Finding[] = [];
  if (bootSwap.length > 0 && swapKiB === 0 && kubeletOf(desired, host).failSwapOn !== false) {
    const message = `swap is off on ${host}, but the next boot turns it on (${list(bootSwap.map(said))}): then the kubelet does not start`;
    found.push(
      finding('check.swap', 'warning', message, {
        host,
        action: 'Remove the swap entry from the named file, or mask the systemd unit that turns swap on.',
      }),
    );
  }
  if (desired.nodes.some((node) => node.host === host))
    for (const { file, module } of deniedModules) {
      const message = `${said(file)} on ${host} blocks the kernel module ${module} at each boot: then pods get no network, or do not start`;
      found.push(
        finding('check.next-boot', 'warning', message, { host, action: `Remove ${module} from ${said(file)}.` }),
      );
    }
  const containerd = units?.is === 'known' ? units.value.get(CONTAINERD) : undefined;
  if (desired.criSocket.includes('containerd') && containerd?.active === 'active' && !containerd.enabled) {
    const message = `containerd runs on ${host}, but will not start at the next boot: then no pod runs there`;
    found.push(
      finding('check.next-boot', 'warning', message, {
        host,
        action: 'On the machine, run systemctl enable containerd.',
      }),
    );
  }
  return found;
}
