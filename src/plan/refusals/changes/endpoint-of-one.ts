import { controlPlaneEndpoint, endpointOwner } from '../../../desired/kubeadm-cluster.ts';
import { refusal } from '../../../model/finding.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { isMade } from '../../../state/cluster-complete.ts';
import { clusterOf } from '../../../state/cluster-view.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses several new control planes when the endpoint is the address of one of them. The endpoint cannot change later, so an existing cluster with such an
 * endpoint keeps it.
 */
export const endpointOfOne: PlanRefusal = (view) => {
  const { config } = view.desired;
  const owner = endpointOwner(config);
  if (owner === null || isMade(view) || clusterOf(view) !== null) return [];
  const message = `the endpoint ${controlPlaneEndpoint(config)} is ${owner}’s own address: without that machine nobody would reach the API`;
  return [refusal('endpoint.one-machine', message, OPERATOR)];
};
