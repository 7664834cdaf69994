import { urlHost } from '../../../model/ip.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/** Lists all listening TCP sockets with their processes, as `ss` prints them. */
export function listeningPorts(): ReadCommand {
  return readCommand('listening-ports', ['ss', '-Hltnp']);
}

/**
 * Prints `PATH|MOUNT|rw or ro|TYPE|BLOCK SIZE|BLOCKS|AVAILABLE|INODES|FREE INODES` for the file system of each path. If a path does not exist yet, the command
 * uses its nearest existing parent. AVAILABLE is the space for programs without privileges.
 */
export function diskSpace(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './disk-space.sh');
  return readCommand('disk-space', script(text, paths));
}

/**
 * Makes up to 200 synchronous writes of 2300 bytes on the file system of a directory, and prints the seconds that each write took, one per line. etcd's
 * documentation recommends this size for disk tests. The command stops after 5 s. The test file is unlinked before the measurement, so that an interruption
 * leaves nothing behind.
 */
export function fsyncLatency(path: string): ReadCommand {
  const text = shellFile(import.meta.url, './fsync-latency.sh');
  return readCommand('fsync-latency', script(text, [path]), { timeoutMs: 60_000 });
}

const SEARCH = shellFile(import.meta.url, './reach-peers.sh');

/**
 * How many seconds machines try to reach each other. If the user has raised `spec.timeouts.connect`, this time grows by the same factor (`patience`), because
 * slow machines begin the test later than the others.
 */
const REACH_SECONDS = 6;

/**
 * Tests whether machines reach each other over TCP. The command runs on all of them at the same time. If `listen` is set, it listens on the machine's own
 * address. It connects to each other machine, and retries until the deadline. Prints `peer|ADDRESS|ok|` or `peer|ADDRESS|failed|WHY`.
 *
 * The command exits as soon as all machines have reached each other. Each caller sends its address, so that a listener knows when all callers have connected.
 */
export function reachPeers(
  own: { address: string; listen: boolean },
  port: number,
  others: readonly string[],
  patience = 1,
): ReadCommand {
  const search: Search = { port, listen: own.listen, self: true, callers: others.length, others };
  const argv: [string, ...string[]] = ['bash', '-c', SEARCH, 'bash', ...searchArgs(own.address, search, patience)];
  return readCommand('reach-peers', argv, { timeoutMs: 30_000 });
}

export interface Search {
  port: number;
  /** Whether the command itself listens on the port, because no other process does yet. */
  listen: boolean;
  /** Whether the machine also connects to its own address, where a process or the command itself listens. */
  self: boolean;
  /** The number of other machines that connect to this one. The command waits for all of them. */
  callers: number;
  /** The addresses of other machines that this one connects to. */
  others: readonly string[];
}

/** Tests several ports at the same time, as {@link reachPeers} does for one. Prints `PORT|peer|ADDRESS|ok|` or `PORT|peer|ADDRESS|failed|WHY`. */
export function reachPorts(address: string, searches: readonly Search[], patience = 1): ReadCommand {
  const text = shellFile(import.meta.url, './reach-ports.sh');
  const args = searches.flatMap((search) => {
    const own = searchArgs(address, search, patience);
    return [String(own.length), ...own];
  });
  return readCommand('reach-ports', ['bash', '-c', text, 'bash', SEARCH, ...args], { timeoutMs: 30_000 });
}

function searchArgs(address: string, { port, listen, self, callers, others }: Search, patience: number): string[] {
  const listenOn = urlHost(address);
  const targets = self ? [address, ...others] : others;
  const seconds = String(Math.ceil(REACH_SECONDS * patience));
  return [address, listenOn, String(port), seconds, listen ? 'yes' : 'no', String(callers), ...targets];
}

/**
 * Prints the facts that decide whether a machine can be a node:
 * - `cpus=N` and `memoryKiB=N`
 * - `lacks=PROGRAM` for each missing program that kubeadm or a reset needs
 * - `controllers=NAMES` with those of cgroup v2, and `module=NAME` for each kernel module that cannot be loaded
 * - `address=INTERFACE|CIDR`, `route=DESTINATION|INTERFACE`, and `default=4` or `default=6` for a default route
 * - `cni=NAME` for each configuration file of a pod network
 * - `kubelet=FILE|ARGUMENTS`, `resolver=FILE|ADDRESS`, `proxy=FILE|VARIABLE` and `noproxy=LIST`
 * - `kubeletproxy=FILE` and `kubeletnoproxy=LIST` for the kubelet's own environment
 * - `sysctl=FILE|NAME|VALUE` for each sysctl that a file sets at boot
 * - `selinux=enforcing` if SELinux is enforcing
 * - `firewalld=runs` if firewalld runs, and `trusted=NETWORK` for each source that it trusts
 */
export function nodeFitness(): ReadCommand {
  const text = shellFile(import.meta.url, './node-fitness.sh');
  return readCommand('node-fitness', script(text, []));
}
