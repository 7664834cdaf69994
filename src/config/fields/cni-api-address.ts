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

function replaces(config: Fields): boolean {
  return ['true', 'strict'].includes(String(config['kube-proxy-replacement']));
}

function named(manifests: readonly KubeManifest[], kind: string, name: string): KubeManifest | undefined {
  return manifests.find(({ object }) => object.kind === kind && object.metadata.name === name);
}
