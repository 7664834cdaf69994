import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { type Fields, isMap } from '../../model/fields.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quantityValue } from '../../model/quantity.ts';
import { parsedFields, sameValue } from '../../render/fields.ts';
import { kubeletFile } from '../../steps/kubernetes/kubelet/node-kubelet-config.ts';
import type { PlanRefusal } from './types.ts';

/** A resource manager of the kubelet. It stores its policy and its assignments in a checkpoint, and the kubelet exits if its settings contradict them. */
interface Manager {
  checkpoint: string;
  policy: string;
  none: string;
  /** Whether a change contradicts a checkpoint of the static policy. Source: `validateState` in the manager's policy_static.go. */
  contradicts: (present: Fields, wanted: Fields, checkpoint: Fields) => boolean;
}

const managers: readonly Manager[] = [
  {
    checkpoint: paths.cpuCheckpoint,
    policy: 'cpuManagerPolicy',
    none: 'none',
    contradicts: (present, wanted, { entries, defaultCpuSet }) => {
      if (isStrict(present) !== isStrict(wanted)) return true;
      const [before, next] = [reservedCpus(present), reservedCpus(wanted)];
      if (before === next) return false;
      // With `strict-cpu-reservation`, the reserved CPUs are part of the checkpoint, so any change to them contradicts it.
      if (isStrict(wanted)) return true;
      // Reserved CPUs must be in the shared CPU pool. If no pod has exclusive CPUs, that pool contains all CPUs, so there is no conflict.
      if (entries === undefined) return false;
      if (typeof next === 'string') return !isWithin(next, textOf(defaultCpuSet));
      return typeof before === 'string' || next > before;
    },
  },
  {
    checkpoint: paths.memoryCheckpoint,
    policy: 'memoryManagerPolicy',
    none: 'None',
    contradicts: (present, wanted) => !sameValue(present.reservedMemory, wanted.reservedMemory),
  },
];

/** Refuses kubelet settings that contradict a checkpoint. The advice is the procedure of kubernetes.io, which takes one node out of service at a time. */
export const kubeletCheckpoints: PlanRefusal = (view) => {
  const found = view.desired.machines.flatMap(({ id }) => conflictOn(view, id) ?? []);
  return [...Map.groupBy(found, ({ action }) => action)].map(([action, same]) => {
    const hosts = same.map(({ on }) => on).join(', ');
    const message = `the kubelet on ${hosts} would exit, because its checkpoint contradicts the new ${same[0]?.fields}`;
    return finding('change.setting', 'error', message, { action });
  });
};

function conflictOn(view: View, on: HostId): { on: HostId; fields: string; action: string } | null {
  const { files, node } = view.facts.hosts.get(on) ?? {};
  if (files?.is !== 'known' || node?.is !== 'known') return null;
  const isNode = view.desired.nodes.some(({ host }) => host === on);
  const path = isNode ? paths.nodeKubeletConfig : paths.kubeletConfig;
  const read = (file: string) => parsedFields(files.value.text.get(file) ?? '');
  const present = read(path);
  const wanted = isNode ? parsedFields(kubeletFile(view, on)?.content ?? '') : view.desired.config.spec.kubelet;
  if (present === null || wanted === null) return null;
  const found = managers.filter((manager) => conflicts(manager, present, wanted, read(manager.checkpoint)));
  if (found.length === 0) return null;
  // The kubelet validates these fields together, so the user has to change all of them.
  const names = TOGETHER.filter((name) => !sameValue(present[name], wanted[name]));
  const edits = names.map((name) =>
    wanted[name] === undefined ? `delete ${name}` : `set ${name}: ${JSON.stringify(wanted[name])}`,
  );
  const steps = [
    ...(isNode ? ['Run kubectl drain --ignore-daemonsets NODE'] : []),
    `On the machine, run systemctl stop kubelet, and rm ${found.map(({ checkpoint }) => checkpoint).join(' ')}`,
    `In ${path}, ${edits.join(', ')}`,
    'Run systemctl start kubelet',
    ...(isNode ? ['Run kubectl uncordon NODE'] : []),
  ];
  const action = `Restore the old value. Or change one machine at a time by hand. ${steps.map((step, n) => `(${n + 1}) ${step}.`).join(' ')} Then run keelson apply.`;
  return { on, fields: names.map((name) => `spec.kubelet.${name}`).join(', '), action };
}

const TOGETHER = [
  'cpuManagerPolicy',
  'cpuManagerPolicyOptions',
  'memoryManagerPolicy',
  'reservedSystemCPUs',
  'reservedMemory',
  'kubeReserved',
  'systemReserved',
  'evictionHard',
];

function conflicts({ policy, none, contradicts }: Manager, present: Fields, wanted: Fields, state: Fields | null) {
  if (state === null) return false;
  const next = wanted[policy] ?? none;
  // If the kubelet's configuration keeps its policy, a different policy in the checkpoint is no conflict: a kubelet flag may override the configuration.
  if (state.policyName !== next) return next !== (present[policy] ?? none);
  return next !== none && contradicts(present, wanted, state);
}

function isStrict({ cpuManagerPolicyOptions: options }: Fields): boolean {
  return isMap(options) && String(options['strict-cpu-reservation']) === 'true';
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns the list of reserved CPUs, or else their number. */
function reservedCpus({ reservedSystemCPUs, kubeReserved, systemReserved }: Fields): string | number {
  const cpus = (reserved: unknown): number => (isMap(reserved) ? (quantityValue(String(reserved.cpu)) ?? 0) : 0);
  return textOf(reservedSystemCPUs) || Math.ceil(cpus(kubeReserved) + cpus(systemReserved));
}

/** Whether `pool` has all CPUs of a list such as `0,2-3`. The kubelet writes `pool` with ranges that are as long as possible. */
function isWithin(cpus: string, pool: string): boolean {
  const rangesOf = (text: string) => (text.match(/\d+(?:-\d+)?/g) ?? []).map((range) => range.split('-').map(Number));
  return rangesOf(cpus).every(([first = 0, last = first]) =>
    rangesOf(pool).some(([from = 0, to = from]) => from <= first && last <= to),
  );
}
