import { nodeFact, PROXY_DAEMON_SET } from '../../facts/kube.ts';
import { refOf } from '../../facts/kube-refs.ts';
import { mustGet, mustList } from '../../facts/upgrade/node-pods.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { PodShape, PodSpec, WorkloadShape } from '../../model/kube-shapes.ts';
import type { KubeApi, KubeCall, KubePatched, KubeRef, KubeRemoved } from '../../ports/kube-api.ts';
import type { AnyServer } from '../drain/any-server.ts';

// A rollout reads and changes kube-proxy's objects with these functions. Each tries all API servers, because the rollout takes hours in a large cluster.

export interface Api {
  kube: KubeApi;
  ask: AnyServer;
}

type ProxyDaemonSet = KubeObject & WorkloadShape;

export interface ProxyPod {
  object: KubeObject;
  /** The image, as {@link nameOf} returns it. */
  name: string;
  ready: boolean;
}

/** Returns an image's name and tag. An admission webhook may have changed the registry in a pod, or added a digest. */
export function nameOf(image: string): string {
  return image.replace(/^.*\/|@.*$/g, '');
}

export function imageIn(spec: PodSpec | undefined): string | undefined {
  return spec?.containers?.find(({ name }) => name === 'kube-proxy')?.image;
}

/** Returns the DaemonSet of kube-proxy; null if the cluster has none. */
export async function readProxy({ kube, ask }: Api): Promise<ProxyDaemonSet | null> {
  return (await ask((call) => mustGet(kube, call, PROXY_DAEMON_SET))) as ProxyDaemonSet | null;
}

export function readProxyPods({ kube, ask }: Api, node: string): Promise<readonly ProxyPod[]> {
  const chosen = { namespace: 'kube-system', labels: 'k8s-app=kube-proxy', fields: `spec.nodeName=${node}` };
  return ask((call) =>
    mustList(kube, call, { apiVersion: 'v1', kind: 'Pod' }, chosen, (object) => {
      const { spec, status } = object as PodShape;
      const image = imageIn(spec);
      const ready = status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
      return image === undefined ? [] : [{ object, name: nameOf(image), ready }];
    }),
  );
}

/** Returns the names of the Nodes that are not Ready. */
export function readUnready({ kube, ask }: Api): Promise<readonly string[]> {
  const unready = (node: KubeObject) => (nodeFact(node).ready ? [] : [node.metadata.name]);
  return ask((call) => mustList(kube, call, { apiVersion: 'v1', kind: 'Node' }, {}, unready));
}

/** Changes kube-proxy's DaemonSet, or the object `ref`. */
export async function patchProxy(
  api: Api,
  patch: Parameters<KubeApi['mergePatch']>[2],
  ref: KubeRef = PROXY_DAEMON_SET,
): Promise<void> {
  const patched = await change(api, (call) => api.kube.mergePatch(call, ref, patch));
  if (patched.is === 'ok') return;
  const why = patched.is === 'absent' ? 'it is gone' : patched.message;
  throw new KeelsonError('kube.refused', `the API server refused to change ${ref.kind} kube-system/kube-proxy: ${why}`);
}

/** Deletes the pods. The DaemonSet then replaces them at once, even while its rollout is paused. */
export async function replacePods(api: Api, pods: readonly ProxyPod[]): Promise<void> {
  for (const { object } of pods) await change(api, (call) => api.kube.remove(call, refOf(object)));
}

/** Sends an idempotent change. The next API server gets it if one is overloaded, or cannot reach etcd or an admission webhook. */
function change<T extends KubePatched | KubeRemoved>({ ask }: Api, send: (call: KubeCall) => Promise<T>): Promise<T> {
  return ask(async (call) => {
    const answer = await send(call);
    const said: KubePatched | KubeRemoved = answer;
    if (said.is !== 'refused' || (said.status !== 429 && said.status < 500)) return answer;
    const message = `the API server on ${call.on} cannot change kube-proxy: ${said.message}`;
    throw new KeelsonError('kube.unreachable', message, { host: call.on });
  });
}
