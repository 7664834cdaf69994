import pLimit from 'p-limit';
import { sanitizedLine } from '../../checks/text.ts';
import type { Node } from '../../desired/nodes.ts';
import { whyNotRunning } from '../../diagnosis/pod-trouble.ts';
import type { Ports } from '../../engine/types.ts';
import { AT_A_TIME } from '../../facts/kube-applied.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { ContainerStatus, PodShape } from '../../model/kube-shapes.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import { waitFor } from '../../ports/wait.ts';
import { TEST_LABEL, TEST_NAMESPACE, testPod } from '../../render/test-pod.ts';
import { liveNodeNamed } from '../../state/cluster-view.ts';
import { factIfKnown } from '../../state/fact.ts';

/** The result of a node's test pod. `untested` means that the result says nothing about the node: admission has refused the pod, or the node is full. */
export type TestPod = { is: 'started'; uid: string } | { is: 'failed' | 'untested'; why: string };

type PodPorts = Pick<Ports, 'kube' | 'clock' | 'random'>;

const POD = { apiVersion: 'v1', kind: 'Pod' };
const REMOVAL_MS = 30_000;

/** Starts a test pod on each node, passes the results to `use`, and deletes the pods, also after an error or a Ctrl-C. */
export async function withTestPods<T>(
  { view, nodes, call, withinMs }: { view: View; nodes: readonly Node[]; call: KubeCall; withinMs: number },
  ports: PodPorts,
  use: (pods: ReadonlyMap<HostId, TestPod>) => Promise<T>,
): Promise<T> {
  const test = ports.random.hex(4);
  try {
    // Errors are collected instead of thrown, because all pending pod creations must end before the pods are deleted. After an error no further pod is created.
    const errors: unknown[] = [];
    const refusals = await pLimit(AT_A_TIME).map(nodes, async (node) => {
      try {
        return errors.length > 0 ? [] : await create(view, node, test, ports, call);
      } catch (error) {
        errors.push(error);
        return [];
      }
    });
    if (errors.length > 0) throw errors[0];
    const pods = new Map(refusals.flat());
    const created = nodes.filter(({ host }) => !pods.has(host));
    for (const [host, pod] of await awaitPods(created, test, withinMs, ports, call)) pods.set(host, pod);
    return await use(pods);
  } finally {
    await removePods(test, ports, { ...call, signal: AbortSignal.timeout(REMOVAL_MS) });
  }
}

/** Creates the test pod for one node. Returns an empty list if the pod was created, and otherwise the node's test result. */
async function create(
  view: View,
  { host, name }: Node,
  test: string,
  { kube }: PodPorts,
  call: KubeCall,
): Promise<[HostId, TestPod][]> {
  const untested = (why: string): [HostId, TestPod][] => [[host, { is: 'untested', why }]];
  const node = liveNodeNamed(view, name);
  if (node?.ready !== true) return untested('its node is not Ready');
  const runtime = factIfKnown(view.facts, host, 'runtime');
  if (runtime === undefined) return untested('the machine does not answer');
  const image = runtime.is === 'containerd' ? runtime.sandboxImage : '';
  if (image === '') return untested('its container runtime names no sandbox image');
  const made = await kube.create(call, testPod({ name, uid: node.uid }, image, test));
  return 'message' in made ? untested(`the API server refuses the test pod: ${sanitizedLine(made.message)}`) : [];
}

async function awaitPods(
  nodes: readonly Node[],
  test: string,
  deadlineMs: number,
  { kube, clock }: PodPorts,
  call: KubeCall,
): Promise<[HostId, TestPod][]> {
  let pods = new Map<string | undefined, KubeObject>();
  const until = async () => {
    const listed = await listAll(kube, call, POD, { namespace: TEST_NAMESPACE, labels: `${TEST_LABEL}=${test}` });
    if (listed.is !== 'ok')
      throw new KeelsonError('kube.refused', `the test pods cannot be read: ${listed.message}`, {
        action: 'Run keelson status. When the API works, run keelson test.',
      });
    pods = new Map(listed.objects.map((pod) => [(pod as PodShape).spec?.nodeName, pod]));
    const isSettled = listed.objects.every((pod) => resultOf(pod) !== null);
    return isSettled ? ({ is: 'met', value: null } as const) : ({ is: 'waiting', state: '' } as const);
  };
  await waitFor({ until, everyMs: { from: 200, to: 1_000 }, deadlineMs, clock, signal: call.signal });
  return pLimit(AT_A_TIME).map(nodes, async ({ host, name }): Promise<[HostId, TestPod]> => {
    const pod = pods.get(name);
    if (pod === undefined) return [host, { is: 'untested', why: 'somebody has deleted the test pod' }];
    const late = `the test pod has not started within ${Math.round(deadlineMs / 1000)} seconds: ${progressOf(pod)}`;
    return [host, resultOf(pod) ?? { is: 'failed', why: (await whyNotRunning(kube, call, pod)) ?? late }];
  });
}

/** Tells a kubelet that gets no new pods from a container runtime that hangs. Neither leaves a warning event. */
function progressOf(pod: KubeObject): string {
  const [container] = (pod as PodShape).status?.containerStatuses ?? [];
  return container === undefined
    ? 'the kubelet has not reported on it, so its connection to the API may be stuck'
    : 'the kubelet has accepted it, and waits for the container runtime or the pod network';
}

/** Returns a test pod's result: started, or rejected by the kubelet. Returns null while the pod may still start. */
function resultOf(pod: KubeObject): TestPod | null {
  const { phase, podIP, message = '', containerStatuses = [] } = (pod as PodShape).status ?? {};
  if (phase === 'Failed')
    return { is: 'untested', why: `the kubelet has rejected the test pod: ${sanitizedLine(message)}` };
  // A pod with a sandbox counts as started, even if its container still waits for an image or an init container. Such a wait need not be the node's fault: an
  // admission policy may add an init container, or require an unreachable registry.
  const isUp = ({ state }: ContainerStatus): boolean =>
    state?.running !== undefined || /Image|PodInitializing/.test(state?.waiting?.reason ?? '');
  return podIP !== undefined && containerStatuses.some(isUp) ? { is: 'started', uid: pod.metadata.uid ?? '' } : null;
}

/**
 * Deletes this test's pods. Also deletes the finished pods of earlier tests that were killed before they could clean up. If a deletion fails, the pod exits by
 * itself, and the next test deletes it.
 */
async function removePods(test: string, { kube }: PodPorts, call: KubeCall): Promise<void> {
  const isDue = (pod: KubeObject): boolean =>
    pod.metadata.labels?.[TEST_LABEL] === test || (pod as PodShape).status?.phase === 'Failed';
  try {
    const listed = await listAll(kube, call, POD, { namespace: TEST_NAMESPACE, labels: TEST_LABEL });
    await pLimit(AT_A_TIME).map(listed.is === 'ok' ? listed.objects.filter(isDue) : [], ({ metadata: { name } }) =>
      kube.remove(call, { ...POD, namespace: TEST_NAMESPACE, name }),
    );
  } catch (error) {
    if (!(error instanceof KeelsonError) && !call.signal.aborted) throw error;
  }
}
