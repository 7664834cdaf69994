import type { ControlPlaneComponentName } from './reserved-arguments.ts';

interface ReservedVolume {
  of: readonly ControlPlaneComponentName[];
  name: string;
  mountPath: string;
}

const withCertificates = ['apiServer', 'controllerManager'] as const;

/**
 * Volumes in kubeadm's own manifests, some of which kubeadm adds only when the machine has the directory. Users may not reuse their names or paths: a volume with
 * the same name would replace kubeadm's, and the kubelet refuses two volumes at the same path.
 * https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/phases/controlplane/volumes.go
 */
export const reservedVolumes: readonly ReservedVolume[] = [
  { of: withCertificates, name: 'k8s-certs', mountPath: '/etc/kubernetes/pki' },
  { of: withCertificates, name: 'ca-certs', mountPath: '/etc/ssl/certs' },
  { of: withCertificates, name: 'etc-pki-ca-trust', mountPath: '/etc/pki/ca-trust' },
  { of: withCertificates, name: 'etc-pki-tls-certs', mountPath: '/etc/pki/tls/certs' },
  { of: withCertificates, name: 'etc-ca-certificates', mountPath: '/etc/ca-certificates' },
  { of: withCertificates, name: 'usr-share-ca-certificates', mountPath: '/usr/share/ca-certificates' },
  { of: withCertificates, name: 'usr-local-share-ca-certificates', mountPath: '/usr/local/share/ca-certificates' },
  { of: ['controllerManager'], name: 'kubeconfig', mountPath: '/etc/kubernetes/controller-manager.conf' },
  { of: ['scheduler'], name: 'kubeconfig', mountPath: '/etc/kubernetes/scheduler.conf' },
];

/** Whether kubeadm adds a volume with this name, or at this path, to a component. */
export function isReservedVolume(
  component: ControlPlaneComponentName,
  field: 'name' | 'mountPath',
  value: string,
): boolean {
  return reservedVolumes.some((volume) => volume.of.includes(component) && volume[field] === value);
}
