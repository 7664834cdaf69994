import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';
import { BEFORE_RESTORE } from '../etcd/restore.ts';

/** The copy of a member's data, in its data directory. `restore --discard-old` deletes it. */
export const BEFORE_MOVE = `${BEFORE_RESTORE}move`;

/** Prints `own` if the machine still has the address, `answers` if one of the ports is open there, and `taken` if a neighbour has the address. */
export function probeOldAddress(address: string, ports: readonly number[]): ReadCommand {
  const text = shellFile(import.meta.url, './probe-old-address.sh');
  return readCommand('probe-old-address', script(text, [address, ...ports.map(String)]), { timeoutMs: 30_000 });
}

/** Kills the control plane's containers while the kubelet is stopped. Then copies etcd's data, unless `dataDir` is empty. */
export function stopMovedPods(dataDir: string): WriteCommand {
  const text = shellFile(import.meta.url, './stop-moved-pods.sh');
  return writeCommand('stop-moved-pods', script(text, [dataDir, BEFORE_MOVE]), {
    mayBeLong: true,
    timeoutMs: 1_800_000,
  });
}

/** Forwards this machine's connections to a port from old addresses to new ones, for at most 15 minutes. Ends all earlier forwarding. */
export function forwardPeers(port: number, pairs: readonly (readonly [old: string, now: string])[]): WriteCommand {
  const text = shellFile(import.meta.url, './forward-peers.sh');
  return writeCommand('forward-peers', script(text, [String(port), ...pairs.flat()]), { timeoutMs: 60_000 });
}

type HostPort = { host: string; port: number | null };

/** Forwards this machine's connections from a dead endpoint to the new one, until its flannel pod is replaced. */
export function forwardEndpoint(old: HostPort, now: HostPort): WriteCommand {
  const text = shellFile(import.meta.url, './forward-endpoint.sh');
  const words = [old, now].flatMap(({ host, port }) => [host, String(port ?? 443)]);
  return writeCommand('forward-endpoint', script(text, words), { timeoutMs: 60_000 });
}

/** Restarts the containers of these programs, once kube-proxy's volume names `server`. No pod is created, so no admission webhook can prevent it. */
export function restartNetworkPods(server: string, programs: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './restart-network-pods.sh');
  return writeCommand('restart-network-pods', script(text, [server, ...programs]), { timeoutMs: 240_000 });
}
