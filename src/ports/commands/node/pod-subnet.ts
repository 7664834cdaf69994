import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/**
 * Kills the pods that have addresses from the machine's former pod subnet, and removes flannel's process and bridge. The kubelet restarts the pods with
 * addresses from the node's current subnet. Pods in the host network and static pods keep running. `subnet` is the current subnet in flannel's format:
 * `10.244.6.1/24`.
 */
export function leaveFormerSubnet(subnet: string): WriteCommand {
  const text = shellFile(import.meta.url, './leave-former-subnet.sh');
  return writeCommand('leave-former-subnet', script(text, [subnet]));
}
