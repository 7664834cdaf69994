import type { Demands } from '../../facts/pod-demands.ts';
import { RESOURCES, type Resource, type RunningPod } from '../../facts/running-pods.ts';
import type { KubeNodeFact } from '../../facts/types.ts';
import type { Fields } from '../../model/fields.ts';
import { selects } from '../../model/label-selector.ts';
import { readQuantity } from '../../model/quantity.ts';
import { hardThreshold } from './eviction-thresholds.ts';

// A kubelet that starts admits each running pod again, and terminates those that it rejects, whatever their PodDisruptionBudgets say. Its rules are in
// Kubernetes' pkg/kubelet/lifecycle/predicate.go.

/** Whether the pod's `nodeSelector` and required node affinity allow this node. */
export function matchesNode({ nodeSelector, terms }: Demands, name: string, labels: KubeNodeFact['labels']): boolean {
  return hasTerm(terms, name, labels) && selects({ matchLabels: nodeSelector }, labels);
}

/** Whether the node affinity of the pod's volumes allows this node. Only the scheduler asks that. */
export function reachesVolumes({ volumeTerms = [] }: Demands, name: string, labels: KubeNodeFact['labels']): boolean {
  return volumeTerms.every((terms) => hasTerm(terms, name, labels));
}

function hasTerm(terms: RunningPod['terms'], name: string, labels: KubeNodeFact['labels']): boolean {
  const found = terms?.some(
    ({ matchExpressions = [], matchFields = [] }) =>
      matchExpressions.length + matchFields.length > 0 &&
      selects({ matchExpressions }, labels) &&
      selects({ matchExpressions: matchFields }, { 'metadata.name': name }),
  );
  return found !== false;
}

/** Whether the pod tolerates the taint without a time limit. The first toleration that matches decides. No taint affects a static pod. */
export function tolerates(
  { tolerations, mirror }: Demands & { mirror: boolean },
  taint: KubeNodeFact['taints'][number],
): boolean {
  const found = tolerations.find(({ key = '', operator = 'Equal', value = '', effect = '' }) => {
    const test = { key: 'value', operator: operator === 'Equal' ? 'In' : operator, values: [value] };
    const isMeant = ['', taint.key].includes(key) && ['', taint.effect].includes(effect);
    return isMeant && selects({ matchExpressions: [test] }, { value: taint.value });
  });
  return mirror || (found !== undefined && found.tolerationSeconds === undefined);
}

export interface NodeOffer extends Pick<KubeNodeFact, 'labels' | 'taints'> {
  name: string;
}

/** Whether the node's labels and taints allow the pod and its volumes. `present` are the labels of the pod's node. Only the scheduler knows whether the pod also fits. */
export function mayRunOn(
  pod: Demands & { mirror: boolean },
  { name, labels, taints }: NodeOffer,
  present: KubeNodeFact['labels'],
): boolean {
  // A new node's kubelet will add labels such as `kubernetes.io/os`.
  const usual = Object.entries(present).filter(([key]) => key.startsWith('kubernetes.io/'));
  const all = { ...Object.fromEntries(usual), 'kubernetes.io/hostname': name, ...labels };
  // The taints of a node's conditions, and that of a cordon, are temporary.
  const isOpen = taints.every(
    (taint) =>
      taint.effect === 'PreferNoSchedule' || taint.key.startsWith('node.kubernetes.io/') || tolerates(pod, taint),
  );
  return isOpen && matchesNode(pod, name, all) && reachesVolumes(pod, name, all);
}

const pairs = (text: string) => Object.fromEntries(text.split(',').map((pair) => pair.split(/[=<]/)));

/** The flags that decide about admission, each with the field that it overrides. */
const FLAGS: readonly (readonly [string, string, (text: string) => unknown])[] = [
  ['max-pods', 'maxPods', Number],
  ['pods-per-core', 'podsPerCore', Number],
  ['kube-reserved', 'kubeReserved', pairs],
  ['system-reserved', 'systemReserved', pairs],
  ['reserved-cpus', 'reservedSystemCPUs', String],
  ['eviction-hard', 'evictionHard', pairs],
  ['eviction-soft', 'evictionSoft', pairs],
  ['allowed-unsafe-sysctls', 'allowedUnsafeSysctls', (text) => text.split(',')],
];

