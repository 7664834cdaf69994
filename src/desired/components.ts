import { paths } from './paths.ts';

/** The control plane's static pods, in the order of their restarts. The API server comes first, because the other components connect to it. */
export const staticPodComponents = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export type Component = (typeof staticPodComponents)[number];

/** The name that cluster.yaml has for each component. */
export const componentFields = {
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
} as const;

/** Returns the path at which a static pod's new manifest waits until the old manifest is removed. */
export function nextManifest(pod: Component | 'kube-vip'): string {
  return `/etc/keelson/next-${pod}.yaml`;
}

export const componentManifests: Readonly<Record<Component, string>> = {
  'kube-apiserver': paths.apiServerManifest,
  'kube-controller-manager': `${paths.manifestDirectory}/kube-controller-manager.yaml`,
  'kube-scheduler': `${paths.manifestDirectory}/kube-scheduler.yaml`,
};

/** The kubeconfigs that kubeadm can recreate on a control plane, using the CA's key on that machine. */
export const componentKubeconfigs = ['admin', 'controller-manager', 'scheduler'] as const;

/** The kubeconfigs that keelson can renew. It keeps super-admin.conf only in an adopted cluster. */
export const renewableKubeconfigs = [...componentKubeconfigs, 'super-admin'] as const;
export type KubeconfigName = (typeof renewableKubeconfigs)[number];

export function kubeconfigsOf({ cluster }: { cluster: { adoptedAt?: string } }): readonly KubeconfigName[] {
  return cluster.adoptedAt === undefined ? componentKubeconfigs : renewableKubeconfigs;
}
