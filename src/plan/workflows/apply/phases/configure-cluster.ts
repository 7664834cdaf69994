import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { liveNodeNamed } from '../../../../state/cluster-view.ts';
import { possibleServers } from '../../../../state/keys/encrypting-servers.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { endpointChange } from '../../../../state/network/endpoint-change.ts';
import { proxyRestarted } from '../../../../steps/kube-proxy/proxy-moved.ts';
import { kubeadmConfigExisting } from '../../../../steps/kubernetes/kubeadm/kubeadm-config-existing.ts';
import { kubeadmConfigSettings } from '../../../../steps/kubernetes/kubeadm/kubeadm-config-settings.ts';
import { kubeletConfig } from '../../../../steps/kubernetes/kubelet/kubelet-config.ts';
import { podNetwork } from '../../../../steps/objects/pod-network.ts';
import { clusterInfo } from '../../../../steps/rotation/cluster-info.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';
import { changeEndpoint } from '../tasks/endpoint.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import { verifyEndpoint } from '../tasks/load-balancer.ts';
import { putBackObjects } from '../tasks/lost-objects.ts';
import type { PlanContext } from './prepare-hosts.ts';

/**
 * Lists all that a join waits for (`configured`): kubeadm's ConfigMaps, the pod network, and a control plane endpoint that answers. A new cluster's joins need
 * no pod network, so they run beside its steps (`network`).
 */
export function configureCluster(context: PlanContext, after: StepKeys): { configured: StepKeys; network: StepKeys } {
  const { view, add, first, stacked, exists, replacesAll } = context;
  const restored = putBackObjects(view, after, add);
  const begin = [...restored, ...signKubelets(view, 'first', restored, add)];
  const uploaded = exists
    ? [...uploadConfig(begin, add), add(clusterInfo, OPERATOR, begin, 'kubeadm join reads it')]
    : replaceRestoredSettings(view, begin, add);
  const why = 'a wiped control plane would bootstrap a cluster of its own';
  const safe = [...begin, ...(stacked ? [add(kubeadmConfigExisting, OPERATOR, begin, why)] : [])];
  // If the control plane endpoint changes, the pod network is applied afterwards, because it may refer to the endpoint.
  const changed = endpointChange(view) === null ? null : changeEndpoint(context, first, [...safe, ...uploaded]);
  const before = changed ?? [...safe, ...uploaded];
  const network = workersJoinFirst(context)
    ? before
    : [add(podNetwork, OPERATOR, before, 'nodes are Ready only with it')];
  const isNew = !exists && view.desired.cluster.seed === null;
  const configured = [
    ...(isNew ? before : network),
    ...restartRestoredProxy(context, begin),
    ...(replacesAll || changed !== null ? [] : verifyEndpoint(view, first, safe, add)),
  ];
  return { configured, network: isNew ? network : [] };
}

/** Updates kubeadm's ConfigMaps before anything is generated from them: kubeadm reads them when a machine joins or is upgraded. */
export function uploadConfig(after: StepKeys, add: AddStep): StepKeys {
  const why = 'machines that join later read these settings';
  return [add(kubeadmConfigSettings, OPERATOR, after, why), add(kubeletConfig, OPERATOR, after, why)];
}

/** Whether new workers join before the pod network changes. They can use the present one, on which all other nodes are Ready. */
export function workersJoinFirst({ view, wasComplete }: PlanContext): boolean {
  const { nodes, cluster, leaving } = view.desired;
  const joining = nodes.filter(({ host }) => !isKnown(view, host));
  return (
    wasComplete &&
    (cluster.seed ?? endpointChange(view)) === null &&
    joining.length > 0 &&
    [...joining, ...leaving].every(({ role }) => role === 'worker') &&
    nodes.every((node) => joining.includes(node) || liveNodeNamed(view, node.name)?.ready === true)
  );
}

/**
 * Lists the step that updates kubeadm's ConfigMap after a restore, if only etcd was lost. The restored ConfigMap has the backup's version and settings, and
 * `kubeadm init` does not run again to replace them. Without this step, new control planes would join with those old values.
 */
function replaceRestoredSettings(view: View, after: StepKeys, add: AddStep): StepKeys {
  const { cluster, controlPlanes } = view.desired;
  if (cluster.seed === null || controlPlanes.size < 2 || possibleServers(view).length === 0) return [];
  return [add(kubeadmConfigSettings, OPERATOR, after, 'new control planes need these settings to join')];
}

/** In a rebuild, the first node starts the backup's kube-proxy before kubeadm has written the endpoint into its ConfigMap. */
function restartRestoredProxy({ view, add, first }: PlanContext, after: StepKeys): StepKeys {
  const { cluster, config } = view.desired;
  if (cluster.seed === null || config.spec.network.withoutKubeProxy === true || endpointChange(view) !== null)
    return [];
  return [add(proxyRestarted, first, after, 'it may have read the endpoint of the backup')];
}
