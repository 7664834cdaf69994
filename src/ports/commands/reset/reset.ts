import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';

// These commands undo the setup of a machine. Each may be interrupted at any point and run again. A symbolic link inside a directory is removed, never followed.

/**
 * Removes etcd's static pod. Waits until the etcd process and the pod's directory in /var/lib/kubelet/pods are gone. Also kills an etcd that still runs in the
 * container in which it was bootstrapped.
 * If the kubelet has not stopped etcd after 2 s, or no kubelet runs, the command kills etcd. Without reachable peers, etcd would need 7 s to shut down. The
 * kill is safe: the Raft log survives it just as it survives a power failure.
 * If any other etcd process uses `dataDir`, the command fails and leaves that process running, because it does not belong to keelson.
 */
export function endStaticPod(manifest: string, dataDir: string): WriteCommand {
  const text = shellFile(import.meta.url, './end-static-pod.sh');
  return writeCommand('end-static-pod', script(text, [manifest, dataDir]), { mayBeLong: true, timeoutMs: 90_000 });
}

/**
 * Deletes etcd's own entries in its data directory: `member`, and names that start with `.etcd`. Fails while an etcd uses the directory.
 * - `remove` also deletes the directory itself, unless it has other content or is a mount point.
 * - `keep` keeps the directory, and the data that a restore has set aside.
 */
export function clearData(dataDir: string, folder: 'keep' | 'remove'): WriteCommand {
  const text = shellFile(import.meta.url, './clear-data.sh');
  return writeCommand('clear-data', script(text, [dataDir, folder]), { mayBeLong: true, timeoutMs: 120_000 });
}

/** Moves the data that a restore has set aside into `archive`, a tar file that age encrypts. Prints the archive's path if there was such data. */
export function encryptAside(dataDir: string, archive: string, recipients: readonly string[]): WriteCommand {
  const argv = script(shellFile(import.meta.url, './encrypt-aside.sh'), [dataDir, archive, ...recipients]);
  return writeCommand('encrypt-aside', argv, { mayBeLong: true, timeoutMs: 1_800_000 });
}

/** The pods that a reset stops. `etcd`: only etcd's static pod, on a dedicated etcd machine. `all`: every pod of a node. */
export type WhosePods = 'etcd' | 'all';

/** containerd's filters for the containers of pods, sandboxes included: https://github.com/containerd/containerd/tree/main/pkg/filters */
const podFilters: Readonly<Record<WhosePods, string>> = {
  etcd: 'labels."io.kubernetes.pod.namespace"==kube-system,labels."io.kubernetes.pod.name"~=^etcd-',
  all: 'labels."io.kubernetes.pod.namespace"',
};
/** The exit code when containerd is stopped but still stores data, so that keelson cannot tell whose data it is. */
export const UNSEEN = 72;

/**
 * Prints `NAMESPACE/ID` for everything in containerd that does not belong to the pods chosen by `pods`:
 * - In the kubelet's containerd namespace, it prints only running containers.
 * - In any other namespace, it prints all containers and images. If there are none, it prints snapshots and content instead.
 *
 * A stopped containerd cannot be queried. The command then exits with {@link UNSEEN}, unless the directory `state` is empty or the file `seen` exists. A reset
 * creates `seen` after this check, before it stops containerd.
 */
export function otherContainers(socket: string, pods: WhosePods, state: string, seen: string): ReadCommand {
  const text = shellFile(import.meta.url, './other-containers.sh');
  const options = { answers: [0, UNSEEN], timeoutMs: 60_000 };
  return readCommand('other-containers', script(text, [socket, podFilters[pods], state, seen]), options);
}

/**
 * Kills and removes the containers of pods, with the network namespaces of their sandboxes. Call it only when no kubelet can restart the pods. If `pods` is
 * `etcd`, the command also removes the kubelet's directory and logs of that pod, even if containerd does not answer.
 */
export function removePod(socket: string, pods: WhosePods): WriteCommand {
  const text = shellFile(import.meta.url, './remove-pod.sh');
  return writeCommand('remove-pod', script(text, [socket, podFilters[pods], pods]), {
    mayBeLong: true,
    timeoutMs: 120_000,
  });
}

/**
 * Deletes the state directories of containerd and of the kubelet, after both have been stopped. First it removes the mounts that containers have left there. If
 * containerd is stopped permanently, pass its socket as `socket`. The command then also kills the processes of all pods, except those that another containerd
 * runs.
 * - A directory that is a mount point is emptied.
 * - Any other mount below a directory makes the command fail.
 * - A directory behind a symbolic link belongs to the user. Only the programs' own files are removed from it, and each other file is printed as `kept|PATH`.
 */
export function removeState(folders: readonly string[], socket?: string): WriteCommand {
  const text = shellFile(import.meta.url, './remove-state.sh');
  return writeCommand('remove-state', script(text, [socket ?? '', ...folders]), {
    mayBeLong: true,
    timeoutMs: 300_000,
  });
}

/** Removes the large files that keelson placed, unless somebody has changed them since. Prints `kept|PATH` for each changed file. */
export function removeArtefacts(stamps: string): WriteCommand {
  const text = shellFile(import.meta.url, './remove-artefacts.sh');
  return writeCommand('remove-artefacts', script(text, [stamps]), { timeoutMs: 60_000 });
}

/** Removes keelson's partly transferred files, and its copies of a damaged kubelet.conf, from `folders`. Then removes each directory in `own` that is empty. */
export function sweepFolders(folders: readonly string[], own: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './sweep-folders.sh');
  return writeCommand('sweep-folders', script(text, [String(folders.length), ...folders, ...own]));
}

/**
 * The last command of a reset. It deletes the contents of keelson's own two directories, and flushes the disks. The lock's files and the file with the fencing
 * number stay, because writes of an earlier lock holder must still be refused. The machine's record is deleted last, because a leftover record tells keelson
 * that a reset was interrupted.
 */
export function forgetMachine(record: string, stateDirectory: string, flushed: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './forget-machine.sh');
  return writeCommand('forget-machine', script(text, [record, stateDirectory, ...flushed]), {
    mayBeLong: true,
    timeoutMs: 120_000,
  });
}
