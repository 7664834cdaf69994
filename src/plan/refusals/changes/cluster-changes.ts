import { NO_POD_SUBNET } from '../../../config/fields/grammar.ts';
import { kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { refusal } from '../../../model/finding.ts';
import { kubeadmNetworking } from '../../../render/cluster-configuration.ts';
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
export const clusterChanges: PlanRefusal = ({ desired, facts }) => {
  if (facts.kube.is !== 'known') return [];
  const text = facts.kube.value.cluster?.kubeadmConfig ?? null;
  const found = text === null ? null : kubeadmNetworking(text);
  if (found === null) return [];
  const there = { ...found, podSubnet: found.podSubnet || NO_POD_SUBNET };
  const { networking, controlPlaneEndpoint } = kubeadmClusterOf(desired.config);
  const wanted = { podSubnet: NO_POD_SUBNET, ...networking, controlPlaneEndpoint };
  return fields.flatMap(({ name, code, what, where }) => {
    const [old, now] = [there[name], wanted[name]];
    if (old === undefined || now === undefined || old === now) return [];
    return [refusal(code, `${what} of this cluster is ${old}; ${where} says ${now}`)];
  });
};
