import { minorOf, withoutCandidate } from '../version.ts';
import { type MinorRecord, namesIn } from './record.ts';
import { record as v131 } from './v1-31.ts';
import { record as v132 } from './v1-32.ts';
import { record as v133 } from './v1-33.ts';
import { record as v134 } from './v1-34.ts';
import { record as v135 } from './v1-35.ts';
import { record as v136 } from './v1-36.ts';
import { record as v137 } from './v1-37.ts';
import { record as v138 } from './v1-38.ts';

/** A Kubernetes minor version: its generated record, and further facts that are written by hand. */
export interface Minor extends MinorRecord {
  /** The day on which the Kubernetes project stops supporting this minor version. Source: kubernetes.io/releases. */
  readonly supportedUntil: string;
  /** Flags that an older kubeadm has written for the kubelet. kubeadm removes them only in the upgrade to exactly this version. */
  readonly kubeadmDrops?: readonly string[];
  /** The oldest etcd version that accepts the flags from this version's kubeadm. Later Kubernetes versions inherit the value. */
  readonly oldestEtcd?: string;
  /**
   * The oldest patch of each containerd series that is supported with this Kubernetes version, according to containerd's RELEASES.md. The last entry covers
   * all later series. Later Kubernetes versions inherit the value.
   */
  readonly advisedContainerd?: readonly string[];
  /** Set once its control plane has emulated the version before it, and that has then served the data again (test/control-plane/trial.matrix.test.ts). */
  readonly hasTrial?: true;
  /** The effect on workloads when a trial of this version is rolled back, if there is one. */
  readonly trialRollback?: string;
  /** The "Urgent Upgrade Notes" that keelson cannot check automatically. A note with `ifSet` concerns only a cluster.yaml whose JSON matches it. */
  readonly advice?: readonly { note: string; ifSet?: RegExp }[];
}

/** The known versions, the oldest first. CONTRIBUTING.md says how to add one. */
export const minors: readonly [Minor, ...Minor[]] = [
  { ...v131, supportedUntil: '2025-11-11', advisedContainerd: ['1.6.34', '1.7.20', '2.0.0'] },
  { ...v132, supportedUntil: '2026-02-28', advisedContainerd: ['1.6.36', '1.7.24', '2.0.1'] },
  { ...v133, supportedUntil: '2026-06-28', advisedContainerd: ['1.6.36', '1.7.24', '2.0.4'] },
  {
    ...v134,
    supportedUntil: '2026-10-27',
    hasTrial: true,
    trialRollback: 'replaces the pods of StatefulSets that were created or changed during the trial',
    advisedContainerd: ['1.6.39', '1.7.28', '2.0.6', '2.1.3'],
  },
  {
    ...v135,
    supportedUntil: '2027-02-28',
    hasTrial: true,
    advisedContainerd: ['1.7.28', '2.1.5'],
    kubeadmDrops: ['pod-infra-container-image'],
  },
  { ...v136, supportedUntil: '2027-06-28', hasTrial: true, advisedContainerd: ['2.2.0'], oldestEtcd: '3.6.0' },
  {
    ...v137,
    supportedUntil: '2027-10-28',
    hasTrial: true,
    advisedContainerd: ['2.3.0'],
    advice: [
      { note: 'on nodes with SELinux, pods with different labels can no longer share a volume' },
      {
        note: 'objects of scheduling.k8s.io/v1alpha2 must be deleted before the upgrade',
        ifSet: /api\/(?:all|alpha)=true|scheduling\.k8s\.io\/v1alpha2/,
      },
      { note: 'eventRecordQPS: 0 now means no limit, and 50 keeps the old limit', ifSet: /"eventRecordQPS":0/ },
    ],
  },
  {
    ...v138,
    supportedUntil: '2028-02-28',
    advice: [{ note: 'a kubelet does not start if its range in /etc/subuid ends at 4294967295' }],
  },
];

/** The oldest version that keelson adopts and upgrades. kubeadm reads the configuration format v1beta4 from this version on. */
export const OLDEST_ADOPTED = minorOf(minors[0].release);
/** The oldest supported version. cluster.yaml accepts an older one only with a reason. */
export const OLDEST_MINOR = 33;
export const NEWEST_MINOR = OLDEST_ADOPTED + minors.length - 1;

/** The Kubernetes version that `keelson init`, the demo and the tests use: the newest known version that is not a release candidate. */
export const DEFAULT_VERSION = (minors.findLast(({ release }) => release === withoutCandidate(release)) ?? minors[0])
  .release;

/** Returns the minor versions up to that of `version`, the oldest first. */
export function minorsUpTo(version: string): readonly Minor[] {
  return minors.filter(({ release }) => minorOf(release) <= minorOf(version));
}

/** Returns the minor version of `version`, or the nearest one that keelson knows. */
export function nearestMinor(version: string): Minor {
  return minorsUpTo(version).at(-1) ?? minors[0];
}

/** Whether this Kubernetes version is newer than all minor versions that keelson knows. */
export function isUnknown(version: string): boolean {
  return minorOf(version) > NEWEST_MINOR;
}

/** Selects one list of names, such as the feature gates, from the record of a Kubernetes minor version. */
export type List = (record: MinorRecord) => string;

/** Returns the names that an older minor version had and `version` no longer has, each with the minor version that removed it. */
export function goneFrom(list: List, version: string): ReadonlyMap<string, number> {
  const gone = new Map<string, number>();
  for (const minor of minorsUpTo(version))
    for (const name of namesIn(list(minor))) gone.set(name, minorOf(minor.release) + 1);
  for (const name of namesIn(list(nearestMinor(version)))) gone.delete(name);
  return gone;
}

/** Returns the first Kubernetes minor version whose `list` (of feature gates, for example) contains `name`; undefined if none does. */
export function firstWith(list: List, name: string): number | undefined {
  const found = minors.find((minor) => namesIn(list(minor)).includes(name));
  return found === undefined ? undefined : minorOf(found.release);
}
