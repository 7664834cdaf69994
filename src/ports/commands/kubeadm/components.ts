import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';
import { isPatched, KUBEADM_ANSWERS } from '../etcd/etcd.ts';

/** Directories of the machine's trusted CAs. kubeadm mounts those that exist, so its manifests depend on them. */
const AUTHORITIES = [
  '/etc/pki/ca-trust',
  '/etc/pki/tls/certs',
  '/etc/ca-certificates',
  '/usr/share/ca-certificates',
  '/usr/local/share/ca-certificates',
];

/**
 * Prints `NAME|BASE64` for the manifests of the API server, controller manager and scheduler. The machine's own kubeadm generates them from a configuration on
 * stdin. Like `etcdManifest`, the command writes only into a temporary directory, which it removes.
 *
 * The command also prints a stamp to stderr, for caching the manifests. The stamp changes when kubeadm's binary changes, or when a directory in `AUTHORITIES`
 * appears or disappears. `known` is the stamp of the cached manifests. If the stamp still equals `known`, the command generates no manifests, and exits with
 * {@link SAME_KUBEADM}.
 *
 * Source: `kubeadm init phase control-plane all --dry-run`; caCertsExtraVolumePaths in cmd/kubeadm/app/phases/controlplane/volumes.go.
 */
export function componentManifests(config: string, known = ''): ReadCommand {
  const text = shellFile(import.meta.url, './component-manifests.sh');
  return readCommand('component-manifests', script(text, [known, isPatched(config), ...AUTHORITIES]), {
    stdin: config,
    timeoutMs: 30_000,
    answers: KUBEADM_ANSWERS,
  });
}
