import type { Node } from '../../desired/nodes.ts';
import { PROGRAMS } from '../../desired/units.ts';
import { LEADERS } from '../../facts/kube.ts';
import { finding } from '../../model/finding.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { Symptom } from '../causes.ts';
import { nodeStateOf } from './kubernetes.ts';
import { causeFinding, ofCluster, podAdvice } from './nodes.ts';
import { stoppedServices } from './services.ts';
import type { KubernetesReport, StatusInput } from './types.ts';

const BALANCERS: readonly string[] = [...PROGRAMS, 'kube-vip'];

/**
 * How long the controller manager and the scheduler may take to become ready. They exit while their API server is unavailable, and the kubelet restarts them
 * with growing delays.
 */
const LEADER_MS = 120_000;
const BALANCER_MS = 10_000;

/**
 * Finds standby static pods that are not ready, while the same pod on another machine is active. This fault would otherwise stay unnoticed until the active pod
 * fails.
 */
export const standbys = ofCluster((input, kubernetes) => {
  const { desired } = input.view;
  const pods = [...LEADERS, ...(desired.loadBalancer === null ? [] : BALANCERS)];
  return desired.nodes.flatMap((node): Symptom[] => {
    const { host, name } = node;
    const state = nodeStateOf(input.view, host);
    if (state === null || state.kubeadmPids.length > 0 || isReported(input, kubernetes, node)) return [];
    return pods.flatMap((pod): Symptom[] => {
      const cause = [...(input.logs.get(host)?.causes ?? [])].find(([component]) => component === pod)?.[1];
      const exits = cause && causeFinding('status.component', cause, host);
      // Waiting does not repair a wrong flag.
      if (exits?.isOwn) return [exits];
      const problem = state.manifests.has(pod) ? problemOf(input, node, pod) : null;
      if (problem === null) return [];
      if (exits !== undefined) return [exits];
      const trouble = input.troubles.find((one) => one.pod === `kube-system/${pod}-${name}`);
      const message = `${pod} on ${host} is not ready: ${trouble?.why ?? problem}`;
      const details = { host, action: trouble && podAdvice(trouble) };
      return [
        finding(BALANCERS.includes(pod) ? 'status.load-balancer' : 'status.component', 'error', message, details),
      ];
    });
  });
});

/** Whether the machine's API server, node or services have a problem that another finding reports. Pods cannot work on such a machine. */
function isReported(input: StatusInput, { servers, nodes }: KubernetesReport, { host }: Node): boolean {
  const ill = [...servers, ...nodes].some((one) => one.host === host && one.ready === false);
  return ill || stoppedServices(input, host).length > 0;
}

/** Returns why the pod is not ready. null when it is ready, or still starting. */
function problemOf({ view, staticPods, now }: StatusInput, { host, name }: Node, pod: string): string | null {
  const pods = staticPods.get(host);
  const machine = factIfKnown(view.facts, host, 'machine');
  if (pods === undefined || machine === undefined) return null;
  const [own, server] = [pods.get(`${pod}-${name}`), pods.get(`kube-apiserver-${name}`)];
  if (own === undefined) {
    const idle = LEADERS.some(
      (leader) => leader === pod && unhealthyInstances(view, leader).some((one) => one.host === host),
    );
    return idle ? 'its kubelet has not created the pod from its manifest' : null;
  }
  // Nothing is reported while the machine's API server pod is not ready either. After an outage, all pods of a machine appear as not ready until its kubelet
  // has reported again.
  if (own.ready || server?.ready === false) return null;
  const since = Math.max(Date.parse(own.since), Date.parse(server?.since ?? own.since));
  const lastsMs = now + machine.clockSkewMs - since;
  return lastsMs > (BALANCERS.includes(pod) ? BALANCER_MS : LEADER_MS) ? 'its kubelet does not say why' : null;
}
