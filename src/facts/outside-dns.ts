import { LOCAL_DNS } from '../config/fields/addons.ts';
import { cacheIntercepts } from '../desired/addons.ts';
import { serviceAddresses } from '../desired/service-addresses.ts';
import type { View } from './types.ts';

/** A DNS server that passes the queries of pods on to its node's name servers. It copies their addresses when its pod starts. */
export interface Forwarder {
  address: string;
  node: string;
  workload: 'deployment/coredns' | 'daemonset/node-local-dns';
}

/** Returns the servers that resolve outside names for the pods of a node, whose DNS address is `dns`: the node's cache, or else those of `coreDns`. */
export function forwardersOf(
  { desired, facts }: View,
  node: string,
  dns: string | undefined,
  coreDns: readonly Forwarder[],
): readonly Forwarder[] {
  const installed = facts.kube.is === 'known' ? facts.kube.value.cluster?.installed : undefined;
  const asksService = dns === (installed?.dnsService?.address ?? serviceAddresses(desired.config).dns);
  const hasCache = desired.addons.some(({ entry }) => entry === 'node-local-dns');
  if (hasCache && (dns === LOCAL_DNS || (asksService && cacheIntercepts(desired.config))))
    return [{ address: LOCAL_DNS, node, workload: 'daemonset/node-local-dns' }];
  return asksService ? coreDns : [];
}

/** Whether the Corefile's block for the root zone forwards to the node's name servers, and to no others. */
export function forwardsToNode(corefile: string): boolean {
  const text = corefile.replace(/#.*/g, '');
  const blocks = text.matchAll(/([^{}]*)\{((?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*)\}/g);
  const root = [...blocks].find(([, zones = '']) => /(?:^|[\s,])(?:dns:\/\/)?(?:\.|\.?:53)(?:[\s,]|$)/.test(zones));
  const targets = [...(root?.[2] ?? '').matchAll(/^\s*forward\s+\.\s+([^{\n]*)/gm)].map(([, to]) => to?.trim());
  return targets.join() === '/etc/resolv.conf';
}
