import type { View } from '../../facts/types.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { etcdSurvivor } from '../../steps/etcd/survivor.ts';
import { type Candidate, candidateList } from '../candidate.ts';
import type { Intent } from '../types.ts';

/**
 * Lists the steps that start a temporary etcd on a copy of each reachable member's data, so that the data can be read without a quorum. If `work` is `end`, the
 * steps remove these copies instead.
 */
export function survivorCandidates(view: View, { work }: Extract<Intent, { kind: 'survivors' }>): readonly Candidate[] {
  const { found, add } = candidateList();
  const why = work === 'begin' ? 'without a quorum the members answer no queries' : 'nobody needs it any more';
  for (const { host } of view.desired.members)
    if (!isUnreachable(view, host)) add(etcdSurvivor, host, [], why, { work });
  return found;
}
