import { parseEndpoint } from '../../../config/fields/address.ts';
import { networkApiAddresses } from '../../../config/fields/cni-api-address.ts';
import { chartManifests } from '../../../desired/charts.ts';
import { controlPlaneEndpoint } from '../../../desired/kubeadm-cluster.ts';
import { bypassesProxy } from '../../../desired/proxy.ts';
import type { Leaving } from '../../../desired/types.ts';
import type { View } from '../../../facts/types.ts';
import { advise, run } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { joinWords } from '../../../model/text.ts';
import { liveNodeNamed } from '../../../state/cluster-view.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { isKnown } from '../../../state/last-applied.ts';
import { droppedName, endpointChange, isOnMachines, runningEndpoint } from '../../../state/network/endpoint-change.ts';
import { formerAddresses, retiredPlaces, unmanagedNodes } from '../../../state/network/former-endpoint.ts';
import { hasAddress, isSameAddress } from '../../../state/network/virtual-ip.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../state/situation.ts';
import type { PlanRefusal } from '../types.ts';

const refused = (message: string, action: string): Finding => ({ ...refusal('change.endpoint', message), action });

/**
 * Refuses to change the endpoint before the bootstrap has ended. While a cluster gets a new endpoint, also refuses conflicting work, such as an
 * upgrade, a rotation or the removal of a control plane.
 */
export const endpointChanges: PlanRefusal = (view) => {
  const { config, rotation, keyRotation, leaving } = view.desired;
  const [change, running, wanted] = [endpointChange(view), runningEndpoint(view), controlPlaneEndpoint(config)];
  if (change === null)
    return running === undefined || running === null || running === wanted
      ? [...otherFamily(view), ...networkUsesOldEndpoint(view)]
      : [
          refusal(
            'change.endpoint',
            `the endpoint of this cluster is ${running}; spec.controlPlane.endpoint says ${wanted}`,
          ),
        ];
  const going = leaving.filter((machine) => mayServe(view, machine));
  if (going.length > 0)
    return [
      refused(
        `nodes may still use the address of ${joinWords(going.map(({ host }) => host))}, because not all have moved to ${wanted}`,
        'Keep these machines in cluster.yaml until keelson apply has moved all nodes, and remove them afterwards.',
      ),
    ];
  // A restore may bring back an old endpoint at any time, also during a rotation or an upgrade.
  if (change === 'published' || isOnMachines(view))
    return [...endpointBehindProxy(view), ...networkUsesOldEndpoint(view)];
  const other = situationOf(view).goal === 'upgrade' ? 'an upgrade' : (rotation ?? keyRotation) && 'a rotation';
  if (other === undefined)
    return [takenAddress, otherFamily, lostName, endpointBehindProxy, networkUsesOldEndpoint, nodesStay].flatMap(
      (refuse) => refuse(view),
    );
  const action = `Finish it with the old spec.controlPlane${running ? `, whose endpoint is ${running}` : ''}, and set the endpoint afterwards.`;
  return [refused(`a cluster cannot get an endpoint during ${other}`, action)];
};

/** Whether nodes may reach the API through a leaving machine. The vault also records control planes that were about to join, and never did. */
function mayServe(view: View, { host, role }: Leaving): boolean {
  if (isUnreachable(view, host)) return false;
  if (role === 'control-plane') return isKnown(view, host) || liveNodeNamed(view, host) !== undefined;
  return role === 'load-balancer';
}

/**
 * Refuses a CA or key rotation while nodes are moving to a new control plane endpoint. Each pass of a rotation runs the steps of `apply`, and so would repeat
 * the steps of that move.
 */
export const rotationInEndpointChange: PlanRefusal = (view) =>
  endpointChange(view) === null
    ? []
    : [
        {
          ...refusal('change.endpoint', 'not all nodes have moved to the new endpoint yet'),
          ...advise`${run('apply')} first, while all machines are up.`,
        },
      ];

/** Refuses a virtual IP of the other IP family, because the load balancer cannot serve both at once. */
function otherFamily(view: View): readonly Finding[] {
  const wanted = view.desired.loadBalancer?.virtualIp;
  if (wanted === undefined) return [];
  const old = formerAddresses(view).find((ip) => ip.includes(':') !== wanted.includes(':'));
  if (old === undefined) return [];
  return [refused(`the virtual IP cannot change from ${old} to ${wanted}`, 'Choose an address of the same IP family.')];
}

