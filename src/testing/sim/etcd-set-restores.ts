import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeRefused } from '../../ports/kube-api.ts';
import type { SetNodes } from './etcd-set-nodes.ts';
import { cannotRun } from './image-programs.ts';
import type { KubeStore } from './kube-store.ts';
import type { SetMembers } from './set-members.ts';

interface Container {
  name: string;
  image: string;
  command?: readonly string[];
  args?: readonly string[];
  resources?: { limits?: { memory?: string } };
}

interface PodSpec {
  initContainers?: readonly Container[];
  containers: readonly Container[];
  volumes?: readonly { persistentVolumeClaim?: { claimName: string } }[];
}

interface PodShape {
  metadata: { labels?: Readonly<Record<string, string>> };
  spec?: unknown;
}

/** The policies of the simulated namespace: what is injected into pods, and what pods must satisfy. */
export interface PodRules {
  /** Whether a service mesh injects a sidecar as the first container. The sidecar never exits by itself. */
  mesh: boolean;
  /** Whether a ResourceQuota requires a memory limit on each container. */
  quota: boolean;
  /** Whether the members use up the whole quota, so that no other pod can be created. */
  full: boolean;
  /** A label that an admission policy requires on every pod; null for none. */
  label: string | null;
  /** The fixed owner of the volumes, for storage on which Kubernetes cannot change the owner. Null when Kubernetes gives the volumes to the pod's user. */
  owner: number | null;
}

/** Whether a container's image cannot be pulled. Tests use the prefix `nowhere/` for such images. */
export function isMissing({ image }: Pick<Container, 'image'>): boolean {
  return image.startsWith('nowhere/');
}

/** Returns why the API server refuses to create a pod; null when it accepts the pod. */
export function refusedPod({ metadata, spec }: PodShape, rules: PodRules): KubeRefused | null {
  const { initContainers = [], containers } = spec as PodSpec;
  const unlimited = [...initContainers, ...containers].filter(
    ({ resources }) => resources?.limits?.memory === undefined,
  );
  const no = (message: string): KubeRefused => ({ is: 'refused', status: 403, reason: 'Forbidden', message });
  if (rules.quota && unlimited.length > 0)
    return no(`failed quota: compute: must specify limits.memory for: ${unlimited.map(({ name }) => name).join()}`);
  if (rules.label !== null && metadata.labels?.[rules.label] === undefined)
    return no(`admission webhook "policy" denied the request: the label ${rules.label} is missing`);
  return null;
}

/** Returns the pod with the service mesh's sidecar, if the namespace has a mesh. */
export function injected(pod: KubeObject, { mesh }: PodRules): KubeObject {
  const spec = pod.spec as PodSpec | undefined;
  if (!mesh || pod.kind !== 'Pod' || spec === undefined) return pod;
  return { ...pod, spec: { ...spec, containers: [{ name: 'linkerd-proxy', image: 'proxy:1' }, ...spec.containers] } };
}

/** Simulates the pods that restore a backup. The effect of each container is derived from its command line. */
export class SetRestores {
  readonly #store: KubeStore;
  readonly #nodes: SetNodes;
  readonly #members: SetMembers;

  constructor(store: KubeStore, nodes: SetNodes, members: SetMembers) {
    this.#store = store;
    this.#nodes = nodes;
    this.#members = members;
  }

  /** Schedules and starts all pending restore pods. */
  tick(): void {
    for (const pod of this.#store.all('Pod')) {
      const { phase } = (pod.status ?? {}) as { phase?: string };
      if (isRestore(pod) && (phase === undefined || phase === 'Pending')) this.#begin(pod);
    }
  }

  /** Simulates sending the snapshot to a waiting restore pod. The pod then replaces the member's data and finishes. */
  send(pod: KubeObject): void {
    const { status, spec } = pod as KubeObject & {
      status?: { initContainerStatuses?: readonly object[] };
      spec: PodSpec;
    };
    if (status?.initContainerStatuses === undefined) throw new Error(`${pod.metadata.name} does not run yet`);
    const { args = [] } = spec.initContainers?.find((one) => one.args?.includes('snapshot')) ?? { args: [] };
    const flagOf = (flag: string) => args.find((one) => one.startsWith(`--${flag}=`))?.slice(flag.length + 3) ?? '';
    const list = flagOf('initial-cluster').split(',');
    const urls = new Map(list.map((one) => one.split('=') as [string, string]));
    this.#members.replace(flagOf('name'), urls, flagOf('initial-cluster-token'));
    this.#end(pod);
  }

  #begin(pod: KubeObject): void {
    const { initContainers = [], containers, volumes = [] } = pod.spec as PodSpec;
    const claims = volumes.flatMap(({ persistentVolumeClaim: claim }) => claim?.claimName ?? []);
    const node = this.#nodes.nodeFor(pod.spec, claims, []);
    if (node === undefined) {
      const message = 'no node is available: volume node affinity conflict';
      this.#show(pod, { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message }] });
      return;
    }
    this.#nodes.bind(claims, node);
    const all = [...initContainers, ...containers];
    const missing = all.find(isMissing);
    const whyNot = ({ image, command = [], args = [] }: Container) => cannotRun(image, [...command, ...args]);
    const broken = all.find((one) => whyNot(one) !== null);
    const waits = initContainers.find(({ command = [] }) => command.some((text) => text.includes('until [')));
    if (missing !== undefined) {
      const waiting = { reason: 'ErrImagePull', message: `${missing.image}: not found` };
      this.#show(pod, { phase: 'Pending', initContainerStatuses: [{ name: missing.name, state: { waiting } }] });
    } else if (broken !== undefined) {
      const terminated = { exitCode: 128, reason: 'StartError', message: whyNot(broken) };
      this.#show(pod, { phase: 'Failed', initContainerStatuses: [{ name: broken.name, state: { terminated } }] });
    } else if (waits === undefined) this.#end(pod);
    else this.#show(pod, { phase: 'Pending', initContainerStatuses: [{ name: waits.name, state: { running: {} } }] });
  }

  /** Marks the pod's own containers as finished. If it has a mesh sidecar, the pod's phase stays `Running`. */
  #end(pod: KubeObject): void {
    const { initContainers = [], containers } = pod.spec as PodSpec;
    const ended = { terminated: { exitCode: 0 } };
    const isOwn = ({ name }: Container) => name !== 'linkerd-proxy';
    this.#show(pod, {
      phase: containers.every(isOwn) ? 'Succeeded' : 'Running',
      initContainerStatuses: initContainers.map(({ name }) => ({ name, state: ended })),
      containerStatuses: containers.map((one) => ({ name: one.name, state: isOwn(one) ? ended : { running: {} } })),
    });
  }

  #show(pod: KubeObject, status: object): void {
    this.#store.put({ ...pod, status }, 'the kubelet');
  }
}

function isRestore({ metadata: { labels = {} } }: KubeObject): boolean {
  return labels['app.kubernetes.io/component'] === 'restore';
}
