import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';

/** Stops the kubelet, gives all pods 30 s to end after SIGTERM, and stops containerd. It needs neither of the two to work. */
export function stopNode(socket: string): WriteCommand {
  const text = shellFile(import.meta.url, './stop-node.sh');
  return writeCommand('stop-node', script(text, [socket]), { mayBeLong: true, timeoutMs: 300_000 });
}

/**
 * Deletes the state of a stopped containerd and kubelet, with the kubelet's certificates. The kubelet's configuration, the data of volumes and emptyDirs, the
 * logs of pods and the files of others stay.
 */
export function clearNodeState(socket: string): WriteCommand {
  const text = shellFile(import.meta.url, './clear-node-state.sh');
  return writeCommand('clear-node-state', script(text, [socket]), { mayBeLong: true, timeoutMs: 900_000 });
}

/** Prints `NAME VERSION` for each package of a node's binaries in which one is missing or changed. */
export function damagedPackages(): ReadCommand {
  const text = shellFile(import.meta.url, './damaged-packages.sh');
  return readCommand('damaged-packages', script(text, []), { timeoutMs: 120_000 });
}
