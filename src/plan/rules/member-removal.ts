import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { corruptMembers } from '../../state/etcd/corrupt-members.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { holdsData, voters as votersOf } from '../../state/etcd/new-member.ts';
import { isUnreachable, leavingMachine, listedAs } from '../../state/nodes/leaving-machine.ts';
import { etcdCorrupt } from '../../steps/etcd/etcd-corrupt.ts';
import { etcdMemberReplace } from '../../steps/etcd/etcd-member-join.ts';
import { etcdMemberRemove } from '../../steps/etcd/etcd-member-remove.ts';
import { resetHost } from '../../steps/machine/reset-host.ts';
import { inventory } from '../../steps/vault/inventory.ts';
import type { PlannedStep, SafetyRule } from '../types.ts';

/** Returns why a machine may not be removed from etcd, or why its files may not be removed. The facts are read right before the step. */
export const memberRemoval: SafetyRule = (step, view) => {
  if (!isBootstrapped(view.desired.cluster.phase)) return [];
  const host = leavingHostOf(step);
  if (step.kind === etcdMemberReplace.kind) return removalProblems(view, step.on);
  if (step.kind === etcdCorrupt.kind)
    return (corruptMembers(view) ?? []).flatMap((corrupt) => removalProblems(view, corrupt));
  if (step.kind === etcdMemberRemove.kind && host !== null) return removalProblems(view, host);
  if (step.kind === resetHost.kind && paramOf(step, 'scope') === 'leaving') return stillInCluster(view, step.on);
  return [];
};

/**
 * Returns the step's param `host`, which names the machine that the step removes from the cluster. Only steps that do this from another machine or through the
 * API have that param. Returns null for any other step.
 */
export function leavingHostOf(step: PlannedStep): HostId | null {
  const host = paramOf(step, 'host');
  return typeof host === 'string' ? (host as HostId) : null;
}

/** Returns the machines that this step removes from the inventory. */
export function forgottenIn(step: PlannedStep): readonly string[] {
  const names = step.kind === inventory.kind ? paramOf(step, 'forget') : undefined;
  return typeof names === 'string' ? names.split(',') : [];
}

function paramOf({ params }: PlannedStep, name: string): unknown {
  return typeof params === 'object' && params !== null ? Reflect.get(params, name) : undefined;
}

/**
 * Returns why a member may not be removed. The healthy voters that stay must have a quorum. If the member itself is healthy, all voters that stay must be
 * healthy.
 */
export function removalProblems(view: View, host: HostId): readonly Finding[] {
  const voters = votersOf(view);
  const rest = voters.filter((member) => member.host !== host);
  // Removing an etcd member that is not a voter does not change the quorum.
  if (rest.length === voters.length) return [];
  const need = quorumOf(rest.length);
  const healthy = rest.filter((member) => memberHealth(view, member.host) === null).length;
  if (healthy >= need) return unhealthyVoters(view, host);
  const message = `without ${host} etcd has ${healthy} of ${rest.length} voters healthy; the quorum is ${need}`;
  return [{ ...refusal('safety.quorum', message, host), ...listAgain(view) }];
}

/**
 * Returns advice for the case that the quorum needs stopped members that cluster.yaml no longer lists. They must be put back, because `apply` starts only
 * listed members.
 */
export function listAgain(view: View): { action?: string } {
  const stopped = view.desired.leaving.filter(
    ({ host, member, replaced }) =>
      member !== null && !replaced && holdsData(view, host) && memberHealth(view, host) !== null,
  );
  if (stopped.length === 0) return {};
  const names = stopped.map(({ host }) => host).join(', ');
  return {
    action: `Put ${names} back into cluster.yaml, and run keelson apply, which starts etcd there. Afterwards keelson apply can remove machines.`,
  };
}

/**
 * Refuses to remove the healthy member on `host` while other voters are unhealthy, with one finding for each of them. Dead voters that also leave are ignored,
 * and so are voters that the plan repairs first (`repaired`). If the member itself is unhealthy, its removal does no harm, and only the quorum rule applies.
 */
export function unhealthyVoters(
  view: View,
  host: HostId,
  repaired: (on: HostId) => boolean = () => false,
): readonly Finding[] {
  if (memberHealth(view, host) !== null) return [];
  const dead = new Set(view.desired.leaving.map((machine) => machine.host).filter((on) => isUnreachable(view, on)));
  return votersOf(view).flatMap((member): Finding[] => {
    const why = memberHealth(view, member.host);
    if (member.host === host || why === null || dead.has(member.host) || repaired(member.host)) return [];
    const message = `${host} is not removed from etcd while ${member.name} is not healthy: ${why}`;
    return [refusal('safety.others-unhealthy', message, host)];
  });
}

function isLastReady({ facts }: View, host: HostId): boolean {
  const servers = facts.kube.is === 'known' ? [...facts.kube.value.servers] : [];
  const ready = servers.filter(([, server]) => server.is === 'ok' && server.ready);
  return ready.length === 1 && ready[0]?.[0] === host;
}

/**
 * Returns why the files on a machine may not be removed yet: since the previous steps, somebody may have uncordoned its node, or made the machine a member
 * again.
 */
function stillInCluster(view: View, host: HostId): Finding[] {
  const machine = leavingMachine(view, host);
  if (machine.role === 'load-balancer') return [];
  if (listedAs(view, machine) !== null)
    return [refusal('leave.still-member', `etcd still counts ${host} as a member`, host)];
  if (machine.role === 'etcd') return [];
  if (machine.role === 'control-plane' && isLastReady(view, host)) {
    const message = `${host} is the last control plane whose API server is ready: without it nobody reaches the cluster any more`;
    return [refusal('leave.last-control-plane', message, host)];
  }
  const cluster = liveCluster(view);
  if (cluster === null) {
    const message = `cannot tell whether pods may still be placed on ${host}: no API server of the cluster is ready`;
    return [refusal('safety.unknown-fact', message, host)];
  }
  if (cluster.nodes.get(host)?.unschedulable !== false) return [];
  return [refusal('leave.still-node', `pods may still be placed on ${host}: its node is not cordoned`, host)];
}
