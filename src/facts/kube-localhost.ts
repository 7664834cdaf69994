import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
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

/** Names the DaemonSets that look for the API on localhost, or the ConfigMaps that make them do so. An object that cannot be read counts as one. */
export function readLocalhostUsers(kube: KubeApi, call: KubeCall): Promise<readonly LocalhostUser[]> {
  return readApiUsers(kube, call, isLoopback, ['DaemonSet']);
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

async function usersIn(
  kube: KubeApi,
  call: KubeCall,
  workload: KubeObject,
  isServer: IsServer,
): Promise<readonly LocalhostUser[]> {
  const pod = at(workload, ['spec', 'template', 'spec']) as
    | { hostNetwork?: boolean; containers?: readonly Container[]; initContainers?: readonly Container[] }
    | undefined;
  if (pod?.hostNetwork !== true) return [];
  const { namespace = 'default', name } = workload.metadata;
  const maps = new Map<string, string>();
  for (const { env = [], envFrom = [] } of [...(pod.initContainers ?? []), ...(pod.containers ?? [])]) {
    const own = env.find((variable) => variable.name === HOST);
    const port = env.find((variable) => variable.name === PORT)?.value ?? '443';
    if (isServer(own?.value ?? '', port)) return [{ name: `${workload.kind} ${namespace}/${name}` }];
    const from = own?.valueFrom?.configMapKeyRef;
    if (from !== undefined) maps.set(from.name, from.key);
    if (own === undefined) for (const { configMapRef } of envFrom) if (configMapRef) maps.set(configMapRef.name, HOST);
  }
  const found = [...maps].map(async ([map, key]) => {
    const got = await kube.get(call, { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: map });
    const isUser =
      got.is === 'ok'
        ? isServer(dataIn(got.object)[key] ?? '', dataIn(got.object)[PORT] ?? '443')
        : got.is === 'refused';
    const source = got.is === 'ok' && key === HOST ? { from: { namespace, configMap: map, daemonSet: name } } : {};
    return isUser ? [{ name: `ConfigMap ${namespace}/${map}`, ...source }] : [];
  });
  return (await Promise.all(found)).flat();
}
