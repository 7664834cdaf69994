import type { FileFact } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { EtcdAlarm, EtcdMember, MemberStatus, Reply } from '../../ports/etcd-admin.ts';
import type { NameValue } from '../../render/kubeadm-config.ts';
import type { Fact, MachineFacts, NodeFact, RecordFact, RuntimeFact, ToolFact, UnitFacts } from '../types.ts';

/** The state of any kubeadm cluster, read without cluster.yaml and without a vault. Manifests may contain passwords, so a survey is never shown or stored whole. */
export interface Survey {
  at: string;
  /** All machines that are known to belong to the cluster: control planes, then etcd's machines, then workers. */
  machines: readonly SurveyedMachine[];
  api: Fact<ApiSurvey>;
  /** The members of etcd that were asked, and their answers. */
  members: readonly SurveyedMember[];
  /** The client certificates that keelson has read from the machines to log in to the API and to etcd. Their private keys are kept only in memory. */
  borrowed: readonly { host: HostId; path: string }[];
}

export interface SurveyedMachine {
  /** The name of the Node, or of the etcd member. It is the address if neither is known. */
  id: HostId;
  /** The address at which the other machines reach it. */
  address: string;
  /** A machine that runs an etcd member beside an API server is a control plane. */
  role: 'control-plane' | 'etcd' | 'worker';
  /** The machine's Node; absent if it has none, or if no API server answers. */
  node?: KubeObject;
  seen: Fact<SeenMachine>;
}

export interface SeenMachine {
  machine: MachineFacts;
  record: RecordFact;
  node: NodeFact;
  kubelet: UnitFacts | undefined;
  containerd?: UnitFacts | undefined;
  keepalived?: UnitFacts | undefined;
  tools: ReadonlyMap<string, ToolFact>;
  runtime: RuntimeFact;
  /** The text of each file that the kubelet reads as a static pod, by its path. Copies such as `etcd.yaml.backup` are among them. */
  manifests: ReadonlyMap<string, string>;
  /** The configuration file that the kubelet's process names. */
  kubeletConfig: { path: string; text: string } | null;
  /** Whether the machine gets Kubernetes' packages from the public repository. */
  hasPublicSource?: boolean;
  /** The text of the package's 10-kubeadm.conf; absent if the kubelet does not start from that file. */
  packagedDropIn?: string | undefined;
  /** The API server URLs in kubelet.conf and admin.conf. The map's keys are `kubelet` and `admin`. */
  servers: ReadonlyMap<string, string>;
  /** The first certificate of each file (PEM), by its path: kubeadm's files, kubeconfigs, the kubelet's files, and the files that flags name. */
  certificates: ReadonlyMap<string, string>;
  /**
   * Which of these files exist, by path: the private keys of the CAs, the files and directories that identify an installer such as Kubespray, and the files
   * named in the components' flags. Their content is not read.
   */
  files: ReadonlyMap<string, FileFact>;
  /** The running etcd; null if there is none. */
  etcd: EtcdProcess | null;
  /** The id of the etcd cluster whose data the machine has, in hexadecimal; null if it has none. */
  etcdClusterId: string | null;
  /** The members that etcd's database names, as `NAME=PEER_URL`. It is read only if etcd's certificate has expired. */
  storedMembers?: readonly string[];
  /** The cron files and timers that save etcd's data or renew certificates. */
  jobs: readonly { does: 'backup' | 'renewal'; name: string }[];
}

export interface EtcdProcess {
  argv: readonly string[];
  /** The settings from arguments and from `ETCD_` variables, by the names of their flags. */
  flags: readonly NameValue[];
  /** The systemd unit that runs it, or `a container`; null for a static pod. */
  unit: string | null;
}

export interface ApiSurvey {
  /** The control plane whose API server has answered. */
  through: HostId;
  /** kubeadm's ClusterConfiguration, KubeletConfiguration and KubeProxyConfiguration as text; null if the ConfigMap is missing. */
  kubeadmConfig: string | null;
  kubeletConfig: string | null;
  kubeProxyConfig: string | null;
  nodes: readonly KubeObject[];
  /** The Deployments, DaemonSets and CronJobs of kube-system. */
  system: readonly KubeObject[];
}

export interface SurveyedMember {
  /** The machine that runs the member. */
  host: HostId;
  clientUrl: string;
  status: Reply<MemberStatus>;
  /** The member's own list of all members; empty if it did not answer. */
  members: readonly EtcdMember[];
  alarms: readonly EtcdAlarm[];
}
