import { KUBELET } from '../../../../desired/units.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import {
  isLocalhost,
  kubeletUsesProxy,
  mayLeaveProxies,
  ownProxyOn,
  usesOwnProxies,
} from '../../../../state/adoption/own-proxies.ts';
import { awaitsProxyPort } from '../../../../state/adoption/proxy-port.ts';
import { liveCluster } from '../../../../state/cluster-view.ts';
import { factIfKnown, isUp } from '../../../../state/fact.ts';
import { endpointChange, isToMove } from '../../../../state/network/endpoint-change.ts';
import {
  balancerShrinks,
  carriersOf,
  formerLocalBalancers,
  keptNames,
  retiredPlaces,
} from '../../../../state/network/former-endpoint.ts';
import { networkChange } from '../../../../state/network/network-change.ts';
import { hasToJoinAgain } from '../../../../state/software/upgrade.ts';
import { proxyRestarted, proxyServerSet } from '../../../../steps/kube-proxy/proxy-moved.ts';
import { apiServerCertificate } from '../../../../steps/kubernetes/control-plane/api-server-certificate.ts';
import {
  endpointChangeEnded,
  endpointPublished,
  endpointReached,
  endpointUsed,
} from '../../../../steps/kubernetes/control-plane/endpoint-change.ts';
import { endpointLeft, endpointResolved } from '../../../../steps/kubernetes/control-plane/endpoint-left.ts';
import { kubeProxyConfig } from '../../../../steps/kubernetes/node/kube-proxy-config.ts';
import { ownProxyRemoved } from '../../../../steps/kubernetes/node/own-proxy-removed.ts';
import { ownProxyReplaced } from '../../../../steps/kubernetes/node/own-proxy-replaced.ts';
import { balancerRemoved } from '../../../../steps/load-balancer/balancer-removed.ts';
import { kubeVip } from '../../../../steps/load-balancer/kube-vip.ts';
import { loadBalancer } from '../../../../steps/load-balancer/load-balancer.ts';
import { loadBalancerLeave } from '../../../../steps/load-balancer/load-balancer-leave.ts';
import { loadBalancerPods } from '../../../../steps/load-balancer/load-balancer-pods.ts';
import { podNetwork } from '../../../../steps/objects/pod-network.ts';
import { flannelAnnounced } from '../../../../steps/relocation/flannel-announced.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import type { PlanContext } from '../phases/prepare-hosts.ts';
import { earlyKubeVipHosts, updateKubeVip, verifyEndpoint } from './load-balancer.ts';

/**
 * Lists the steps that give a running cluster a new control plane endpoint. No client is switched to the endpoint until every node has reached the API through
 * it. kube-proxy is switched later, when its other settings are applied. Returns the keys of the last steps.
 */
export function changeEndpoint(context: PlanContext, first: HostId, after: StepKeys): StepKeys {
  const { view, add, maintenance, ready } = context;
  const nodes = joinedNodes(view);
  const others = earlyKubeVipHosts(view).filter((on) => on !== first);
  const carried = others.reduce((before, on) => updateKubeVip(view, [on], before, add), maintenance.issue(after));
  const answers = verifyEndpoint(view, first, carried, add);
  const reached = nodes.map((on) =>
    add(
      endpointReached,
      on,
      [...answers, ...ownBalancer(context, on)],
      'a node that cannot reach it would be NotReady',
    ),
  );
  let last = add(endpointPublished, OPERATOR, reached, 'kubeadm joins no further control plane without it');
  for (const on of nodes)
    last = add(endpointUsed, on, [last, ...ready(on)], 'the node must not depend on the old address');
  return [last];
}

/**
 * Lists the steps that give the cluster's objects the endpoint that the machines already use. They need only one API server, and wait for no pod of kube-proxy
 * or flannel. Returns the keys of the last steps.
 */
export function correctObjects(view: View, after: StepKeys, add: AddStep): StepKeys {
  const published = add(endpointPublished, OPERATOR, after, 'the machines already use it');
  // A kubelet that is down, or has the old endpoint itself, cannot give its kube-proxy the new ConfigMap. The ordinary steps repair such a node.
  const working = joinedNodes(view).filter(
    (on) =>
      isUp(factIfKnown(view.facts, on, 'units')?.get(KUBELET)) &&
      !isToMove(view, factIfKnown(view.facts, on, 'node')?.kubeconfigServers?.get('kubelet'), on),
  );
  const moved = moveProxies(view, [published], add, working);
  if (networkChange(view) !== null) return moved;
  const announced = working.map((on) => add(flannelAnnounced, on, [published], 'new flannel pods route to it'));
  return [add(podNetwork, OPERATOR, [...moved, ...announced], 'it may name the old endpoint')];
}

/** Lists the steps that give kube-proxy a new endpoint on the nodes that are up. Returns the keys of the last steps. */
export function moveProxies(view: View, after: StepKeys, add: AddStep, hosts = joinedNodes(view)): StepKeys {
  if (endpointChange(view) === null) return after;
  const written = add(proxyServerSet, OPERATOR, after, 'kube-proxy must not depend on the old address');
  return [
    written,
    ...hosts.map((on) => add(proxyRestarted, on, [written], 'it reads the endpoint only when it starts')),
  ];
}

