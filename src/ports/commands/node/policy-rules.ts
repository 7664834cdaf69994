import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/** Removes the iptables chains and the sets with which keelson's kube-router has enforced NetworkPolicies. kube-router leaves them when it ends. */
export function removePolicyRules(): WriteCommand {
  return writeCommand('remove-policy-rules', script(shellFile(import.meta.url, './remove-policy-rules.sh'), []));
}
