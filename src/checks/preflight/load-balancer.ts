import { isSilence } from '../../facts/load-balancer.ts';
import { finding } from '../../model/finding.ts';
import { endpointFault, mayWake } from '../../state/network/endpoint.ts';
import { unknownEndpointName } from '../../state/network/endpoint-name.ts';
import { foreignRouters, foreignRouterText } from '../../state/network/foreign-routers.ts';
import { type Check, hasJoined, ofEachHost, subjects } from './types.ts';

/**
 * Finds another VRRP group with the same router id on the network. The two groups would accept each other's adverts. The check may miss such a group, but it is
 * cheap.
 */
export const routerId = ofEachHost('load-balancer.router-id', ({ id, view, preflight }, say) => {
  const { loadBalancer } = view.desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived') return [];
  return foreignRouters(loadBalancer, preflight.routers ?? [])
    .slice(0, 1)
    .map((router) => say('error', foreignRouterText(id, router)));
});

/**
 * Finds an API endpoint at which connections time out, because `kubeadm init` would wait for it in vain. A load balancer that exists always reacts: it refuses
 * or accepts the connection, even with no API server behind it.
 */
export const endpoint: Check = {
  code: 'endpoint.timeout',
  judge: (input) =>
    subjects(input).flatMap((subject) => {
      const heard = subject.preflight.usersEndpoint ?? null;
      if (heard === null || !isSilence(heard) || hasJoined(subject)) return [];
      const { code, message, action } = endpointFault(subject.view, subject.id, heard);
      const severity = mayWake(subject.view, heard) ? 'warning' : 'error';
      return [finding(code, severity, message, { host: subject.id, action })];
    }),
};

/** Finds a node that does not resolve the endpoint's name, now or after a boot. {@link endpoint} reports that for the machines that test the endpoint. */
export const endpointName = ofEachHost('endpoint.name', (subject) =>
  subject.preflight.usersEndpoint?.is === 'unreachable' && !hasJoined(subject)
    ? []
    : unknownEndpointName(subject.view, subject.id),
);
