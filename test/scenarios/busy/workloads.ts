import { isReady } from '../../../src/etcd-cluster/facts/conditions.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { AGENT, CRASHES_BESIDE, LOCAL_VOLUMES } from '../../../src/testing/sim/workloads.ts';
import { present } from '../sim/versions.ts';

// These functions make the objects of a cluster in use, all in the namespace `default`.

function controller(kind: string, name: string, spec: object, annotations = {}, pod: object = {}): KubeObject {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: pod };
  const metadata = { name, namespace: 'default', annotations };
  return { apiVersion: 'apps/v1', kind, metadata, spec: { ...spec, selector: { matchLabels: labels }, template } };
}

export function replicaSet(name: string, replicas: number, pod: object = {}): KubeObject {
  return controller('ReplicaSet', name, { replicas }, {}, pod);
}

/** Returns a StatefulSet with one pod and one local volume on each of these nodes. */
export function statefulSet(name: string, nodes: readonly string[]): KubeObject {
  return controller('StatefulSet', name, { replicas: nodes.length }, { [LOCAL_VOLUMES]: nodes.join(',') });
}

/** Returns a DaemonSet that all pods need. It crashes beside the kubelet of this version. */
export function agent(name: string, crashesBeside = 'none'): KubeObject {
  return controller('DaemonSet', name, {}, { [AGENT]: '', [CRASHES_BESIDE]: crashesBeside });
}

export function budget(app: string, maxUnavailable: number): KubeObject {
  const spec = { maxUnavailable, selector: { matchLabels: { app } } };
  return { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: app, namespace: 'default' }, spec };
}

/** Returns a webhook that must admit every new pod, and is served by the pods of `app`. Add it when these are ready. */
export function webhook(app: string): readonly KubeObject[] {
  const service = { namespace: 'default', name: app };
  const rules = [{ apiGroups: [''], resources: ['pods'], operations: ['CREATE'] }];
  const webhooks = [{ name: `${app}.example.com`, clientConfig: { service }, rules }];
  return [
    { apiVersion: 'v1', kind: 'Service', metadata: service, spec: { selector: { app } } },
    {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name: app },
      webhooks,
    },
  ];
}

/** Returns a pod without a controller. */
export function lonePod(name: string, nodeName: string, restartPolicy: 'Always' | 'Never'): KubeObject {
  const metadata = { name, namespace: 'default', labels: { app: name } };
  const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName, restartPolicy }, status };
}

/** Adds the objects, and lets their pods start. */
export async function deploy(sim: SimCluster, ...objects: readonly KubeObject[]): Promise<void> {
  for (const object of objects) present(sim)?.put(object, 'a user');
  for (let round = 0; round < 3; round += 1) {
    await sim.clock.advance(3_000);
    sim.kube.settle();
  }
}

/** Returns the nodes of the ready pods of `app`, once for each pod. */
export function readyOn(sim: SimCluster, app: string): readonly string[] {
  return (present(sim)?.all('Pod') ?? [])
    .filter((pod) => pod.metadata.labels?.app === app && pod.metadata.deletionTimestamp === undefined && isReady(pod))
    .map((pod) => String(Object(pod.spec).nodeName))
    .toSorted();
}
