import { LOCAL_PLACE } from '../config/fields/local-endpoint.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll, listFacts } from '../ports/kube-list.ts';
import { at } from '../render/fields.ts';
import { dataIn } from './kube-trust.ts';
import { isLoopback } from './survey/cluster.ts';
import type { LocalhostUser } from './types.ts';

/** The variable with which Cilium's `k8sServiceHost` and Calico's ConfigMap `kubernetes-services-endpoint` replace the API's Service. */
const HOST = 'KUBERNETES_SERVICE_HOST';
const PORT = 'KUBERNETES_SERVICE_PORT';

type IsServer = (host: string, port: string) => boolean;

interface Container {
  env?: readonly { name: string; value?: string; valueFrom?: { configMapKeyRef?: { name: string; key: string } } }[];
  envFrom?: readonly { configMapRef?: { name: string } }[];
}

/** Names the DaemonSets that look for the API on localhost, or the ConfigMaps that make them do so. An object that cannot be read counts as one. Clients of keelson's local load balancer do not. */
export function readLocalhostUsers(kube: KubeApi, call: KubeCall): Promise<readonly LocalhostUser[]> {
  return readApiUsers(kube, call, (host, port) => isLoopback(host) && `${host}:${port}` !== LOCAL_PLACE, ['DaemonSet']);
}

/** Does the same for any server, and by default for Deployments too. */
export async function readApiUsers(
  kube: KubeApi,
  call: KubeCall,
  isServer: IsServer,
  kinds = ['DaemonSet', 'Deployment'],
): Promise<readonly LocalhostUser[]> {
  const found = kinds.map(async (kind) => {
    const listed = await listAll(kube, call, { apiVersion: 'apps/v1', kind });
    if (listed.is !== 'ok') return [{ name: `${kind}s that could not be read` }];
    return (await Promise.all(listed.objects.map((one) => usersIn(kube, call, { ...one, kind }, isServer)))).flat();
  });
  return (await Promise.all(found)).flat();
}

/** Names the pods whose own variables name the server. Their template may have changed already. */
export async function readApiPods(kube: KubeApi, call: KubeCall, isServer: IsServer): Promise<readonly string[]> {
  const listed = await listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, {}, (pod) => {
    const ends =
      at(pod, ['metadata', 'deletionTimestamp']) !== undefined ||
      ['Succeeded', 'Failed'].includes(String(at(pod, ['status', 'phase'])));
    const isUser = onHostNetwork(pod.spec).some((one) =>
      isServer(variable(one, HOST)?.value ?? '', variable(one, PORT)?.value ?? '443'),
    );
    return isUser && !ends ? [`Pod ${pod.metadata.namespace}/${pod.metadata.name}`] : [];
  });
  return listed.is === 'ok' ? listed.objects : ['Pods that could not be read'];
}

function onHostNetwork(spec: unknown): readonly Container[] {
  const pod: { hostNetwork?: boolean; containers?: Container[]; initContainers?: Container[] } = Object(spec);
  return pod.hostNetwork === true ? [...(pod.initContainers ?? []), ...(pod.containers ?? [])] : [];
}

const variable = ({ env }: Container, name: string) => env?.find((one) => one.name === name);

/** Returns the ConfigMap keys that may set a variable. The last one that exists wins. */
function sourcesOf(container: Container, key: string): readonly { name: string; key: string }[] {
  const own = variable(container, key);
  if (own !== undefined) return [own.valueFrom?.configMapKeyRef ?? []].flat();
  return (container.envFrom ?? []).flatMap(({ configMapRef }) =>
    configMapRef ? { name: configMapRef.name, key } : [],
  );
}

async function usersIn(
  kube: KubeApi,
  call: KubeCall,
  workload: KubeObject,
  isServer: IsServer,
): Promise<readonly LocalhostUser[]> {
  const containers = onHostNetwork(at(workload, ['spec', 'template', 'spec']));
  const { namespace = 'default', name } = workload.metadata;
  const sources = containers.flatMap((one) => [...sourcesOf(one, HOST), ...sourcesOf(one, PORT)]);
  const found = new Map<string, LocalhostUser>();
  const data = new Map<string, ReturnType<typeof dataIn>>();
  for (const map of new Set(sources.map((source) => source.name))) {
    const got = await kube.get(call, { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: map });
    if (got.is === 'ok') data.set(map, dataIn(got.object));
    if (got.is === 'refused') found.set(map, { name: `ConfigMap ${namespace}/${map}` });
  }
  for (const container of containers) {
    const ports = sourcesOf(container, PORT).flatMap(({ name: map, key }) => data.get(map)?.[key] ?? []);
    const port = variable(container, PORT)?.value ?? ports.at(-1) ?? '443';
    if (isServer(variable(container, HOST)?.value ?? '', port))
      return [{ name: `${workload.kind} ${namespace}/${name}`, port: Number(port) }];
    for (const { name: map, key } of sourcesOf(container, HOST))
      if (isServer(data.get(map)?.[key] ?? '', port))
        found.set(map, { name: `ConfigMap ${namespace}/${map}`, port: Number(port) });
  }
  return [...found.values()];
}
