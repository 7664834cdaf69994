import type { Desired } from '../desired/types.ts';
import { newestEvent } from '../facts/kube-events.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { ContainerStatus, PodShape } from '../model/kube-shapes.ts';
import { plainText } from '../model/text.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import type { StepContext } from '../ports/step-context.ts';
import { exitReason, pullWords } from './exit-reason.ts';

/** A pod that does not run, or that has a container that does not run, with the reason. */
export interface PodTrouble {
  node: string;
  /** The pod's namespace and name, for example `kube-flannel/kube-flannel-ds-x2x7p`. */
  pod: string;
  uid: string;
  /** Whether a controller recreates the pod when it is deleted. */
  owned: boolean;
  why: string;
  /** Absent if no repair is known. */
  action?: string;
  /** Whether the problem is likely to persist, such as an image that cannot be pulled or a crash-looping container. */
  lasting: boolean;
  /** Whether the problem cannot disappear by itself, because the cluster's settings contradict each other. */
  certain: boolean;
  /** Set if the pod only waits for the pod network, or runs without being ready. It is then not the reason why its node is not Ready. */
  waits?: true;
}

const IMAGE = /^(?:ErrImage\w*|ImagePullBackOff|ImageInspectError|InvalidImageName|RegistryUnavailable)$/;
const UNSTARTED = /^(?:CreateContainer\w*|RunContainerError|PostStartHookError)$/;
const LINES = 15;

/**
 * Returns the system pods that do not run on the given nodes. The reason comes from the container's log, or from the pod's events if no container has started.
 * Pods that run without being ready count too if `withUnready` is set. Read errors are ignored, because this function only helps to explain another failure.
 */
export async function podTroubles(
  { kube, signal }: Pick<StepContext, 'kube' | 'signal'>,
  desired: Desired,
  through: HostId,
  nodes: readonly string[] | 'all',
  { withUnready = false } = {},
): Promise<PodTrouble[]> {
  const call = { on: through, signal };
  const found: PodTrouble[] = [];
  try {
    for (const namespace of namespacesOf(desired)) {
      const listed = await listAll(kube, call, { apiVersion: 'v1', kind: 'Pod' }, { namespace });
      if (listed.is !== 'ok') continue;
      for (const pod of listed.objects) {
        const { nodeName = '' } = (pod as PodShape).spec ?? {};
        if (nodes !== 'all' && !nodes.includes(nodeName)) continue;
        const trouble = await troubleOf(kube, call, pod, nodeName, withUnready);
        if (trouble !== null) found.push(trouble);
      }
    }
  } catch {
    signal.throwIfAborted();
  }
  return found;
}

/** Returns the namespaces of kubeadm's pods, of the pod network and of add-ons. */
function namespacesOf({ network, addons }: Desired): ReadonlySet<string> {
  const manifests = [...network, ...addons.flatMap((addon) => addon.manifests)];
  return new Set(['kube-system', ...manifests.flatMap(({ object }) => object.metadata.namespace ?? [])]);
}

async function troubleOf(
  kube: KubeApi,
  call: { on: HostId; signal: AbortSignal },
  object: KubeObject,
  node: string,
  withUnready: boolean,
): Promise<PodTrouble | null> {
  const { name, namespace = 'default', uid = '' } = object.metadata;
  const found =
    (await reasonOf(kube, call, object, node)) ?? (withUnready ? await whyUnready(kube, call, object) : null);
  // A static pod is owned by its Node. This owner does not count, because it is not a controller that would recreate the pod.
  const owned = object.metadata.ownerReferences?.some(({ kind }) => kind !== 'Node') === true;
  return found === null ? null : { node, pod: `${namespace}/${name}`, uid, owned, certain: false, ...found };
}

/** Returns why a pod does not run; null when it runs, or when the reason is unknown. */
export async function whyNotRunning(
  kube: KubeApi,
  call: { on: HostId; signal: AbortSignal },
  pod: KubeObject,
): Promise<string | null> {
  const { nodeName = '' } = (pod as PodShape).spec ?? {};
  return (await reasonOf(kube, call, pod, nodeName))?.why ?? null;
}

