import type { Component } from '../desired/components.ts';
import type { Desired } from '../desired/types.ts';
import type { ErrorCode } from '../model/codes.ts';
import type { FileFact } from '../model/file.ts';
import type { HostRecord } from '../model/host-record.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { EtcdHash, EtcdMember, MemberStatus, Reply } from '../ports/etcd-admin.ts';
import type { VaultState } from '../ports/vault.ts';
import type { EncryptionNote } from './encryption.ts';
import type { KubeAddonsFact } from './kube-addons.ts';
import type { KubeChangeFact } from './kube-changes.ts';
import type { KubeInstalledFact } from './kube-installed.ts';
import type { ReleaseFact } from './kube-releases.ts';
import type { KubeTrustFact } from './kube-trust.ts';
import type { MissingMount } from './mounts.ts';
import type { DiskFact } from './preflight/types.ts';
import type { RunningPod } from './running-pods.ts';
import type { SwitchedPolicies } from './switched-policies.ts';

/** A value that keelson has tried to read. Unknown is not the same as absent: if a machine is unreachable, keelson must never conclude that it has no etcd. */
export type Fact<T> =
  | { is: 'known'; value: T; at: string }
  /**
   * `code` is set when the machine or the vault could not be read at all. `action` is advice for the user, and replaces the default advice for that error code.
   */
  | { is: 'unknown'; because: string; code?: ErrorCode; action?: string };

export interface MachineFacts {
  machineId: string;
  bootId: string;
  hostname: string;
  /** The architecture as `uname -m` prints it: x86_64, aarch64. */
  architecture: string;
  kernel: string;
  os: { id: string; version: string; name: string };
  /** systemd's version; empty when systemd is not the machine's init system. */
  systemd: string;
  cgroup: 1 | 2;
  swapKiB: number;
  /** A directory that keelson or the kubelet writes to, if its file system is mounted read-only. */
  readOnly?: string;
  /** The load average of the last minute. */
  load?: number;
  /** The number of CPUs. */
  cpus?: number;
  /** The swap units and fstab lines that turn on swap at the next boot. */
  bootSwap?: readonly string[];
  /** Kernel modules that a node needs but that are blocked from loading at boot, each with the configuration file that blocks it. */
  deniedModules?: readonly { file: string; module: string }[];
  /** Set when keelson has requested a reboot, and the machine has not shut down yet. */
  reboots?: true;
  /** The packages that require a reboot. Set when the distribution requests a reboot; empty if it names no packages. */
  rebootFor?: readonly string[];
  /** The reason why the machine cannot tell whether it needs a reboot. */
  rebootUnknown?: string;
  /** Programs that keelson needs, but that are missing on the machine. */
  missingTools: readonly string[];
  /** The programs that cluster.yaml needs on the machine (`neededPrograms`), but that are missing. */
  absentPrograms?: readonly string[];
  /** The machine's clock minus this computer's, in milliseconds, corrected by half of the round trip. */
  clockSkewMs: number;
  /** Whether root may lower oom_score_adj. This is false on some machines that are containers. The container runtime must then not try to lower the score. */
  mayLowerOomScore: boolean;
}

export type RecordFact = { is: 'absent' } | { is: 'record'; record: HostRecord } | { is: 'unreadable'; why: string };

export interface DirectoryEntry {
  type: 'file' | 'directory' | 'symlink' | 'other';
  mode: string;
  owner: string;
  path: string;
}

/** The state of every file that keelson manages on a machine, and of all other files in keelson's directories. */
export interface FilesFact {
  at: ReadonlyMap<string, FileFact>;
  /** Content of the managed text files; never of private keys. */
  text: ReadonlyMap<string, string>;
  entries: readonly DirectoryEntry[];
  /** The directories with extra files for control plane components (in `paths.componentFiles`); absent if there are none. */
  fileSets?: readonly string[];
  /** SHA-256 of the SubjectPublicKeyInfo for each readable private key. */
  publicKeys: ReadonlyMap<string, string>;
}

