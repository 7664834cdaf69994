import { urlHost } from '../../../model/ip.ts';
import type { Secret } from '../../../model/secret.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { embeddedPatches } from '../../../render/patches.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';

/** The timeout of a kubeadm command. It is longer than all of kubeadm's own `timeouts` together, so that kubeadm itself can report why it is stuck. */
const TIMEOUT_MS = 15 * 60_000;

const verbs = {
  /** Creates the first control plane. */
  init: ['init', '--skip-token-print', '--skip-certificate-key-print'],
  join: ['join'],
} as const;
export type KubeadmVerb = keyof typeof verbs;

/** Runs kubeadm with a configuration of v1beta4. The configuration is passed on stdin, never as an argument. */
export function kubeadm(verb: KubeadmVerb, config: Secret | string): WriteCommand {
  const text =
    verb === 'init'
      ? shellFile(import.meta.url, './kubeadm-init.sh')
      : shellFile(import.meta.url, './kubeadm-join-worker.sh');
  return writeCommand('kubeadm', script(text, verbs[verb]), { stdin: config, mayBeLong: true, timeoutMs: TIMEOUT_MS });
}

/** kubeadm's phases of a join. The `EARLY` phases run before the machine joins etcd, and the `LATE` phases afterwards. */
const EARLY = [
  'preflight',
  'control-plane-prepare/download-certs',
  'control-plane-prepare/certs',
  'control-plane-prepare/kubeconfig',
  'check-etcd',
  'kubelet-start',
];
const LATE = [
  'control-plane-prepare/control-plane',
  'kubelet-wait-bootstrap',
  'control-plane-join',
  'wait-control-plane',
];

/**
 * Runs the first part of an additional control plane's join: kubeadm's phases up to the start of the kubelet. keelson then adds the machine to etcd, and
 * {@link kubeadmEndJoin} runs the other phases.
 *
 * The join is split, because kubeadm alone would start the API server and controller manager before the etcd member exists. Both would fail, and the kubelet
 * would wait at least 10 s before it restarts each of them.
 */
export function kubeadmBeginJoin(config: Secret | string): WriteCommand {
  const text = shellFile(import.meta.url, './kubeadm-join.sh');
  return joinCommand(config, text, ['join', '--skip-phases', [...LATE, 'etcd-join'].join(',')]);
}

/**
 * Runs the phases of a control plane's `kubeadm join` that follow {@link kubeadmBeginJoin}, except those in `skipped`.
 *
 * The kubelet requests its certificate from the machine's API server. While that server starts, the kubelet waits 2, 4, 8 and 16 s between its attempts. So the
 * command restarts the kubelet when the server is ready. This resets all back-offs, and the kubelet requests the certificate at once. Containers keep running
 * in the meantime.
 */
export function kubeadmEndJoin(
  config: Secret | string,
  apiServer: { address: string; port: number },
  skipped: readonly string[] = [],
): WriteCommand {
  const text = shellFile(import.meta.url, './kubeadm-end-join.sh');
  const at = `${urlHost(apiServer.address)}:${apiServer.port}`;
  return joinCommand(config, text, ['join', '--skip-phases', [...EARLY, 'etcd-join', ...skipped].join(','), at]);
}

function joinCommand(config: Secret | string, text: string, args: readonly string[]): WriteCommand {
  return writeCommand('kubeadm', script(text, args), { stdin: config, mayBeLong: true, timeoutMs: TIMEOUT_MS });
}

/**
 * Creates missing kubeconfigs. An empty file counts as missing, because a container's mount creates an empty file where none exists. If `trusted` is set, its
 * CAs replace the single CA that kubeadm writes into each kubeconfig. Unlike those of `kubeadm init`, the certificates begin when they are issued.
 */
export function kubeadmKubeconfigs(names: readonly string[], config: string, trusted = ''): WriteCommand {
  const text = shellFile(import.meta.url, './kubeadm-kubeconfigs.sh');
  return writeCommand('kubeadm-kubeconfigs', script(text, [btoa(trusted), ...names]), {
    stdin: config,
    mayBeLong: true,
    timeoutMs: 60_000,
  });
}

/**
 * Prints the objects of an add-on, or the KubeletConfiguration, as `kubeadm init` would create them. `kubelet-files` prints `NAME|BASE64` for each of kubeadm's
 * files in /var/lib/kubelet. The command needs no API server.
 */
export function kubeadmObjects(
  what: 'coredns' | 'kube-proxy' | 'kubelet' | 'kubelet-files',
  config: string,
): ReadCommand {
  const text = shellFile(import.meta.url, './kubeadm-objects.sh');
  return readCommand('kubeadm-objects', script(text, [what, embeddedPatches(config).length > 0 ? 'patched' : '']), {
    stdin: config,
    timeoutMs: 60_000,
  });
}