type Reason = Pick<PodTrouble, 'why' | 'action' | 'lasting' | 'waits'> & { certain?: boolean };

async function reasonOf(
  kube: KubeApi,
  call: { on: HostId; signal: AbortSignal },
  object: KubeObject,
  node: string,
): Promise<Reason | null> {
  const { status = {} } = object as PodShape;
  const { name, namespace = 'default' } = object.metadata;
  if (object.metadata.deletionTimestamp !== undefined || status.phase === 'Succeeded') return null;
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  for (const container of containers) {
    const { waiting, terminated } = container.state ?? {};
    const reason = waiting?.reason ?? '';
    if (IMAGE.test(reason)) return missing(node, container, waiting?.message ?? reason);
    if (UNSTARTED.test(reason)) return { why: `${reason}: ${text(waiting?.message ?? '')}`, lasting: true };
    if (reason !== 'CrashLoopBackOff' && (terminated === undefined || terminated.exitCode === 0)) continue;
    const previous = reason === 'CrashLoopBackOff';
    const log = await kube.podLog(call, { namespace, name }, { container: container.name, tailLines: LINES, previous });
    const ended = terminated ?? container.lastState?.terminated;
    const said = log.is === 'ok' ? exitReason(plainText(log.text).split('\n')) : text(ended?.message ?? '');
    const how =
      ended?.reason === 'OOMKilled' ? 'killed for lack of memory' : `exit code ${ended?.exitCode ?? 'unknown'}`;
    const why = `its container ${container.name} exits (${how})${said === '' ? '' : `: ${said}`}`;
    const lasting = (container.restartCount ?? 0) > 1;
    return OTHER_SUBNET.test(said) ? { why, action: SAME_SUBNET, lasting, certain: true } : { why, lasting };
  }
  if (status.phase !== 'Pending') return null;
  const why = await lastWarning(kube, call, namespace, name);
  if (why === null) return null;
  return { why, lasting: false, ...(why.startsWith('NetworkNotReady') && { waits: true }) };
}

/** Returns what a container has logged that runs, but is not ready. */
async function whyUnready(
  kube: KubeApi,
  call: { on: HostId; signal: AbortSignal },
  pod: KubeObject,
): Promise<Reason | null> {
  const { name, namespace = 'default', deletionTimestamp } = pod.metadata;
  const unready = (pod as PodShape).status?.containerStatuses?.find((one) => one.state?.running && one.ready === false);
  if (unready === undefined || deletionTimestamp !== undefined) return null;
  const log = await kube.podLog(
    call,
    { namespace, name },
    { container: unready.name, tailLines: LINES, previous: false },
  );
  const said = log.is === 'ok' ? exitReason(plainText(log.text).split('\n')) : '';
  if (said === '') return null;
  const why = `its container ${unready.name} runs, but is not ready. It has logged: ${said}`;
  return { why, lasting: false, waits: true };
}

function missing(node: string, { name, image = '' }: ContainerStatus, message: string): Reason {
  const { why } = pullWords(text(message));
  return {
    why: `${node} cannot get the image ${image} (${name}): ${why}`,
    action: `Let ${node} reach that registry or import the image on the node (ctr -n k8s.io images import FILE); then run the same command again.`,
    lasting: true,
  };
}

/** Matches flannel's last log line when its subnet is not in the cluster's pod network. */
const OTHER_SUBNET = /specified in the flannel net config doesn.t contain/;
const SAME_SUBNET =
  'Make the pod network’s own subnet (Network in flannel’s net-conf.json) and spec.network.podSubnet the same; then run the same command again.';

/** Returns the newest warning event of a pod. It is used for pods in which no container has started. */
async function lastWarning(
  kube: KubeApi,
  call: { on: HostId; signal: AbortSignal },
  namespace: string,
  name: string,
): Promise<string | null> {
  const fields = `involvedObject.name=${name},type=Warning`;
  const newest = await newestEvent(kube, call, { namespace, fields });
  return newest === null ? null : `${newest.reason}: ${text(newest.message)}`;
}

function text(message: string): string {
  return plainText(message.replace(/rpc error: code = \w+ desc = /g, ''), 400);
}