export interface UnitFacts {
  loaded: boolean;
  masked?: true;
  active: string;
  sub: string;
  enabled: boolean;
  needsReload: boolean;
  mainPid: number;
  /** The ExecStart that systemd has loaded. The unit's files may have changed since. */
  execStart: string;
  /** Drop-ins that set ExecStart, in systemd's order: the last one wins. They are read from disk, so drop-ins that are not loaded yet are included. */
  execStartFrom: readonly string[];
  /** The main process's current arguments; empty when there is no main process, or when it has just been started. */
  argv: readonly string[];
  /** The version of the running kubelet or containerd, without a leading v. Set only when its binary was replaced after the process started. */
  former?: string;
  /** Set when systemd restarts the service again and again. Such a service is `active` for a moment after each start. */
  crashLoops?: true;
  /** Set while systemd has a start, stop or reload of the unit in its queue. */
  hasJob?: true;
  /** Changes with each start and each successful reload; 0 when systemd has seen the last reload fail. */
  generation?: number;
  /** The start time of the main process in seconds since 1970, exact to about 20 ms; 0 when there is none. */
  startedAt: number;
  /** The time when the unit last changed its state or was reloaded, in seconds since 1970; 0 when the unit is not active. A failed reload does not count. */
  settledAt: number;
}

export interface ToolFact {
  path: string;
  /** The program's version, without a leading v. */
  version: string;
  /** Identifies the program's file. As long as the stamp is unchanged, the version is unchanged too. */
  stamp: string;
  /** Set when the program's package is held, so that the system's own updates do not change it. Read only when programs come from packages. */
  held?: true;
  /** The version that the package manager has installed. Empty if the installation is incomplete. Absent when the package manager does not report the package. */
  packaged?: string;
}

export type RuntimeFact =
  | { is: 'absent' }
  | {
      is: 'containerd';
      cgroupDriver: 'systemd' | 'cgroupfs';
      sandboxImage: string;
      /** Whether containerd is configured not to set any oom_score_adj below its own. */
      restrictsOomScore: boolean;
      disablesCri?: boolean;
      /** The directories in which containerd looks for CNI plug-ins. */
      cniPlugins?: readonly string[];
      /** The directories in which containerd looks for the settings of image registries. */
      registryFolders?: readonly string[];
      /** Whether containerd pulls pods' images through its transfer service, which reads only one of the `registryFolders`. */
      pullsByTransfer?: boolean;
      /** Whether containerd's own configuration contains registry mirrors. */
      namesMirrors?: boolean;
    };

/** The manifest that kubeadm makes from a configuration. */
export type ManifestFact =
  /**
   * `config` is the configuration from which the manifest was made. `stamp` identifies the machine's kubeadm; it is empty when the bundle's kubeadm made the
   * manifest.
   */
  | { is: 'made'; text: string; by: 'host' | 'bundle'; config: string; stamp: string }
  | { is: 'no-kubeadm' }
  | { is: 'failed'; output: string };

/** The manifests of the control plane's three components, as the machine's kubeadm makes them. */
export type ComponentsFact =
  | { is: 'made'; texts: Readonly<Record<Component, string>>; config: string; stamp: string }
  | { is: 'no-kubeadm' }
  | { is: 'failed'; output: string };

export interface ManifestsFact {
  founding: ManifestFact;
  running: ManifestFact;
}

/** Extra facts about etcd's data directory: the leftovers of restores, and whether its disk is full or not mounted. */
interface Kept {
  /** Earlier data that restores have moved aside. Each name begins with the id of the cluster that the data belongs to. */
  kept?: readonly string[];
  /** The ids (tokens) of restores whose data is in this directory, but has not been used by etcd yet. */
  restored?: readonly string[];
  /** The id of the etcd cluster that the restored data replaces. Set only until the vault has recorded the id of the restored cluster. */
  insteadOf?: string;
  /** Set when the machine has a copy of the member's data. keelson starts a temporary etcd on this copy to read the data without a quorum. */
  survivor?: true;
  /** The file system of the directory. Set only when it has no space for another file of etcd's write-ahead log. */
  full?: DiskFact;
  /** The paths of the unencrypted backup, or of its parts, that an interrupted restore has copied to the machine. */
  copied?: readonly string[];
  /** The mounts that belong at or above the directory, but are not mounted. On a machine without a member, they are those of the kubelet's directory. */
  unmounted?: readonly MissingMount[];
}

export type DataDirectoryFact = Kept & DataFact;

type DataFact =
  | { is: 'absent' }
  | { is: 'empty'; mode: string; owner: string }
  /** The directory has a write-ahead log, so its etcd has been a member. `besides` lists files in the directory that are not etcd's. */
  | { is: 'data'; mode: string; owner: string; besides?: readonly string[] }
  /** The directory has only the empty database that etcd creates before it joins a cluster. This etcd never joined one. */
  | { is: 'remains'; mode: string; owner: string }
  | { is: 'foreign'; entries: readonly string[] };

