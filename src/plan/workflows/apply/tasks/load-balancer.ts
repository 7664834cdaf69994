import { endpointWatchers, type HaproxyKeepalived } from '../../../../desired/load-balancer.ts';
import { hasKubelet } from '../../../../desired/needed-programs.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { isInUse } from '../../../../state/cluster-complete.ts';
import { replacements } from '../../../../state/control-plane/lost-control-plane.ts';
import { restoredOn } from '../../../../state/etcd/restored-on.ts';
import { appliedLast, isKnown } from '../../../../state/last-applied.ts';
import { endpointChange } from '../../../../state/network/endpoint-change.ts';
import { isRelocating, moveOf } from '../../../../state/network/relocation.ts';
import { isUnreachable } from '../../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../../state/situation.ts';
import { joinedControlPlanes } from '../../../../state/software/upgrade.ts';
import { controlPlaneEndpoint } from '../../../../steps/kubernetes/control-plane/control-plane-endpoint.ts';
import { kubeVip } from '../../../../steps/load-balancer/kube-vip.ts';
import { loadBalancer } from '../../../../steps/load-balancer/load-balancer.ts';
import { loadBalancerLeave, runsBalancer } from '../../../../steps/load-balancer/load-balancer-leave.ts';
import { loadBalancerPods } from '../../../../steps/load-balancer/load-balancer-pods.ts';
import { packages } from '../../../../steps/machine/packages.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import type { PlanContext } from '../phases/prepare-hosts.ts';
import { dropLeavingServers, reconcileLocalBalancers } from './local-balancer.ts';
import { balancerPackages, reachableLeavers } from './machines.ts';

/**
 * Adds to the plan the load balancer's steps that can run before the first API server exists. Returns the steps that `kubeadm init` must wait for, as step
 * keys.
 * `begin(on)` gives the steps that must finish before anything else runs on the machine `on`.
 */
export function installBalancer(
  view: View,
  first: HostId,
  begin: (on: HostId) => StepKeys,
  keys: StepKey,
  add: AddStep,
): StepKeys {
  const { loadBalancer, endpoint } = view.desired;
  // A local load balancer is part of each node's preparation.
  if (endpoint === null || endpoint.by === 'local') return [];
  if (loadBalancer?.kind === 'kube-vip') {
    // The endpoint is not tested yet. kube-vip takes the virtual IP only when it holds its Lease, and that needs a running API server.
    const why = 'kube-vip provides the virtual IP from the start';
    return [add(kubeVip, first, begin(first), why, { config: 'super-admin' })];
  }
  const placed = configureBalancers(view, begin, add);
  // The endpoint is not tested yet, because the load balancer's static pods run only after `kubeadm init` has started the kubelet.
  if (loadBalancer?.runs.as === 'static-pod') return placed;
  // After a restore the API servers start first, and the next plan tests the endpoint before any join.
  if (restoredOn(view) !== undefined && situationOf(view).api === 'silent') return placed;
  const why = 'an endpoint that does not answer would hang every join';
  return endpointWatchers(view.desired).map((on) =>
    add(controlPlaneEndpoint, on, [...placed, keys], why, { state: 'open' }),
  );
}

/** Lists the steps for haproxy and keepalived on their machines. `begin` has the same meaning as in {@link installBalancer}. */
function configureBalancers(
  view: View,
  begin: (on: HostId) => StepKeys,
  add: AddStep,
  why = 'it forwards requests to the API servers that are up',
): StepKeys {
  const { loadBalancer: balancer } = view.desired;
  if (balancer?.kind !== 'haproxy-keepalived') return [];
  const placed: StepKey[] = [];
  for (const host of runningFirst(view, balancer)) {
    // A new load balancer is set up on all machines at once. Later changes are made on one machine after the other, so that a wrong setting stops only one of
    // them.
    const before = isInUse(view) ? placed.slice(-1) : [];
    const needs = [...begin(host), ...before];
    const forgets = placed.length === 0 && leavingBalancers(view).length === 0;
    placed.push(
      balancer.runs.as === 'static-pod'
        ? add(loadBalancerPods, host, needs, why)
        : add(loadBalancer, host, needs, why, forgets ? deadBalancers(view) : {}),
    );
  }
  return placed;
}

