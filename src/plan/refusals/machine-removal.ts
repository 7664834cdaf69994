import { parseEndpoint } from '../../config/fields/address.ts';
import { networkApiAddresses } from '../../config/fields/cni-api-address.ts';
import { chartManifests } from '../../desired/charts.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import type { Leaving } from '../../desired/types.ts';
import { isSilence } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { advise, runAgain, switchOff } from '../../model/advice.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { isNodeOf, liveCluster } from '../../state/cluster-view.ts';
import { cannotVote, formerPeerUrl } from '../../state/etcd/moved-member.ts';
import { factIfKnown } from '../../state/fact.ts';
import { hasRepairableCertificates } from '../../state/keys/certificates.ts';
import { isKnown } from '../../state/last-applied.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { whyUnusable } from '../../state/nodes/unusable-machine.ts';
import { unhealthyVoters } from '../rules/member-removal.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses to remove machines that cluster.yaml no longer lists, while their removal is unsafe or impossible. */
export const machineRemoval: PlanRefusal = (view) => {
  const { desired } = view;
  if (!isBootstrapped(desired.cluster.phase)) return [];
  if (!desired.nodes.some(({ role }) => role === 'control-plane')) {
    const [last] = desired.leaving.filter(({ role }) => role === 'control-plane');
    if (last !== undefined) return [lastControlPlane(last)];
  }
  const holders = lastHolders(view);
  if (holders.length > 0) return holders;
  return desired.leaving.flatMap((machine) => {
    // First checks whether another machine now has the leaving machine's address. In that case keelson has not contacted the leaving machine, so the checks
    // below must not conclude that it is dead.
    const other = addressReused(view, machine);
    if (other.length > 0) return other;
    const ill = machine.member === null ? [] : unhealthyVoters(view, machine.host, (on) => repairedFirst(view, on));
    return [
      ...ownsEndpoint(view, machine),
      ...servesPodNetwork(view, machine),
      ...loginFails(view, machine),
      ...stillRunning(view, machine),
      ...ill,
    ];
  });
};

/**
 * Whether the plan repairs or removes the unhealthy member on `on` before a healthy member leaves. The plan removes the member if it is leaving too. The plan
 * repairs the member if it does not run, if it has another address now, or if other members refuse its certificate.
 */
function repairedFirst(view: View, on: HostId): boolean {
  const isDown = cannotVote(view, on) || formerPeerUrl(view, on) !== null;
  return isDown || view.desired.leaving.some(({ host }) => host === on) || hasRepairableCertificates(view, on);
}

function lastControlPlane({ host }: Leaving): Finding {
  const message = `${host} is the last control plane: without it there is no cluster`;
  return refusal('leave.last-control-plane', message, host);
}

/** Refuses to remove the machine whose own address is the control plane endpoint. A dead machine may be removed, because the endpoint is already lost. */
function ownsEndpoint(view: View, { host, address, replaced }: Leaving): Finding[] {
  const endpoint = controlPlaneEndpoint(view.desired.config);
  if (replaced || isUnreachable(view, host) || parseEndpoint(endpoint)?.host !== address) return [];
  const message = `the endpoint ${endpoint} is ${host}’s own address: without it nobody would reach the API any more`;
  const action = `Keep ${host} in cluster.yaml until you have applied a DNS name or a load balancer as spec.controlPlane.endpoint.`;
  return [{ ...refusal('endpoint.one-machine', message, host), action }];
}

/** Refuses to remove the control plane through which the pod network's agents reach the API. */
function servesPodNetwork(view: View, { host, address, replaced }: Leaving): Finding[] {
  const { files, releases, config } = view.desired;
  if (replaced || isUnreachable(view, host)) return [];
  return networkApiAddresses([...files.manifests, ...chartManifests(releases)])
    .filter((one) => one.host === address)
    .map(({ setting, change }) => {
      const message = `${setting} is ${host}’s own address: without it no agent would reach the API any more`;
      return { ...refusal('endpoint.one-machine', message, host), action: change(controlPlaneEndpoint(config)) };
    });
}

/**
 * Refuses a plan that removes every machine that can hold the virtual IP. A new control plane can hold the address only after the load balancer is installed on
 * it. Until then, an existing machine has to hold the address.
 */
