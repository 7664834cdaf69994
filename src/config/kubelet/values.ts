// The kubelet's rules for single fields. A value is refused only if no supported version accepts it on any machine. Source, in Kubernetes:
// pkg/kubelet/apis/config/validation, pkg/kubelet/eviction/helpers.go, pkg/kubelet/cm and cmd/kubelet/app/server.go.

import { isMap } from '../../model/fields.ts';
import { nearest } from '../../model/nearest.ts';
import { quantityValue } from '../../model/quantity.ts';
import { parseGoDuration } from '../fields/duration.ts';
import { type Path, quote } from '../yaml/path.ts';

export interface KubeletProblem {
  /** The path in KubeletConfiguration. */
  path: Path;
  message: string;
  action: string;
}

/** A rule receives a value that has the field's type. The paths of its problems are relative to that value. */
type Rule = (value: unknown) => readonly KubeletProblem[];

function must(holds: (value: unknown) => boolean, wrong: string, action: string): Rule {
  return (value) => (holds(value) ? [] : [{ path: [], message: `${quote(value)} ${wrong}`, action }]);
}

function between(min: number, max: number): Rule {
  const holds = (value: unknown) => Number(value) >= min && Number(value) <= max;
  return must(holds, `is not between ${min} and ${max}`, 'choose a number in this range');
}

function atLeast(min: number): Rule {
  return must((value) => Number(value) >= min, `is less than ${min}`, `write ${min} or more`);
}

function seconds(holds: (seconds: number) => boolean, wrong: string, action: string): Rule {
  return must((value) => holds(parseGoDuration(String(value)) ?? -1), wrong, action);
}

function choices(word: unknown, known: readonly string[]): string {
  const near = nearest(String(word), known);
  return near === undefined ? `use one of ${known.join(', ')}` : `did you mean ${near}?`;
}

function oneOf(...known: string[]): Rule {
  return (value) => must(() => known.includes(String(value)), 'is not possible here', choices(value, known))(value);
}

/** Applies a rule to each item of a list, or to each value of a map. */
function each(rule: Rule): Rule {
  return (value) =>
    (Array.isArray(value) ? [...value.entries()] : Object.entries(isMap(value) ? value : {})).flatMap(([key, item]) =>
      rule(item).map((problem) => ({ ...problem, path: [key, ...problem.path] })),
    );
}

/** Returns a rule that checks a map. Each key must be in `known` or match `further`. The value of each such key is checked with `rule`. */
function keyed(what: string, known: readonly string[], rule: Rule, further?: RegExp): Rule {
  return (value) =>
    Object.entries(isMap(value) ? value : {}).flatMap(([key, item]) =>
      known.includes(key) || further?.test(key) === true
        ? each(rule)({ [key]: item })
        : [{ path: [key], message: `is not ${what}`, action: choices(key, known) }],
    );
}

function inner(name: string, rule: Rule): Rule {
  return (value) => (isMap(value) && (value[name] ?? '') !== '' ? each(rule)({ [name]: value[name] }) : []);
}

const signals = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'imagefs.available',
  'imagefs.inodesFree',
  'containerfs.available',
  'containerfs.inodesFree',
  'pid.available',
  'allocatableMemory.available',
];
const bySignal = (rule: Rule): Rule => keyed('an eviction signal', signals, rule);

function amount(ofPercent: (percent: number) => boolean, ofQuantity: (value: number) => boolean) {
  return (value: unknown): boolean => {
    const text = String(value);
    return text.endsWith('%') ? ofPercent(Number(text.replace(/%+$/, ''))) : ofQuantity(quantityValue(text) ?? -1);
  };
}

const threshold = must(
  amount(
    (percent) => percent >= 0 && percent <= 100,
    (value) => value > 0,
  ),
  'is neither a quantity above 0 nor a percentage',
  'write one, such as 500Mi or 10%. To switch a threshold off, write 0%',
);
const reclaim = must(
  amount(
    (percent) => percent > 0,
    (value) => value >= 0,
  ),
  'is neither a quantity nor a percentage above 0',
  'write one, such as 500Mi or 2%',
);
const reserved = keyed(
  'a resource that can be reserved',
  ['cpu', 'memory', 'ephemeral-storage', 'pid'],
  must(
    (value) => (quantityValue(String(value)) ?? -1) >= 0,
    'is not a quantity of 0 or more',
    'write one, such as 500m for CPU or 1Gi for memory',
  ),
  // Since v1.38.
  /^hugepages-/,
);
const gracePeriod = seconds((time) => time === 0 || time >= 1, 'is less than a second', 'write 0s, or 1s or more');

function isCpuList(value: unknown): boolean {
  return String(value)
    .split(',')
    .every((range) => {
      const [, first, last = first] = /^\+?(\d+)(?:-\+?(\d+))?$/.exec(range) ?? [];
      return Number(first) <= Number(last);
    });
}

/** Whether the kubelet can convert the size to an integer. It cannot convert a fraction with a binary unit, even if the result is a whole number. */
function isLogSize(value: unknown): boolean {
  return quantityValue(String(value)) !== null && !/\.\d+[KMGTPE]i$/.test(String(value));
}