/** The running etcd process. Its arguments show from which manifest it was started. */
export type EtcdProcessFact =
  /** `damage` is the log line with which the last etcd reported that it cannot read its data, or that the data is wrong. */
  | { is: 'absent'; damage?: string }
  /**
   * `podsIn` is the cgroup under which the kubelet has put its pods, such as this etcd's pod. `podsIn` is absent if no kubelet started this etcd.
   * `moved` is set if the machine no longer has the address on which etcd listens. No other member can then reach this etcd.
   */
  | { is: 'running'; pid: number; argv: readonly string[]; podsIn?: string; moved?: true };

/** The files that kubeadm has left on a machine, and the kernel settings that a node needs. */
export interface NodeFact {
  /** The names of kubeconfigs in /etc/kubernetes, without `.conf`: `admin`, `super-admin`, `kubelet`, ... */
  kubeconfigs: ReadonlySet<string>;
  /**
   * The client certificates (PEM) of the administrators, the components and the kubelet. The key is the kubeconfig's name. A certificate is either embedded in
   * the kubeconfig, or in a file that the kubeconfig refers to.
   */
  kubeconfigCertificates: ReadonlyMap<string, string>;
  /** The CAs (PEM) that each kubeconfig trusts, by the kubeconfig's name. Absent when no kubeconfig has any. */
  kubeconfigAuthorities?: ReadonlyMap<string, string>;
  /** The server URL in each kubeconfig, by the kubeconfig's name. Absent when no kubeconfig has one. */
  kubeconfigServers?: ReadonlyMap<string, string>;
  /** Static pods, by the names of their manifests without `.yaml`. */
  manifests: ReadonlySet<string>;
  /** Static pods whose manifests refer to super-admin.conf; empty when that file does not exist. */
  superAdminUsers: ReadonlySet<string>;
  /** Set if kubelet.conf is not empty, and does not parse. */
  kubeletKubeconfigDamaged?: true;
  /** Whether kubeadm has written the kubelet's configuration. The file may have been lost since. */
  kubeletConfigured: boolean;
  /** Whether the kubelet has a signed client certificate for its node. */
  kubeletCertificate: boolean;
  /** Set if that certificate is missing or empty, and kubelet.conf names no other, as an adopted kubelet's may. */
  kubeletCertificateLost?: true;
  /** The kernel settings that a node needs. Settings that this kernel does not have are missing. */
  sysctls: ReadonlyMap<string, string>;
  /** The state of each kernel module that cluster.yaml lists: `loaded`, `available` or `missing`. */
  modules?: ReadonlyMap<string, string>;
  /** The process ids of every kubeadm that runs at this moment. */
  kubeadmPids: readonly number[];
  /** The machine's subnets of the pod network, as configured in flannel and its bridge: `10.244.1.1/24`. */
  podSubnets: ReadonlySet<string>;
  /** Set if keelson's kube-router has run since the last boot, and its iptables rules have not been removed. */
  policyRules?: true;
  /** The names of the CNI configuration files. */
  cniFiles?: ReadonlySet<string>;
  /** Set when systemd would start the kubelet with proxy environment variables. */
  proxied?: true;
  /** The NO_PROXY of each process that runs with HTTPS_PROXY, by the process's name. */
  noProxy?: ReadonlyMap<string, string>;
  /** The machine's IP addresses. */
  addresses?: ReadonlySet<string>;
  /** For each control plane component, one SHA-256 per running process. The hash covers the process's arguments, each terminated by a null byte. */
  componentArguments: ReadonlyMap<Component, readonly string[]>;
  /** The start time of the API server in seconds since 1970, exact to about 20 ms. Absent when none runs. */
  serverStartedAt?: number;
}

/** Software that was on the machine before the bundle was installed: files that keelson has not recorded as its own. */
export interface FoundSoftware {
  /**
   * Maps each path at which the bundle would install a file to the SHA-256 of the file that is already there. The value is empty if the path is not a regular
   * file.
   */
  programs: ReadonlyMap<string, string>;
  /** Whether containerd's state folder is not empty. */
  hasState: boolean;
}

/** The addresses and programs of a machine of the load balancer. */
export interface BalancerFact {
  addresses: readonly { interface: string; address: string; prefixLength: number }[];
  /**
   * The MAC address of another machine that already uses the virtual IP before the cluster exists. Null when there is no such machine, or when keelson did not
   * check.
   */
  taken: string | null;
}

