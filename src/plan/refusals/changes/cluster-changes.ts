import { parseEndpoint } from '../../../config/fields/address.ts';
import { NO_POD_SUBNET } from '../../../config/fields/grammar.ts';
import { API_SERVER_PORT, kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { urlHost } from '../../../desired/members.ts';
import type { View } from '../../../facts/types.ts';
import { refusal } from '../../../model/finding.ts';
import { kubeadmNetworking } from '../../../render/cluster-configuration.ts';
import { isAdopted, traitsOn } from '../../../state/adopted.ts';
import { withRunningSettings } from '../../../state/running-settings.ts';
import type { PlanRefusal } from '../types.ts';

const fields = [
  { name: 'podSubnet', code: 'change.network', what: 'the network of pods', where: 'spec.network.podSubnet' },
  {
    name: 'serviceSubnet',
    code: 'change.network',
    what: 'the network of Services',
    where: 'spec.network.serviceSubnet',
  },
  { name: 'dnsDomain', code: 'change.network', what: 'the DNS domain', where: 'spec.network.dnsDomain' },
  {
    name: 'controlPlaneEndpoint',
    code: 'change.endpoint',
    what: 'the endpoint',
    where: 'spec.controlPlane.endpoint',
  },
] as const;

/** Refuses changes of cluster-wide settings that kubeadm has written to certificates and kubeconfigs on all machines. kubeadm cannot change them later. */
export const clusterChanges: PlanRefusal = (view) => {
  const { desired, facts } = view;
  if (facts.kube.is !== 'known') return [];
  const text = facts.kube.value.cluster?.kubeadmConfig ?? null;
  const found = text === null ? null : kubeadmNetworking(withRunningSettings(view, text));
  if (found === null) return [];
  const there = { ...found, podSubnet: found.podSubnet || NO_POD_SUBNET };
  const { networking, controlPlaneEndpoint } = kubeadmClusterOf(desired.config);
  const wanted = { podSubnet: NO_POD_SUBNET, ...networking, controlPlaneEndpoint };
  return fields.flatMap(({ name, code, what, where }) => {
    const [old, now] = [name === 'controlPlaneEndpoint' ? endpointOf(view, there[name]) : there[name], wanted[name]];
    if (old === undefined || now === undefined || old === now) return [];
    return [refusal(code, `${what} of this cluster is ${old}; ${where} says ${now}`)];
  });
};

/** Returns the running endpoint as `host:port`. An adopted cluster may name it without a port, or have none: then its clients use the server of admin.conf. */
function endpointOf(view: View, written: string | undefined): string | undefined {
  if (!isAdopted(view)) return written;
  const { config, controlPlanes } = view.desired;
  const [first] = [...controlPlanes.keys()].flatMap((on) => traitsOn(view, on)?.servers.get('admin') ?? []);
  const endpoint = parseEndpoint(written || (first ?? '').replace(/^https:\/\/|\/$/g, ''));
  const port = endpoint?.port ?? config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return endpoint === null || !(written || config.spec.controlPlane?.endpoint)
    ? undefined
    : `${urlHost(endpoint.host)}:${port}`;
}
