// The kubelet's validation rules for fields that depend on each other. An unset field counts as having the kubelet's default. The top of values.ts lists the
// Kubernetes source files for these rules.

import { type Fields, isMap } from '../../model/fields.ts';
import { quantityText, quantityValue } from '../../model/quantity.ts';
import { parseGoDuration } from '../fields/duration.ts';
import type { Path } from '../yaml/path.ts';
import { textsOf } from './settings.ts';
import type { KubeletProblem } from './values.ts';

/** A rule receives the kubelet fields that are set. Its result counts only if every field that it read is known and is valid on its own. */
type Rule = (fields: Fields) => readonly KubeletProblem[];

function when(isWrong: boolean, path: Path, message: string, action: string): readonly KubeletProblem[] {
  return isWrong ? [{ path, message, action }] : [];
}

const isSet = (value: unknown): boolean => value !== undefined && value !== '';
const secondsOf = (value: unknown): number => parseGoDuration(String(value)) ?? 0;
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const amountOf = (map: unknown, name: string): number => (isMap(map) ? (quantityValue(String(map[name])) ?? 0) : 0);

const imageThresholds: Rule = ({ imageGCHighThresholdPercent: high, imageGCLowThresholdPercent: low }) => {
  if (Number(low ?? 80) < Number(high ?? 85)) return [];
  const [path, message] =
    high === undefined
      ? ['imageGCLowThresholdPercent', 'is not below imageGCHighThresholdPercent, which is 85 by default']
      : [
          'imageGCHighThresholdPercent',
          `is not above imageGCLowThresholdPercent, which is ${low === undefined ? '80 by default' : Number(low)}`,
        ];
  return [{ path: [path], message, action: 'set both, and the high threshold above the low one' }];
};

const imageAges: Rule = ({ imageMaximumGCAge, imageMinimumGCAge }) =>
  when(
    secondsOf(imageMaximumGCAge) > 0 && secondsOf(imageMaximumGCAge) <= (secondsOf(imageMinimumGCAge) || 120),
    ['imageMaximumGCAge'],
    'is not above imageMinimumGCAge, which is 2m by default',
    'choose a longer time',
  );

const imagePulls: Rule = ({ serializeImagePulls, maxParallelImagePulls }) =>
  when(
    serializeImagePulls === true && Number(maxParallelImagePulls) > 1,
    ['maxParallelImagePulls'],
    'is above 1, but serializeImagePulls is true',
    'set serializeImagePulls to false',
  );

const softEviction: Rule = ({ evictionSoft, evictionSoftGracePeriod: periods }) =>
  textsOf(evictionSoft).flatMap(([signal, value]) =>
    when(
      // `0%` and `100%` switch an eviction threshold off, so it needs no grace period.
      value !== '0%' && value !== '100%' && !(isMap(periods) && signal in periods),
      ['evictionSoft', signal],
      'has no grace period',
      `add one, such as evictionSoftGracePeriod: { ${signal}: 1m30s }`,
    ),
  );

const shutdown: Rule = ({
  shutdownGracePeriod: all,
  shutdownGracePeriodCriticalPods: critical,
  shutdownGracePeriodByPodPriority,
}) => [
  ...when(
    secondsOf(critical) > secondsOf(all),
    ['shutdownGracePeriodCriticalPods'],
    'is longer than shutdownGracePeriod, which includes it and is 0s by default',
    'set shutdownGracePeriod to the time for all pods',
  ),
  ...when(
    secondsOf(all) > 0 && listOf(shutdownGracePeriodByPodPriority).length > 0,
    ['shutdownGracePeriodByPodPriority'],
    'cannot be combined with shutdownGracePeriod',
    'keep one of them',
  ),
];

const enforcements: Rule = (fields) =>
  listOf(fields.enforceNodeAllocatable).flatMap((name, index, all) => {
    const path = ['enforceNodeAllocatable', index];
    const [, owner] = /^(system|kube)-reserved/.exec(String(name)) ?? [];
    const first = all.findIndex((other) => String(other).split('-')[0] === String(name).split('-')[0]);
    if (first < index) return when(true, path, `repeats ${String(all[first])}`, 'keep one of them');
    if (name === 'none') return when(all.length > 1, path, 'none cannot be combined with other entries', 'remove it');
    const cgroup = `${owner}ReservedCgroup`;
    return when(
      owner !== undefined && !isSet(fields[cgroup]),
      path,
      `${String(name)} needs ${cgroup}`,
      `set ${cgroup} to a cgroup that exists on the machines, or remove this entry`,
    );
  });

