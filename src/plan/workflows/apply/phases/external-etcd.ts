import type { Member } from '../../../../desired/types.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { quorumOf } from '../../../../model/quorum.ts';
import { isBootstrapped } from '../../../../ports/vault.ts';
import { countsInVain, lossOf, lostMembers } from '../../../../state/etcd/lost-member.ts';
import { memberHealth } from '../../../../state/etcd/member-health.ts';
import { currentLists } from '../../../../state/etcd/member-lists.ts';
import { cannotVote, formerPeerUrl } from '../../../../state/etcd/moved-member.ts';
import { isToJoin } from '../../../../state/etcd/new-member.ts';
import { possibleVoters } from '../../../../state/etcd/possible-voters.ts';
import { careOrder } from '../../../../state/etcd/quorum.ts';
import { isUnreachable } from '../../../../state/nodes/leaving-machine.ts';
import { bootstrapBegins } from '../../../../steps/etcd/cluster-identity.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { etcdBootstrapped, etcdHandover } from '../../../../steps/etcd/etcd-cluster.ts';
import { etcdMemberFound, etcdMemberRun } from '../../../../steps/etcd/etcd-member.ts';
import { etcdMemberAddress } from '../../../../steps/etcd/etcd-member-address.ts';
import { etcdMemberJoin, etcdMemberReplace } from '../../../../steps/etcd/etcd-member-join.ts';
import { kubeletService } from '../../../../steps/etcd/kubelet-service.ts';
import { hostRecord } from '../../../../steps/machine/host-record.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { claims, installSoftware, repairCertificates } from '../tasks/machines.ts';
import { removeDeadMembers } from './remove-machines.ts';

/**
 * Lists the steps for an etcd on dedicated machines, as in the page "Set up a High Availability etcd Cluster with kubeadm". Returns the `key` of each final
 * step, or none if etcd has no machines of its own.
 */
export function setUpExternalEtcd(view: View, identity: StepKey, add: AddStep): StepKeys {
  if (view.desired.members.length === 0 || view.desired.config.spec.etcd.topology !== 'external') return [];
  const claimOf = claims([identity], add);
  const running = isBootstrapped(view.desired.cluster.phase)
    ? reconcileMembers(view, claimOf, add)
    : bootstrapEtcd(view, identity, claimOf, add);
  return view.desired.cluster.phase === 'handed-over'
    ? running
    : [add(etcdHandover, OPERATOR, running, 'the cluster may be used from here on')];
}

type ClaimOf = (on: HostId) => StepKey;

function bootstrapEtcd(view: View, identity: StepKey, claimOf: ClaimOf, add: AddStep): StepKeys {
  const begins = add(bootstrapBegins, OPERATOR, [identity], 'no machine holds data: a cluster may be bootstrapped');
  const started = careOrder(view).map(({ host: on }) => {
    const ready = installSoftware(view, on, [claimOf(on)], add);
    const certificates = add(etcdCertificates, on, [claimOf(on)], TLS);
    const found = add(etcdMemberFound, on, [certificates, ...ready, begins], 'all members start together');
    // The kubelet starts after the member, because a starting kubelet uses a whole CPU for a second and would delay the member.
    return { on, found, kubelet: add(kubeletService, on, [found], WATCHES) };
  });
  const found = started.map((s) => s.found);
  const founded = add(etcdBootstrapped, OPERATOR, found, 'all members have to vote before any is hardened');
  // The members restart as static pods one by one, even though nobody uses the cluster yet. Members that start at the same moment would wait for 7 s, because
  // their corruption checks query each other before any of them can answer.
  const running: StepKey[] = [];
  for (const { on, kubelet } of started) running.push(...runMember(on, [founded, kubelet, ...running.slice(-1)], add));
  return running;
}

/**
 * Lists the steps for an existing etcd, in an order in which each step makes the next one safer. First, dead members are removed. Then unhealthy members are
 * repaired or replaced, and new members join. Healthy members are disturbed last.
 */
