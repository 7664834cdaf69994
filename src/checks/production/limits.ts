import type { LiveUse } from '../../facts/live-use.ts';
import { dnsReplicasFor } from '../../state/network/dns-size.ts';
import { plural } from '../text.ts';
import { ofLive } from './live.ts';
import type { DemandCheck, Verdict } from './types.ts';

export const limitDemands: readonly DemandCheck[] = [
  {
    id: 'limits.namespaces',
    part: 'limits',
    demand: 'quotas for namespaces',
    fault: 'namespaces without limits',
    judge: ofLive(quotas),
  },
  {
    id: 'limits.dns',
    part: 'limits',
    demand: 'DNS that grows with the cluster',
    fault: 'too few DNS pods',
    judge: ofLive(({ dnsPods, nodes }) => {
      const cores = nodes.reduce((all, node) => all + node.cores, 0);
      const wanted = dnsReplicasFor({ nodes: nodes.length, cores });
      const found = `CoreDNS has ${plural(dnsPods, 'pod')} for ${plural(nodes.length, 'node')}`;
      if (dnsPods >= wanted) return { is: 'met', found };
      // The advice for zero replicas is `kubectl scale`, because apply does not scale CoreDNS up from zero.
      const scale = `kubectl -n kube-system scale deployment coredns --replicas=${wanted}`;
      const next = dnsPods === 0 ? scale : 'keelson apply scales it';
      return { is: 'missing', found: `${found}; ${wanted} would be right`, next };
    }),
  },
  {
    id: 'limits.accounts',
    part: 'limits',
    demand: 'an account for each program',
    judge: () => ({
      is: 'yours',
      found: 'pods without a ServiceAccount of their own share their namespace’s',
      next: 'make one for each application, and set automountServiceAccountToken: false where it needs no API',
    }),
  },
];

/** Suggests quotas of twice the current resource requests, because a rolling update runs old and new pods side by side. */
function quotas({ unlimited }: LiveUse): Verdict {
  const [first] = unlimited;
  if (first === undefined) return { is: 'met', found: 'every namespace with pods has a quota' };
  const names = unlimited.slice(0, 10).map(({ name }) => name);
  const more = unlimited.length > 10 ? ` and ${unlimited.length - 10} more` : '';
  const [cpu, memory] = [first.charged.cpu, first.charged.memory / 2 ** 30].map((now) =>
    Math.max(1, Math.ceil(2 * now)),
  );
  return {
    is: 'missing',
    found: `no quota in ${names.join(', ')}${more}`,
    next: `namespaces: [{ name: ${first.name}, quota: { cpu: ${cpu}, memory: ${memory}Gi } }]  # at least twice today’s requests`,
  };
}
