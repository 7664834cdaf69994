import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

// These commands clean up a Kubernetes node. They are used together with those of reset.ts, which also apply to dedicated etcd machines. Each command may be
// interrupted at any point and run again.

/**
 * Kills all processes in the kubelet's pods. Also kills an etcd member that still runs in the bootstrap container, which keelson starts without the kubelet.
 * Pods get no grace period, because the whole cluster is being removed. Call it only when no kubelet can restart the pods. Fails when a process still runs
 * after 10 s.
 */
export function endPods(socket: string): WriteCommand {
  const text = shellFile(import.meta.url, './end-pods.sh');
  return writeCommand('end-pods', script(text, [socket]), { mayBeLong: true, timeoutMs: 60_000 });
}

/**
 * Cleans up after a stopped standalone kubelet: removes its iptables chains, the rules that jump to them, and the slice of its pods. No other program creates
 * these chains. Prints `left|WHAT` as {@link removePodNetwork} does.
 * Source: https://github.com/kubernetes/kubernetes/blob/v1.36.3/pkg/kubelet/kubelet_network_linux.go
 */
export function removeKubeletTraces(): WriteCommand {
  const text = shellFile(import.meta.url, './remove-kubelet-traces.sh');
  return writeCommand('remove-kubelet-traces', script(text, []), { mayBeLong: true, timeoutMs: 60_000 });
}

export interface PodNetwork {
  /** Whether keelson applied flannel. flannel's interfaces, its CNI configuration and the files of its plug-ins then belong to this cluster. */
  flannel: boolean;
  /** Whether flannel's own pod installed the flannel CNI plug-in. */
  flannelPlugin: boolean;
  /** Whether this cluster's pod network may be Cilium. If so, Cilium's leftovers, such as eBPF programs and interfaces, are removed. */
  cilium?: boolean;
  /** Whether CNI has no other user on the machine. This is true when keelson installed the only container runtime, and is now removing it. */
  onlyCni: boolean;
  /** The virtual IP that a load balancer pod has managed. It may still be assigned to an interface. */
  virtualIp: string | null;
}

/**
 * Removes the remains of the pod network after all pods have stopped: interfaces, network namespaces, address leases, and the firewall rules of kube-proxy, the
 * kubelet, flannel and the CNI plug-ins. Chains and tables are recognised by their names, and rules that jump to them are removed too. All other rules stay,
 * because the command uses `iptables-restore --noflush`. Prints `left|WHAT` for anything that it could not remove; the next reboot clears that.
 */
export function removePodNetwork({
  flannel,
  flannelPlugin,
  onlyCni,
  virtualIp,
  cilium = false,
}: PodNetwork): WriteCommand {
  const text = shellFile(import.meta.url, './remove-pod-network.sh');
  return writeCommand(
    'remove-pod-network',
    script(text, [...[flannel, flannelPlugin, onlyCni].map(yesNo), virtualIp ?? '', yesNo(cilium)]),
    {
      mayBeLong: true,
      timeoutMs: 120_000,
    },
  );
}

function yesNo(value: boolean): string {
  return value ? 'yes' : 'no';
}
