import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { PatchFile } from '../config/fields/kubeadm-patches.ts';
import type { ClusterConfig, Role } from '../config/schema.ts';
import type { Finding } from '../model/finding.ts';
import type { HostRecord } from '../model/host-record.ts';
import type { HostId } from '../model/ids.ts';
import type { Encryption } from '../ports/encryption.ts';
import type { KeyRotation } from '../ports/key-rotation.ts';
import type { Rotation } from '../ports/rotation.ts';
import type { CaChain, ClusterKeyName, EtcdPhase, Seed } from '../ports/vault.ts';
import type { Trial } from '../render/trial.ts';
import type { Addon } from './addons.ts';
import type { Bundle } from './bundle.ts';
import type { CertificateSpec } from './certificates.ts';
import type { HelmRelease } from './charts.ts';
import type { Endpoint, LoadBalancer, LocalBalancer } from './load-balancer.ts';
import type { Node } from './nodes.ts';
import type { OperatorFiles } from './operator-files.ts';
import type { PodNetwork } from './pod-network.ts';

/** An etcd member, as configured. */
export interface Member {
  host: HostId;
  name: string;
  address: string;
  clientUrl: string;
  peerUrl: string;
}

/** The repository for the packages of kubelet and kubeadm. */
export interface AptRepository {
  url: string;
  /** The ASCII-armoured public key with which the repository is signed. */
  signingKey: string;
}

/** A version of Kubernetes, and the repository with its packages. */
export interface PackagedVersion {
  version: string;
  url: string;
}

export type Software =
  | {
      source: 'bundle';
      bundle: Bundle;
      /** The bundles for the intermediate versions of a multi-minor upgrade. Absent when the bundle contains none. */
      way?: readonly Bundle[];
    }
  /**
   * `offered` lists the Kubernetes versions in the repository. `way` lists the intermediate versions of a multi-minor upgrade, one for each minor version. Both
   * are read only before an upgrade, and are absent when unknown. `runtime` is the bundle of `spec.software.containerdFrom`, with only the runtime's programs.
   */
  | {
      source: 'packages';
      repository: AptRepository;
      offered?: readonly string[];
      way?: readonly PackagedVersion[];
      runtime?: Bundle;
    }
  | { source: 'preinstalled' };

/** Any machine in the configuration, whatever its role. */
export interface DesiredMachine {
  id: HostId;
  address: string;
  role: Role;
  /** The desired host record: the file on the machine that names its cluster. It lacks the machine-id, which only the machine knows. */
  record: Omit<HostRecord, 'machineId'>;
}

/**
 * A machine that must leave the cluster. It was part of the last apply, but cluster.yaml no longer lists it, or the user has replaced it with another machine
 * of the same name.
 */
export interface Leaving {
  host: HostId;
  address: string;
  machineId: string;
  role: Role;
  /** Whether a new machine has taken over this machine's name in cluster.yaml. The old machine must still be removed from the cluster. */
  replaced: boolean;
  /** The machine's etcd member; null when it has none. */
  member: Member | null;
}

/** A machine with a member of etcd, external or stacked. */
export interface DesiredHost {
  id: HostId;
  member: Member;
  certificates: readonly CertificateSpec[];
  /** Whether this machine must have the private key of etcd's CA. If etcd is stacked, every control plane has it. Otherwise `pki.caKeyPlacement` decides. */
  holdsCaKey: boolean;
  /** The content of kubeadmcfg.yaml: `founding` during the bootstrap, `running` afterwards. */
  kubeadmConfig: { founding: string; running: string };
  /** The files for the machine's patches folder, sorted by name. */
  patches: readonly PatchFile[];
}

