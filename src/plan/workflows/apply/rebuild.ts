import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { liveNodeNamed } from '../../../state/cluster-view.ts';
import { canRejoin, rebuildPhase, toRebuild } from '../../../state/nodes/rebuild.ts';
import { situationOf } from '../../../state/situation.ts';
import { controlPlaneJoin } from '../../../steps/kubernetes/kubeadm/control-plane-join.ts';
import { workerJoin } from '../../../steps/kubernetes/kubeadm/worker-join.ts';
import { rebuildCleared, rebuildLeft } from '../../../steps/rebuild/node-cleared.ts';
import { rebuildEnded } from '../../../steps/rebuild/rebuild-ended.ts';
import { type Candidate, candidateList, type StepKey, type StepKeys } from '../../candidate.ts';
import type { FollowUpReason } from '../../follow-up.ts';
import type { Stage } from '../../stage.ts';
import type { IntentOf } from '../../types.ts';

/**
 * Returns the stages of `apply`, whose ordinary steps are `usual`. A rebuild takes two plans for each node. The first clears it. The second has the ordinary
 * steps up to its join, so that no other sick node holds it up.
 */
export function withRebuild(view: View, { rebuild }: IntentOf<'apply'>, usual: readonly Candidate[]): readonly Stage[] {
  const [on, ...waiting] = toRebuild(view, rebuild);
  if (on === undefined) return [{ view, candidates: usual }];
  const { found, add } = candidateList();
  const join = usual.find((one) => one.on === on && [workerJoin.kind, controlPlaneJoin.kind].includes(one.kind));
  const notReady = view.desired.nodes.flatMap(({ host, name }) =>
    liveNodeNamed(view, name)?.ready === false ? host : [],
  );
  const sick = new Set([...waiting, ...notReady].filter((host) => host !== on));
  const untilJoin = join === undefined ? usual : without(sick, neededBy(join, usual));
  if (rebuildPhase(view, on) !== 'cleared') {
    add(canRejoin(view, on) ? rebuildLeft : rebuildCleared, on, [], 'it is to be rebuilt');
    // The node's own steps are left out, because its sickness may block them.
    return [{ view, candidates: found, ahead: untilJoin.filter((one) => one.on !== on) }];
  }
  // A plain `apply` also changes the other machines, because this node may never come back.
  const first = rebuild?.includes(on) === true ? untilJoin : usual;
  const after = (join === undefined ? usual : [join]).map(({ key }) => key);
  if (situationOf(view).api === 'answers' && situationOf(view).goal === 'converge')
    add(rebuildEnded, on, after, 'it has been rebuilt');
  return [{ view, candidates: [...first, ...found] }];
}

function neededBy(last: Candidate, all: readonly Candidate[]): readonly Candidate[] {
  const needed = new Set([last.key]);
  // Steps come after those that they need.
  for (const { key, needs } of all.toReversed()) if (needed.has(key)) for (const need of needs) needed.add(need);
  return all.filter(({ key }) => needed.has(key));
}

/** Leaves out the steps on these machines. Their dependants wait for what they have waited for. */
function without(hosts: ReadonlySet<HostId>, all: readonly Candidate[]): readonly Candidate[] {
  const skipped = new Map<StepKey, StepKeys>();
  return all.flatMap((one) => {
    const needs = [...new Set(one.needs.flatMap((key) => skipped.get(key) ?? key))];
    if (!hosts.has(one.on)) return [{ ...one, needs }];
    skipped.set(one.key, needs);
    return [];
  });
}

/** Returns a reason whose follow-up names the nodes that wait for their turn. */
function whileRebuilding(when: (on: HostId) => string): FollowUpReason {
  return {
    left: (view, intent) => {
      const [on, ...hosts] = intent.kind === 'apply' ? toRebuild(view, intent.rebuild) : [];
      return on !== undefined && { when: when(on), hosts };
    },
  };
}

export const rebuildFollowUps: readonly FollowUpReason[] = [
  { ...whileRebuilding((on) => `${on} is cleared`), after: [rebuildLeft, rebuildCleared] },
  { ...whileRebuilding((on) => `${on} is back`), after: [rebuildEnded] },
  whileRebuilding((on) => `the cluster can take ${on} back`),
];