function reconcileMembers(view: View, claimOf: ClaimOf, add: AddStep): StepKeys {
  const hosts = careOrder(view).map(({ host }) => host);
  const repaired = repairCertificates(view, hosts, claimOf, add);
  const cleared = removeDeadMembers(view, 'etcd', [...repaired.values()], add);
  const joining = joiningMembers(view, hosts);
  const standing = hosts.filter((on) => !joining.includes(on));
  const address = (on: HostId, after: StepKeys): StepKey =>
    add(etcdMemberAddress, on, after, 'the other members must reach it at that address');
  // Normally a member's new address is written to etcd's member list before the member starts. Without a quorum the list cannot be updated, so the order is
  // reversed: the member starts first, and connects to a member whose address has not changed.
  const toldLater = currentLists(view).length === 0 || hosts.length === 1;
  const keep = (on: HostId, before: StepKeys): StepKeys => {
    const begin = [claimOf(on), ...repaired.values(), ...before];
    const ready = installSoftware(view, on, begin, add);
    const kubelet = add(kubeletService, on, ready, WATCHES);
    const certificates = repaired.get(on) ?? add(etcdCertificates, on, begin, TLS);
    const told = toldLater ? [certificates] : [address(on, [certificates])];
    return [kubelet, certificates, ...runMember(on, [kubelet, ...told], add)];
  };
  const isUnhealthy = (on: HostId): boolean => memberHealth(view, on) !== null;
  const ill = standing.filter(isUnhealthy);
  const late = startingLate(view, ill);
  const run = ill.filter((on) => !late.includes(on)).flatMap((on) => keep(on, []));
  const told = toldLater ? ill.map((on) => address(on, run)) : [];
  const back = [...run, ...told, ...late.flatMap((on) => keep(on, told))];
  const joined = joinMembers(view, joining, { claimOf, repaired, after: [...cleared, ...back] }, add);
  const first = joining.length > 0 ? joined : [...cleared, ...(repaired.size > 0 ? back : [])];
  return [...joined, ...standing.filter((on) => !isUnhealthy(on)).flatMap((on) => keep(on, first))];
}

/**
 * Returns the moved members that start only after etcd has a quorum again. Two members cannot find each other if both have new addresses. So at first, only as
 * many moved members start as the quorum needs. With that quorum, the member list gets all new addresses.
 */
function startingLate(view: View, ill: readonly HostId[]): readonly HostId[] {
  if (currentLists(view).length > 0) return [];
  const moved = ill.filter((on) => formerPeerUrl(view, on) !== null);
  const all = possibleVoters(view);
  const others = all.filter((member) => !moved.includes(member.host) && willVote(view, member));
  return moved.slice(Math.max(0, quorumOf(all.length) - others.length));
}

/** Whether a voter runs, or this plan starts it. keelson starts no member that has lost its data, and none that leaves. */
function willVote(view: View, member: Member): boolean {
  const { host } = member;
  if (isUnreachable(view, host)) return false;
  return view.desired.members.includes(member) ? !countsInVain(view, host) : !cannotVote(view, host);
}

/** Returns the etcd members that have to join: first the members that lost their data, then the new members. */
function joiningMembers(view: View, hosts: readonly HostId[]): readonly HostId[] {
  return [...lostMembers(view, hosts), ...hosts.filter((on) => isToJoin(view, on))];
}

interface BeforeJoin {
  claimOf: ClaimOf;
  /** For each machine with damaged certificates, the key of the step that replaces them before the join. */
  repaired: ReadonlyMap<HostId, StepKey>;
  after: StepKeys;
}

function joinMembers(
  view: View,
  joining: readonly HostId[],
  { claimOf, repaired, after }: BeforeJoin,
  add: AddStep,
): StepKeys {
  let joined = after;
  for (const on of joining) {
    const ready = installSoftware(view, on, [claimOf(on)], add);
    const kubelet = add(kubeletService, on, ready, WATCHES);
    const certificates = repaired.get(on) ?? add(etcdCertificates, on, [claimOf(on)], TLS);
    const step = lossOf(view, on) === null ? etcdMemberJoin : etcdMemberReplace;
    const join = add(step, on, [kubelet, certificates, ...joined], 'one member at a time');
    joined = [add(hostRecord, on, [join], NEVER_EMPTY, { state: 'founded' })];
  }
  return joined;
}

/**
 * Lists the steps that join new machines to an external etcd during an upgrade. These steps run before the control planes are upgraded, because the API
 * servers' new manifests list every etcd member in cluster.yaml, including the new ones.
 */
export function joinNewMembers(view: View, before: BeforeJoin, add: AddStep): StepKeys {
  if (view.desired.config.spec.etcd.topology !== 'external') return before.after;
  const hosts = view.desired.members.map(({ host }) => host);
  const cleared = removeDeadMembers(view, 'etcd', before.after, add);
  return joinMembers(view, joiningMembers(view, hosts), { ...before, after: cleared }, add);
}

/**
 * Lists the steps that install the new version's software on dedicated etcd machines. The next plan generates etcd's
 * manifests with the new kubeadm, and restarts the members one at a time.
 */
export function upgradeMembers(view: View, after: StepKeys, add: AddStep): StepKeys {
  const hosts = view.desired.members.map(({ host }) => host).filter((host) => !view.desired.controlPlanes.has(host));
  const joining = joiningMembers(view, hosts);
  return hosts.filter((on) => !joining.includes(on)).reduce((last, on) => installSoftware(view, on, last, add), after);
}

const TLS = 'mutual TLS between members and clients';
const WATCHES = 'starts and watches etcd';

const NEVER_EMPTY = 'a wiped machine is then never mistaken for a new one';

function runMember(on: HostId, before: StepKeys, add: AddStep): StepKeys {
  return [
    add(hostRecord, on, before, NEVER_EMPTY, { state: 'founded' }),
    add(etcdMemberRun, on, before, 'a member that lost its data can then not start'),
  ];
}
