import type { Cause, Component } from '../../diagnosis/component-cause.ts';
import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import type { LiveGrant } from '../../facts/live-grants.ts';
import type { NarrowLink } from '../../facts/member-links.ts';
import type { NewPods } from '../../facts/new-pods.ts';
import type { PodReach } from '../../facts/pod-reach.ts';
import type { PreflightFacts } from '../../facts/preflight/types.ts';
import type { StaticPods } from '../../facts/static-pods.ts';
import type { View } from '../../facts/types.ts';
import type { WaitingObjects } from '../../facts/waiting-objects.ts';
import type { HostId } from '../../model/ids.ts';
import type { PlanResult } from '../../plan/types.ts';
import type { LockHolder } from '../../ports/host.ts';
import type { Symptom } from '../causes.ts';

// `status` includes these types in its report. operations/report-types.ts exports them as public API.

/** The health of an etcd member. `unknown` means that the member did not answer, and that its machine shows no problem. */
export type MemberHealth = 'healthy' | 'ill' | 'unknown';

/** An etcd member. The data comes from etcd's member list, or from cluster.yaml when no member could be queried. */
export interface MemberReport {
  /** The member's name; empty for a member that has never started. */
  name: string;
  /** The member id in hexadecimal; null when no member returned the member list. */
  id: string | null;
  /** The machine in cluster.yaml; null for a member that is not in cluster.yaml. */
  host: HostId | null;
  peerUrls: readonly string[];
  clientUrls: readonly string[];
  role: 'voter' | 'learner';
  leader: boolean;
  /** True for a started member of this cluster that sees a leader and answers a linearizable read. */
  healthy: boolean;
  /** More precise than `healthy`: a member that is not healthy is either ill, or its health is unknown. */
  health: MemberHealth;
  /** The etcd version, without a leading v. This field, `dbSizeBytes` and `raftIndex` are null when the member did not answer. */
  version: string | null;
  dbSizeBytes: number | null;
  /** The Raft index as decimal digits, because it may be too large for a JavaScript number. */
  raftIndex: string | null;
  /** The member's problems, one sentence each, and the names of its alarms. */
  problems: readonly string[];
}

export interface QuorumReport {
  voters: number;
  learners: number;
  /** The number of voting etcd members that are known to be healthy. It agrees with the entries of `members`. */
  healthy: number;
  /** The number of voting etcd members whose health is unknown. */
  unknown: number;
  /** The number of healthy voters that a quorum needs. */
  needed: number;
  /**
   * Whether etcd has a quorum. A single successful linearizable read proves it. Null when too few members answered, and during a bootstrap that has not reached
   * a quorum yet.
   */
  held: boolean | null;
  /** The number of further voters that can fail without loss of the quorum. It is 0 when the quorum is already lost. */
  tolerates: number;
}

export interface ObservedCluster {
  /**
   * Whether etcd's state is known. True if a member has answered. If none has answered, it is still true when the members that keelson cannot reach are too few
   * for a quorum. Even if those members run, etcd is then known to be down.
   */
  asked: boolean;
  /** The cluster ids that the etcd members have reported. */
  clusterIds: readonly string[];
  leader: string | null;
  members: readonly MemberReport[];
  /** Whether an etcd member has answered a linearizable read. This proves a quorum, even if other members are unreachable. */
  quorumSeen: boolean;
  quorum: QuorumReport;
}

/** A certificate file on a machine, and whether the machine's server uses that certificate. */
export interface CertificateReport {
  host: HostId;
  path: string;
  subject: string;
  issuer: string;
  /** The start of the validity, in ISO 8601. */
  notBefore: string;
  notAfter: string;
  /** The number of whole days until the certificate expires, rounded down; negative when it has expired. */
  daysLeft: number;
  /**
   * Whether the running server presents exactly this certificate. Also false when the certificate makes the TLS handshake fail. Null when it is not a server's
   * certificate, or when the server could not be reached.
   */
  served: boolean | null;
}

/** The state of one API server, as reported by that server. */
export interface ApiServerReport {
  host: HostId;
  /** The server's address and port: `10.0.0.20:6443`. */
  address: string;
  /** Whether the server is ready. Null when it could not be queried, and nothing proves that it is not ready. */
  ready: boolean | null;
  /** The failing checks in this server's `/readyz`. */
  failing: readonly string[];
  /** The Kubernetes version, with a leading v; null when the server did not answer, or is not ready. */
  version: string | null;
  /** Why the server did not answer; null when it answered. */
  problem: string | null;
}

/** A node that is in cluster.yaml, in the cluster, or in both. */
export interface NodeReport {
  name: string;
  /** The machine in cluster.yaml; null for a node that is not in cluster.yaml. */
  host: HostId | null;
  role: 'control-plane' | 'worker';
  /** Whether the node is Ready; null when no API server answered. */
  ready: boolean | null;
  /**
   * The reason why the node is not Ready. The message comes from the kubelet, or from the node controller if the kubelet has stopped reporting. Null when the
   * node is Ready, or when the reason is unknown.
   */
  problem: string | null;
  /** The kubelet's version, with a leading v. */
  kubeletVersion: string | null;
  taints: readonly { key: string; value: string; effect: string }[];
  /** Whether the node is cordoned, so that no new pod is scheduled there. */
  unschedulable: boolean;
}

