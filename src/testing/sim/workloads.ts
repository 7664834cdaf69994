import { isReady } from '../../etcd-cluster/facts/conditions.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { type LabelSelector, selects } from '../../model/label-selector.ts';
import type { KubeStore } from './kube-store.ts';

// These annotations tell the simulation what real programs and volumes would do.

/** On a DaemonSet: it gets a pod on each node. keelson's own DaemonSets lack this annotation, and have no pods. */
export const AGENT = 'sim/agent';
/** On an agent's DaemonSet: the version of the kubelet beside which it crashes. No other pod gets ready on such a node. */
export const CRASHES_BESIDE = 'sim/crashes-beside';
/** On a StatefulSet: the nodes of its local volumes, in the order of its pods, with commas between them. */
export const LOCAL_VOLUMES = 'sim/local-volumes';

type Labels = Readonly<Record<string, string>>;

interface SetShape {
  spec?: { replicas?: number; template?: { metadata?: { labels?: Labels }; spec?: object } };
}

const HOSTNAME = 'kubernetes.io/hostname';

/** Runs the controllers of ReplicaSets, StatefulSets with local volumes, agents and budgets. `place` schedules a new pod. */
export function runControllers(store: KubeStore, place: (pod: KubeObject) => void): void {
  const create = (set: KubeObject, name: string, more: object = {}): void => {
    const { apiVersion, kind, metadata } = set;
    const { template } = (set as SetShape).spec ?? {};
    const { namespace = 'default', uid = '' } = metadata;
    if (store.find({ apiVersion: 'v1', kind: 'Pod', namespace, name }) !== undefined || !isAdmitted(store)) return;
    const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid, controller: true }];
    const own = { name, namespace, labels: template?.metadata?.labels ?? {}, ownerReferences };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: own, spec: { ...template?.spec, ...more } };
    place(store.put({ ...pod, status: { phase: 'Pending' } }, 'controller'));
  };
  for (const set of store.all('ReplicaSet'))
    for (let n = replicasOf(set) - podsOf(store, set).length; n > 0; n -= 1)
      create(set, `${set.metadata.name}-${store.revision}`);
  for (const set of store.all('StatefulSet'))
    for (const [n, node] of (set.metadata.annotations?.[LOCAL_VOLUMES]?.split(',') ?? []).entries())
      create(set, `${set.metadata.name}-${n}`, { nodeSelector: { [HOSTNAME]: node } });
  for (const set of store.all('DaemonSet').filter(({ metadata }) => metadata.annotations?.[AGENT] !== undefined))
    for (const {
      metadata: { name },
    } of store.all('Node'))
      create(set, `${set.metadata.name}-${name}`, {
        nodeSelector: { [HOSTNAME]: name },
        tolerations: [{ operator: 'Exists' }],
      });
  for (const budget of store.all('PodDisruptionBudget')) countPods(store, budget);
}

/** Whether an agent crashes beside the node's kubelet, and takes this pod with it. A pod that is ready goes on. */
export function crashesOn(store: KubeStore, pod: KubeObject, node: KubeObject): boolean {
  const version = Object(node.status).nodeInfo?.kubeletVersion;
  const crashing = store
    .all('DaemonSet')
    .filter(({ metadata }) => version !== undefined && metadata.annotations?.[CRASHES_BESIDE] === version);
  return crashing.some((agent) => !isReady(pod) || isOwnedBy(pod, agent));
}

/** Whether each validating webhook has a ready pod. Here every webhook is asked for every new pod, including its own. */
function isAdmitted(store: KubeStore): boolean {
  const hooks = store
    .all('ValidatingWebhookConfiguration')
    .flatMap(
      (found) =>
        (found.webhooks ?? []) as readonly { clientConfig?: { service?: { namespace: string; name: string } } }[],
    );
  return hooks.every(({ clientConfig: { service } = {} }) => {
    const found = service === undefined ? undefined : store.find({ apiVersion: 'v1', kind: 'Service', ...service });
    if (found === undefined) return true;
    return living(store, found).some(
      (pod) => isReady(pod) && selects({ matchLabels: Object(found.spec).selector }, pod.metadata.labels ?? {}),
    );
  });
}

export interface BudgetSpec {
  selector?: LabelSelector;
  minAvailable?: number | string;
  maxUnavailable?: number | string;
  unhealthyPodEvictionPolicy?: string;
}

/** Returns the number of ready pods that a budget needs. A percentage is rounded up. */
export function desiredHealthyOf({ minAvailable = 0, maxUnavailable }: BudgetSpec, expectedPods: number): number {
  const pods = (given: number | string): number =>
    typeof given === 'number' ? given : Math.ceil((expectedPods * Number.parseInt(given, 10)) / 100);
  return maxUnavailable === undefined ? pods(minAvailable) : Math.max(0, expectedPods - pods(maxUnavailable));
}

/** Writes the status of a budget that covers the pods of a ReplicaSet or a StatefulSet. */
function countPods(store: KubeStore, budget: KubeObject): void {
  const spec = budget.spec as BudgetSpec;
  const { selector } = spec;
  if (selector === undefined) return;
  const sets = [...store.all('ReplicaSet'), ...store.all('StatefulSet')].filter(
    (set) =>
      set.metadata.namespace === budget.metadata.namespace &&
      selects(selector, (set as SetShape).spec?.template?.metadata?.labels ?? {}),
  );
  if (sets.length === 0) return;
  const expectedPods = sets.reduce((sum, set) => sum + replicasOf(set), 0);
  const desiredHealthy = desiredHealthyOf(spec, expectedPods);
  const healthy = sets.flatMap((set) => podsOf(store, set)).filter(isReady).length;
  const status = { expectedPods, desiredHealthy, disruptionsAllowed: Math.max(0, healthy - desiredHealthy) };
  store.put({ ...budget, status }, 'controller');
}

function replicasOf(set: KubeObject): number {
  return (set as SetShape).spec?.replicas ?? 1;
}

/** Returns the pods of a controller that have not been deleted. */
export function podsOf(store: KubeStore, set: KubeObject): readonly KubeObject[] {
  return living(store, set).filter((pod) => isOwnedBy(pod, set));
}

function living(store: KubeStore, beside: KubeObject): readonly KubeObject[] {
  const { namespace = 'default' } = beside.metadata;
  return store
    .all('Pod')
    .filter(({ metadata }) => metadata.namespace === namespace && metadata.deletionTimestamp === undefined);
}

function isOwnedBy({ metadata }: KubeObject, owner: KubeObject): boolean {
  return metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid) === true;
}
