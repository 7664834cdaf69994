import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/** Sends a small and a full-size packet to the peer port of each member. Prints the addresses at which only the small one arrives. */
export function narrowLinks(port: number, addresses: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './narrow-links.sh');
  return readCommand('narrow-links', script(text, [String(port), ...addresses]), { timeoutMs: 15_000 });
}
