import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape } from '../model/kube-shapes.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { TEST_NAMESPACE, testPod } from '../render/test-pod.ts';
import { newestEvent } from './kube-events.ts';

/** The faults that stop new pods. */
export interface NewPods {
  /** A webhook that the API server must ask about a new pod, and cannot reach. */
  deadWebhook: DeadWebhook | null;
  /** The kubelet's message for each node on which a waiting pod's sandbox fails, or containerd's store is damaged. Only a few nodes are read. */
  sandboxErrors: ReadonlyMap<string, string>;
  /** The pods for which all nodes are tainted, cordoned or full, with the scheduler's message. */
  unscheduled: readonly { pod: string; why: string }[];
}

export interface DeadWebhook {
  name: string;
  why: string;
  namespaces: readonly string[];
  /** The object that has the webhook; null if it was not found. */
  configuration: { kind: string; name: string } | null;
  /** The nodes of the pods behind its Service. */
  nodes: readonly string[];
}

/** Many webhooks exempt kube-system, and some ask only there. */
const NAMESPACES = ['default', TEST_NAMESPACE];

export async function gatherNewPods(kube: KubeApi, call: KubeCall, now: number): Promise<NewPods> {
  const [deadWebhook, page] = await Promise.all([
    deadWebhookOf(kube, call),
    kube.list(call, { apiVersion: 'v1', kind: 'Pod' }, { fields: 'status.phase=Pending', limit: 200 }),
  ]);
  const pending = page.is === 'ok' ? page.objects : [];
  const sandboxErrors = await sandboxErrorsOf(kube, call, pending, now);
  return { deadWebhook, sandboxErrors, unscheduled: unscheduledIn(pending, now) };
}

/** Sends a pod as a dry run. A policy that refuses it works as its owner wants, so only a failed call counts. */
async function deadWebhookOf(kube: KubeApi, call: KubeCall): Promise<DeadWebhook | null> {
  const { metadata, ...pod } = testPod({ name: 'dry-run', uid: '' }, 'pause', 'status');
  const tried = NAMESPACES.map(async (namespace) => {
    const object = { ...pod, metadata: { name: metadata.name, namespace } };
    const answer = await kube.create(call, object, { dryRun: true });
    const [, name, why = ''] =
      /failed calling webhook "([^"]+)": (.*)/s.exec('message' in answer ? answer.message : '') ?? [];
    return name === undefined ? [] : [{ name, why, namespace }];
  });
  const failed = (await Promise.all(tried)).flat();
  const [first] = failed;
  if (first === undefined) return null;
  const why = first.why.replace(/^failed to call webhook: (?:Post "[^"]*": )?/, '');
  const namespaces = failed.map(({ namespace }) => namespace);
  return { name: first.name, why, namespaces, ...(await placeOf(kube, call, first.name)) };
}

interface Webhook {
  name: string;
  clientConfig: { service?: { namespace: string; name: string } };
}

