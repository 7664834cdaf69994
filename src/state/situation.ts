import type { View } from '../facts/types.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import { quorumOf } from '../model/quorum.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { needsConversion } from './adoption/conversion.ts';
import { wasEverComplete } from './cluster-complete.ts';
import { liveCluster } from './cluster-view.ts';
import { lossOf } from './etcd/lost-member.ts';
import { currentLists, memberLists } from './etcd/member-lists.ts';
import { cannotVote } from './etcd/moved-member.ts';
import { holdsData, presentMembers } from './etcd/new-member.ts';
import { restoredOn } from './etcd/restored-on.ts';
import { factIfKnown } from './fact.ts';
import { hasRepairableCertificates } from './keys/certificates.ts';
import { hasExpiredServer } from './keys/expired-server.ts';
import { type VersionChange, versionChangeOf } from './software/upgrade.ts';

type Goal =
  /**
   * - `bootstrap`: the cluster has never been complete.
   * - `converge`: the cluster is kept as cluster.yaml says. Workers may still have another version.
   */
  | { goal: 'bootstrap' | 'converge'; change: null }
  /** The control planes, the cluster's settings or the machines of etcd still have to change to another version. */
  | { goal: 'upgrade'; change: VersionChange };

/** A summary of the cluster's state. From it, `apply` decides which steps to plan, and whether another plan must follow. */
export type Situation = Goal & {
  /**
   * - `needs-certificates`: the plan only replaces etcd's damaged or expired certificates.
   * - `stopped`: etcd has no quorum, and some members were removed from cluster.yaml. The plan starts etcd, and removes no machine yet.
   * - `usable`: the ordinary steps deal with whatever state etcd is in.
   */
  etcd: 'usable' | 'needs-certificates' | 'stopped';
  /**
   * - `answers`: an API server answers.
   * - `silent`: the Kubernetes cluster has been created, but no API server answers.
   * - `absent`: the Kubernetes cluster has not been fully created yet, or cluster.yaml lists no nodes.
   */
  api: 'answers' | 'silent' | 'absent';
  /**
   * `installer` means that a machine is still set up as Kubespray or KubeKey left it: etcd runs as a systemd service, or kubeadm's directories, the kubelet's
   * files or the software differ. The plan then only converts the machines to kubeadm's layout.
   */
  layout: 'kubeadm' | 'installer';
};

/** Returns the cluster's situation, which is computed once for each view. */
export const situationOf = rememberedByIdentity(
  (view: View): Situation => ({
    ...goalOf(view),
    etcd: etcdOf(view),
    api: apiOf(view),
    layout: needsConversion(view) ? 'installer' : 'kubeadm',
  }),
);

function goalOf(view: View): Goal {
  const change = versionChangeOf(view);
  if (change !== null) return { goal: 'upgrade', change };
  const { nodes, cluster } = view.desired;
  const exists = nodes.length === 0 ? isBootstrapped(cluster.phase) : wasEverComplete(view);
  return { goal: exists ? 'converge' : 'bootstrap', change };
}

function apiOf(view: View): Situation['api'] {
  if (liveCluster(view) !== null) return 'answers';
  return view.desired.nodes.length > 0 && wasEverComplete(view) ? 'silent' : 'absent';
}

function etcdOf(view: View): Situation['etcd'] {
  if (needsCertificates(view)) return 'needs-certificates';
  return isStopped(view) ? 'stopped' : 'usable';
}

/**
 * Whether the plan only replaces etcd's damaged or expired certificates, and postpones all other work. This happens in two cases:
 * - An upgrade is pending. Its checks need members that answer.
 * - A member of a stacked etcd is lost or leaving. Normally keelson removes that member first, because no other member may restart before then. But with the
 *   bad certificates, keelson cannot connect to etcd to remove it. Only the API servers still reach etcd, over connections that are already open.
 */
function needsCertificates(view: View): boolean {
  const { config, members, leaving, rotation } = view.desired;
  if (rotation !== undefined || !members.some(({ host }) => hasRepairableCertificates(view, host))) return false;
  if (versionChangeOf(view) !== null) return true;
  if (config.spec.etcd.topology !== 'stacked' || currentLists(view).length > 0) return false;
  const isLost = members.some(({ host }) => lossOf(view, host) !== null);
  // An API server whose own certificate has expired may work too, although keelson cannot ask it.
  if (liveCluster(view) === null) return isLost && members.some(({ host }) => hasExpiredServer(view, host));
  return isLost || leaving.some(({ member }) => member !== null);
}

/**
 * Whether the plan must get etcd running again before it removes any machine, because only a quorum can remove a member. This is true when a member is
 * to be removed, etcd has no quorum, and the plan can repair etcd. It can in three cases:
 * - No member answers, and the members' certificates have expired.
 * - The member that a restore has started is stopped, and no other has joined it yet.
 * - Members of an external etcd have moved or are stopped, as after an interrupted restore, and enough of them stay for a quorum.
 */
function isStopped(view: View): boolean {
  const { config, leaving } = view.desired;
  const former = leaving.filter(({ member }) => member !== null);
  if (former.length === 0 || currentLists(view).length > 0) return false;
  const present = presentMembers(view);
  const able = present.filter(({ host }) => holdsData(view, host));
  const all = new Set([...present, ...former].map(({ host }) => host));
  const suffices = config.spec.etcd.topology === 'external' && able.length >= quorumOf(all.size);
  if (memberLists(view).length > 0) return suffices && able.some(({ host }) => cannotVote(view, host));
  // One member with damaged or expired certificates that keelson can replace is enough. Once repaired, that member reports etcd's member list even without a
  // quorum.
  if (present.some(({ host }) => hasRepairableCertificates(view, host))) return true;
  const [only, ...others] = able.map(({ host }) => host);
  const isAlone = only !== undefined && only === restoredOn(view) && others.length === 0;
  if (isAlone && factIfKnown(view.facts, only, 'etcdProcess')?.is === 'absent') return true;
  return suffices;
}
