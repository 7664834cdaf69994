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
 * Lists the steps that add a control plane endpoint to a running cluster. No client is switched to the endpoint until every node has reached the API through
 * it. kube-proxy is switched later, when its other settings are applied. Returns the keys of the last steps.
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

/**
 * Adds the step that ends a change of the control plane endpoint. The step is left out while a worker is down, because that worker still has to switch to the
 * new endpoint.
 */
export function endEndpointChange(view: View, after: readonly string[], add: Add): readonly string[] {
  if (endpointChange(view) === null || view.desired.away.length > 0) return after;
  return [add(endpointChangeEnded, OPERATOR, after, 'the first control plane may leave from now on')];
}