/** How a machine uses its own haproxy or keepalived, which may also serve other purposes. */
export interface BalancerUse {
  /** The target of the program's configuration file, if that is a symbolic link. */
  link: string | null;
  /** Whether the program's configuration file is unchanged since the distribution's package was installed. */
  packaged: boolean;
  /** Other configuration files that the program reads, or will read when it starts. Files without settings are left out. */
  besides: readonly string[];
}

/** The endpoint's response when a control plane connects to it. */
export type EndpointFact =
  /** Nothing listens at the endpoint. */
  | { is: 'refused' }
  /** The endpoint accepts connections, but no API server of this cluster answers. */
  | { is: 'silent' }
  /** An API server of this cluster answers, but reports that it is not ready. */
  | { is: 'not-ready' }
  /** An API server of this cluster answers. It is ready, unless `denied` is set: in that case it refuses anonymous requests, so its readiness is unknown. */
  | { is: 'answers'; denied?: true }
  /** The connection was neither accepted nor refused. */
  | { is: 'timed-out' }
  /** The endpoint cannot be reached: its name does not resolve, or no machine has its address. */
  | { is: 'unreachable'; why: string };

/** The files and services that the owner of an adopted cluster has set up on a machine beside kubeadm. */
export interface TraitsFact {
  /** The server URLs in kubelet.conf and admin.conf. The map's keys are `kubelet` and `admin`. */
  servers: ReadonlyMap<string, string>;
  /** The file names of the static pods that are not kubeadm's, and whether each one names a kubeconfig in /etc/kubernetes. */
  staticPods: ReadonlyMap<string, boolean>;
  /** Each `host:port` in these static pods, and in the configuration of haproxy and nginx. */
  backends: ReadonlySet<string>;
  /** Whether keelson has set the manifest of an installer's proxy aside. */
  hadProxy: boolean;
  /** The repository URLs in each of the owner's source files of apt and dnf. */
  packageSources: ReadonlyMap<string, readonly string[]>;
  /** The cron files and timers that renew certificates, without keelson's. */
  renewalJobs: readonly string[];
  /** The addresses that /etc/hosts has for the endpoint's name. */
  endpointInHosts: readonly string[];
  /** Whether the endpoint's name resolves. Tested only on a machine that is not a node. */
  resolvesEndpoint: boolean;
  /** The open TCP ports. Read only on a machine without an API server. */
  ports: readonly number[];
  /** The programs with a connection to localhost; `port` is null if they could not be listed. Read only on a worker with static pods or a local load balancer. */
  localClients: readonly { port: number | null; program: string }[];
  /** The sockets of the KMS plug-ins in the encryption configuration, and whether each plug-in listens. */
  kmsSockets: ReadonlyMap<string, boolean>;
  /** The text of the configuration file that the running kubelet names; empty if there is none. */
  kubeletConfig: string;
  /** The files that the control plane's flags and volumes need, and that the machine lacks. */
  lacking: readonly string[];
}

/** An object that makes the pods of a DaemonSet look for the API on localhost. */
export interface LocalhostUser {
  /** The object's kind, namespace and name, for messages. */
  name: string;
  /** The port that the pods use; undefined if the object could not be read. */
  port?: number;
}

export interface EndpointNameFact {
  /** The first address of the name; null if it does not resolve. */
  address: string | null;
  /** The file from which cloud-init writes /etc/hosts at each boot; null if there is none, or if it has the name. */
  template: string | null;
  /** Whether the name resolves only until the next boot. */
  lostAtBoot: boolean;
}

