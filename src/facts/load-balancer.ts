import { clusterKeyFiles } from '../desired/cluster-keys.ts';
import { endpointWatchers, holdersOf } from '../desired/load-balancer.ts';
import type { Desired, Leaving } from '../desired/types.ts';
import type { HostId } from '../model/ids.ts';
import { parseIp } from '../model/ip.ts';
import type { Answer } from '../ports/answer.ts';
import { endpointName, loadBalancerState, probeEndpoint } from '../ports/commands/load-balancer/load-balancer.ts';
import type { HeardRouter } from './preflight/types.ts';
import { defineProbe, keyValues, only, UnreadableFact } from './probe.ts';
import type { BalancerFact, EndpointFact, EndpointNameFact } from './types.ts';

/** Reads the addresses of the machines that may hold the virtual IP. */
export const balancerProbe = defineProbe<BalancerFact | null>({
  commands: (desired, on) => {
    const { loadBalancer, cluster } = desired;
    if (loadBalancer === null || !holdersOf(desired).includes(on)) return [];
    // keelson checks for an address conflict on the virtual IP only until the cluster has a uid. After that, the cluster's own machines may hold the address.
    return [loadBalancerState(cluster.uid === null ? loadBalancer.virtualIp : null)];
  },
  parse: ([answer]) => (answer === undefined ? null : balancerIn(answer)),
});

/** Parses the answer to `loadBalancerState`. */
export function balancerIn({ stdout }: Answer): BalancerFact {
  const found = keyValues(stdout);
  const addresses = (found.get('address') ?? []).map((line) => {
    const [name = '', network = ''] = line.split('|');
    const [address = '', length] = network.split('/');
    // An address without a prefix length is one end of a point-to-point link.
    return { interface: name, address, prefixLength: Number(length ?? (address.includes(':') ? 128 : 32)) };
  });
  return { addresses, taken: found.get('taken')?.[0] ?? null };
}

/**
 * Tests the endpoint from the control planes. The probe runs only when the cluster has a CA. Before that, no API server can answer, and the probe would only
 * wait for its timeout.
 */
export const endpointProbe = defineProbe<EndpointFact | null>({
  commands: ({ endpoint, nodes, clusterKeys }, on) => {
    if (endpoint === null || !clusterKeys.has('kubernetes-ca')) return [];
    if (!endpointWatchers({ endpoint, nodes }).includes(on)) return [];
    return [probeEndpoint(endpoint.host, endpoint.port, CA_FILE)];
  },
  parse: (results) => (results.length === 0 ? null : endpointAnswer(only(results).stdout)),
});

export const endpointNameProbe = defineProbe<EndpointNameFact | null>({
  commands: ({ endpoint, nodes }, on) =>
    endpoint !== null && parseIp(endpoint.host) === null && nodes.some(({ host }) => host === on)
      ? [endpointName(endpoint.host)]
      : [],
  parse: ([answer]) => {
    if (answer === undefined) return null;
    const found = keyValues(answer.stdout);
    const first = (key: string): string | null => found.get(key)?.[0] ?? null;
    return { address: first('address'), template: first('template'), lostAtBoot: found.has('lostAtBoot') };
  },
});

/**
 * Tests whether the load balancer machines that are being removed still answer. Such a machine may still hold the virtual IP, even if keelson cannot log in to
 * it. The test runs on the remaining load balancer machines, because load balancer machines must be able to reach each other anyway for VRRP adverts.
 */
export const formerPeersProbe = defineProbe<ReadonlyMap<HostId, EndpointFact>>({
  commands: (desired, on) =>
    formerPeersOf(desired, on).map(({ address }) => probeEndpoint(address, desired.endpoint?.port ?? 0, CA_FILE)),
  parse: (answers, desired, on) =>
    new Map(formerPeersOf(desired, on).map(({ host }, n) => [host, endpointAnswer(answers[n]?.stdout ?? '')])),
});

function formerPeersOf({ loadBalancer, leaving, machines }: Desired, on: HostId): readonly Leaving[] {
  if (loadBalancer?.kind !== 'haproxy-keepalived' || !loadBalancer.hosts.some(({ host }) => host === on)) return [];
  // A leaving machine is not probed if another machine has taken over its address, because the probe would reach that other machine.
  return leaving.filter(
    ({ role, address }) => role === 'load-balancer' && !machines.some((machine) => machine.address === address),
  );
}

/** The path of the Kubernetes CA's certificate on a control plane. */
export const CA_FILE = clusterKeyFiles.find(({ name }) => name === 'kubernetes-ca')?.public ?? '';

/** Parses the output of `probeEndpoint`. */
export function endpointAnswer(stdout: string): EndpointFact {
  const [is = '', why = ''] = stdout.trim().split('|');
  if (is === 'answers' && why === 'denied') return { is, denied: true };
  if (is === 'refused' || is === 'silent' || is === 'not-ready' || is === 'answers' || is === 'timed-out')
    return { is };
  if (is === 'unreachable') return { is, why };
  throw new UnreadableFact('the probe of the endpoint returned no result');
}

/** Whether nothing answers at the address. */
export function isSilence({ is }: EndpointFact): boolean {
  return is === 'timed-out' || is === 'unreachable';
}

export function heardRoutersIn(stdout: string): HeardRouter[] {
  return [...stdout.matchAll(/^router=(\d+)\|(\S+)$/gm)].map(([, id, from = '']) => ({ id: Number(id), from }));
}