const cgroups: Rule = ({ cgroupsPerQOS, enforceNodeAllocatable = ['pods'], systemCgroups, cgroupRoot }) => [
  ...when(
    cgroupsPerQOS === false && listOf(enforceNodeAllocatable).some((name) => name !== 'none'),
    ['cgroupsPerQOS'],
    'is false, but enforceNodeAllocatable, which is [pods] by default, needs these cgroups',
    'remove it, or set enforceNodeAllocatable: [none]',
  ),
  ...when(isSet(systemCgroups) && !isSet(cgroupRoot), ['systemCgroups'], 'needs cgroupRoot', 'add cgroupRoot: /'),
];

const reservedCpus: Rule = ({ reservedSystemCPUs, systemReservedCgroup, kubeReservedCgroup }) =>
  when(
    isSet(reservedSystemCPUs) && (isSet(systemReservedCgroup) || isSet(kubeReservedCgroup)),
    ['reservedSystemCPUs'],
    'cannot be combined with systemReservedCgroup or kubeReservedCgroup',
    'remove these, or reserve CPUs with systemReserved.cpu instead',
  );

const cpuManager: Rule = ({
  cpuManagerPolicy,
  cpuManagerPolicyOptions,
  reservedSystemCPUs,
  kubeReserved,
  systemReserved,
}) =>
  cpuManagerPolicy === 'static'
    ? when(
        !isSet(reservedSystemCPUs) && amountOf(kubeReserved, 'cpu') + amountOf(systemReserved, 'cpu') === 0,
        ['cpuManagerPolicy'],
        'is static, but no CPU is reserved',
        'add reservedSystemCPUs: "0", or cpu in kubeReserved or systemReserved',
      )
    : when(
        textsOf(cpuManagerPolicyOptions).length > 0,
        ['cpuManagerPolicyOptions'],
        'are only for the policy static',
        'remove them, or set cpuManagerPolicy: static',
      );

const memoryManager: Rule = (fields) => {
  if (fields.memoryManagerPolicy !== 'Static') return [];
  const given = listOf(fields.reservedMemory).reduce<number>(
    (sum, node) => sum + amountOf(isMap(node) ? node.limits : {}, 'memory'),
    0,
  );
  const wanted = unallocatableMemory(fields);
  const sum = 'the memory of kubeReserved and systemReserved, plus the hard eviction threshold';
  if (given === 0) {
    const example = `reservedMemory: [{ numaNode: 0, limits: { memory: ${quantityText(wanted || 2 ** 30)} } }]`;
    return when(
      true,
      ['memoryManagerPolicy'],
      'is Static, but reservedMemory reserves no memory',
      `add ${sum}, such as ${example}`,
    );
  }
  if (wanted === null || Math.abs(given - wanted) < 2) return [];
  return when(
    true,
    ['reservedMemory'],
    `adds up to ${quantityText(given)} of memory`,
    `make it ${quantityText(wanted)}: ${sum}`,
  );
};

/** Returns the memory that is not allocatable to pods, in bytes; null if it depends on the machine. */
function unallocatableMemory({
  kubeReserved,
  systemReserved,
  evictionHard,
  mergeDefaultEvictionSettings,
}: Fields): number | null {
  const thresholds = new Map(textsOf(evictionHard));
  // The result is unknown for an empty `evictionHard`: it switches all eviction thresholds off, unless kubeadm drops the empty map.
  if (evictionHard !== undefined && thresholds.size === 0) return null;
  const byDefault = evictionHard === undefined || mergeDefaultEvictionSettings === true ? '100Mi' : '0';
  const threshold = quantityValue(thresholds.get('memory.available') ?? byDefault);
  return threshold === null
    ? null
    : Math.round(threshold + amountOf(kubeReserved, 'memory') + amountOf(systemReserved, 'memory'));
}

const logQuery: Rule = ({ enableSystemLogQuery, enableSystemLogHandler }) =>
  when(
    enableSystemLogQuery === true && enableSystemLogHandler === false,
    ['enableSystemLogQuery'],
    'needs enableSystemLogHandler, which is false',
    'remove one of them',
  );

export const combinations: readonly Rule[] = [
  imageThresholds,
  imageAges,
  imagePulls,
  softEviction,
  shutdown,
  enforcements,
  cgroups,
  reservedCpus,
  cpuManager,
  memoryManager,
  logQuery,
];
