import type { Forwarder } from '../../facts/outside-dns.ts';
import type { PodReach } from '../../facts/pod-reach.ts';
import type { View } from '../../facts/types.ts';
import { advise, kubectl } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords, sanitizedLine } from '../text.ts';

const NAMES = { 'deployment/coredns': 'CoreDNS', 'daemonset/node-local-dns': 'node-local-dns' } as const;

/** Returns the DNS servers that have failed the test of one node, except those whose own node resolves no outside name either. */
export function notForwarding(view: View, all: ReadonlyMap<HostId, PodReach>, host: HostId): readonly Forwarder[] {
  return (all.get(host)?.notForwarding ?? []).filter(({ node }) =>
    view.desired.nodes.every((one) => one.name !== node || !all.has(one.host) || all.get(one.host)?.notForwarding),
  );
}

/** Finds DNS servers of the cluster that resolve no outside name, although their nodes do. */
export function outsideDns(view: View, reach: ReadonlyMap<HostId, PodReach>): readonly Finding[] {
  const failing = [...reach.keys()].flatMap((host) => notForwarding(view, reach, host));
  // A NetworkPolicy may be meant to keep queries within the cluster.
  const severity = [...reach.values()].some(({ mayBeFiltered }) => mayBeFiltered) ? 'warning' : 'error';
  return [...Map.groupBy(failing, ({ workload }) => workload)].map(([workload, same]) => {
    const nodes = joinWords([...new Set(same.map(({ node }) => sanitizedLine(node)))].sort(), 3);
    const message = `pods cannot resolve outside names, although the machines can: ${NAMES[workload]} on ${nodes} gets no answer from its name servers`;
    const restart = kubectl('-n', 'kube-system', 'rollout', 'restart', workload);
    const advice = advise`A pod keeps the name servers that its node had when it started. ${restart}. If the new pods fail too, allow UDP port 53 from pods to the name servers.`;
    return finding('node.outside-dns', severity, message, advice);
  });
}
