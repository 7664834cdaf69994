import { readKube } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { VaultState } from '../../ports/vault.ts';
import { type ManualClock, manualClock } from '../manual-clock.ts';
import { KubeStore } from '../sim/kube-store.ts';
import { evictPod, removePod, settlePods } from '../sim/pods.ts';
import { portWith, worldWith } from '../world.ts';
import { openVault } from './scene.ts';
import { nodesView, stackedConfig } from './stacked.ts';

export interface Workload {
  clock: ManualClock;
  store: KubeStore;
  api: KubeApi;
  world: StepContext;
  /** A log of all writes, in order. Examples: `patch worker-9`, `evict default/web-1`. */
  did: string[];
  notes: string[];
  /** The nodes whose kubelet can reach the API server. */
  speaking: Set<string>;
  /** Called before each call to an API server. When it throws, the call fails. */
  asked: (what: string, call: KubeCall) => void;
  /** Returns the view that a plan would get now. */
  view: () => Promise<View>;
  node: (name: string, more?: { machineID?: string; unschedulable?: boolean }) => void;
  /** Changes a Node with a merge patch, as somebody else would. */
  change: (name: string, patch: Readonly<Record<string, unknown>>) => void;
  silence: (name: string) => void;
  /** Creates a ReplicaSet. If `keeps` is given, also creates a PodDisruptionBudget with that `minAvailable`. */
  set: (name: string, replicas: number, keeps?: number) => void;
  pod: (name: string, on: string, more?: Readonly<Record<string, unknown>>) => void;
  podsOn: (node: string) => string[];
}

const READY = [{ type: 'Ready', status: 'True', message: 'kubelet is posting ready status' }];

/** Returns a fake Kubernetes API with nodes and pods, for a cluster with the control planes cp-0 to cp-2. Tests may add nodes that are not in cluster.yaml. */
export function workload(vault: VaultState = openVault('handed-over')): Workload {
  const clock = manualClock();
  const store = new KubeStore();
  const did: string[] = [];
  const notes: string[] = [];
  const speaking = new Set<string>();
  const nowMs = (): number => clock.now().getTime();
  const config = stackedConfig({ source: 'preinstalled' });

  async function ask<T>(what: string, to: KubeCall, body: () => T, writes = false): Promise<T> {
    await Promise.resolve();
    self.asked(what, to);
    settlePods(store, { nowMs: nowMs(), speaks: (node) => speaking.has(node) });
    if (writes) did.push(what);
    return body();
  }

  const api = portWith<KubeApi>('kube', {
    get: (to, ref) => ask(`get ${ref.name}`, to, () => store.get(ref)),
    list: (to, kind, query) => ask(`list ${kind.kind}`, to, () => store.list(kind, query)),
    apply: (to, object, options) => ask(`apply ${object.metadata.name}`, to, () => store.apply(object, options), true),
    mergePatch: (to, ref, patch) => ask(`patch ${ref.name}`, to, () => store.mergePatch(ref, patch), true),
    remove: (to, ref, options = {}) =>
      ask(
        `remove ${ref.name}`,
        to,
        () => (ref.kind === 'Pod' ? removePod(store, ref, options, nowMs()) : store.remove(ref, options)),
        true,
      ),
    evict: (to, pod, options = {}) =>
      ask(`evict ${pod.namespace}/${pod.name}`, to, () => evictPod(store, pod, options, nowMs()), true),
    readyz: (to) => ask('readyz', to, () => ({ is: 'ok', ready: true, status: 200, failing: [], passing: [] })),
    version: (to) => ask('version', to, () => ({ is: 'ok', gitVersion: 'v1.36.3', major: '1', minor: '36' })),
  });

  const self: Workload = {
    clock,
    store,
    api,
    did,
    notes,
    speaking,
    asked: () => {},
    world: worldWith({ kube: api, clock, note: (text) => notes.push(text) }),
    view: async () => {
      const view = nodesView(config, { vault });
      const kube = await readKube(view.desired, api, new AbortController().signal);
      return { ...view, facts: { ...view.facts, kube: { is: 'known', value: kube, at: clock.now().toISOString() } } };
    },
    node: (name, { machineID = `machine-of-${name}`, unschedulable } = {}) => {
      speaking.add(name);
      put({
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name },
        spec: unschedulable === undefined ? {} : { unschedulable },
        status: { conditions: READY, nodeInfo: { kubeletVersion: 'v1.36.3', machineID } },
      });
    },
    change: (name, patch) => {
      const { is } = store.mergePatch({ apiVersion: 'v1', kind: 'Node', name }, patch);
      if (is !== 'ok') throw new Error(`${name}: ${is}`);
    },
    silence: (name) => {
      speaking.delete(name);
      const node = store.find({ apiVersion: 'v1', kind: 'Node', name });
      if (node === undefined) throw new Error(`no node ${name}`);
      put({ ...node, status: { ...(node.status as object), conditions: [{ type: 'Ready', status: 'Unknown' }] } });
    },
    set: (name, replicas, keeps) => {
      const labels = { app: name };
      put({
        apiVersion: 'apps/v1',
        kind: 'ReplicaSet',
        metadata: { name, namespace: 'default' },
        spec: { replicas, template: { metadata: { labels } } },
      });
      if (keeps === undefined) return;
      put({
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { name: `${name}-budget`, namespace: 'default' },
        spec: { minAvailable: keeps, selector: { matchLabels: labels } },
      });
    },
    pod: (name, on, { metadata = {}, status = { phase: 'Running', conditions: READY } } = {}) => {
      put({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, namespace: 'default', ...(metadata as object) },
        spec: { nodeName: on },
        status,
      });
    },
    podsOn: (node) =>
      store
        .all('Pod')
        .filter((pod) => (pod.spec as { nodeName?: string }).nodeName === node)
        .map(({ metadata }) => metadata.name),
  };
  const put = (object: KubeObject): unknown => store.put(object, 'test');
  return self;
}

export function ownedBy(kind: string): { metadata: object } {
  return { metadata: { ownerReferences: [{ apiVersion: 'apps/v1', kind, name: 'x', uid: 'x', controller: true }] } };
}
