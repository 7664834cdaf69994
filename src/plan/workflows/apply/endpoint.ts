import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { endpointChange } from '../../../state/endpoint-change.ts';
import { hasToJoinAgain } from '../../../state/upgrade.ts';
import {
  endpointChangeEnded,
  endpointPublished,
  endpointReached,
  endpointUsed,
} from '../../../steps/kubernetes/control-plane/endpoint-change.ts';
import type { Add } from '../../candidate.ts';
import { endpointAnswers } from './load-balancer.ts';
import type { Site } from './site.ts';

/**
 * Lists the steps that give a running cluster its endpoint. No client changes until every node has reached the API there. kube-proxy moves later, with its
 * other settings. Returns the keys of the last steps.
 */
export function changeEndpoint(site: Site, first: HostId, after: readonly string[]): readonly string[] {
  const { view, add, upkeep, ready } = site;
  const nodes = view.desired.nodes.map(({ host }) => host).filter((on) => !hasToJoinAgain(view, on));
  const answers = endpointAnswers(view, first, upkeep.issue(after), add);
  const reached = nodes.map((on) => add(endpointReached, on, answers, 'a node that cannot reach it would be NotReady'));
  let last = add(endpointPublished, OPERATOR, reached, 'kubeadm joins no further control plane without it');
  for (const on of nodes)
    last = add(endpointUsed, on, [last, ...ready(on)], 'the node must not depend on one control plane');
  return [last];
}

/** Lists the end of the change. A worker that is down still has to move, so the change stays unfinished until it is back. */
export function endEndpointChange(view: View, after: readonly string[], add: Add): readonly string[] {
  if (endpointChange(view) === null || view.desired.away.length > 0) return after;
  return [add(endpointChangeEnded, OPERATOR, after, 'the first control plane may leave from now on')];
}
