import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { canRejoin, rebuildPhase, toRebuild } from '../../../state/nodes/rebuild.ts';
import { situationOf } from '../../../state/situation.ts';
import { controlPlaneJoin } from '../../../steps/kubernetes/kubeadm/control-plane-join.ts';
import { workerJoin } from '../../../steps/kubernetes/kubeadm/worker-join.ts';
import { rebuildCleared, rebuildLeft } from '../../../steps/rebuild/node-cleared.ts';
import { rebuildEnded } from '../../../steps/rebuild/rebuild-ended.ts';
import { type Candidate, candidateList } from '../../candidate.ts';
import type { FollowUpReason } from '../../follow-up.ts';
import type { Stage } from '../../stage.ts';
import type { IntentOf } from '../../types.ts';

/**
 * Returns the stages of `apply`, whose ordinary steps are `usual`. A rebuild takes two plans for each node. The first clears it. The second has the ordinary
 * steps up to its join, so that no other sick worker holds it up.
 */
export function withRebuild(view: View, { rebuild }: IntentOf<'apply'>, usual: readonly Candidate[]): readonly Stage[] {
  const [on] = toRebuild(view, rebuild);
  if (on === undefined) return [{ view, candidates: usual }];
  const { found, add } = candidateList();
  const join = usual.find((one) => one.on === on && [workerJoin.kind, controlPlaneJoin.kind].includes(one.kind));
  const untilJoin = join === undefined ? usual : neededBy(join, usual);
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

function rebuilding(view: View, intent: { kind: string; rebuild?: readonly HostId[] }): readonly HostId[] {
  return intent.kind === 'apply' ? toRebuild(view, intent.rebuild) : [];
}

/** The follow-up names the nodes whose rebuild has not ended then. */
export const rebuildFollowUps: readonly FollowUpReason[] = [
  {
    after: [rebuildEnded],
    left: (view, intent) => {
      const [on, ...hosts] = rebuilding(view, intent);
      return { when: `${on} is back`, hosts };
    },
  },
  {
    after: [rebuildLeft, rebuildCleared],
    left: (view, intent) => ({ when: `${rebuilding(view, intent)[0]} is cleared`, hosts: rebuilding(view, intent) }),
  },
  {
    left: (view, intent) => {
      const hosts = rebuilding(view, intent);
      return hosts.length > 0 && { when: `the cluster can take ${hosts[0]} back`, hosts };
    },
  },
];
