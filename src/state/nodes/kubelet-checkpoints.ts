import { paths } from '../../desired/paths.ts';
import type { FilesFact } from '../../facts/types.ts';
import { type Fields, isMap } from '../../model/fields.ts';
import { quantityValue } from '../../model/quantity.ts';
import { parsedFields, sameValue } from '../../render/fields.ts';

/**
 * The kubelet's CPU manager or memory manager. Each stores its policy and its assignments in a checkpoint file. The kubelet exits if its configuration
 * contradicts that file.
 */
interface Manager {
  checkpoint: string;
  policy: string;
  none: string;
  /**
   * Whether the kubelet would reject its checkpoint if its settings changed from `present` to `wanted`. Called only if the manager's policy is static. Source:
   * `validateState` in the manager's policy_static.go.
   */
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
      // Reserved CPUs must be in the shared CPU pool. A checkpoint without `entries` means that no pod has exclusive CPUs. The pool then contains all CPUs, so
      // any of them can be reserved.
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

/**
 * Returns the kubelet's checkpoint files that contradict the configuration `wanted`. The kubelet would exit because of these files if `wanted` replaced the
 * configuration at `path`.
 */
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
  // The checkpoint names a different policy than the new configuration. This is a conflict only if the new configuration changes the policy. Otherwise the
  // difference may come from a kubelet flag, which overrides the configuration.
  if (state.policyName !== next) return next !== (present[policy] ?? none);
  return next !== none && contradicts(present, wanted, state);
}

function isStrict({ cpuManagerPolicyOptions: options }: Fields): boolean {
  return isMap(options) && String(options['strict-cpu-reservation']) === 'true';
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns `reservedSystemCPUs` if it is set. Otherwise returns the number of reserved CPUs, rounded up. */
function reservedCpus({ reservedSystemCPUs, kubeReserved, systemReserved }: Fields): string | number {
  const cpus = (reserved: unknown): number => (isMap(reserved) ? (quantityValue(String(reserved.cpu)) ?? 0) : 0);
  return textOf(reservedSystemCPUs) || Math.ceil(cpus(kubeReserved) + cpus(systemReserved));
}

/**
 * Whether `pool` contains all of `cpus`. Both are lists such as `0,2-3`. The kubelet merges adjacent ranges in `pool`, so each range of `cpus` must fit into a
 * single range there.
 */
function isWithin(cpus: string, pool: string): boolean {
  const rangesOf = (text: string) => (text.match(/\d+(?:-\d+)?/g) ?? []).map((range) => range.split('-').map(Number));
  return rangesOf(cpus).every(([first = 0, last = first]) =>
    rangesOf(pool).some(([from = 0, to = from]) => from <= first && last <= to),
  );
}