/**
 * Adds the step that ends a change of the control plane endpoint. The step is left out while a worker is down, because that worker still has to switch to the
 * new endpoint. If the old endpoint has to go, {@link retireEndpoint} ends the change.
 */
export function endEndpointChange(view: View, after: StepKeys, add: AddStep): StepKeys {
  if (endpointChange(view) === null || view.desired.away.length > 0 || retiredPlaces(view).length > 0) return after;
  return [add(endpointChangeEnded, OPERATOR, after, 'the first control plane may leave from now on')];
}

/** Lists the steps that take away an old endpoint's SAN, virtual IP and port. They come last, because their checks may have to wait for a person. */
export function retireEndpoint(view: View, after: StepKeys, add: AddStep): void {
  const { away, rotation, keyRotation, nodes, controlPlanes, loadBalancer: balancer } = view.desired;
  const isRotating = (rotation ?? keyRotation) !== undefined && endpointChange(view) === null;
  if (liveCluster(view) === null || away.length > 0 || isRotating || retiredPlaces(view).length === 0) return;
  const [why, drop] = ['all clients use the new endpoint', { former: 'drop' } as const];
  const shrinks = balancerShrinks(view);
  const asking = shrinks && keptNames(view).length > 0 ? nodes : [];
  const resolved = asking.map(({ host }) => add(endpointResolved, host, after, 'the node would be NotReady'));
  let last = add(endpointLeft, OPERATOR, [...after, ...resolved], 'its clients would be cut off');
  for (const on of controlPlanes.keys()) last = add(apiServerCertificate, on, [last], why, drop);
  if (shrinks && balancer?.kind === 'kube-vip')
    for (const on of balancer.hosts) last = add(kubeVip, on, [last], why, { config: 'admin', ...drop });
  // The machine with the highest priority comes first: only the holder can change its adverts without being ignored.
  if (shrinks && balancer?.kind === 'haproxy-keepalived')
    for (const { host } of balancer.hosts)
      last = add(balancer.runs.as === 'service' ? loadBalancer : loadBalancerPods, host, [last], why, drop);
  add(endpointChangeEnded, OPERATOR, removeOldBalancer(view, last, why, add), why);
}

/** Lists the steps that remove the load balancer which a cluster has left for a local one, or its local one. Returns the keys of the last steps. */
function removeOldBalancer(view: View, after: StepKey, why: string, add: AddStep): StepKeys {
  if (view.desired.localBalancer === null)
    return [after, ...formerLocalBalancers(view).map((on) => add(balancerRemoved, on, [after], why, { of: 'local' }))];
  const hosts = balancerShrinks(view) ? carriersOf(view) : [];
  const left = hosts.map((on) => add(loadBalancerLeave, on, [after], why));
  return [after, ...hosts.map((on) => add(balancerRemoved, on, left, why, { of: 'virtual-ip' }))];
}

/**
 * Lists the steps that move kubelets and kube-proxy from localhost to the endpoint. `after` must include all that lets the endpoint survive the loss of a control
 * plane. Local load balancers then replace the proxies, one at a time. Workers join afterwards, because a new one has no proxy. Returns the keys of the last steps.
 */
export function leaveProxies(context: PlanContext, after: StepKeys): StepKeys {
  const { view, add, ready } = context;
  if (!mayLeaveProxies(view)) return [];
  const [nodes, params] = [joinedNodes(view), { from: 'localhost' } as const];
  const reached = usesOwnProxies(view)
    ? nodes.map((on) =>
        add(
          endpointReached,
          on,
          [...after, ...ownBalancer(context, on)],
          'a node that cannot reach it must keep its proxy',
          params,
        ),
      )
    : [];
  let last = reached;
  for (const on of nodes.filter((one) => kubeletUsesProxy(view, one) || ownProxyOn(view, one) !== undefined))
    last = [add(endpointUsed, on, [...after, ...last, ...ready(on)], 'keelson maintains no proxy on a node', params)];
  if (isLocalhost(liveCluster(view)?.kubeProxy?.server))
    last = [add(kubeProxyConfig, OPERATOR, last, 'a new worker has no proxy on localhost', params)];
  for (const on of nodes.filter((one) => awaitsProxyPort(view, one)))
    last = [
      add(ownProxyReplaced, on, [...after, ...last, ...ready(on)], 'the old proxy learns of no new control plane'),
    ];
  return last;
}

/** Adds the steps that stop the workers' proxies, when all nodes have been seen to work with an endpoint outside them. */
export function removeProxies({ view, add }: PlanContext, after: StepKeys): void {
  if (view.desired.localBalancer !== null || !mayLeaveProxies(view)) return;
  for (const { host } of view.desired.nodes)
    if (ownProxyOn(view, host) !== undefined) add(ownProxyRemoved, host, after, 'nothing uses it any more');
}

/** Returns the keys of the steps after which a node's local load balancer runs; none for another kind. */
function ownBalancer({ view, ready }: PlanContext, on: HostId): StepKeys {
  return view.desired.localBalancer === null ? [] : ready(on);
}

function joinedNodes(view: View): readonly HostId[] {
  return view.desired.nodes.map(({ host }) => host).filter((on) => !hasToJoinAgain(view, on));
}
