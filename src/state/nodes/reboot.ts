import { HAPROXY, KEEPALIVED } from '../../desired/units.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { MachineFacts, View } from '../../facts/types.ts';
import { type Finding, finding, type Severity } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords, moment, sanitizedLine } from '../../model/text.ts';
import type { RebootRequest } from '../../ports/vault.ts';
import { liveCluster } from '../cluster-view.ts';
import { componentProblem } from '../control-plane/component-health.ts';
import { memberHealth } from '../etcd/member-health.ts';
import { factIfKnown } from '../fact.ts';

const DAY_MS = 86_400_000;

/** Returns the reboot request that has started but not finished; null when there is none. */
export function rebootInProgress(view: View): RebootRequest | null {
  return appliedInventory(view)?.reboot ?? null;
}

/** Returns when the reboot was requested, as text for a message: ` from <date> (3 days ago)`. Empty when the request has no date. */
export function requestAge({ facts }: View, { since }: RebootRequest): string {
  if (since === undefined) return '';
  const days = facts.vault.is === 'known' ? Math.floor((Date.parse(facts.vault.at) - Date.parse(since)) / DAY_MS) : 0;
  return ` from ${moment(since)}${days > 1 ? ` (${days} days ago)` : ''}`;
}

/** Finds the machines that cannot tell whether they need a reboot. Machines with the same reason share one finding. */
export function unknownReboots(view: View, severity: Severity): readonly Finding[] {
  const byReason = Map.groupBy(view.desired.machines, ({ id }) => machineFacts(view, id)?.rebootUnknown);
  return [...byReason].flatMap(([why, machines]) => {
    if (why === undefined) return [];
    const message = `cannot tell whether a reboot is needed on ${joinWords(machines.map(({ id }) => id))}: ${sanitizedLine(why)}`;
    return [finding('status.reboot-unknown', severity, message)];
  });
}

/** Whether the machine is part of an unfinished reboot request, which may explain why it is unreachable. */
export function isInReboot(view: View, host: HostId): boolean {
  return rebootInProgress(view)?.boots[host] !== undefined;
}

/**
 * Whether the machine is part of an unfinished reboot request and has already rebooted. Its boot id then differs from the one that the request has recorded.
 */
export function hasRebooted(view: View, host: HostId): boolean {
  return isInReboot(view, host) && rebootInProgress(view)?.boots[host] !== machineFacts(view, host)?.bootId;
}

export function machineFacts({ facts }: View, host: HostId): MachineFacts | null {
  return factIfKnown(facts, host, 'machine') ?? null;
}

/** Returns the machines of the load balancer that run haproxy and keepalived as services. */
export function balancerServices({ desired: { loadBalancer } }: View): readonly HostId[] {
  return loadBalancer?.kind === 'haproxy-keepalived' && loadBalancer.runs.as === 'service'
    ? loadBalancer.hosts.map(({ host }) => host)
    : [];
}

/** Returns a message that names the load balancer service that is not running on the machine; null when both haproxy and keepalived run. */
export function balancerProblem({ facts }: View, host: HostId): string | null {
  const units = factIfKnown(facts, host, 'units');
  const down = [HAPROXY, KEEPALIVED].find((name) => units?.get(name)?.active !== 'active');
  return down === undefined ? null : `${down} does not run`;
}

/** Returns why a rebooted machine is not fully working yet; null when it is. */
export function notBack(view: View, host: HostId): string | null {
  const { members, nodes } = view.desired;
  const ill = members.some((member) => member.host === host) ? memberHealth(view, host) : null;
  if (ill !== null) return `its member of etcd is not healthy: ${ill}`;
  const balancer = balancerServices(view).includes(host) ? balancerProblem(view, host) : null;
  if (balancer !== null) return balancer;
  const node = nodes.find((one) => one.host === host);
  if (node === undefined) return null;
  const server = node.role === 'control-plane' ? componentProblem(view, host, 'kube-apiserver') : null;
  if (server !== null) return `its API server is not ready: ${server}`;
  const cluster = liveCluster(view);
  if (cluster === null) return 'no API server reports the state of its node';
  const found = cluster.nodes.get(node.name);
  if (found === undefined) return `there is no Node ${node.name}`;
  // The API server shows the state from before the reboot until the kubelet reports again.
  if (found.bootId !== undefined && found.bootId !== machineFacts(view, host)?.bootId)
    return 'its kubelet has not reported since the reboot';
  return found.ready ? null : `its node is not Ready: ${found.why}`;
}
