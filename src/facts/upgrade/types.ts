import type { HostId } from '../../model/ids.ts';
import type { LabelSelector } from '../../model/label-selector.ts';
import type { KubeDeprecatedUse } from '../../ports/kube-api.ts';
import type { NodeCertificatesFact } from '../node-certificates.ts';
import type { Demands } from '../pod-demands.ts';
import type { PreflightFacts } from '../preflight/types.ts';
import type { KubePodFact } from '../types.ts';
import type { Unread } from './unread.ts';

/** The facts that are read only before a change of the Kubernetes version. */
export interface UpgradeFacts {
  machines: ReadonlyMap<HostId, Pick<PreflightFacts, 'disks' | 'fitness'>>;
  certificates: ReadonlyMap<HostId, NodeCertificatesFact>;
  /** The etcd members that would replay v2 API requests from their write-ahead log at their next start. etcd 3.7 cannot read such requests. */
  replaying: readonly HostId[];
  /** The images that a control plane's installed kubeadm lists for the new version. Empty if they were not read. */
  images: readonly string[];
  /** The pods, and the objects that can block their eviction. `not-asked`: no node is drained. */
  workloads: Workloads | Unread | 'not-asked';
  /** The deprecated APIs that clients use, as the API servers report them. `unread`: an API server did not answer. `not-asked`: the minor version does not change. */
  deprecated: readonly KubeDeprecatedUse[] | 'unread' | 'not-asked';
}

type Labels = Readonly<Record<string, string>>;

/** Everything in the cluster that decides whether pods can be evicted from a node and start on another node. */
export interface Workloads {
  /** The pods that are on a node and have not ended. */
  pods: readonly PlacedPod[];
  budgets: readonly PodBudget[];
  webhooks: readonly PodWebhook[];
  /** The labels of each namespace. */
  namespaces: ReadonlyMap<string, Labels>;
}

/** The controller of some pods. */
export interface PodOwner {
  apiVersion: string;
  kind: string;
  namespace: string;
  name: string;
  uid: string;
}

export interface PlacedPod extends KubePodFact {
  node: string;
  labels: Labels;
  /** Whether the pod's phase is `Running`. */
  runs: boolean;
  ready: boolean;
  /** Whether the pod has an emptyDir volume, whose data is lost when the pod is evicted. */
  hasEmptyDir: boolean;
  /** The controller that creates the pod's replacement. */
  owner?: PodOwner;
  /** Set if the pod may be unable to move to another node, even to one with free resources. For example, its volume may exist only on its current node. */
  mayBePinned?: true;
  /** Set if the pod does a job and then completes: its `restartPolicy` is not `Always`. */
  completes?: true;
  /** Read only for the checks before a drain. */
  demands?: Demands;
}

/** A PodDisruptionBudget. */
export interface PodBudget {
  namespace: string;
  name: string;
  /** Selects the pods that the budget protects. Null selects no pod. */
  selector: LabelSelector | null;
  disruptionsAllowed: number;
  expectedPods: number;
  desiredHealthy: number;
  /** Whether pods that are not ready may always be evicted (`unhealthyPodEvictionPolicy: AlwaysAllow`). */
  letsUnreadyGo: boolean;
  /** Set if a controller owns the budget. */
  isManaged?: true;
}

/** An admission webhook that runs in the cluster and must accept each new pod. */
export interface PodWebhook {
  /** The kind and name of the webhook's configuration object, for example `ValidatingWebhookConfiguration policies`. */
  from: string;
  name: string;
  namespaceSelector: LabelSelector;
  objectSelector: LabelSelector;
  /** Whether the webhook has `matchConditions`. These may exempt some pods, but only an API server can evaluate them. */
  hasConditions: boolean;
  /** The Service that serves the webhook. `selector` selects its pods, and is null when the Service does not exist. */
  service: { namespace: string; name: string; selector: Labels | null };
}
