import type { OperatorFiles } from './operator-files.ts';
import { paths } from './paths.ts';

/** `keelson release` hands the cluster over to plain kubeadm. It moves the files that are still needed to these paths. */
export const plainPaths = {
  componentFiles: '/etc/kubernetes/files',
  patchDirectory: '/etc/kubernetes/patches',
  /** This path and the next are for an external etcd member: its kubeadm configuration and its kubelet configuration. */
  kubeadmConfig: '/etc/kubernetes/kubeadmcfg.yaml',
  kubeletConfig: '/etc/kubernetes/etcd-kubelet.yaml',
  proxyVariables: '/etc/containerd/proxy.env',
  /** An EncryptionConfiguration that also contains the retired keys. An API server needs those keys to read the data of older backups. */
  retiredKeys: '/etc/kubernetes/pki/encryption-with-retired-keys.yaml',
} as const;

/**
 * Returns the path of a file or directory on the machines. `keelson release` moves it out of /etc/keelson for plain kubeadm, so during that command the path
 * comes from `plainPaths`.
 */
export function placeOf({ released }: OperatorFiles, name: 'componentFiles' | 'kubeletConfig'): string {
  return (released === true ? plainPaths : paths)[name];
}
