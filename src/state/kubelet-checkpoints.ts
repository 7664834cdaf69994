import { paths } from '../desired/paths.ts';
import type { FilesFact } from '../facts/types.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { quantityValue } from '../model/quantity.ts';
import { parsedFields, sameValue } from '../render/fields.ts';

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

/** Returns the checkpoints with which a kubelet would exit if the configuration at `path` became `wanted`. */
export function contradictedCheckpoints(files: FilesFact, path: string, wanted: Fields | null): readonly string[] {
  const read = (file: string) => parsedFields(files.text.get(file) ?? '');
  const present = read(path);
  if (present === null || wanted === null) return [];
  return managers
    .filter((manager) => conflicts(manager, present, wanted, read(manager.checkpoint)))
    .map(({ checkpoint }) => checkpoint);
}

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
