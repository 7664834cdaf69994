import { goneFrom, type List, type Minor, minors, minorsUpTo, nearestMinor } from '../model/kubernetes/minors.ts';
import { namesIn, type RecordedProgram, recordedPrograms } from '../model/kubernetes/record.ts';
import { memoize } from '../model/memoize.ts';
import { minorOf } from '../model/version.ts';

// The differences between versions of Kubernetes. All are computed from the records in model/kubernetes.

/**
 * The kinds of removed setting. `gate` is a feature gate of any component, and `kubeadm-gate` is a feature gate of kubeadm. `api` is an API version that
 * `--runtime-config` can name. If the kind is a program's name, the setting is a flag of that program.
 */
type GoneKind = 'gate' | 'kubeadm-gate' | 'api' | RecordedProgram;

/** A feature gate, flag or API that Kubernetes has removed. */
export interface Gone {
  kind: GoneKind;
  name: string;
  /** The first minor version in which it is removed. */
  since: number;
}

const lists: readonly (readonly [GoneKind, List])[] = [
  ['gate', ({ gates }) => gates],
  ['kubeadm-gate', ({ kubeadmGates }) => kubeadmGates],
  ['api', ({ knownApis }) => knownApis],
  ...recordedPrograms.map((program): [GoneKind, List] => [program, ({ flags }) => flags[program]]),
];

/** Returns all feature gates, flags and APIs that an older known version had, and that this version no longer has. */
export const goneIn = memoize((version): readonly Gone[] =>
  lists.flatMap(([kind, list]) => [...goneFrom(list, version)].map(([name, since]) => ({ kind, name, since }))),
);

export interface LockedGate {
  name: string;
  value: boolean;
  /** The first minor version in which the gate is locked. */
  since: number;
}

/** Returns the feature gates that are locked in this version, but were unlocked or did not exist in the oldest known version. */
export const lockedIn = memoize((version): readonly LockedGate[] =>
  [true, false].flatMap((value) => {
    const locked = ({ lockedOn, lockedOff }: Minor) => namesIn(value ? lockedOn : lockedOff);
    return locked(nearestMinor(version)).flatMap((name) => {
      const first = minors.find((minor) => locked(minor).includes(name)) ?? minors[0];
      return first === minors[0] ? [] : [{ name, value, since: minorOf(first.release) }];
    });
  }),
);

/**
 * The first minor version of Kubernetes whose components check dependencies between feature gates. A component exits at startup if an enabled gate depends on a
 * disabled one. keelson's trial run with `--version` cannot detect this, because it ends before the check. Source: component-base/featuregate.
 */
export const FIRST_WITH_GATE_DEPENDENCIES = 35;

/**
 * The first minor version in which `kubeadm upgrade apply` has phases. keelson cannot upgrade to an older version, because it must be able to skip the phases
 * for static pods and kube-proxy.
 */
export const FIRST_WITH_UPGRADE_PHASES = 32;

/** The first minor version whose kubeadm lets a control plane's kubelet use the API server of its own machine. */
export const FIRST_WITH_LOCAL_SERVER = 33;

/** The first minor version whose kubeadm keeps the runtime's socket in a file on the node, and not in the Node object. */
export const FIRST_WITH_LOCAL_SOCKET = 34;

/** The first minor version whose kubeadm neither reads nor removes the Node's annotation with the runtime's socket. */
export const FIRST_WITHOUT_SOCKET_ANNOTATION = 37;

/** Whether the components of this version refuse a feature gate with this value, because the gate is removed or locked. */
export function isGateRefused(version: string, name: string, value: unknown): boolean {
  return (
    goneIn(version).some((gone) => gone.kind === 'gate' && gone.name === name) ||
    lockedIn(version).some((gate) => gate.name === name && gate.value !== value)
  );
}

/** Returns the oldest etcd that starts with the arguments that this version's kubeadm writes. */
export function oldestEtcd(version: string): string {
  return minorsUpTo(version).findLast((minor) => minor.oldestEtcd !== undefined)?.oldestEtcd ?? '3.5.0';
}

/** The oldest containerd with which the kubelets of all supported versions start. */
export const OLDEST_CONTAINERD = '1.6.0';

/** Returns the oldest patch of each containerd series that its project supports with this Kubernetes version. The last entry covers all later series. */
export function advisedContainerd(version: string): readonly string[] {
  return (
    minorsUpTo(version).findLast((minor) => minor.advisedContainerd !== undefined)?.advisedContainerd ?? [
      OLDEST_CONTAINERD,
    ]
  );
}

/** Returns the flags that kubeadm may have written for an older kubelet, but that this version's kubelet refuses. */
export function goneKubeletFlags(version: string): readonly string[] {
  return minorsUpTo(version).flatMap(({ kubeadmDrops = [] }) => kubeadmDrops);
}

/**
 * The shutdown delay of an API server. During the delay it keeps serving but reports that it is not ready, so that clients and load balancers move to other
 * servers.
 */
export const SERVER_ENDS_MS = 5_000;

/** The last day of upstream's support, for each minor version. */
export const supportEnds: ReadonlyMap<number, string> = new Map(
  minors.map(({ release, supportedUntil: day }) => [minorOf(release), day]),
);

/** Returns the day on which the Kubernetes project ends its support for this version; null when it is not known. */
export function supportedUntil(version: string): string | null {
  return supportEnds.get(minorOf(version)) ?? null;
}