/** Returns the settings by which a kubelet with this configuration and these arguments admits pods. */
export function admissionSettings(config: Fields, argv: readonly string[]): Fields {
  const flags = new Map(
    [...argv.join(' ').matchAll(/--([\w-]+)[= ](?!--)(\S+)/g)].map(([, name, text]) => [name, text]),
  );
  const given = FLAGS.flatMap(([flag, field, read]) => (flags.has(flag) ? [[field, read(flags.get(flag) ?? '')]] : []));
  return { ...config, ...Object.fromEntries(given) };
}

/** The eviction signal that reduces each resource. */
const EVICTION = { memory: 'memory.available', 'ephemeral-storage': 'nodefs.available' } as const;

/** See https://kubernetes.io/docs/tasks/administer-cluster/reserve-compute-resources/#node-allocatable */
export function allocatable(name: Resource, capacity: KubeNodeFact['capacity'], settings: Fields): number {
  const { maxPods, podsPerCore, reservedSystemCPUs } = settings;
  if (name === 'pods')
    return Math.min(Number(maxPods) || 110, Number(podsPerCore) * readQuantity(capacity?.cpu ?? '0') || Infinity);
  if (capacity?.[name] === undefined) return Infinity;
  const all = readQuantity(capacity[name]);
  const reserved = [settings.kubeReserved, settings.systemReserved].map((map) =>
    readQuantity(String(Object(map)[name])),
  );
  if (name === 'cpu') {
    const ranges = [...String(reservedSystemCPUs).matchAll(/(\d+)(?:-(\d+))?/g)];
    return all - (sum(ranges.map(([, first, last = first]) => Number(last) - Number(first) + 1)) || sum(reserved));
  }
  const threshold = hardThreshold(settings, EVICTION[name], all);
  const huge = Object.entries(capacity).filter(([key]) => name === 'memory' && key.startsWith('hugepages-'));
  return all - sum([...reserved, threshold, ...huge.map(([, amount]) => readQuantity(amount))]);
}

/** Returns the resources of which these pods together request more than the kubelet would allocate. */
export function exceeded(
  pods: readonly RunningPod[],
  { capacity }: KubeNodeFact,
  settings: Fields,
): readonly Resource[] {
  // Floating-point sums of millicores are not exact.
  return RESOURCES.filter(
    (name) =>
      sum(pods.map(({ requests }) => requests.get(name) ?? 0)) >
      Math.max(0, allocatable(name, capacity, settings)) + 1e-6,
  );
}

/** Whether the kubelet would allocate less of a resource than it does now. The margin covers the kubelet's rounding of percentages. */
export function shrinks(node: KubeNodeFact, settings: Fields): boolean {
  return RESOURCES.some(
    (name) => allocatable(name, node.capacity, settings) < 0.9999 * readQuantity(node.allocatable?.[name] ?? '0'),
  );
}

/** Whether the pod sets a sysctl that `allowedUnsafeSysctls` has listed so far, and no longer lists. */
export function losesSysctl({ sysctls }: RunningPod, present: Fields, next: Fields): boolean {
  const allows = ({ allowedUnsafeSysctls: all }: Fields, name: string): boolean =>
    Array.isArray(all) &&
    all.map(dotted).some((one) => one === name || (one.endsWith('*') && name.startsWith(one.slice(0, -1))));
  return sysctls.map(dotted).some((name) => !SAFE_SYSCTLS.test(name) && allows(present, name) && !allows(next, name));
}

/** See https://kubernetes.io/docs/tasks/administer-cluster/sysctl-cluster/#safe-and-unsafe-sysctls */
const SAFE_SYSCTLS =
  /^kernel\.shm_rmid_forced$|^net\.ipv4\.(?:ip_local_|ip_unprivileged_|ping_group_|tcp_(?:syncookies|keepalive_|fin_timeout|[rw]mem))/;

function dotted(name: unknown): string {
  return String(name).replaceAll('/', '.');
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((all, one) => all + one, 0);
}
