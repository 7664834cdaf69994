import { componentManifests } from '../desired/components.ts';
import { inPki } from '../desired/installers.ts';
import { KUBEADM_IMAGES, kubeadmClusterOf } from '../desired/kubeadm-cluster.ts';
import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import { settingIn } from '../render/cluster-configuration.ts';
import { withFields } from '../render/fields.ts';
import { flagsOf, flagValue } from '../render/flags.ts';
import { manifestCommand, manifestImage } from '../render/manifest.ts';
import { isAdopted } from './adoption/adopted.ts';
import { textOn } from './fact.ts';

const flag = (name: string) => (text: string) => flagValue(flagsOf(manifestCommand(text)), name);

/**
 * Returns an adopted cluster's ClusterConfiguration (`stored`) with corrected subnets, DNS domain and image repository. The cluster's owner may have changed
 * these settings on the machines without updating the ClusterConfiguration. A setting gets the value from cluster.yaml only if all reachable control planes
 * already run with that value.
 */
export function withRunningSettings(view: View, stored: string): string {
  if (!isAdopted(view)) return stored;
  // Kubespray's /etc/kubernetes/ssl is replaced by kubeadm's directory, because a joining machine lacks the former.
  const text = stored.replace(/^certificatesDir: .*/m, inPki);
  const { networking, imageRepository = KUBEADM_IMAGES } = kubeadmClusterOf(view.desired.config);
  const [server, manager] = [paths.apiServerManifest, componentManifests['kube-controller-manager']];
  const settings = [
    [['networking', 'podSubnet'], networking.podSubnet, manager, flag('cluster-cidr')],
    [['networking', 'serviceSubnet'], networking.serviceSubnet, server, flag('service-cluster-ip-range')],
    [
      ['networking', 'dnsDomain'],
      networking.dnsDomain,
      paths.nodeKubeletConfig,
      (own: string) => settingIn(own, ['clusterDomain']),
    ],
    [['imageRepository'], imageRepository, server, (own: string) => manifestImage(own)?.replace(/\/[^/]+$/, '')],
  ] as const;
  const outdated = settings.flatMap(([path, wanted, file, read]) => {
    const texts = [...view.desired.controlPlanes.keys()].flatMap((on) => textOn(view, on, file) ?? []);
    const runs = wanted !== undefined && texts.length > 0 && texts.every((own) => read(own) === wanted);
    return runs && settingIn(text, path) !== wanted ? [{ path, wanted }] : [];
  });
  return outdated.length === 0 ? text : withFields(text, outdated);
}