export interface HostFacts {
  machine: Fact<MachineFacts>;
  record: Fact<RecordFact>;
  files: Fact<FilesFact>;
  units: Fact<ReadonlyMap<string, UnitFacts>>;
  tools: Fact<ReadonlyMap<string, ToolFact>>;
  runtime: Fact<RuntimeFact>;
  /** The images in the containerd namespace that the kubelet uses; null when the container runtime is not running. */
  images: Fact<readonly string[] | null>;
  manifests: Fact<ManifestsFact>;
  etcdProcess: Fact<EtcdProcessFact>;
  /** SHA-256 of the large files that keelson placed and that are unchanged since. The key is the path. */
  artefacts: Fact<ReadonlyMap<string, string>>;
  foundSoftware: Fact<FoundSoftware>;
  etcdData: Fact<DataDirectoryFact>;
  /** The machine's state as a Kubernetes node; null on a machine that is not a node. */
  node: Fact<NodeFact | null>;
  /** The manifests that kubeadm generates for the control plane; null on a machine that is not meant to be a control plane. */
  components: Fact<ComponentsFact | null>;
  /** The machine's addresses and load balancer programs; null on a machine that does not belong to the load balancer. */
  balancer: Fact<BalancerFact | null>;
  /**
   * How haproxy and keepalived are configured on the machine, by program name. They may also serve other purposes. Empty on a machine that cannot belong to a
   * load balancer.
   */
  balancerUse: Fact<ReadonlyMap<string, BalancerUse>>;
  /**
   * The result of this machine's test connection to the control plane endpoint. Null when there is no test: on machines that are not among `endpointWatchers`,
   * and while the cluster has no CA.
   */
  endpoint: Fact<EndpointFact | null>;
  /** The node's lookup of the endpoint's name; null on other machines, and if the endpoint is an address. */
  endpointName: Fact<EndpointNameFact | null>;
  /**
   * The results of connecting from this machine to the control plane endpoint's port on each load balancer machine that is being removed. Empty unless this
   * machine is one of the remaining load balancer machines.
   */
  formerPeers: Fact<ReadonlyMap<HostId, EndpointFact>>;
  /** The files and services that somebody has set up on the machine besides kubeadm's; null unless the cluster is adopted. */
  traits: Fact<TraitsFact | null>;
}

/** The state of one API server. `failed`: the API server could not be reached, or did not report its state. */
export type KubeServerFact =
  | { is: 'ok'; ready: boolean; failing: readonly string[]; version: string }
  | { is: 'failed'; code?: ErrorCode; message: string };

export interface KubeNodeFact {
  uid: string;
  resourceVersion: string;
  ready: boolean;
  /**
   * Whether the kubelet has stopped reporting, or has not reported yet. Such a kubelet also receives no changes. A kubelet that reports that it is not ready is
   * not silent.
   */
  silent: boolean;
  /** RFC 3339; absent while the node is Ready, and until the kubelet has reported. */
  notReadySince?: string;
  /** The kubelet's own message about its readiness. */
  why: string;
  /** The resources that the node is running out of, as the kubelet names them. Such a node evicts pods and gets no new ones, although it is still Ready. */
  pressures: readonly string[];
  /** The other conditions that report trouble, such as those of node-problem-detector. */
  troubles: readonly { type: string; message: string }[];
  /** The number of CPUs; 0 until the kubelet has reported. */
  cores: number;
  /** The node's resources, as quantities; absent until the kubelet has reported. */
  capacity?: Readonly<Record<string, string>>;
  allocatable?: Readonly<Record<string, string>>;
  labels: Readonly<Record<string, string>>;
  annotations: Readonly<Record<string, string>>;
  taints: readonly { key: string; value: string; effect: string }[];
  unschedulable: boolean;
  /** The node's subnet of the pod network: `10.244.1.0/24`; empty until the node has one. */
  podCidr: string;
  kubeletVersion: string;
  /** `/etc/machine-id` of the machine on which the kubelet runs; empty until the kubelet has reported. */
  machineId: string;
  /** The machine's boot id, as the kubelet last reported it; absent until the kubelet has reported. */
  bootId?: string;
  /** The first InternalIP, at which API servers call the kubelet; absent until the kubelet has reported. */
  address?: string;
}

/** A pod on a node that leaves the cluster. */
export interface KubePodFact {
  namespace: string;
  name: string;
  uid: string;
  /** The kind of the controller that creates a replacement for the pod, such as `ReplicaSet` or `DaemonSet`; null when the pod has no controller. */
  controller: string | null;
  /** Whether this is the mirror pod of a static pod, which only the kubelet starts and stops. */
  mirror: boolean;
  /** Whether the pod has ended, so that none of its containers runs any more. */
  ended: boolean;
  /** The time by which the pod should have ended, by the API server's clock; null when the pod was not deleted. */
  endsBy: string | null;
  /** Set if the pod tolerates a cordon, so that its replacement may be scheduled on the drained node again. */
  ignoresCordon?: true;
}

