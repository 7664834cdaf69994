import { memberRole } from '../../../config/members.ts';
import { paths } from '../../../desired/paths.ts';
import type { Member } from '../../../desired/types.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { quorumOf } from '../../../model/quorum.ts';
import { joinWords } from '../../../model/text.ts';
import { isBootstrapped, recordedHosts } from '../../../ports/vault.ts';
import { kubeadmConfigOn } from '../../../state/etcd/kubeadm-config.ts';
import { holdsData } from '../../../state/etcd/new-member.ts';
import { factIfKnown } from '../../../state/fact.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';

interface Initial {
  name: string;
  peerUrls: readonly string[];
}

/**
 * Refuses changes of the member list during a bootstrap. A member keeps the list with which it first started. Members that were added to cluster.yaml later are
 * missing from that list, and could form a second cluster with its own quorum.
 */
export const initialMembers: PlanRefusal<IntentOf<'apply'>> = (view, intent) => {
  if (intent.restartFounding === true || !membersMayHaveStarted(view)) return [];
  const { members } = view.desired;
  const other = members
    .map(({ host }) => beganWith(view, host))
    .find((began) => began !== null && !isSame(began, members));
  if (other === undefined || other === null) return unlistedQuorum(view);
  const [began, now] = [textOf(other), textOf(members.map(({ name, peerUrl }) => ({ name, peerUrls: [peerUrl] })))];
  const message = `etcd was started with the members ${began}, but cluster.yaml now has other members: ${now}`;
  return [refusal('safety.founding-members', message)];
};

/**
 * Refuses when a quorum of the initial members was removed from cluster.yaml. keelson no longer queries their machines, so they may have formed a
 * cluster although no listed machine has data.
 */
function unlistedQuorum(view: View): Finding[] {
  const { desired, facts } = view;
  if (desired.cluster.phase !== 'founding' || facts.vault.is !== 'known' || facts.vault.value.is !== 'open') return [];
  if (desired.members.some(({ host }) => holdsData(view, host))) return [];
  const role = memberRole(desired.config.spec.etcd);
  const first = recordedHosts(facts.vault.value).filter(({ roles }) => roles.includes(role));
  const unlisted = first.map(({ name }) => name).filter((name) => !desired.members.some(({ host }) => host === name));
  if (unlisted.length < quorumOf(first.length)) return [];
  const message = `etcd may have been started on ${joinWords(unlisted)}, which cluster.yaml no longer lists: the other members would form a second cluster`;
  return [refusal('safety.founding-members', message)];
}

/** Whether members may have started, although the first apply has not finished. In this phase no inventory lists the members yet. */
export function membersMayHaveStarted(view: View): boolean {
  const { phase } = view.desired.cluster;
  return phase === 'founding' || (isBootstrapped(phase) && appliedInventory(view) === undefined);
}

/** Returns the member list with which a member has started, from the member itself or from its configuration; null when the member has not started yet. */
function beganWith({ facts, desired }: View, host: HostId): readonly Initial[] | null {
  const told = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.members : undefined;
  if (told?.is === 'ok') return told.value.members;
  const text = factIfKnown(facts, host, 'files')?.text.get(paths.kubeadmConfig);
  if (text === undefined || !holdsData({ facts, desired }, host)) return null;
  const { initialCluster, initialClusterState } = kubeadmConfigOn(text);
  // kubeadm's configuration tells the initial members only if it sets `initial-cluster`, and `initial-cluster-state` is `new`. Otherwise they are unknown: for
  // example, a member that runs with kubeadm's own manifest lists only itself.
  if (initialCluster === null || initialClusterState !== 'new') return null;
  return initialCluster.split(',').map((entry) => {
    const [name = '', ...url] = entry.split('=');
    return { name, peerUrls: [url.join('=')] };
  });
}

function isSame(began: readonly Initial[], members: readonly Member[]): boolean {
  const fits = ({ name, peerUrls }: Initial, member: Member): boolean =>
    (name === '' || name === member.name) && peerUrls.includes(member.peerUrl);
  return began.length === members.length && began.every((one) => members.some((member) => fits(one, member)));
}

function textOf(began: readonly Initial[]): string {
  return began.map(({ name, peerUrls }) => `${name} (${peerUrls.join(', ')})`.trim()).join(', ');
}