/** The desired state, computed from the configuration and the vault. It is pure data. */
export interface Desired {
  config: ClusterConfig;
  cluster: {
    name: string;
    /** The cluster's uid; null until the vault has created it. Until then, generated files contain a placeholder. */
    uid: string | null;
    token: string | null;
    phase: EtcdPhase;
    etcdClusterId: string | null;
    /** The backup from which etcd's data is created at the bootstrap; null for an empty etcd. */
    seed: Seed | null;
    /** The time at which keelson adopted the cluster; absent if keelson has created it. */
    adoptedAt?: string;
  };
  /** The trusted CA certificates of etcd, as PEM. Normally this is only the signing CA. During a rotation it contains both the old and the new CA. */
  caCertificate: string | null;
  /** The rotation of etcd's CA; absent when no rotation is in progress. */
  rotation?: Rotation;
  /** The rotation of Kubernetes' keys; absent when none is in progress. */
  keyRotation?: KeyRotation;
  /**
   * How API servers encrypt objects; absent if they have never encrypted any. This value comes from the vault and may lag behind cluster.yaml, because a change
   * is rolled out in several passes.
   */
  encryption?: Encryption;
  /** The CA that the configuration names, as PEM; null when keelson creates the CA. */
  configuredCa: string | null;
  chains?: readonly CaChain[];
  /** Set if a company has signed the Kubernetes CA, so that pods get its anchor instead of ca.crt. */
  anchored?: true;
  /** When the rotation to each of the company's CAs began (ISO 8601). */
  rotatedAt?: ReadonlyMap<ClusterKeyName, string>;
  machines: readonly DesiredMachine[];
  /** The nodes, control planes first. Within each role, nodes that are already in the cluster come first. Empty for an etcd without Kubernetes. */
  nodes: readonly Node[];
  leaving: readonly Leaving[];
  /** The workers that a plan leaves out, with the warning that says why. They are not in `machines` and `nodes`, so that no step works on them or waits for them. */
  away: readonly (Omit<DesiredMachine, 'record'> & { why?: Finding | undefined })[];
  /** null when no endpoint is configured, because clients use the address of the only control plane. */
  endpoint: Endpoint | null;
  /** null when keelson manages no load balancer. */
  loadBalancer: LoadBalancer | null;
  /** The load balancer on each node; null unless its kind is local. */
  localBalancer: LocalBalancer | null;
  /** The objects that keelson applies for the pod network, in order. */
  network: readonly KubeManifest[];
  /** The namespaces, role bindings and quotas that keelson applies. */
  rights: readonly KubeManifest[];
  addons: readonly Addon[];
  /** The Helm releases of the pod network and of the add-ons. */
  releases: readonly HelmRelease[];
  podNetwork: PodNetwork;
  files: OperatorFiles;
  /**
   * The public parts of the Kubernetes CAs and service account key, if the vault has them. During a rotation a value may contain two certificates or keys, the
   * signing one first.
   */
  clusterKeys: ReadonlyMap<ClusterKeyName, string>;
  members: readonly Member[];
  /** InitConfiguration and ClusterConfiguration of each control plane, from which kubeadm makes its manifests. */
  controlPlanes: ReadonlyMap<HostId, string>;
  hosts: ReadonlyMap<HostId, DesiredHost>;
  software: Software;
  /**
   * Whether API servers have a shutdown delay, so that clients can move to other servers. A cluster that an older keelson has created gets the delay with its
   * next Kubernetes upgrade, so that no API server restarts only for this setting.
   */
  drains: boolean;
  /** The trial of an upgrade, which the control planes' components must run. */
  trial?: Trial;
  criSocket: string;
  /** etcd's data directory at the last finished apply, if cluster.yaml now names another one. */
  formerDataDir?: string;
  /** Set only when the user has requested a renewal of certificates. */
  renewal?: Renewal;
}

/**
 * A request to renew all certificates that were issued before `issuedBefore` (ISO 8601), even if they do not expire soon. It applies to the machines in
 * `hosts`, or to all machines when that list is empty.
 */
export interface Renewal {
  issuedBefore: string;
  hosts: readonly HostId[];
}