/**
 * Lists the steps that update the settings of haproxy and keepalived. On a new machine they wait for the step from `claimOf`, which marks the machine as part
 * of this cluster. The modes that call this install no other packages on control planes, so the load balancer's own are installed here.
 */
export function reconcileBalancer(
  view: View,
  after: StepKeys,
  claimOf: (on: HostId) => StepKey,
  add: AddStep,
): StepKeys {
  const { desired } = view;
  if (desired.localBalancer !== null) return reconcileLocalBalancers(view, after, add);
  const installed = balancerPackages(view, add);
  const begin = (on: HostId): StepKeys => {
    const claimed = isKnown(view, on) ? after : [...after, claimOf(on)];
    if (desired.software.source !== 'packages' || !hasKubelet(desired, on)) return installed(on, claimed);
    // In an upgrade, a machine that replaces a lost one has got all its packages by then.
    if (!isRelocating(view) && replacements(view).includes(on)) return claimed;
    return [add(packages, on, claimed, 'spec.software.source is packages', { for: 'load-balancer' })];
  };
  return configureBalancers(view, begin, add, 'requests must move to other API servers before one stops');
}

/**
 * Returns the load balancer's machines: running ones first, new ones last. The running machines must list a new or moved machine as a peer before it starts. Otherwise
 * the new machine would take the virtual IP while another machine still holds it.
 */
function runningFirst(view: View, { hosts }: HaproxyKeepalived): readonly HostId[] {
  const rank = (host: HostId): number =>
    runsBalancer(view, host) && moveOf(view, host) === undefined ? 0 : isKnown(view, host) ? 1 : 2;
  return hosts.map(({ host }) => host).toSorted((a, b) => rank(a) - rank(b));
}

/** Returns the dedicated load balancer machines that are being removed, but still run haproxy and keepalived. */
function leavingBalancers(view: View): readonly HostId[] {
  const going = reachableLeavers(view).filter(({ role, host }) => role === 'load-balancer' && runsBalancer(view, host));
  return going.map(({ host }) => host);
}

/**
 * Returns the step parameter `dead`: the unreachable load balancer machines that the remaining machines drop from their configuration. A step with this
 * parameter waits in case they come back, so callers pass it only to the first load balancer step.
 */
function deadBalancers(view: View): { dead?: string } {
  const dead = view.desired.leaving.filter(
    ({ host, role, replaced }) => role === 'load-balancer' && !replaced && isUnreachable(view, host),
  );
  return dead.length === 0 ? {} : { dead: dead.map(({ host }) => host).join(',') };
}

/**
 * Whether a machine that was removed from cluster.yaml may still run keepalived. If so, the other machines must keep it as a keepalived peer, even if this plan
 * cannot remove it from the cluster.
 * An unreachable machine is ignored, with one exception: while no API server answers, an unreachable control plane may still be booting after a power cut.
 */
export function hasLeavingPeer(view: View): boolean {
  const awaitsApi = situationOf(view).api === 'silent' && joinedControlPlanes(view).length > 0;
  return view.desired.leaving.some(({ host, role }) =>
    isUnreachable(view, host) ? awaitsApi && role === 'control-plane' : mayBalance(role),
  );
}

function mayBalance(role: string): boolean {
  return role === 'control-plane' || role === 'load-balancer';
}

/** Whether a machine that leaves in this plan is, or may be, part of the load balancer. */
export function balancerLosesMachine(view: View): boolean {
  return reachableLeavers(view).some(({ role }) => mayBalance(role));
}

/**
 * Lists the steps that take leaving machines out of the load balancer. First the leaving machines give up the virtual IP. Then the remaining machines get their
 * new lists of peers and backends.
 */
export function removeFromBalancer({ view, begin, add }: PlanContext, after: StepKeys): StepKeys {
  if (view.desired.localBalancer !== null) return dropLeavingServers(view, after, add);
  const out = releaseVirtualIp(view, begin, after, add);
  const why = 'removed machines are no longer peers';
  const told = configureBalancers(view, (on) => [...begin(on), ...out], add, why);
  // `told` is empty for kube-vip, which has no list of peers to update.
  return told.length === 0 ? out : told;
}

