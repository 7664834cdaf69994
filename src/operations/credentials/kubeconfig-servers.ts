import { parseEndpoint } from '../../config/fields/address.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { API_SERVER_PORT, controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { localBalancerOf } from '../../desired/load-balancer.ts';
import { KeelsonError } from '../../model/errors.ts';
import { urlHost } from '../../model/ip.ts';

/**
 * Returns the URLs at which people reach the API, the one for the kubeconfig first. Local load balancers serve only their nodes, so people use the control
 * planes themselves. `given` is the user's own choice.
 */
export function kubeconfigServers(config: ClusterConfig, given?: string): readonly [string, ...string[]] {
  if (given !== undefined) return [urlOf(config, given)];
  const [first, ...others] = (localBalancerOf(config)?.servers ?? []).map(
    ({ address, port }) => `https://${urlHost(address)}:${port}`,
  );
  return [first ?? `https://${controlPlaneEndpoint(config)}`, ...others];
}

/** A loopback address is allowed, because the user may have a tunnel to a control plane. */
function urlOf({ spec }: ClusterConfig, given: string): string {
  const [, host, port = spec.controlPlane?.apiServerPort ?? API_SERVER_PORT] =
    /^(?:https:\/\/)?([\w.-]+|\[[\da-f:]+\])(?::(\d+))?\/?$/i.exec(given) ?? [];
  const url = `https://${host?.toLowerCase()}:${port}`;
  if (host !== undefined && URL.canParse(url)) return url;
  throw new KeelsonError('usage', `--server ${given} is no name or address of an API server`, {
    action: 'Write it like api.example.com:6443 or [fd00::20]:6443, with or without https://.',
  });
}

/** Returns a warning if the API servers' certificates lack the name of a server that the user has chosen. */
export function uncertifiedName(config: ClusterConfig, server: string): string | null {
  const { controlPlane, hosts } = config.spec;
  const host = new URL(server).hostname.replace(/^\[|\]$/g, '');
  const certified = [
    parseEndpoint(controlPlaneEndpoint(config))?.host,
    controlPlane?.loadBalancer?.virtualIP,
    ...(controlPlane?.apiServer.certSANs ?? []),
    ...hosts.filter(({ roles }) => roles.includes('control-plane')).flatMap(({ name, address }) => [name, address]),
  ];
  if (certified.includes(host) || certified.includes(host.replace(/^[^.]+/, '*'))) return null;
  return `Warning: the API servers’ certificates lack ${host}, so kubectl will refuse them. Add it to spec.controlPlane.apiServer.certSANs, and run keelson apply.`;
}
