import { refusal } from '../../model/finding.ts';
import { quorumOf } from '../../model/quorum.ts';
import type { PlannedStep, SafetyRule } from '../../plan/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { refuseOneAnother } from '../state/certificates.ts';
import { etcdClusterFacts, isReady, lostLeavers, memberOf, podIn } from '../state/set.ts';
import { setMemberJoins } from '../steps/member-joins.ts';
import { setMemberLeaves } from '../steps/member-leaves.ts';
import { setMemberRenewed } from '../steps/member-renewed.ts';
import { setTrustRenewed } from '../steps/trust-renewed.ts';

/** Returns the pod that a step restarts; undefined for all other steps. */
export function restartedBy({ kind, params }: Pick<PlannedStep, 'kind' | 'params'>): string | undefined {
  return kind === setMemberRenewed.kind || kind === setTrustRenewed.kind ? (params as { pod: string }).pod : undefined;
}

/**
 * Refuses to change a member while another member is not ready. Exception: a member that has lost its data is replaced while the others have a quorum.
 * Otherwise two members without data would wait for each other for ever.
 */
const othersReady: SafetyRule<EtcdClusterView> = ({ kind, params, risk }, view) => {
  const { pod } = params as { pod?: string };
  if (risk === 'safe' || pod === undefined) return [];
  const standing = podNames(view.desired.config, view.desired.standing);
  // Pods that are not members do not count. Without a quorum it is unknown which pods are members, so all of them count.
  const members = standing.filter(
    (name) => etcdClusterFacts(view).members === null || memberOf(view, name) !== undefined,
  );
  const goFirst = kind === setMemberLeaves.kind ? lostLeavers(view) : [];
  const down = members.filter((name) => name !== pod && !goFirst.includes(name) && !isReady(podIn(view, name)));
  if (kind === setMemberJoins.kind && members.length === 1 && members[0] === pod)
    return [refusal('set.quorum-lost', `${pod} has lost its data, and there is no other member`)];
  if (down.length === 0) return [];
  // A restart for a new CA key is allowed anyway: members refuse each other's certificates, and so cannot be ready, until most of them have restarted.
  if (kind === setTrustRenewed.kind && refuseOneAnother(view)) return [];
  const who = `${down.join(' and ')} ${down.length === 1 ? 'is' : 'are'} not ready`;
  if (kind !== setMemberJoins.kind || !standing.includes(pod)) return [refusal('set.others-not-ready', who)];
  const voters = members.filter((name) => memberOf(view, name)?.isLearner !== true);
  const ready = voters.filter((name) => name !== pod && !down.includes(name)).length;
  const needed = quorumOf(voters.length);
  if (ready >= needed) return [];
  return [
    refusal('set.quorum-lost', `${who}: ${ready} of ${voters.length} members are left, and ${needed} are needed`),
  ];
};

export const setRules: readonly SafetyRule<EtcdClusterView>[] = [othersReady];
