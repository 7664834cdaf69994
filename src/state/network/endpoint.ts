import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { isSilence } from '../../facts/load-balancer.ts';
import type { EndpointFact, View } from '../../facts/types.ts';
import { type ErrorCode, errorCodes } from '../../model/codes.ts';
import type { HostId } from '../../model/ids.ts';
import { liveCluster } from '../cluster-view.ts';
import { unknownEndpointName } from './endpoint-name.ts';

/**
 * Whether an endpoint that does not respond may still be correct: some load balancers respond only when an API server is healthy. keelson assumes this if
 * cluster.yaml names the user's own load balancer, and no API server exists yet. `kubeadm init` does not need the endpoint, because it uses the machine's own
 * API server.
 */
export function mayWake(view: View, { is }: EndpointFact): boolean {
  const { controlPlane } = view.desired.config.spec;
  return is === 'timed-out' && controlPlane?.loadBalancer?.kind === 'external' && liveCluster(view) === null;
}

/** Describes the endpoint's response, as a phrase that follows the endpoint's address. */
export function endpointWord(fact: EndpointFact): string {
  return {
    refused: 'the connection is refused',
    silent: 'connections are accepted, but no API server of this cluster answers',
    'not-ready': 'an API server answers there, but is not ready',
    answers: 'the API answers',
    'timed-out': 'no answer: the connection is neither accepted nor refused',
    unreachable: `the address cannot be reached${fact.is === 'unreachable' ? `: ${fact.why}` : ''}`,
  }[fact.is];
}

/** Returns the endpoint as `host:port`. */
export function endpointText({ desired }: View): string {
  return controlPlaneEndpoint(desired.config);
}

/** Returns the error for an endpoint that fails its test from the machine `on`. */
export function endpointFault(
  view: View,
  on: HostId,
  fact: EndpointFact,
): { code: ErrorCode; message: string; action: string } {
  const silent = { 'timed-out': 'endpoint.timeout', unreachable: 'endpoint.unreachable' } as const;
  const code = fact.is === 'timed-out' || fact.is === 'unreachable' ? silent[fact.is] : 'endpoint.no-api-server';
  const message = `${endpointText(view)}, as seen from ${on}: ${endpointWord(fact)}`;
  const ofName = unknownEndpointName(view, on).find((one) => one.code === 'endpoint.name');
  if (ofName !== undefined && fact.is === 'unreachable') return { code, message, action: ofName.action };
  const { action } = errorCodes[code];
  const isUsers = view.desired.endpoint?.by === 'user';
  const named = view.desired.config.spec.controlPlane?.loadBalancer !== undefined;
  return { code, message, action: isUsers && !named && isSilence(fact) ? `${action} ${OR_LET_IT_MAKE_ONE}` : action };
}

/**
 * The advice when cluster.yaml has several control planes and an endpoint, but no load balancer. keelson then assumes that the user runs a load balancer, but
 * some users expect keelson to create one.
 */
const OR_LET_IT_MAKE_ONE =
  'If your load balancer does not answer before an API server is healthy, set spec.controlPlane.loadBalancer to { kind: external }. If you have no load balancer, keelson can create one: set spec.controlPlane.loadBalancer to { kind: haproxy-keepalived, virtualIP: ADDRESS } with an unused address, and spec.controlPlane.endpoint to the same address.';
