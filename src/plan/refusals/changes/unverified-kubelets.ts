import { hardeningArguments, KUBELET_CA_FLAG } from '../../../desired/hardening.ts';
import type { Node } from '../../../desired/nodes.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import { refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { parsedFields } from '../../../render/fields.ts';
import { liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { factIfKnown, textOn } from '../../../state/fact.ts';
import { hasMoved } from '../../../state/nodes/kubelet-flags.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses to make API servers verify the kubelets' serving certificates while a node serves a certificate that keelson cannot sign. */
export const unverifiedKubelets: PlanRefusal = (view) => {
  const { config, controlPlanes, nodes } = view.desired;
  if (!hardeningArguments(config, 'apiServer').some(({ name }) => name === KUBELET_CA_FLAG)) return [];
  const isOn = (on: HostId): boolean => textOf(view, on, paths.apiServerManifest).includes(`--${KUBELET_CA_FLAG}=`);
  const cluster = liveCluster(view);
  if (cluster === null || [...controlPlanes.keys()].some(isOn)) return [];
  const listed = new Set<string>([
    ...config.spec.hosts.map(({ name }) => name),
    ...view.desired.leaving.map(({ host }) => host),
  ]);
  const [first, ...more] = [
    ...[...cluster.nodes.keys()].filter((name) => !listed.has(name)).map((name) => `${name} is not in cluster.yaml`),
    ...nodes.flatMap((node) => obstacleOn(view, node) ?? []),
  ];
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
  const message = `spec.hardening makes the API servers verify kubelets, so kubectl logs and exec would fail where keelson cannot sign the certificate: the node ${first}${others}`;
  const action = `To leave kubelets unverified, add { name: ${KUBELET_CA_FLAG}, value: "" } to spec.controlPlane.apiServer.extraArgs. If the cluster’s CA has signed these certificates, use the value ${paths.kubernetesCa}.`;
  return [{ ...refusal('change.setting', message), action }];
};

/** Matches the flags that give a kubelet its own serving certificate, instead of the certificate that keelson signs. */
const OWN_CERTIFICATE = /--tls-cert-file|--cert-dir(?![= ]\/var\/lib\/kubelet\/pki\/?(?: |$))/;

/** Returns why API servers would refuse a node's kubelet, although keelson has signed a certificate for it. */
function obstacleOn(view: View, { host, name, address }: Node): string | null {
  if (parsedFields(textOf(view, host, paths.nodeKubeletConfig))?.tlsCertFile !== undefined)
    return `${name} has its own tlsCertFile`;
  const argv = factIfKnown(view.facts, host, 'units')?.get(KUBELET)?.argv ?? [];
  const [flag] = OWN_CERTIFICATE.exec(argv.join(' ')) ?? [];
  if (flag !== undefined) return `${name} has its own ${flag}`;
  const called = liveNodeNamed(view, name)?.address ?? address;
  if (called === address || hasMoved(view, host)) return null;
  return `${name} is called at ${called}, which is not its address in cluster.yaml`;
}

function textOf(view: View, on: HostId, path: string): string {
  return textOn(view, on, path) ?? '';
}
