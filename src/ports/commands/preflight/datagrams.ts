import { urlHost } from '../../../model/ip.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand } from '../../command.ts';

/**
 * For how many seconds machines send datagrams to each other. A slow machine begins later than the others, so this time is multiplied by `patience`, keelson's
 * timeout factor for slow machines.
 */
const SECONDS = 6;

/**
 * Tests whether UDP datagrams from other machines arrive. The command runs on all machines at the same time. It listens on the machine's own address, and sends
 * datagrams to itself and to each other machine until that machine confirms one. It exits as soon as all machines receive each other's datagrams.
 *
 * Prints `heard|ADDRESS` or `silent|ADDRESS` for each machine. If the machine's own address is `silent`, the machine could not listen on the port.
 */
export function exchangeDatagrams(own: string, port: number, others: readonly string[], patience = 1): ReadCommand {
  const listenOn = urlHost(own);
  const text = shellFile(import.meta.url, './exchange-datagrams.sh');
  const seconds = String(Math.ceil(SECONDS * patience));
  const argv: [string, ...string[]] = ['bash', '-c', text, 'bash', own, listenOn, String(port), seconds];
  return readCommand('exchange-datagrams', [...argv, own, ...others], { timeoutMs: 30_000 });
}
