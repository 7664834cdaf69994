import type { View } from '../../../facts/types.ts';
import { type Candidate, candidateList, type StepKeys } from '../../candidate.ts';
import { excludedNodes } from '../../excluded-nodes.ts';
import { modeOf } from './modes.ts';
import { checkObjects } from './tasks/lost-objects.ts';

/**
 * Lists, in order, all steps that create a cluster or update it to match cluster.yaml. The listed steps wait for the steps whose keys are in `after`. The nodes
 * in `held` are not upgraded. By default, `held` contains every node.
 */
export function applyCandidates(view: View, after: StepKeys = [], held = excludedNodes(view)): readonly Candidate[] {
  const { found, add } = candidateList();
  modeOf(view).plan({ view, after, held, add, listed: found });
  checkObjects(found, add);
  return found;
}