/** Moves the virtual IP away from leaving machines before the remaining machines remove them from the list of peers. */
function releaseVirtualIp(view: View, begin: (on: HostId) => StepKeys, after: StepKeys, add: AddStep): StepKeys {
  const { loadBalancer } = view.desired;
  if (loadBalancer === null) return [];
  const leave = (hosts: readonly HostId[], before: StepKeys): StepKeys =>
    hosts.map((host) => add(loadBalancerLeave, host, before, 'the others take over while it still runs'));
  const serving = leavingBalancers(view);
  const others = reachableLeavers(view).filter(({ role, host }) => role !== 'worker' && !serving.includes(host));
  const left = leave(
    others.map(({ host }) => host),
    after,
  );
  if (loadBalancer.kind === 'kube-vip' || serving.length === 0) return left;
  return leave(serving, startRemainingBalancers(view, loadBalancer, serving, begin, [...after, ...left], add));
}

/**
 * Lists the steps that must run before working, dedicated load balancer machines (`leaving`) are removed. The steps repair the remaining machines and add the
 * new ones, so that the number of working load balancers never drops. Meanwhile the leaving machines stay in the list of peers.
 */
function startRemainingBalancers(
  view: View,
  balancer: HaproxyKeepalived,
  leaving: readonly HostId[],
  begin: (on: HostId) => StepKeys,
  after: StepKeys,
  add: AddStep,
): StepKeys {
  const hosts = runningFirst(view, balancer);
  const added = hosts.filter((host) => !isKnown(view, host));
  // Lists the existing load balancer machines in the order of the last apply, because the order determines their VRRP priorities. This way their configuration
  // changes only if a machine is added.
  const there = (appliedLast(view) ?? []).filter((host) => leaving.includes(host) || hosts.includes(host));
  // `among` includes `leaving` explicitly, because `there` has only machines that a finished apply has recorded. A leaving machine may have been set up by an
  // interrupted run.
  const among = [...new Set([...there, ...added, ...leaving])].join(',');
  let last = after;
  let dead = deadBalancers(view);
  for (const host of added.length === 0 ? hosts : [...there, ...added]) {
    const before = leaving.includes(host) ? last : [...begin(host), ...last];
    last = [
      add(loadBalancer, host, before, 'the number of running load balancers must never drop', { among, ...dead }),
    ];
    dead = {};
  }
  return last;
}

/**
 * Lists the load balancer's steps that can run once the first API server is up. Returns the keys of the steps that must finish before other nodes join the
 * cluster.
 */
export function verifyEndpoint(view: View, first: HostId, after: StepKeys, add: AddStep): StepKeys {
  if (view.desired.endpoint === null) return after;
  const moved = updateKubeVip(view, [first], after, add);
  // Only the control planes in `endpointWatchers` test the endpoint. If `first` is not one of them, no test is added here, because they may not have joined the
  // cluster yet. `verifyEndpointFromOthers` adds their tests after the joins.
  if (!endpointWatchers(view.desired).includes(first)) return [...after, ...moved];
  const why = 'the others join through it';
  return [add(controlPlaneEndpoint, first, [...after, ...moved], why, { state: 'answers' })];
}

/** Lists the steps in which the other control planes test their own connection to the endpoint. This is needed with a user-provided load balancer. */
export function verifyEndpointFromOthers(view: View, first: HostId, after: StepKeys, add: AddStep): StepKeys {
  const others = endpointWatchers(view.desired).filter((on) => on !== first);
  const why = 'each machine has its own network path to the endpoint';
  return others.map((on) => add(controlPlaneEndpoint, on, after, why, { state: 'answers' }));
}

export function updateKubeVip(
  { desired: { loadBalancer } }: View,
  hosts: readonly HostId[],
  after: StepKeys,
  add: AddStep,
): StepKeys {
  if (loadBalancer?.kind !== 'kube-vip') return [];
  const why = 'the virtual IP can then survive the loss of a machine';
  return hosts.map((on) => add(kubeVip, on, after, why, { config: 'admin' }));
}

/** Returns the control planes whose kube-vip must know a new endpoint before it is tested. Any of them may hold the Lease. */
export function earlyKubeVipHosts(view: View): readonly HostId[] {
  if (view.desired.loadBalancer?.kind !== 'kube-vip' || endpointChange(view) === null) return [];
  return joinedControlPlanes(view).map(({ host }) => host);
}
