import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { lossOf, lostMembers } from '../../../../state/etcd/lost-member.ts';
import { currentLists } from '../../../../state/etcd/member-lists.ts';
import { situationOf } from '../../../../state/situation.ts';
import { joinedControlPlanes } from '../../../../state/software/upgrade.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { etcdMemberReplace } from '../../../../steps/etcd/etcd-member-join.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { removeDeadMachines } from '../phases/remove-machines.ts';
import { repairCertificates } from './machines.ts';

/** The repairs with which every plan for control planes begins, in their order. */
export interface Repairs {
  /** The keys of the steps that replace damaged or expired certificates, for each machine with an etcd member. */
  readonly repaired: ReadonlyMap<HostId, StepKey>;
  /** The keys of the steps that remove dead machines from the cluster. */
  readonly forgotten: StepKeys;
  /**
   * Lists the steps that replace stacked etcd members with lost or damaged data, one member at a time. Returns the key of the last of these steps, or `after`
   * if there are none. `ready` returns the keys of the steps that must finish before a machine can run a member.
   */
  readonly replaceLost: (after: StepKeys, ready: (on: HostId) => StepKeys) => StepKeys;
  /** The key of the step that `replaceLost` has listed for each machine. */
  readonly replaced: ReadonlyMap<HostId, StepKey>;
  /** Control planes that have lost their stacked member, and must join again with kubeadm, which creates a new one. */
  readonly rejoining: readonly HostId[];
  /** The control planes whose components can run after these repairs. */
  readonly able: readonly Node[];
}

/** Lists the repairs that all other steps rely on. `members` are the etcd members whose certificates are repaired here. */
export function repairCluster(
  view: View,
  members: readonly { host: HostId }[],
  { after, claimOf }: { after: StepKeys; claimOf: (on: HostId) => StepKey },
  add: AddStep,
): Repairs {
  const { goal, api } = situationOf(view);
  const hosts = members.map(({ host }) => host);
  const repaired = repairCertificates(view, hosts, claimOf, add);
  const forgotten = goal === 'bootstrap' ? [] : removeDeadMachines(view, [...after, ...repaired.values()], add);
  const standing = joinedControlPlanes(view);
  const stacked = view.desired.config.spec.etcd.topology === 'stacked';
  const lost = stacked ? lostMembers(view, hosts) : [];
  // `cleared` lists the machines that have lost both their etcd member and the kubelet that could run a new one. This happens after a manual `kubeadm reset` or
  // an interrupted removal.
  const cleared = goal === 'bootstrap' ? [] : lost.filter((on) => !standing.some(({ host }) => host === on));
  // Replacing a lost member needs a quorum, except during the bootstrap. Without a quorum, this plan starts the stopped members, and the next plan replaces the
  // lost ones.
  const canReplace = goal === 'bootstrap' || currentLists(view).length > 0;
  const replaced = new Map<HostId, StepKey>();
  const replaceLost: Repairs['replaceLost'] = (begin, ready) => {
    let last = begin;
    for (const on of canReplace ? lost.filter((host) => !cleared.includes(host)) : []) {
      const before = [...last, ...ready(on)];
      const issued = repaired.get(on) ?? add(etcdCertificates, on, before, 'mutual TLS between members and clients');
      const key = add(etcdMemberReplace, on, [...before, issued], 'it counts against the quorum');
      replaced.set(on, key);
      last = [key];
    }
    return last;
  };
  // A stacked control plane is left out if its etcd member has lost its data and this plan cannot replace the member. Its API server cannot run without that
  // member.
  const able = standing.filter(({ host }) => canReplace || !stacked || lossOf(view, host) !== 'data');
  return { repaired, forgotten, replaceLost, replaced, rejoining: api === 'answers' ? cleared : [], able };
}