/** The lease of the controller managers, or of the schedulers. Only its holder is active. */
export interface LeaseReport {
  name: string;
  /** The holder's host name and a unique id; null when there is no holder. */
  holder: string | null;
  /** The time of the last renewal by the holder's clock, in ISO 8601. */
  renewedAt: string | null;
  /** Whether the holder has renewed the lease recently. */
  held: boolean;
}

/** A DaemonSet or Deployment that the cluster itself needs: kube-proxy, CoreDNS, the pod network. */
export interface WorkloadReport {
  /** `DaemonSet` or `Deployment`. */
  kind: string;
  namespace: string;
  name: string;
  /** Set if the workload is an add-on. */
  addon?: true;
  /** The number of pods that should exist. */
  wanted: number;
  /** The number of pods that are ready. */
  ready: number;
}

/** The state of the endpoint through which clients reach the API. */
export interface EndpointReport {
  /** The machine from which the endpoint was tested. */
  from: HostId | null;
  /** Whether an API server answered at the endpoint. null when this is unknown. */
  answers: boolean | null;
  problem: string | null;
  /** null when keelson manages no virtual IP. */
  virtualIp: string | null;
  /** Machines that have the virtual IP at this moment. There should be exactly one. */
  holders: readonly HostId[];
  /** Whether each machine that may hold the virtual IP has answered. */
  allAsked: boolean;
}

export interface KubernetesReport {
  /** The address at which machines and people reach the API, `host:port`. */
  endpoint: string;
  /** The result of testing the endpoint; null when the endpoint is simply the address of the only control plane. */
  reached: EndpointReport | null;
  /** Whether the Kubernetes cluster exists; null when this is unknown. */
  made: boolean | null;
  servers: readonly ApiServerReport[];
  /** Whether an API server answered. If false, `nodes` contains only the nodes from cluster.yaml, and `leases` and `workloads` are empty. */
  asked: boolean;
  nodes: readonly NodeReport[];
  leases: readonly LeaseReport[];
  workloads: readonly WorkloadReport[];
}

/** The cluster lock, as stored on one machine. A keelson run holds this lock while it changes the cluster. */
export interface HeldLock {
  host: HostId;
  holder: LockHolder;
  /** Whether the run that holds the lock was started on this computer, and its process has exited. */
  isDead: boolean;
}

/** The errors that the failing programs of one machine have logged. */
export interface Logged {
  /** Why components do not run. */
  causes: ReadonlyMap<Component, Cause>;
  /** The last error of a service, by its unit. The key `etcd` has the complaint of a running member about its peers. */
  errors: ReadonlyMap<string, string>;
  /** How long a recent write to etcd's disk has taken, if etcd has warned of it. */
  slowSync?: string;
}

export interface StatusInput {
  view: View;
  plan: PlanResult;
  cluster: ObservedCluster;
  /** Null for an etcd without Kubernetes. */
  kubernetes: KubernetesReport | null;
  certificates: readonly CertificateReport[];
  /** The reasons why essential pods do not run. They are read only when an essential pod is down. */
  troubles: readonly PodTrouble[];
  /** The static pods of each control plane that the API server has reported. */
  staticPods: ReadonlyMap<HostId, StaticPods>;
  logs: ReadonlyMap<HostId, Logged>;
  narrowLinks?: readonly NarrowLink[] | undefined;
  /** Absent when no API server answers. */
  newPods?: NewPods | undefined;
  /** The results of the network tests on each Ready node. */
  reach: ReadonlyMap<HostId, PodReach>;
  /** MAC addresses that answer for the virtual IP, other than that of the machine that should hold it. */
  strangers: readonly string[];
  room: ReadonlyMap<HostId, Pick<PreflightFacts, 'disks'>>;
  locks: readonly HeldLock[];
  /** The user's objects that are pending or still terminating; null when no API server answers. */
  waiting: WaitingObjects | null;
  /** The reasons why API servers cannot reach the OIDC issuer. */
  loginErrors: ReadonlyMap<HostId, string>;
  /** The role bindings of the whole cluster and of kube-system. Absent when no API server answers, and null when the list request failed. */
  grants?: readonly LiveGrant[] | null | undefined;
  /** Some of the NetworkPolicies that are not enforced. Absent when no API server answers, and null when the list request failed. */
  ignoredPolicies?: readonly string[] | null | undefined;
  /** Milliseconds since 1970. */
  now: number;
}

/** Finds one kind of problem of a running cluster. A pure function. */
export type StatusCheck = (input: StatusInput) => readonly Symptom[];
