import { paths } from './paths.ts';

// Kubespray and KubeKey use some other paths and services than kubeadm does. They are listed here. The first apply after an adoption converts them to kubeadm's
// layout.

export const ETCD_SERVICE = 'etcd.service';

export const installerPaths = {
  /** The directory where Kubespray keeps certificates. Kubespray makes /etc/kubernetes/pki a symbolic link to it. */
  ssl: '/etc/kubernetes/ssl',
  /** A copy of etcd's unit file. It stays after keelson has converted etcd from a systemd service to a static pod. */
  formerUnit: `${paths.unitDirectory}/${ETCD_SERVICE}.converted`,
  /** An empty file that marks an unfinished conversion of etcd. It exists from just before `etcd.service` stops until etcd's static pod is healthy. */
  converting: '/etc/keelson/etcd-conversion',
} as const;

/**
 * Directories that keelson writes to, and that must belong to root. Kubespray and KubeKey make another user their owner. A parent directory is listed before
 * its subdirectories.
 */
export const rootDirectories = ['/etc/kubernetes', paths.manifestDirectory, paths.pkiDirectory, paths.etcdPkiDirectory];

/** Returns the text with Kubespray's certificate directory, /etc/kubernetes/ssl, changed to kubeadm's, /etc/kubernetes/pki. */
export function inPki(text: string): string {
  return text.replaceAll(/\/etc\/kubernetes\/ssl(?![\w.-])/g, paths.pkiDirectory);
}
