import { paths } from './paths.ts';

// Kubespray and KubeKey use some other paths and services than kubeadm does. They are listed here. The first apply after an adoption converts them to kubeadm's
// layout.

export const ETCD_SERVICE = 'etcd.service';

/** The ending of the copies that a conversion makes of the files that it replaces. */
export const SET_ASIDE = '.converted';

/** The package sources for Kubernetes, where kubernetes.io and KubeOne put them. */
export const ownersSources = [
  '/etc/apt/sources.list.d/kubernetes.list',
  '/etc/apt/sources.list.d/kubernetes.sources',
  '/etc/yum.repos.d/kubernetes.repo',
];

export const installerPaths = {
  /** The directory where Kubespray keeps certificates. Kubespray makes /etc/kubernetes/pki a symbolic link to it. */
  ssl: '/etc/kubernetes/ssl',
  /** A copy of etcd's unit file. It stays after keelson has converted etcd from a systemd service to a static pod. */
  formerUnit: `${paths.unitDirectory}/${ETCD_SERVICE}${SET_ASIDE}`,
  /** An empty file that marks an unfinished conversion of etcd. It exists from just before `etcd.service` stops until etcd's static pod is healthy. */
  converting: '/etc/keelson/etcd-conversion',
  /** Lists the copies of the owner's binaries. It is written when they are complete. */
  copiedPrograms: '/etc/keelson/former-binaries',
  packagedDropIn: '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf',
  /** The owner's settings from a replaced 10-kubeadm.conf. It sorts just before that file, so later drop-ins still override it. */
  keptDropIn: '/etc/systemd/system/kubelet.service.d/10-kubeadm-kept.conf',
  /** The owner's further flags for the kubelet. */
  extraFlags: '/etc/default/kubelet',
  /** The same file of the rpm packages. */
  rpmExtraFlags: '/etc/sysconfig/kubelet',
} as const;

/** Returns the path of the client key for etcd that Kubespray gives to a node. With flannel or Cilium, even workers get one. */
export function etcdClientKeyOf(node: string): string {
  return `/etc/ssl/etcd/ssl/node-${node}-key.pem`;
}

/**
 * Directories that keelson writes to, and that must belong to root. Kubespray and KubeKey make another user their owner. A parent directory is listed before
 * its subdirectories.
 */
export const rootDirectories = ['/etc/kubernetes', paths.manifestDirectory, paths.pkiDirectory, paths.etcdPkiDirectory];

/** Returns the text with Kubespray's certificate directory, /etc/kubernetes/ssl, changed to kubeadm's, /etc/kubernetes/pki. */
export function inPki(text: string): string {
  return text.replaceAll(/\/etc\/kubernetes\/ssl(?![\w.-])/g, paths.pkiDirectory);
}

/** The file names that Kubespray and KubeKey give to the manifest of a worker's proxy for the API. */
export const PROXY_MANIFESTS = ['nginx-proxy.yml', 'haproxy.yml', 'haproxy.yaml'];

/** Returns the path at which keelson keeps such a manifest after it has stopped the proxy. */
export function setAsidePath(file: string): string {
  return `/etc/kubernetes/${file}.set-aside`;
}