/** Replaces the server in kubeconfigs, and keeps all their other settings. */
export function setServer(url: string, files: readonly string[]): WriteCommand {
  return writeCommand('set-server', script(shellFile(import.meta.url, './set-server.sh'), [url, ...files]));
}

/** Replaces the CAs in kubeconfigs, and keeps all their other settings. */
export function setAuthorities(cas: string, files: readonly string[]): WriteCommand {
  return writeCommand(
    'set-authorities',
    script(shellFile(import.meta.url, './set-authorities.sh'), [btoa(cas), ...files]),
  );
}

/**
 * The directory where kubeadm issues an API server's new certificates before they replace the old ones. A separate directory is needed, because kubeadm does
 * not overwrite existing certificates.
 */
export const ISSUED = '/run/keelson/issued';

/**
 * Makes kubeadm issue new certificates for an API server.
 * - `names` lists the certificates as `kubeadm init phase certs` calls them, such as `apiserver`.
 * - `config` is kubeadm's configuration. Its `certificatesDir` must be {@link ISSUED}.
 * - `chain` is appended to the serving certificate.
 * Each key is replaced just before its certificate. If an API server reads the two files in between, it keeps its previous pair, and reads the files again
 * later.
 */
export function kubeadmCertificates(names: readonly string[], config: string, chain = ''): WriteCommand {
  const text = shellFile(import.meta.url, './kubeadm-certificates.sh');
  return writeCommand('kubeadm-certificates', script(text, [btoa(chain), ...names]), {
    stdin: config,
    mayBeLong: true,
    timeoutMs: 60_000,
  });
}

/**
 * Prints the files that kubeadm has placed on the machine, and the processes that run there:
 * - `kubeconfig=NAME` for each kubeconfig in /etc/kubernetes
 * - `manifest=NAME` for each static pod
 * - `superAdmin=NAME` for each static pod that reads super-admin.conf
 * - `kubeletKubeconfig=LINE` for each line of kubelet.conf, with its values masked
 * - `kubelet=yes` if the kubelet has its configuration, or has had it
 * - `kubeletCertificate=yes` if the kubelet's certificate file exists, and `kubeletCertificateLost=yes` if it does not, and kubelet.conf names no other
 * - `kubeletCertificateText=BASE64|BASE64` with the lines of the first certificate in that file
 * - `sysctl=NAME=VALUE` for each setting in `sysctls` that the kernel has
 * - `module=NAME|STATE` for each of `modules`, where STATE is `loaded`, `available` or `missing`
 * - `kubeadm=PID` for each running kubeadm
 * - `podSubnet=10.244.1.1/24` for flannel's subnet of the pod network, and for the subnet of flannel's bridge
 * - `policyRules=yes` if keelson's kube-router has left iptables rules
 * - `cni=NAME` for each configuration file of a pod network
 * - `proxied=yes` if systemd would give the kubelet a proxy
 * - `noProxy=NAME|LIST` with the NO_PROXY of each Kubernetes component or containerd that runs with a proxy
 * - `address=IP` for each address of the machine, except those of Services
 * - `process=FILE|NAME` and `arguments=FILE|SHA256` for each process of a control plane component
 * - `server=NOW|UPTIME|START` for the API server's process, where START is in clock ticks since boot
 */
export function nodeState(sysctls: readonly string[], modules: readonly string[] = []): ReadCommand {
  const text = shellFile(import.meta.url, './node-state.sh');
  return readCommand('node-state', script(text, [...sysctls, ...modules]));
}

/**
 * Prints `PATH|BASE64` with the first certificate of each file, in PEM. A file may be a certificate, a certificate with its key, or a kubeconfig. Only the
 * certificate's own PEM block leaves the machine. A damaged certificate is skipped if another PEM block begins before its END line, because that other block
 * could be a private key.
 */
export function certificatesIn(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './certificates-in.sh');
  return readCommand('certificates-in', script(text, paths));
}

/** Makes the kubelet read its client certificate and key from this file at its next start. The kubelet requires a symbolic link. */
export function useKubeletCertificate(path: string): WriteCommand {
  const text = shellFile(import.meta.url, './use-kubelet-certificate.sh');
  return writeCommand('use-kubelet-certificate', script(text, [path]));
}

/** Loads the kernel modules that are not built in, and sets the given sysctls. It ignores sysctls that the kernel does not have. */
export function applySysctls(
  modules: readonly string[],
  sysctls: readonly (readonly [name: string, value: string])[],
): WriteCommand {
  const text = shellFile(import.meta.url, './apply-sysctls.sh');
  return writeCommand('apply-sysctls', script(text, [modules.join(' '), ...sysctls.flat()]));
}
