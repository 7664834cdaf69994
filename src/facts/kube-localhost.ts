import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { at } from '../render/fields.ts';
import { dataIn } from './kube-trust.ts';
import { isLoopback } from './survey/cluster.ts';
import type { LocalhostUser } from './types.ts';

/** The variable with which Cilium's `k8sServiceHost` and Calico's ConfigMap `kubernetes-services-endpoint` replace the API's Service. */
const HOST = 'KUBERNETES_SERVICE_HOST';

interface Container {
  env?: readonly { name: string; value?: string; valueFrom?: { configMapKeyRef?: { name: string; key: string } } }[];
  envFrom?: readonly { configMapRef?: { name: string } }[];
}

/** Names the DaemonSets that look for the API on localhost, or the ConfigMaps that make them do so. An object that cannot be read counts as one. */
export async function readLocalhostUsers(kube: KubeApi, call: KubeCall): Promise<readonly LocalhostUser[]> {
  const listed = await listAll(kube, call, { apiVersion: 'apps/v1', kind: 'DaemonSet' });
  if (listed.is !== 'ok') return [{ name: 'DaemonSets that could not be read' }];
  const found = await Promise.all(listed.objects.map((daemonSet) => usersIn(kube, call, daemonSet)));
  return found.flat();
}

async function usersIn(kube: KubeApi, call: KubeCall, daemonSet: KubeObject): Promise<readonly LocalhostUser[]> {
  const pod = at(daemonSet, ['spec', 'template', 'spec']) as
    | { hostNetwork?: boolean; containers?: readonly Container[]; initContainers?: readonly Container[] }
    | undefined;
  if (pod?.hostNetwork !== true) return [];
  const { namespace = 'default', name } = daemonSet.metadata;
  const maps = new Map<string, string>();
  for (const { env = [], envFrom = [] } of [...(pod.initContainers ?? []), ...(pod.containers ?? [])]) {
    const own = env.find((variable) => variable.name === HOST);
    if (isLoopback(own?.value ?? '')) return [{ name: `DaemonSet ${namespace}/${name}` }];
    const from = own?.valueFrom?.configMapKeyRef;
    if (from !== undefined) maps.set(from.name, from.key);
    if (own === undefined) for (const { configMapRef } of envFrom) if (configMapRef) maps.set(configMapRef.name, HOST);
  }
  const found = [...maps].map(async ([map, key]) => {
    const got = await kube.get(call, { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: map });
    const isUser = got.is === 'ok' ? isLoopback(dataIn(got.object)[key] ?? '') : got.is === 'refused';
    const source = got.is === 'ok' && key === HOST ? { from: { namespace, configMap: map, daemonSet: name } } : {};
    return isUser ? [{ name: `ConfigMap ${namespace}/${map}`, ...source }] : [];
  });
  return (await Promise.all(found)).flat();
}