/** The state of kubeadm's CoreDNS: its pods, its Deployment and its PodDisruptionBudgets. */
export interface KubeDnsFact {
  /** The pods that run, or will run. `node` is null until the scheduler has chosen a node. */
  pods: readonly { name: string; uid: string; node: string | null; ready: boolean }[];
  /**
   * The uids of the CoreDNS pods that still shared one node after keelson had tried to spread them. keelson does not try again for the same pods. Read from the
   * annotation `keelson.dev/placed-together`.
   */
  together: string;
  replicas: number;
  /** The number of replicas that kubeadm or the user has set. It differs from `replicas` after keelson has scaled the Deployment. */
  setByOthers: number;
  /** The resource version of the Deployment. */
  resourceVersion: string;
  /** Whether keelson's PodDisruptionBudget exists. */
  hasOwnBudget: boolean;
  /** The names of other PodDisruptionBudgets that cover the pods. */
  otherBudgets: readonly string[];
}

/** The lease that decides which of several controller managers, or schedulers, is the leader. */
export interface KubeLeaseFact {
  /** The holder's host name and a unique suffix: `cp-0_3f0c...`; empty when there is no holder. */
  holder: string;
  /** The time of the last renewal, by the holder's clock; null when nobody has ever held the lease. */
  renewedAt: string | null;
  /** How long the lease is valid after its last renewal. */
  seconds: number;
}

export interface KubeProxyFact {
  /** The KubeProxyConfiguration, as text from kube-proxy's ConfigMap. */
  config: string;
  /** Digest of the kube-proxy configuration that keelson has written; empty when keelson has written none. */
  changed: string;
  /** Digest of the configuration for which kube-proxy's pods were last restarted. */
  rolled: string;
  /** Digest of the configuration with which kube-proxy is known to run on all nodes. */
  runs: string;
  /** The server URL in kube-proxy's kubeconfig. */
  server?: string;
  /** The image that kube-proxy's pods run. */
  image?: string;
}

/** A DaemonSet or Deployment of kubeadm, of the pod network, or of an add-on. */
export interface KubeWorkloadFact {
  kind: string;
  namespace: string;
  name: string;
  /** The number of pods that the workload should have. */
  wanted: number;
  /** The number of ready pods. */
  ready: number;
  /** Set if the workload belongs to an add-on. The cluster works without such a workload. */
  addon?: true;
}

export interface KubeRightFact {
  object: KubeObject;
  /** The digest of the version that keelson applied last. Empty when somebody has since changed the object's subjects, role, labels or quota. */
  digest: string;
}

