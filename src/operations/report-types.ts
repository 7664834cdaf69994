import type { MadeBackup } from '../checks/made-backup.ts';
import type {
  ApiServerReport,
  CertificateReport,
  KubernetesReport,
  LeaseReport,
  MemberReport,
  NodeReport,
  QuorumReport,
  WorkloadReport,
} from '../checks/status/types.ts';
import type { Finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import type { EtcdPhase } from '../ports/vault.ts';
import type { Hold } from '../state/adoption/holds.ts';

export type {
  ApiServerReport,
  CertificateReport,
  KubernetesReport,
  LeaseReport,
  MadeBackup,
  MemberReport,
  NodeReport,
  QuorumReport,
  WorkloadReport,
};

// The reports of `status` and `check`. The command line adds `apiVersion` and `kind`. While the version is v1alpha1, fields may be added, but never renamed or
// removed. Findings are sorted: errors first, then by host.

export interface EtcdReport {
  /** etcd's cluster ID in hexadecimal; null if no member answers and the vault has no ID. */
  clusterId: string | null;
  topology: 'external' | 'stacked';
  /** The phase of the etcd cluster in the vault; null when the vault cannot be opened. */
  phase: EtcdPhase | null;
  /** The name of etcd's leader. */
  leader: string | null;
  quorum: QuorumReport;
  members: readonly MemberReport[];
  /** Whether any etcd member could be queried. If false, `members` is derived from the machines' files and the configuration. */
  asked: boolean;
}

export interface StatusReport {
  cluster: string;
  /** The time of the report, in ISO 8601. */
  at: string;
  /**
   * True if all members are healthy voters, all API servers and nodes are ready, and no finding is an error. Machines that have not joined yet are ignored. If
   * false, the command exits with code 3.
   */
  healthy: boolean;
  /** Machines that are in cluster.yaml but have not joined the cluster yet. The next apply adds them. */
  notJoined: readonly HostId[];
  kubernetesVersion: string;
  etcd: EtcdReport;
  /** Absent for a cluster that consists only of etcd. */
  kubernetes?: KubernetesReport;
  /** The last scheduled backup; null before the first one, and absent without `spec.backup`. */
  backup?: MadeBackup | null;
  /** The certificates of etcd machines and of nodes. A certificate within a kubeconfig has the kubeconfig’s path. */
  certificates: readonly CertificateReport[];
  /**
   * The time (ISO 8601) until which the machines can renew their certificates by themselves, without an apply. Null if that time is unknown. Absent unless
   * `spec.pki.autoRenew` is on.
   */
  renewedUntil?: string | null;
  /**
   * The properties of an adopted cluster that cluster.yaml has no way to describe. They do not make the cluster unhealthy. Absent unless the cluster is
   * adopted.
   */
  holds?: readonly Hold[];
  findings: readonly Finding[];
}

export interface CheckedHost {
  host: HostId;
  address: string;
  reachable: boolean;
  /** A description for people: `Debian 12, x86_64, systemd 252`; null when the machine could not be read. */
  about: string | null;
}

export interface CheckReport {
  cluster: string;
  /** The time of the report, in ISO 8601. */
  at: string;
  /** True if no finding is an error. If false, the command exits with code 3. */
  ready: boolean;
  hosts: readonly CheckedHost[];
  findings: readonly Finding[];
}

export type { Hold };
