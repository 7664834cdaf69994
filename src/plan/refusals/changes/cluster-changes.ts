import { NO_POD_SUBNET } from '../../../config/fields/grammar.ts';
import { kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { refusal } from '../../../model/finding.ts';
import { kubeadmNetworking } from '../../../render/cluster-configuration.ts';
import { withRunningSettings } from '../../../state/running-settings.ts';
import type { PlanRefusal } from '../types.ts';

const fields = [
  { name: 'podSubnet', what: 'the network of pods', where: 'spec.network.podSubnet' },
  { name: 'serviceSubnet', what: 'the network of Services', where: 'spec.network.serviceSubnet' },
  { name: 'dnsDomain', what: 'the DNS domain', where: 'spec.network.dnsDomain' },
] as const;

/** Refuses changes of cluster-wide settings that kubeadm has written to certificates and kubeconfigs on all machines. kubeadm cannot change them later. */
export const clusterChanges: PlanRefusal = (view) => {
  const { desired, facts } = view;
  if (facts.kube.is !== 'known') return [];
  const text = facts.kube.value.cluster?.kubeadmConfig ?? null;
  const found = text === null ? null : kubeadmNetworking(withRunningSettings(view, text));
  if (found === null) return [];
  const there = { ...found, podSubnet: found.podSubnet || NO_POD_SUBNET };
  const wanted = { podSubnet: NO_POD_SUBNET, ...kubeadmClusterOf(desired.config).networking };
  return fields.flatMap(({ name, what, where }) => {
    const [old, now] = [there[name], wanted[name]];
    if (old === undefined || now === undefined || old === now) return [];
    return [refusal('change.network', `${what} of this cluster is ${old}; ${where} says ${now}`)];
  });
};
