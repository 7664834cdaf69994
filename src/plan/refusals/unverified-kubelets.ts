import { hardeningArguments, KUBELET_CA_FLAG } from '../../desired/hardening.ts';
import { paths } from '../../desired/paths.ts';
import { refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { parsedFields } from '../../render/fields.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses to switch on the verification of kubelets while a node serves a certificate that keelson cannot sign. */
export const unverifiedKubelets: PlanRefusal = (view) => {
  const { config, controlPlanes, nodes } = view.desired;
  if (!hardeningArguments(config, 'apiServer').some(({ name }) => name === KUBELET_CA_FLAG)) return [];
  const textOf = (on: HostId, path: string): string => {
    const files = view.facts.hosts.get(on)?.files;
    return (files?.is === 'known' ? files.value.text.get(path) : undefined) ?? '';
  };
  const isOn = (on: HostId): boolean => textOf(on, paths.apiServerManifest).includes(`--${KUBELET_CA_FLAG}=`);
  const cluster = clusterOf(view);
  if (cluster === null || [...controlPlanes.keys()].some(isOn)) return [];
  const listed = new Set<string>([
    ...config.spec.hosts.map(({ name }) => name),
    ...view.desired.leaving.map(({ host }) => host),
  ]);
  const [first, ...more] = [
    ...[...cluster.nodes.keys()].filter((name) => !listed.has(name)).map((name) => `${name} is not in cluster.yaml`),
    ...nodes
      .filter(({ host }) => parsedFields(textOf(host, paths.nodeKubeletConfig))?.tlsCertFile !== undefined)
      .map(({ name }) => `${name} has its own tlsCertFile`),
  ];
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
  const message = `spec.hardening makes the API servers verify kubelets, so kubectl logs and exec would fail where keelson cannot sign the certificate: the node ${first}${others}`;
  const action = `To leave kubelets unverified, add { name: ${KUBELET_CA_FLAG}, value: "" } to spec.controlPlane.apiServer.extraArgs. If the cluster’s CA has signed these certificates, use the value ${paths.kubernetesCa}.`;
  return [{ ...refusal('change.setting', message), action }];
};