const notNegative =
  `eventBurst eventRecordQPS kubeAPIBurst kubeAPIQPS maxOpenFiles maxPods nodeLeaseDurationSeconds podsPerCore
  registryBurst registryPullQPS`.split(/\s+/);

const rules: Readonly<Record<string, Rule>> = {
  ...Object.fromEntries(notNegative.map((name) => [name, atLeast(0)])),
  allowedUnsafeSysctls: each(
    must((name) => !/^vm[./]/.test(String(name)), 'is not a namespaced sysctl', 'set it on the machines instead'),
  ),
  containerLogMaxFiles: atLeast(2),
  containerLogMaxSize: must(
    isLogSize,
    'is not a size that the kubelet reads',
    'write a whole number with a unit, such as 100Mi',
  ),
  containerLogMaxWorkers: atLeast(1),
  containerLogMonitorInterval: seconds((time) => time >= 3, 'is less than 3s', 'write 3s or more'),
  cpuCFSQuotaPeriod: seconds(
    (time) => time >= 0.001 && time <= 1,
    'is not between 1ms and 1s',
    'choose a time in this range',
  ),
  cpuManagerPolicy: oneOf('none', 'static'),
  crashLoopBackOff: inner(
    'maxContainerRestartPeriod',
    seconds((time) => time >= 1 && time < 300.001, 'is not between 1s and 5m', 'choose a time in this range'),
  ),
  enforceNodeAllocatable: each(
    oneOf(
      'pods',
      'system-reserved',
      'system-reserved-compressible',
      'kube-reserved',
      'kube-reserved-compressible',
      'none',
    ),
  ),
  evictionHard: bySignal(threshold),
  evictionMinimumReclaim: bySignal(reclaim),
  evictionSoft: bySignal(threshold),
  evictionSoftGracePeriod: bySignal(
    seconds((time) => time >= 0, 'is not a duration', 'write one with its unit, such as 1m30s'),
  ),
  featureGates: each(
    must(
      (value) => typeof value === 'boolean' || value === null,
      'is not true or false',
      'write one of them, without quotes',
    ),
  ),
  hairpinMode: oneOf('promiscuous-bridge', 'hairpin-veth', 'none'),
  healthzPort: between(0, 65_535),
  imageGCHighThresholdPercent: between(0, 100),
  imageGCLowThresholdPercent: between(0, 100),
  imagePullCredentialsVerificationPolicy: oneOf(
    'NeverVerify',
    'NeverVerifyPreloadedImages',
    'NeverVerifyAllowlistedImages',
    'AlwaysVerify',
  ),
  iptablesDropBit: between(0, 31),
  iptablesMasqueradeBit: between(0, 31),
  kubeReserved: reserved,
  logging: inner('format', oneOf('text', 'json')),
  maxParallelImagePulls: atLeast(1),
  memoryManagerPolicy: oneOf('None', 'Static'),
  memorySwap: inner('swapBehavior', oneOf('NoSwap', 'LimitedSwap', 'WorkloadControlledSwap')),
  memoryThrottlingFactor: must(
    (value) => Number(value) > 0 && Number(value) <= 1,
    'is not above 0 and at most 1',
    'choose a number in this range',
  ),
  nodeStatusMaxImages: atLeast(-1),
  oomScoreAdj: between(-1000, 1000),
  port: between(0, 65_535),
  qosReserved: keyed(
    'a resource that can be reserved',
    ['memory'],
    must(
      (value) => /^[+-]?0*(?:100|\d?\d)%+$/.test(String(value)),
      'is not a whole percentage',
      'write one, such as 50%',
    ),
  ),
  readOnlyPort: between(0, 65_535),
  reservedSystemCPUs: must(isCpuList, 'is not a list of CPUs', 'write their numbers without spaces, such as "0,2-3"'),
  runOnce: must((value) => value === false, 'is no longer supported', 'remove it'),
  shutdownGracePeriod: gracePeriod,
  shutdownGracePeriodCriticalPods: gracePeriod,
  systemReserved: reserved,
  tlsCipherSuites: each(
    must(
      (name) => /^TLS_[A-Z0-9_]+$/.test(String(name)),
      'is not a cipher suite',
      'write its IANA name, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    ),
  ),
  tlsMinVersion: must(
    (name) => /^VersionTLS1[0-3]$/.test(String(name)),
    'is not a TLS version',
    'write VersionTLS12 or VersionTLS13',
  ),
  topologyManagerPolicy: oneOf('none', 'best-effort', 'restricted', 'single-numa-node'),
  topologyManagerScope: oneOf('container', 'pod'),
};

/** Returns the reasons why the kubelet would refuse this value of a top-level field. An empty string is accepted, because it selects the field's default. */
export function valueProblems(name: string, value: unknown): readonly KubeletProblem[] {
  const rule = Object.hasOwn(rules, name) && value !== '' ? rules[name] : undefined;
  return rule === undefined ? [] : each(rule)({ [name]: value });
}
