import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';
import { NOT_INSTALLED } from '../machine.ts';

/**
 * {@link etcdManifest} exits with this code when the kubeadm binary has not changed since it last generated the manifest. The command then skips kubeadm, and
 * the caller reuses the earlier manifest.
 */
export const SAME_KUBEADM = 77;

/**
 * The expected exit codes of a kubeadm dry run. keelson trusts the output only after one of these codes. They include kubeadm's ordinary failures: code 1, and
 * code 3 for an invalid configuration. Code 2 is left out, because kubeadm exits with it when it cannot get memory or a thread.
 */
export const KUBEADM_ANSWERS = [0, 1, 3, SAME_KUBEADM, NOT_INSTALLED];

/**
 * Prints the static pod manifest that the machine's own kubeadm generates from a configuration on stdin. kubeadm writes only into a temporary directory under
 * /run. The command removes that directory, because a read command must leave no files.
 *
 * The command prints a stamp to stderr, which identifies kubeadm's binary. If the stamp equals `known`, the command prints no manifest, and exits with
 * {@link SAME_KUBEADM}. This saves time: starting kubeadm costs 30 ms of CPU time, and a run needs the manifest often.
 *
 * Patches may follow the configuration (`withPatches`). The command writes them to a temporary directory, and points the configuration at that directory.
 *
 * Source: `kubeadm init phase etcd local --dry-run` with KUBEADM_INIT_DRYRUN_DIR (cmd/kubeadm/app/constants).
 */
export function etcdManifest(kubeadmConfig: string, known = ''): ReadCommand {
  const text = shellFile(import.meta.url, './etcd-manifest.sh');
  return readCommand('etcd-manifest', script(text, [known, isPatched(kubeadmConfig)]), {
    stdin: kubeadmConfig,
    timeoutMs: 30_000,
    answers: KUBEADM_ANSWERS,
  });
}

/**
 * Returns `patched` if the kubeadm configuration has patches appended as `#patch` lines, otherwise an empty string. The result is an argument for the shell
 * scripts that generate manifests. With an empty string, they skip the commands that unpack patches.
 */
export function isPatched(config: string): string {
  return config.includes('\n#patch ') ? 'patched' : '';
}

/**
 * Prints `PID|ARGUMENTS|CGROUPS|INIT_CGROUPS|MOVED` for each etcd process that shares the directory `dataDir` with the machine, even from inside a container.
 * The shell function `has_folder` tests this.
 * - ARGUMENTS: the null-separated arguments of the process, in base64
 * - CGROUPS: the cgroups of the process, in base64
 * - INIT_CGROUPS: the cgroups of PID 1, in base64
 * - MOVED: `moved` when the machine no longer has the address at which the process listens for peers
 *
 * The line ends with `|inherits` if the process's environment sets `ETCD_DATA_DIR` to `dataDir`. Other installers, such as Kubespray, configure their etcd
 * service in this way.
 */
export function etcdProcess(dataDir: string): ReadCommand {
  const text = shellFile(import.meta.url, './etcd-process.sh');
  return readCommand('etcd-process', script(text, [dataDir]));
}

/** The messages that etcd logs before it exits because its data is unreadable or differs from that of the other members, as extended regular expressions. */
const DAMAGE = [
  'walpb: crc mismatch',
  'wal: (file not found|slice bounds|max entry size|snapshot)',
  'cannot use none as id',
  'invalid database',
  'failed to unmarshal',
  'Page expected to be',
  'page [0-9]+ already freed',
  'failed to (recover v3 backend from snapshot|find database snapshot)',
  'fatal error: fault',
  'raft log corrupted, truncated, or lost',
  'found data inconsistency with peers',
  // etcd decodes only its own files before it exits in this way. A failed request has a lower level.
  '"level":"(fatal|panic)".*(proto:|unexpected EOF|failed to (read|repair) WAL)',
];

/**
 * Prints the line that reports damaged data in the newest log of etcd's static pod. Prints nothing if the data was replaced after that log was written. The
 * command does not check whether etcd has exited.
 */
export function etcdDamage(dataDir: string): ReadCommand {
  const text = shellFile(import.meta.url, './etcd-damage.sh');
  return readCommand('etcd-damage', script(text, [DAMAGE.join('|'), dataDir]));
}

/** Prints the mounts at or above the directory that /etc/fstab or an enabled mount unit has, but that are not mounted. */
export function missingMounts(directory: string): ReadCommand {
  return readCommand('missing-mounts', script(shellFile(import.meta.url, './missing-mounts.sh'), [directory]));
}

/**
 * A new etcd member first runs in a separate container, without the kubelet. This command prints that member's last log lines if it has exited, and nothing
 * while it runs.
 */
export function readInitialCluster(): ReadCommand {
  const text = shellFile(import.meta.url, './founding-words.sh');
  return readCommand('founding-words', script(text, []));
}

/** Prints `applied` once a learner in that container has stored the leader's snapshot. Prints nothing if etcd's log level hides that. */
export function snapshotApplied(): ReadCommand {
  return readCommand('snapshot-applied', script(shellFile(import.meta.url, './snapshot-applied.sh'), []));
}

/**
 * Bootstraps an etcd member that has no data yet. The member runs in a separate container, without the kubelet. So no machine ever has a manifest with
 * `initial-cluster-state: new`, and nothing restarts such a member after it was stopped. The member keeps running after the command has exited. If an earlier
 * attempt has left a container, the command first stops it, and keeps its data.
 */
export function foundMember(
  place: { socket: string; image: string; dataDir: string; pkiDir: string },
  argv: readonly string[],
): WriteCommand {
  const text = shellFile(import.meta.url, './found-member.sh');
  return writeCommand('found-member', script(text, [place.socket, place.image, place.dataDir, place.pkiDir, ...argv]), {
    mayBeLong: true,
    timeoutMs: 300_000,
  });
}
