import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/**
 * Detects duplicate addresses: prints `other=MAC` for each other machine on the segment that answers for an address of this machine. This takes 0.4 s, or 1 s
 * on a busy segment. The command sends ARP probes, which do not change the ARP tables of other machines (RFC 5227, section 2.1.1). Prints nothing for IPv6, or
 * if perl is missing.
 */
export function otherHolders(address: string): ReadCommand {
  const text = shellFile(import.meta.url, './other-holders.sh');
  return readCommand('other-holders', script(text, [address]));
}
