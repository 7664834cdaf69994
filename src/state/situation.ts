import type { View } from '../facts/types.ts';
import { quorumOf } from '../model/quorum.ts';
import { rememberedByIdentity } from '../model/remembered.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { hasRepairableCertificates } from './certificates.ts';
import { isMade } from './cluster-complete.ts';
import { clusterOf } from './cluster-view.ts';
import { needsConversion } from './conversion.ts';
import { lossOf } from './lost-member.ts';
import { currentLists, memberLists } from './member-lists.ts';
import { holdsData, presentMembers } from './new-member.ts';
import { type VersionChange, versionChangeOf } from './upgrade.ts';

type Goal =
  /**
   * - `bootstrap`: the cluster has never been complete.
   * - `converge`: the cluster is kept as cluster.yaml says. Workers may still have another version.
   */
  | { goal: 'bootstrap' | 'converge'; change: null }
  /** The control planes, the cluster's settings or the machines of etcd still have to change to another version. */
  | { goal: 'upgrade'; change: VersionChange };

/** The state of a cluster that decides which steps `apply` lists, and whether another plan follows. */
export type Situation = Goal & {
  /**
   * - `needs-certificates`: the plan only replaces etcd's damaged or expired certificates.
   * - `stopped`: no member answers, and machines are to leave. The plan starts etcd, and no machine leaves.
   * - `usable`: the ordinary steps deal with whatever state etcd is in.
   */
  etcd: 'usable' | 'needs-certificates' | 'stopped';
  /** `silent` means that the cluster has had API servers, and none answers. `absent` means that it has had none. */
  api: 'answers' | 'silent' | 'absent';
  /** `installer` means that etcd's services or the directories of Kubespray or KubeKey are left. The plan only converts them. */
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
  const exists = nodes.length === 0 ? isBootstrapped(cluster.phase) : isMade(view);
  return { goal: exists ? 'converge' : 'bootstrap', change };
}

function apiOf(view: View): Situation['api'] {
  if (clusterOf(view) !== null) return 'answers';
  return view.desired.nodes.length > 0 && isMade(view) ? 'silent' : 'absent';
}

function etcdOf(view: View): Situation['etcd'] {
  if (needsCertificates(view)) return 'needs-certificates';
  return isStopped(view) ? 'stopped' : 'usable';
}

/**
 * Whether all other work waits until etcd has new certificates. An upgrade always waits, because its checks need members that answer. Other work waits only if
 * a stacked etcd has a lost or leaving member. In that case API servers still work over their open connections, but keelson cannot connect to etcd to remove
 * that member. No other member may restart before the removal.
 */
function needsCertificates(view: View): boolean {
  const { config, members, leaving, rotation } = view.desired;
  if (rotation !== undefined || !members.some(({ host }) => hasRepairableCertificates(view, host))) return false;
  if (versionChangeOf(view) !== null) return true;
  if (config.spec.etcd.topology !== 'stacked' || clusterOf(view) === null || currentLists(view).length > 0)
    return false;
  return members.some(({ host }) => lossOf(view, host) !== null) || leaving.some(({ member }) => member !== null);
}

/**
 * Whether etcd's members must run before any machine leaves, because only etcd knows the present members. This applies
 * when no member answers, and the plan can repair that. One such case is expired certificates. The other is an external
 * etcd whose members are stopped, as after an interrupted restore, and whose staying members would have a quorum.
 */
function isStopped(view: View): boolean {
  const { config, leaving } = view.desired;
  const former = leaving.filter(({ member }) => member !== null);
  if (former.length === 0 || memberLists(view).length > 0) return false;
  const present = presentMembers(view);
  // Once their certificates are replaced, the members can report their member list, even without a quorum.
  if (present.some(({ host }) => hasRepairableCertificates(view, host))) return true;
  if (config.spec.etcd.topology !== 'external') return false;
  const able = present.filter(({ host }) => holdsData(view, host));
  const all = new Set([...present, ...former].map(({ host }) => host));
  return able.length >= quorumOf(all.size);
}
