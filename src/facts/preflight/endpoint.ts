import { endpointWatchers } from '../../desired/load-balancer.ts';
import { probeEndpoint } from '../../ports/commands/load-balancer/load-balancer.ts';
import { CA_FILE, endpointAnswer } from '../load-balancer.ts';
import { defineProbe, only } from '../probe.ts';
import type { EndpointFact } from '../types.ts';

/**
 * Tests a user-provided endpoint from the control planes, even before the cluster exists. Before the cluster exists, the endpoint may refuse connections, but
 * they must not time out.
 */
export const usersEndpointProbe = defineProbe<EndpointFact | null>({
  commands: ({ endpoint, nodes }, on) =>
    endpoint?.by === 'user' && endpointWatchers({ endpoint, nodes }).includes(on)
      ? [probeEndpoint(endpoint.host, endpoint.port, CA_FILE)]
      : [],
  parse: (results) => (results.length === 0 ? null : endpointAnswer(only(results).stdout)),
});
