import { controlPlaneEndpoint, endpointOwner } from '../../../desired/kubeadm-cluster.ts';
import { refusal } from '../../../model/finding.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses to create a cluster with several control planes if the endpoint is the address of one of them. An existing cluster is not refused, because
 * it needs maintenance until it gets another endpoint.
 */
export const endpointOfOne: PlanRefusal = (view) => {
  const { config } = view.desired;
  const owner = endpointOwner(config);
  if (owner === null || wasEverComplete(view) || liveCluster(view) !== null) return [];
  const message = `the endpoint ${controlPlaneEndpoint(config)} is ${owner}’s own address: without that machine nobody would reach the API`;
  return [refusal('endpoint.one-machine', message, OPERATOR)];
};
