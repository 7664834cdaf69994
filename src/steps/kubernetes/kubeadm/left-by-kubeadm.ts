import type { ClusterConfig } from '../../../config/schema.ts';
import { API_SERVER_PORT } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';

// This file lists kubeadm's preflight checks that fail because of leftovers of an interrupted run: kubeadm's own files, the ports of its static pods, and
// etcd's data.
// The names of the checks come from https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/preflight/checks.go

const manifests = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'];

export function leftByInit({ spec }: ClusterConfig): readonly string[] {
  const apiServer = spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return [
    ...manifests.map((name) => `FileAvailable${named(`/etc/kubernetes/manifests/${name}.yaml`)}`),
    ...[apiServer, 10_250, 10_257, 10_259, 2379, 2380].map((port) => `Port-${port}`),
    `DirAvailable${named(spec.etcd.dataDir)}`,
  ];
}

/**
 * The kubeadm preflight checks that fail after an interrupted join. kubeadm objects to an existing `ca.crt` only on workers, because a control plane has this
 * file before it joins.
 */
export const leftByJoin: readonly string[] = [
  `FileAvailable${named('/etc/kubernetes/kubelet.conf')}`,
  // kubeadm normally removes bootstrap-kubelet.conf itself, but a killed kubeadm leaves it behind.
  `FileAvailable${named(paths.bootstrapKubeconfig)}`,
  `FileAvailable${named(paths.kubernetesCa)}`,
  'Port-10250',
];

/**
 * Returns kubeadm's preflight checks that fail in a new cluster with stacked etcd. keelson starts the etcd members before kubeadm runs, so their ports and data
 * directories are already in use.
 */
export function leftByBootstrap(config: ClusterConfig): readonly string[] {
  return config.spec.etcd.topology === 'stacked' ? [...ownDataDirectory(config), 'Port-2379', 'Port-2380'] : [];
}

/**
 * Returns kubeadm's preflight check for an empty etcd data directory, so that a join can ignore it. The check fails on a mount point with `lost+found`.
 * Ignoring it is safe, because keelson itself checks for data before each join.
 */
export function ownDataDirectory({ spec: { etcd } }: ClusterConfig): readonly string[] {
  return etcd.topology === 'stacked' ? [`DirAvailable${named(etcd.dataDir)}`] : [];
}

function named(path: string): string {
  return `-${path.replaceAll('/', '-')}`;
}
