import type { EndpointFact, Fact } from '../types.ts';

/** A listening TCP socket. */
export interface Listener {
  /** The address without brackets; `*` means all addresses, IPv4 and IPv6. */
  address: string;
  port: number;
  /** Name of the program, at most 15 characters; null when it is unknown. */
  process: string | null;
  pid: number | null;
}

/** The file system that contains a path. */
export interface DiskFact {
  mount: string;
  writable: boolean;
  /** The type in the notation of `stat -f`: `ext2/ext3`, `tmpfs`, `nfs`. */
  type: string;
  sizeBytes: number;
  /** The space that is available to programs without privileges. */
  availableBytes: number;
  /** 0 when the file system has no fixed number of inodes. */
  inodes: number;
  freeInodes: number;
}

/** The result of one test connection to a port. `why` is a text for people. */
export type Reach = { is: 'reached' } | { is: 'failed'; why: string };

export interface PeersFact {
  /** Whether the machine could connect to its own address, where etcd or the test itself listens. Null when neither of them listens. */
  self: Reach | null;
  /** The results of the test connections to the other machines. The key is the machine's address. */
  others: ReadonlyMap<string, Reach>;
}

/** The properties that decide whether a machine can be a Kubernetes node. */
export interface FitnessFact {
  cpus: number;
  memoryKiB: number;
  /** The programs that kubeadm or a reset needs, but that are missing on the machine. */
  lacks: readonly string[];
  /** The available cgroup v2 controllers. Absent with cgroup v1. */
  cgroupControllers?: readonly string[];
  /** The kernel modules that Kubernetes needs but this machine lacks: they are not built in, and cannot be loaded. */
  missingModules?: readonly string[];
  addresses: readonly { interface: string; cidr: string }[];
  /** The addresses that expire, such as those from DHCP, each with its prefix length. */
  leased?: readonly string[];
  /** All routes but the default one. */
  routes: readonly { destination: string; interface: string }[];
  /** The IP versions (`4`, `6`) that have a default route. */
  defaultRoutes?: readonly string[];
  /** The names of the CNI configuration files. */
  cniFiles?: readonly string[];
  /** The kubelet's arguments from `KUBELET_EXTRA_ARGS` in /etc/default/kubelet or /etc/sysconfig/kubelet. */
  kubeletArguments?: readonly { file: string; text: string }[];
  /** Arguments that kubeadm’s own file gives to the kubelet. */
  kubeadmArguments?: readonly { file: string; text: string }[];
  /** The name servers that pods use through CoreDNS, and the file that lists them. */
  resolvers?: readonly { address: string; file: string }[];
  /** The environment variables that configure a proxy, and the files that set them. */
  proxies?: readonly { name: string; file: string }[];
  noProxy?: string;
  /** A file that sets HTTPS_PROXY for the kubelet alone, and the kubelet's NO_PROXY. */
  kubeletProxy?: { file: string; noProxy: string };
  /** The sysctls that configuration files set at each boot. */
  bootSysctls?: readonly { file: string; name: string; value: string }[];
  /** The networks and addresses that firewalld trusts; absent when firewalld does not run. */
  firewalldTrusts?: readonly string[];
  selinux?: 'enforcing';
}

export interface ClockFact {
  /** How far the machine's clock is ahead of this computer's clock, at least, in milliseconds. A negative value means behind. */
  earliestMs: number;
  /** The upper bound of the machine's clock minus this computer's clock, in milliseconds. */
  latestMs: number;
}

/** The result of the SSH port forwarding test. It is `refused` when sshd does not allow forwarding. */
export type ForwardingFact = { is: 'works' } | { is: 'refused'; why: string };

/** A virtual router that sends VRRP adverts. */
export interface HeardRouter {
  id: number;
  /** The address of the machine that sent the advert. */
  from: string;
}

/** The result of the test that sends datagrams between new nodes on flannel's port. */
export interface OverlayFact {
  /** The number of other new nodes that sent test datagrams to this machine. */
  asked: number;
  /** The addresses of machines whose datagrams did not arrive. */
  silent: readonly string[];
}

/** The answer of apt or dnf to an installation that it only simulates. */
export interface TrialFact {
  names: readonly string[];
  exitCode: number;
  /** The output of the refresh of the package lists. */
  refresh: string;
  install: string;
}

/** The URLs at which the machine gets no image. `host` has failed, and may be the target of a redirect or a token server. A silent one has no HTTP status. */
export type RegistriesFact = ReadonlyMap<string, { host: string; status: number | null }>;

/** The facts that only a preflight reads. */
export interface PreflightFacts {
  clock: Fact<ClockFact>;
  listeners: Fact<readonly Listener[]>;
  /** The file system of each requested folder. The key is the directory's path. */
  disks: Fact<ReadonlyMap<string, DiskFact>>;
  /** The duration of each synchronous write in milliseconds. */
  fsync: Fact<readonly number[]>;
  /** The machine's public SSH host keys, without comments: `ssh-ed25519 AAAA...`. */
  hostKeys: Fact<readonly string[]>;
  /** Existing files that only a node or a control plane of a Kubernetes cluster has. */
  nodeFiles: Fact<readonly string[]>;
  peers: Fact<PeersFact>;
  forwarding: Fact<ForwardingFact>;
  /** The results of this node's test connections to the other nodes, by port: that of the API server, the load balancer, the kubelet or a stacked etcd. */
  ways: Fact<ReadonlyMap<number, PeersFact>>;
  /** Whether UDP datagrams from other new nodes reach this machine on flannel's port. Null when there is no other new node to test with. */
  overlay: Fact<OverlayFact | null>;
  fitness: Fact<FitnessFact>;
  /** The VRRP routers that already send adverts on the machine's network. Read only on a machine that will run keepalived for a new cluster. */
  routers: Fact<readonly HeardRouter[]>;
  /** The response of a user-provided endpoint. Null when keelson provides the endpoint, and on machines that are not control planes. */
  usersEndpoint: Fact<EndpointFact | null>;
  /** The trial of the packages that the plan installs. Null when it installs none. */
  packages: Fact<TrialFact | null>;
  registries: Fact<RegistriesFact>;
  /** The load balancer's SELinux booleans that are off. Empty unless SELinux is enforcing. */
  booleansOff: Fact<readonly string[]>;
}