export interface KubeClusterFact {
  /** The control plane whose API server returned these facts. */
  through: HostId;
  nodes: ReadonlyMap<string, KubeNodeFact>;
  /** The pods on machines that leave. The key is the node's name. Other nodes are left out, so that an ordinary plan need not read any pods. */
  pods: ReadonlyMap<string, readonly KubePodFact[]>;
  /** The pods of the nodes whose settings a plan changes, by node name; null if they could not be read. They are read only for planning. */
  running?: ReadonlyMap<string, readonly RunningPod[] | null>;
  /** The leader election leases. The key is the component: `kube-controller-manager`, `kube-scheduler`. A component without a lease has no entry. */
  leases: ReadonlyMap<string, KubeLeaseFact>;
  /** The objects that a complete `kubeadm init` creates, but that are missing in the cluster. */
  lacking: readonly string[];
  /** The state of all objects of `kubeadm init`. Absent until the cluster is complete, or if they cannot be read. */
  installed?: KubeInstalledFact;
  /** Names of the Secrets that contain keelson's tokens for joining machines. */
  joinTokens: readonly string[];
  /** The ids of the bootstrap tokens that never expire; absent when there is none. */
  lastingTokens?: readonly string[];
  /** The CAs (PEM) that cluster-info gives to machines that join; absent when it has none. */
  joinAuthorities?: string;
  /** The server URL that cluster-info gives to machines that join. */
  joinServer?: string;
  /** The URL that cluster-info had before; present only while clients move to a new endpoint. */
  formerServer?: string;
  /** The name of a pod network that keelson has installed, and that cluster.yaml does not name. */
  formerNetwork?: string;
  /** Set if cluster.yaml switches the enforcement of NetworkPolicies on or off. */
  switchedPolicies?: SwitchedPolicies;
  /** When the newest DaemonSet of cluster.yaml's pod network was created, in ISO 8601; absent if there is none. */
  networkSince?: string;
  /** The objects that make DaemonSets look for the API on localhost. Read only in an adopted cluster; absent when there is none. */
  localhostUsers?: readonly LocalhostUser[];
  /** The start time of the last key rotation that was applied to the cluster's objects; absent if there was none. */
  lastRotation?: string;
  /** Set only during a rotation of Kubernetes' keys, or when the cluster's objects predate the last rotation. */
  trust?: KubeTrustFact;
  /** kubeadm's ClusterConfiguration, from its ConfigMap in the cluster. */
  kubeadmConfig: string | null;
  /** The cluster's KubeletConfiguration, from which kubeadm makes the configuration of each node. */
  kubeletConfig: string | null;
  /** The annotation `PATCHED` of CoreDNS and of kube-proxy, by the object's name. */
  patched?: ReadonlyMap<string, string>;
  /** The state of kube-proxy; null when the cluster does not use kubeadm's kube-proxy. */
  kubeProxy: KubeProxyFact | null;
  /**
   * For each existing object of the pod network, the digest of the version that keelson applied last. The digest is empty when keelson has not applied the
   * object, or when the object was edited since.
   */
  applied: ReadonlyMap<string, string>;
  /** The objects of the pod network and of add-ons, and the namespaces and quotas, that are missing or differ. Absent when there are none. */
  changes?: ReadonlyMap<string, KubeChangeFact>;
  /** The Jobs and pods that an older keelson wrongly created from Helm or Argo CD hooks, such as uninstall hooks. Absent when there are none. */
  hooks?: ReadonlyMap<string, KubeObject>;
  /** The existing role bindings, namespaces, quotas and limit ranges that keelson manages. */
  rights: ReadonlyMap<string, KubeRightFact>;
  /** For each namespace, the resources for which LimitRanges other than keelson's set default requests. */
  otherDefaults?: ReadonlyMap<string, readonly string[]>;
  /** The state of the add-ons' objects. Absent when the cluster has no add-ons, and cluster.yaml lists none. */
  addons?: KubeAddonsFact;
  /** The Helm releases of cluster.yaml, by their ids. Absent when it lists no chart. */
  releases?: ReadonlyMap<string, ReleaseFact>;
  /** The DaemonSets and Deployments of kubeadm, the pod network and the add-ons. A workload is left out until its controller has seen it. */
  workloads: readonly KubeWorkloadFact[];
  /** The state of CoreDNS; null when the cluster does not use kubeadm's CoreDNS. */
  dns: KubeDnsFact | null;
}

export interface KubeFacts {
  servers: ReadonlyMap<HostId, KubeServerFact>;
  /** The state of the cluster; null when no API server is ready. */
  cluster: KubeClusterFact | null;
}

export interface EtcdEndpointFacts {
  status: Reply<MemberStatus>;
  /** This member's own copy of the member list. */
  members: Reply<{ clusterId: string; members: readonly EtcdMember[] }>;
  /** A linearizable read through this member. If it succeeds, the member takes part in a quorum. */
  linearizableRead: Reply<true>;
  /** The revision of that read. */
  revision?: string;
  alarms: readonly string[];
  /**
   * Whether the member also accepts certificates of the other CA. A rotation of etcd's CA has an old and a new CA: one signs certificates at present, and this
   * field is about the other. Read only during such a rotation.
   */
  acceptsOther?: Reply<boolean>;
  /** A digest of the encryption keys for Secrets, read from the copy of these keys that is stored in etcd. */
  secretKeys?: string;
  /** The marker in etcd that records the state of `spec.encryption`. */
  encryption?: EncryptionNote;
  /** The hash of the member's data; see `readHashes`. */
  hash?: Reply<EtcdHash>;
}

/** The answers of the members; empty while the cluster has no CA, because no member can exist yet. */
export interface EtcdFacts {
  endpoints: ReadonlyMap<HostId, EtcdEndpointFacts>;
}

export interface ClusterFacts {
  hosts: ReadonlyMap<HostId, HostFacts>;
  etcd: Fact<EtcdFacts>;
  kube: Fact<KubeFacts>;
  vault: Fact<VaultState>;
}

export type HostFactName = keyof HostFacts;
export type FactRef = 'etcd' | 'kube' | 'vault' | { on: HostId; fact: HostFactName };

/**
 * The desired state and the facts at one moment. Before every decision, keelson reads the facts again, and recomputes the desired state if the vault has
 * changed.
 */
export interface View {
  readonly desired: Desired;
  readonly facts: ClusterFacts;
}
