import { dnsReplicasFor } from '../../state/dns-size.ts';
import { plural } from '../text.ts';
import type { DemandCheck } from './types.ts';
import { ofLive } from './workers.ts';

export const limitDemands: readonly DemandCheck[] = [
  {
    id: 'limits.namespaces',
    part: 'limits',
    demand: 'quotas for namespaces',
    judge: ofLive(({ unlimited }) =>
      unlimited.length === 0
        ? { is: 'met', found: 'every namespace with pods has a quota' }
        : {
            is: 'missing',
            found: `no quota in ${unlimited.slice(0, 10).join(', ')}${unlimited.length > 10 ? ` and ${unlimited.length - 10} more` : ''}`,
            next: `namespaces: [{ name: ${unlimited[0]}, quota: { cpu: 16, memory: 64Gi } }]`,
          },
    ),
  },
  {
    id: 'limits.dns',
    part: 'limits',
    demand: 'DNS that grows with the cluster',
    judge: ofLive(({ dnsPods, nodes }) => {
      const cores = nodes.reduce((all, node) => all + node.cores, 0);
      const wanted = dnsReplicasFor({ nodes: nodes.length, cores });
      const found = `CoreDNS has ${plural(dnsPods, 'pod')} for ${plural(nodes.length, 'node')}`;
      if (dnsPods >= wanted) return { is: 'met', found };
      // apply leaves a CoreDNS without replicas alone.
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