async function placeOf(
  kube: KubeApi,
  call: KubeCall,
  name: string,
): Promise<Pick<DeadWebhook, 'configuration' | 'nodes'>> {
  const listed = async (apiVersion: string, kind: string, selection = {}): Promise<readonly KubeObject[]> => {
    const page = await kube.list(call, { apiVersion, kind }, { ...selection, limit: 500 });
    return page.is === 'ok' ? page.objects : [];
  };
  for (const kind of ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'])
    for (const { metadata, webhooks = [] } of await listed('admissionregistration.k8s.io/v1', kind)) {
      const webhook = (webhooks as readonly Webhook[]).find((one) => one.name === name);
      if (webhook === undefined) continue;
      const { service } = webhook.clientConfig;
      const selection = { namespace: service?.namespace, labels: `kubernetes.io/service-name=${service?.name}` };
      const slices = service === undefined ? [] : await listed('discovery.k8s.io/v1', 'EndpointSlice', selection);
      const endpoints = slices.flatMap((slice) => (slice.endpoints ?? []) as readonly { nodeName?: string }[]);
      return {
        configuration: { kind, name: metadata.name },
        nodes: endpoints.flatMap(({ nodeName }) => nodeName ?? []),
      };
    }
  return { configuration: null, nodes: [] };
}

/** A failure counts only after this time, because a node that has just started needs some attempts. */
const PATIENCE_MS = 60_000;
const MOST_PODS = 10;
/** Matches the errors that a pod's own limits, host name, ports or former sandbox cause. Any other error counts as the node's. */
const OF_POD =
  /sethostname|FQDN|memory limit|OOM-killed|memory\.(?:max|limit)|cpu\.(?:max|cfs)|hostport|reserve sandbox name/i;
/** The CNI plug-in host-local says this. It does not pass by itself. */
export const NO_ADDRESS_LEFT = 'no IP addresses available in range set';

/** Returns the pods whose condition is false, the one that has waited longest first. */
function waitingFor(type: string, pods: readonly KubeObject[], now: number) {
  const waiting = pods.flatMap((pod) => {
    const { spec, status } = pod as PodShape;
    const condition = status?.conditions?.find((one) => one.type === type);
    if (condition?.status !== 'False' || pod.metadata.deletionTimestamp !== undefined) return [];
    const ms = now - Date.parse(condition.lastTransitionTime ?? '');
    return [{ pod, node: spec?.nodeName ?? '', message: condition.message ?? '', ms }];
  });
  return waiting.toSorted((a, b) => b.ms - a.ms);
}

async function sandboxErrorsOf(
  kube: KubeApi,
  call: KubeCall,
  pending: readonly KubeObject[],
  now: number,
): Promise<ReadonlyMap<string, string>> {
  const waiting = waitingFor('PodReadyToStartContainers', pending.filter(hasUsualSandbox), now);
  const some = [...Map.groupBy(waiting, ({ node }) => node).values()].flatMap((ofNode) => ofNode.slice(0, 3));
  const asked = some.slice(0, MOST_PODS).map(async ({ pod, node, ms }): Promise<[string, string][]> => {
    const { uid, namespace = 'default' } = pod.metadata;
    const event = await newestEvent(kube, call, { namespace, fields: `involvedObject.uid=${uid},type=Warning` });
    if (event === null || OF_POD.test(event.message)) return [];
    const isLate = ms > PATIENCE_MS;
    // FailedCreatePodContainer is about the pod's cgroup. Of all volumes, only that with the service account's token is in every pod.
    const counts = /^FailedCreatePod(?:SandBox|Container)$/.test(event.reason)
      ? isLate || (event.times > 1 && event.message.includes(NO_ADDRESS_LEFT))
      : isLate && event.reason === 'FailedMount' && /"kube-api-access-(?!.*not found)/.test(event.message);
    return counts ? [[node, event.message]] : [];
  });
  return new Map([...pending.flatMap((pod) => storeError(pod, now)), ...(await Promise.all(asked)).flat()]);
}

/** Matches the errors in which containerd misses a part of its own store. The sandbox may still start, because it has another image. */
const OF_STORE =
  /io\.containerd\.(?:snapshotter|content|metadata)|content digest \S+ not found|snapshot \S+ does not exist/;

function storeError(pod: KubeObject, now: number): [string, string][] {
  const [waiting] = waitingFor('ContainersReady', [pod], now);
  const { initContainerStatuses = [], containerStatuses = [] } = (pod as PodShape).status ?? {};
  const messages = [...initContainerStatuses, ...containerStatuses].map(({ state }) => state?.waiting?.message ?? '');
  const error = messages.find((message) => OF_STORE.test(message) && /no such file|not found|not exist/.test(message));
  return waiting !== undefined && waiting.ms > PATIENCE_MS && error !== undefined ? [[waiting.node, error]] : [];
}

/** A pod that asks for a sandbox of its own kind says nothing about the others. */
function hasUsualSandbox(pod: KubeObject): boolean {
  const { spec } = pod as PodShape;
  const own =
    spec?.runtimeClassName ??
    spec?.securityContext?.sysctls ??
    Object.keys(pod.metadata.annotations ?? {}).find(
      (name) => /cni\b.*\/|ipam/.test(name) && !/containerID|podIPs?$/.test(name),
    );
  return own === undefined;
}

/** The scheduler does not fail by chance, but a drain or a new node may be under way. */
const UNSCHEDULED_MS = 30_000;
/** Matches the scheduler's reasons that lie in a pod's own selectors, ports or volumes. */
const OF_ITS_DEMANDS = /didn't|volume|claim/i;

function unscheduledIn(pending: readonly KubeObject[], now: number): NewPods['unscheduled'] {
  return waitingFor('PodScheduled', pending, now).flatMap(({ pod: { metadata }, message, ms }) => {
    const [, why] = /^(0\/\d+ nodes are available: .*?)(?:\. (?:no new claims|preemption:).*)?$/s.exec(message) ?? [];
    const counts = why !== undefined && ms > UNSCHEDULED_MS && !OF_ITS_DEMANDS.test(why);
    return counts ? [{ pod: `${metadata.namespace}/${metadata.name}`, why }] : [];
  });
}
