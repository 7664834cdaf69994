import { isIP } from 'node:net';
import { type Fields, isMap } from '../../model/fields.ts';
import { parseEndpoint } from './address.ts';
import type { KubeManifest } from './kube-manifests.ts';

/** The settings that give Cilium's agent the API server's address, so that it does not need the Service `kubernetes`. */
const OWN_ADDRESS = /KUBERNETES_SERVICE_HOST|"envFrom"|k8s-(?:api-server(?:-urls)?|kubeconfig-path)(?:=|"[:,]")[^"]/;

/**
 * Finds a Cilium that replaces kube-proxy, but knows the API server only by its Service. It would never start, because nothing else forwards to that Service.
 * `endpoint` is `HOST:PORT`.
 */
export function apiAddressProblems(manifests: readonly KubeManifest[], endpoint: string): string[] {
  const config = named(manifests, 'ConfigMap', 'cilium-config')?.object.data;
  const agent = named(manifests, 'DaemonSet', 'cilium');
  if (agent === undefined || !isMap(config) || !replaces(config)) return [];
  if (named(manifests, 'DaemonSet', 'kube-proxy') !== undefined) return [];
  if (OWN_ADDRESS.test(JSON.stringify([config, agent.object.spec]))) return [];
  const { host, port } = parseEndpoint(endpoint) ?? { host: 'HOST', port: 'PORT' };
  return [
    `${agent.where}: DaemonSet cilium: has no KUBERNETES_SERVICE_HOST, so it cannot reach the API server without kube-proxy; render Cilium’s chart with k8sServiceHost=${host} and k8sServicePort=${port}`,
  ];
}

/**
 * Returns a message if Cilium's `k8sServiceHost` is not among the `known` addresses of the API server. `known[0]` is the host of the control plane endpoint. If
 * that host is a DNS name, nothing is reported, because the name may resolve to any address.
 */
export function wrongApiAddress(manifests: readonly KubeManifest[], known: readonly string[]): string[] {
  const [agent, host] = [named(manifests, 'DaemonSet', 'cilium'), apiAddressIn(manifests)];
  if (isIP(host) !== 4 || isIP(known[0] ?? '') === 0 || host.startsWith('127.') || known.includes(host)) return [];
  return [`${agent?.where}: DaemonSet cilium: k8sServiceHost is ${host}, but the API is at ${known[0]}`];
}

/** Returns Cilium's `k8sServiceHost`; empty if it has none. */
function apiAddressIn(manifests: readonly KubeManifest[]): string {
  const spec = JSON.stringify(named(manifests, 'DaemonSet', 'cilium')?.object.spec ?? {});
  return /"KUBERNETES_SERVICE_HOST","value":"([^"]*)"/.exec(spec)?.[1] ?? '';
}

/** A pod network's own setting for the API's address. */
interface NetworkApiAddress {
  host: string;
  /** The setting's name in a message. */
  setting: string;
  /** Returns the advice to set it to `endpoint`. */
  change: (endpoint: string) => string;
}

/** Returns the addresses at which Cilium and Calico reach the API, instead of its Service. */
export function networkApiAddresses(manifests: readonly KubeManifest[]): readonly NetworkApiAddress[] {
  const calico = named(manifests, 'ConfigMap', 'kubernetes-services-endpoint')?.object.data;
  const all: NetworkApiAddress[] = [
    {
      host: apiAddressIn(manifests),
      setting: 'Cilium’s k8sServiceHost',
      change: (endpoint) => `Set k8sServiceHost and k8sServicePort to the endpoint ${endpoint} in Cilium’s values.`,
    },
    {
      host: isMap(calico) && typeof calico.KUBERNETES_SERVICE_HOST === 'string' ? calico.KUBERNETES_SERVICE_HOST : '',
      setting: 'Calico’s kubernetesServiceEndpoint',
      change: (endpoint) =>
        `Set kubernetesServiceEndpoint to the endpoint ${endpoint} in Calico’s values. In a manifest, that is the ConfigMap kubernetes-services-endpoint.`,
    },
  ];
  return all.filter(({ host }) => host !== '');
}

/** Returns the place of Cilium's configuration if it leaves Services to a kube-proxy that the manifests do not have; otherwise null. */
export function ciliumNeedsProxy(manifests: readonly KubeManifest[]): string | null {
  const config = named(manifests, 'ConfigMap', 'cilium-config');
  const data = config?.object.data;
  if (config === undefined || !isMap(data) || replaces(data)) return null;
  // A flag or a variable of the agent overrides the ConfigMap. Before 1.19, Cilium could also forward NodePorts without the whole replacement.
  const agent = JSON.stringify(named(manifests, 'DaemonSet', 'cilium')?.object.spec ?? {});
  if (/--kube-proxy-replacement|CILIUM_KUBE_PROXY_REPLACEMENT/.test(agent) || data['enable-node-port'] === 'true')
    return null;
  return named(manifests, 'DaemonSet', 'kube-proxy') === undefined ? config.where : null;
}

function replaces(config: Fields): boolean {
  return ['true', 'strict'].includes(String(config['kube-proxy-replacement']));
}

function named(manifests: readonly KubeManifest[], kind: string, name: string): KubeManifest | undefined {
  return manifests.find(({ object }) => object.kind === kind && object.metadata.name === name);
}
