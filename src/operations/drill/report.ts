import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';

/** Something that a drill could not read. */
export interface Unread {
  /** A resource such as `secrets` or `deployments.apps`; `backup` if the file or its whole database is concerned. */
  resource: string;
  /** The object as `NAMESPACE/NAME` or `NAME`, or the target that has the file. Absent if the API server does not name the object. */
  name?: string;
  /** `key`: no key decrypts the object. `copy`: a target has no intact copy of the file. */
  cause: 'key' | 'copy' | 'other';
  why: string;
  /** The end of the log of a server that has failed. */
  output?: string;
}

/** Something that a drill cannot judge. It does not fail the drill. */
export interface NotTested {
  what: string;
  because: 'aggregated' | 'unserved' | 'conversion-webhook' | 'kms' | 'machine-keys' | 'target' | 'no-workloads';
  why: string;
}

export interface DrillFindings {
  /** The number of objects that were read. */
  objects: number;
  /** The same number for each resource that has objects. */
  counts: Readonly<Record<string, number>>;
  unread: readonly Unread[];
  notTested: readonly NotTested[];
}

/** The result of restoring a backup in isolation, and of reading all of it. */
export interface DrillReport extends DrillFindings {
  cluster: string;
  /** When the drill ended, in ISO 8601. */
  at: string;
  /** Whether `unread` is empty. */
  passed: boolean;
  /** Only the name is known if no target has an intact copy. */
  backup: {
    name: string;
    createdAt?: string;
    ageSeconds?: number;
    kubernetesVersion?: string;
    etcdVersion?: string;
    databaseBytes?: number;
  };
  /** The targets from which an intact copy was fetched. */
  targets: readonly string[];
  /** The machine that has served the copy, the images that it has used, and the number of keys in etcd. Absent if the copy did not start. */
  copy?: { host: HostId; images: readonly string[]; keys: number };
  /** The time to get and verify the file, to send and restore it until the servers answer, to read it, and in all. */
  seconds: { fetch: number; restore: number; read: number; total: number };
}

/** The result of a drill with the etcd and API server of the next version. */
export interface Rehearsal {
  /** The Kubernetes version. */
  version: string;
  /** Absent if the rehearsal could not take place. */
  drill?: DrillReport;
  /** Says why it could not. */
  skipped?: Finding;
}

/** Returns one sentence about all that a drill could not read. */
export function failureIn(unread: readonly Unread[]): string {
  const [first] = unread;
  if (unread.length === 1 && first !== undefined) return `${subjectOf(first)}: ${first.why}`;
  return `it could not read ${joinWords([...new Set(unread.map(subjectOf))], 3)}`;
}

export function subjectOf({ resource, name, cause }: Unread): string {
  return name === undefined ? resource : `${resource} ${cause === 'copy' ? 'on ' : ''}${name}`;
}
