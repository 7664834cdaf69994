import { MARK } from '../model/mark.ts';

/** Returns dnf's settings for a repository with Kubernetes' packages. System updates ignore these packages, as Kubernetes' documentation recommends. */
export function dnfSource(name: string, url: string, keyPath: string): string {
  return `${MARK}
[${name}]
name=Kubernetes
baseurl=${url}
enabled=1
gpgcheck=1
gpgkey=file://${keyPath}
excludepkgs=kubelet kubeadm kubectl cri-tools kubernetes-cni
`;
}
