import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/** The containers of kubeadm's static pods, in the order of their dependencies: each needs the earlier ones. */
export const STATIC_PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;

/**
 * Prints the logs of the last `minutes` that may explain why a control plane does not start:
 * - `runs|NAME` for each running component
 * - `log|NAME|INSTANCE|LINE` for the first and the last lines of the component's two newest containers, the newest first
 * - `silent|NAME|SECONDS` before each container's lines, with the time since it wrote the last one
 * - `slow|LINE` for the last warning of each etcd container about its disk
 * - `now|SECONDS`, the machine's time
 * - `kubelet-is|STATE`
 * - `pods|LINE` for the kubelet's messages about containers and images
 * - `kubelet|LINE` for the kubelet's other error messages
 * - `manifest|LINE` for its present complaints about files of static pods
 *
 * The command does not query the container runtime, because the runtime may be the broken part.
 */
export function nodeLogs(minutes: number): ReadCommand {
  const text = shellFile(import.meta.url, './node-logs.sh');
  return readCommand('node-words', script(text, [String(minutes), ...STATIC_PODS]), { timeoutMs: 30_000 });
}
