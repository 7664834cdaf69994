import { refusal } from '../../../model/finding.ts';
import { joinWords } from '../../../model/text.ts';
import { wayOut, waysIn } from '../../../state/etcd/way-advice.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses while machines that were named with `--destroyed` serve the old cluster. Steps could not tell which of the two API servers answers them. */
export const secondCluster: PlanRefusal = (view) => {
  const [way] = waysIn(view);
  if (way?.is !== 'stop-rival') return [];
  const message = `a second cluster takes writes on ${joinWords(way.hosts)}, with the data from before the restore`;
  return [{ ...refusal('safety.cluster-id', message), ...wayOut(view, [way]) }];
};
