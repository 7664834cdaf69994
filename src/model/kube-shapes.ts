import type { LabelSelector } from './label-selector.ts';

// These types list the fields that keelson reads from Kubernetes' common kinds. A reader casts a KubeObject to one of them. Nothing validates the cast, so a
// field is optional unless the API server always sets it.

type Texts = Readonly<Record<string, string>>;
type Expressions = NonNullable<LabelSelector['matchExpressions']>;

export interface Condition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
  observedGeneration?: number;
}

export interface Conditions {
  conditions?: readonly Condition[];
}

/** A container, or the spec of a pod or a PersistentVolumeClaim. */
export interface Requester {
  resources?: { requests?: Texts };
}

interface Container extends Requester {
  name?: string;
  image?: string;
  args?: readonly string[];
  restartPolicy?: string;
  ports?: readonly { hostPort?: number }[];
}

interface Volume {
  emptyDir?: unknown;
  persistentVolumeClaim?: unknown;
  hostPath?: { path?: string };
  projected?: { sources?: readonly { configMap?: { name?: string }; serviceAccountToken?: object }[] };
}

export interface Toleration {
  key?: string;
  operator?: string;
  value?: string;
  effect?: string;
  tolerationSeconds?: number;
}

export interface NodeSelectorTerm {
  matchExpressions?: Expressions;
  matchFields?: Expressions;
}

export interface PodSpec extends Requester {
  nodeName?: string;
  nodeSelector?: Texts;
  dnsConfig?: { nameservers?: readonly string[] };
  restartPolicy?: string;
  runtimeClassName?: string;
  containers?: readonly Container[];
  initContainers?: readonly Container[];
  overhead?: Texts;
  volumes?: readonly Volume[];
  tolerations?: readonly Toleration[];
  affinity?: {
    nodeAffinity?: {
      requiredDuringSchedulingIgnoredDuringExecution?: { nodeSelectorTerms?: readonly NodeSelectorTerm[] };
    };
    podAntiAffinity?: { requiredDuringSchedulingIgnoredDuringExecution?: readonly unknown[] };
  };
  topologySpreadConstraints?: readonly { topologyKey: string; whenUnsatisfiable: string }[];
  securityContext?: { sysctls?: readonly { name: string }[] };
}

interface ContainerState {
  running?: { startedAt?: string };
  waiting?: { reason?: string; message?: string };
  terminated?: { exitCode: number; reason?: string; message?: string };
}

export interface ContainerStatus {
  name: string;
  image?: string;
  ready?: boolean;
  started?: boolean;
  restartCount?: number;
  state?: ContainerState;
  lastState?: ContainerState;
}

export interface PodStatus extends Conditions {
  phase?: string;
  message?: string;
  podIP?: string;
  initContainerStatuses?: readonly ContainerStatus[];
  containerStatuses?: readonly ContainerStatus[];
}

/** A pod, or the template of one. */
export interface PodShape {
  metadata?: { labels?: Texts; annotations?: Texts };
  spec?: PodSpec;
  status?: PodStatus;
}

/** The API server leaves out most counts that are 0. */
export interface WorkloadStatus extends Conditions {
  observedGeneration?: number;
  // Deployments and StatefulSets count pods.
  replicas?: number;
  updatedReplicas?: number;
  readyReplicas?: number;
  availableReplicas?: number;
  unavailableReplicas?: number;
  updateRevision?: string;
  // DaemonSets count nodes.
  desiredNumberScheduled?: number;
  currentNumberScheduled?: number;
  updatedNumberScheduled?: number;
  numberReady?: number;
  numberAvailable?: number;
  numberUnavailable?: number;
}

/** A Deployment, DaemonSet or StatefulSet. */
export interface WorkloadShape {
  metadata: { name: string; generation?: number };
  spec?: {
    replicas?: number;
    minReadySeconds?: number;
    updateStrategy?: { type?: string; rollingUpdate?: { partition?: number } };
    template?: PodShape;
  };
  status?: WorkloadStatus;
}

export interface NodeTaint {
  key: string;
  value?: string;
  effect: string;
}

export interface NodeShape {
  spec?: { podCIDR?: string; unschedulable?: boolean; taints?: readonly NodeTaint[] };
  status?: Conditions & {
    addresses?: readonly { type: string; address: string }[];
    capacity?: Texts;
    allocatable?: Texts;
    nodeInfo?: { kubeletVersion?: string; machineID?: string; bootID?: string };
  };
}

export interface ServiceShape {
  spec?: { clusterIP?: string; selector?: Texts; ports?: readonly { port?: number }[] };
}

export interface ClaimStatus extends Conditions {
  phase?: string;
  capacity?: { storage?: string };
  allocatedResourceStatuses?: { storage?: string };
}

/** A PersistentVolumeClaim. */
export interface ClaimShape {
  spec?: Requester & { storageClassName?: string; volumeName?: string };
  status?: ClaimStatus;
}

/** A CustomResourceDefinition. It may come from a user's file, which no API server has validated yet. */
export interface DefinitionShape {
  spec?: { group?: unknown; scope?: unknown; names?: { kind?: unknown } };
  status?: Conditions;
}