/** Refuses to give up a name or address that cluster.yaml's own pod network would keep using. */
export function networkUsesOldEndpoint(view: View, places = retiredPlaces(view)): readonly Finding[] {
  const { files, releases, config, endpoint, loadBalancer } = view.desired;
  const retired = places.map((place) => parseEndpoint(place)?.host);
  if (retired.length === 0) return [];
  return networkApiAddresses([...files.manifests, ...chartManifests(releases)])
    .filter(({ host }) => retired.includes(host) && ![endpoint?.host, loadBalancer?.virtualIp].includes(host))
    .map(({ host, setting, change }) =>
      refused(`${setting} is the old endpoint ${host}`, change(controlPlaneEndpoint(config))),
    );
}

/** Refuses to give up the old name or address in one go, if that would cut off Nodes that keelson cannot move. */
function nodesStay(view: View): readonly Finding[] {
  const { endpoint, loadBalancer, config } = view.desired;
  const kept = [endpoint?.host, loadBalancer?.virtualIp, ...(config.spec.controlPlane?.apiServer.certSANs ?? [])];
  const old = retiredPlaces(view)
    .map((place) => parseEndpoint(place)?.host)
    .find((host) => !kept.includes(host));
  const nodes = unmanagedNodes(view).filter((name) => liveNodeNamed(view, name)?.ready === true);
  if (old === undefined || nodes.length === 0) return [];
  const action = `Add ${old} to spec.controlPlane.apiServer.certSANs, and run keelson apply. Remove it again when the kubelet.conf of these Nodes has the new endpoint.`;
  return [
    refused(`${joinWords(nodes, 5)}, which cluster.yaml does not list, would lose the old endpoint ${old}`, action),
  ];
}

function lostName(view: View): readonly Finding[] {
  const name = droppedName(view);
  if (name === undefined) return [];
  const message = `the API servers’ certificates would lose the old endpoint ${name}, which clients still use`;
  return [refused(message, `Add ${name} to spec.controlPlane.apiServer.certSANs.`)];
}

/** Refuses a virtual IP at which a machine outside the cluster answers. keepalived or kube-vip would take the address from it. */
export function takenAddress({ desired: { loadBalancer, endpoint }, facts }: View): readonly Finding[] {
  if (loadBalancer === null || !isSameAddress(loadBalancer.virtualIp, endpoint?.host ?? '')) return [];
  const all = [...facts.hosts.values()];
  const isHeld = all.some(
    ({ balancer }) => balancer.is === 'known' && hasAddress(balancer.value, loadBalancer.virtualIp),
  );
  const answers = all.some(
    (host) => host.endpoint.is === 'known' && ['refused', 'silent'].includes(host.endpoint.value?.is ?? ''),
  );
  if (isHeld || !answers) return [];
  const message = `${loadBalancer.virtualIp} is in use already: a machine outside this cluster answers there`;
  return [refusal('load-balancer.address-taken', message)];
}

/** Refuses an endpoint that a kubelet or kube-proxy would call through its HTTP proxy. keelson maintains NO_PROXY only with `spec.proxy`. */
export function endpointBehindProxy(
  { desired: { config, endpoint, nodes }, facts }: View,
  withKubeProxy = true,
): readonly Finding[] {
  const host = endpoint?.host ?? '';
  const lacking = nodes.flatMap(({ host: on }) => {
    return [...(factIfKnown(facts, on, 'node')?.noProxy ?? [])]
      .filter(
        ([name]) => (name === 'kube-proxy' && withKubeProxy) || (name === 'kubelet' && config.spec.proxy === undefined),
      )
      .flatMap(([name, noProxy]) => (bypassesProxy(host, noProxy) ? [] : `${name} on ${on}`));
  });
  if (lacking.length === 0) return [];
  const message = `requests to ${host} would go to an HTTP proxy, because NO_PROXY lacks it: ${joinWords(lacking, 3)}`;
  return [refused(message, 'Add the endpoint to NO_PROXY in kubelet.service and in DaemonSet kube-system/kube-proxy.')];
}
