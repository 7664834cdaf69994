import { etcdTagOf } from '../../desired/etcd-versions.ts';
import type { View } from '../../facts/types.ts';
import { settingIn } from '../../render/cluster-configuration.ts';
import { liveCluster } from '../cluster-view.ts';

/**
 * Whether an upgrade skips CoreDNS. It does if the user manages DNS. It also does if the cluster has no CoreDNS, because kubeadm would otherwise install it.
 */
export function skipsDns(view: View): boolean {
  const cluster = liveCluster(view);
  const isDisabled = settingIn(cluster?.kubeadmConfig ?? '', ['dns', 'disabled']) === true;
  const isAbsent = cluster?.lacking.some((name) => /^Deployment .*\bcoredns$/.test(name)) === true;
  return view.desired.config.spec.upgrade?.skipCoreDNS === true || isDisabled || isAbsent;
}

/** Returns a configuration for which kubeadm lists the images that the cluster will run with this version. */
export function imageSettings(view: View, kubernetesVersion: string): string {
  const { controlPlane, etcd } = view.desired.config.spec;
  const cluster = liveCluster(view);
  const told = (...path: string[]) => settingIn(cluster?.kubeadmConfig ?? '', path);
  return JSON.stringify({
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'ClusterConfiguration',
    kubernetesVersion,
    imageRepository: controlPlane?.imageRepository,
    etcd: {
      local: { imageRepository: etcd.imageRepository, imageTag: etcdTagOf(view.desired.config, kubernetesVersion) },
    },
    proxy: { disabled: cluster?.kubeProxy === null },
    // kubeadm upgrades CoreDNS itself, with the settings of its ConfigMap.
    dns: {
      disabled: skipsDns(view),
      imageRepository: told('dns', 'imageRepository') ?? told('imageRepository'),
      imageTag: told('dns', 'imageTag'),
    },
  });
}
