import type { OperatorFiles } from './operator-files.ts';
import { paths } from './paths.ts';

/** The places to which `keelson release` moves what plain kubeadm needs. */
export const plainPaths = {
  componentFiles: '/etc/kubernetes/files',
  patchDirectory: '/etc/kubernetes/patches',
  /** The kubeadm configuration and the kubelet configuration of an external etcd member. */
  kubeadmConfig: '/etc/kubernetes/kubeadmcfg.yaml',
  kubeletConfig: '/etc/kubernetes/etcd-kubelet.yaml',
  proxyVariables: '/etc/containerd/proxy.env',
  /** An EncryptionConfiguration that also has the retired keys, with which an API server can read older backups. */
  retiredKeys: '/etc/kubernetes/pki/encryption-with-retired-keys.yaml',
} as const;

/** Returns the path of a file or directory that a release moves. */
export function placeOf({ released }: OperatorFiles, name: 'componentFiles' | 'kubeletConfig'): string {
  return (released === true ? plainPaths : paths)[name];
}