function lastHolders(view: View): Finding[] {
  const { loadBalancer, leaving } = view.desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived') return [];
  if (loadBalancer.hosts.some(({ host, controlPlane }) => !controlPlane || isKnown(view, host))) return [];
  const holders = leaving.filter(
    ({ host, role, replaced }) => role === 'control-plane' && !replaced && !isUnreachable(view, host),
  );
  if (holders.length === 0) return [];
  const names = holders.map(({ host }) => host).join(', ');
  const message = `all machines that can hold the virtual IP would leave: ${names} would release it before the new machines are installed`;
  return [refusal('leave.last-holder', message, OPERATOR)];
}

function addressReused({ desired }: View, { host, address, replaced }: Leaving): Finding[] {
  if (replaced) return [];
  const other = [...desired.machines, ...desired.away].find((machine) => machine.address === address);
  if (other === undefined) return [];
  return [refusal('leave.renamed', `${other.id} has the address ${address}, which is that of ${host}`, host)];
}

/** Refuses to remove a machine that answers, but that keelson cannot clean up. It may still run the cluster's software. */
function loginFails(view: View, { host }: Leaving): Finding[] {
  const fact = view.facts.hosts.get(host)?.machine;
  if (fact === undefined || isUnreachable(view, host)) return [];
  const why = whyUnusable(view, host);
  if (why === null) return fact.is === 'known' ? [] : [refusal(fact.code ?? 'safety.unknown-fact', fact.because, host)];
  // `hosts trust --replace` takes only machines that cluster.yaml lists.
  const first = why.code === 'host.key-changed' ? `The machine at its address may no longer be ${host}.` : why;
  return [
    { ...why, ...advise`${first} To remove it without a clean-up, ${switchOff(host)}, and ${runAgain} in a minute.` },
  ];
}

/** Refuses to remove a machine that keelson cannot reach but the cluster still can. Such a machine is not dead, and would keep running with its data and keys. */
export function stillRunning(view: View, machine: Leaving): Finding[] {
  const { host, role, replaced } = machine;
  if (!isUnreachable(view, host)) return [];
  if (role === 'load-balancer') return seenByBalancers(view, machine);
  const { etcd } = view.facts;
  const votes = !replaced && etcd.is === 'known' && etcd.value.endpoints.get(host)?.status.is === 'ok';
  const node = liveCluster(view)?.nodes.get(host);
  const ready = node?.ready === true && isNodeOf(machine, node);
  if (!votes && !ready) return [];
  if (replaced) {
    const message = `the machine that was ${host} may still run: its node is Ready`;
    const advice = advise`Switch the old machine off permanently. If you have just done this, ${runAgain} in a minute: the cluster has noticed by then.`;
    return [{ ...refusal('leave.not-dead', message, host), ...advice }];
  }
  const sign = votes ? 'its member of etcd answers' : 'its node is Ready';
  const why = whyUnusable(view, host);
  if (why?.code !== 'host.read-only')
    return [refusal('leave.not-dead', `keelson cannot log in to ${host}, but ${sign}`, host)];
  const advice = advise`${why} To remove it without a clean-up, ${switchOff(host)} permanently, and ${runAgain} in a minute.`;
  return [
    { ...refusal('leave.not-dead', `${why.message}, so keelson cannot clean it up, but ${sign}`, host), ...advice },
  ];
}

/**
 * Refuses to remove a dedicated load balancer machine that the other load balancer machines can still reach. They are asked because neither etcd nor Kubernetes
 * knows about such a machine.
 */
function seenByBalancers({ desired: { loadBalancer }, facts }: View, { host, address }: Leaving): Finding[] {
  const stay = loadBalancer?.kind === 'haproxy-keepalived' ? loadBalancer.hosts : [];
  const found = stay.flatMap(({ host: by }): Finding[] => {
    const fact = factIfKnown(facts, by, 'formerPeers');
    if (fact === undefined) {
      const message = `cannot tell whether ${host} still runs: ${by} could not check this`;
      return [refusal('safety.unknown-fact', message, by)];
    }
    const seen = fact.get(host);
    if (seen === undefined || isSilence(seen)) return [];
    const message = `keelson cannot log in to ${host}, but ${by} reaches it at ${address}: both would hold the virtual IP`;
    return [refusal('leave.not-dead', message, host)];
  });
  return found.slice(0, 1);
}
