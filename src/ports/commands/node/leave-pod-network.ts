import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/** A node is NotReady while its pods stop. After five minutes of that, Kubernetes may evict them, and their emptyDirs are lost. */
export const LONGEST_GRACE_SECONDS = 180;

/**
 * Stops all containers outside the host's network, each with its stop signal and its pod's grace period before SIGKILL. Then removes the network's interfaces,
 * rules and files, and flannel's plug-in if `plugin` is set. kube-proxy's rules stay. Call it only after the network's own pods have ended. Prints `left|WHAT`
 * for what it could not remove.
 */
export function leavePodNetwork(socket: string, traces: 'flannel' | 'cilium' | 'none', plugin: boolean): WriteCommand {
  const text = shellFile(import.meta.url, './leave-pod-network.sh');
  const argv = script(text, [socket, traces, plugin ? 'yes' : 'no', String(LONGEST_GRACE_SECONDS)]);
  return writeCommand('leave-pod-network', argv, {
    mayBeLong: true,
    timeoutMs: LONGEST_GRACE_SECONDS * 1000 + 300_000,
  });
}
