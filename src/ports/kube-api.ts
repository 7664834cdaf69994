import type { HostId, RunId } from '../model/ids.ts';
import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import type { Secret } from '../model/secret.ts';
import type { CertificatePair } from './issuer.ts';

/** The control plane that receives the request, and the signal that ends the call. */
export interface KubeCall {
  /** The machine whose API server receives the request. Requests never go through the load balancer, because each answer must come from this one server. */
  on: HostId;
  signal: AbortSignal;
}

/** A reference to one object. Cluster-scoped kinds have no `namespace`. For other kinds an absent `namespace` means `default`, as in kubectl. */
export interface KubeRef extends KubeKind {
  name: string;
  namespace?: string;
}

/**
 * The server understood the request, but did not carry it out. `reason` is the API's own term (`Forbidden`, `Invalid`, `InternalError`), or empty when the
 * server gave none. 5xx answers are included: a server that is just starting, or has lost etcd, returns them, and a write may still have happened. `message` is
 * for people, limited in length, and without the secrets that were sent.
 */
export interface KubeRefused {
  is: 'refused';
  /** The HTTP status. */
  status: number;
  reason: string;
  message: string;
  /** How long to wait before the next request, when the server says so: 429, 503. */
  retryAfterSeconds?: number;
}

export interface KubeAbsent {
  is: 'absent';
}

/** The server does not serve this kind: its CustomResourceDefinition is missing, or not yet established. */
export interface KubeUnknownKind {
  is: 'unknown-kind';
  message: string;
}

/**
 * The API server has refused a write because of a conflict. Either a server-side apply sets a field that another field manager owns, or the object does not
 * have the uid or the resourceVersion that the caller specified.
 */
export interface KubeConflict {
  is: 'conflict';
  message: string;
}

export type KubeGot = { is: 'ok'; object: KubeObject } | KubeAbsent | KubeUnknownKind | KubeRefused;

export interface KubeSelection {
  /** The namespace to list; all namespaces when absent. */
  namespace?: string;
  /** A label selector in the API's own syntax, such as `node-role.kubernetes.io/control-plane` or `app in (a, b)`. */
  labels?: string;
  /** A field selector, such as `spec.nodeName=worker-1`. Which fields can be selected depends on the kind. */
  fields?: string;
  /** Whether the server may leave out everything but each object's metadata. */
  metadataOnly?: boolean;
}

export interface KubePageQuery extends KubeSelection {
  /** The maximum number of objects in the answer. */
  limit: number;
  /** The `continue` of the previous page, for the same selection. */
  continue?: string;
}

/** One page of a list. `expired`: the `continue` token is too old, because etcd was compacted since (by default after five minutes). Start the list again. */
export type KubePage =
  | { is: 'ok'; objects: readonly KubeObject[]; resourceVersion: string; continue: string | null }
  | { is: 'expired'; message: string }
  | KubeUnknownKind
  | KubeRefused;

/** The result of an apply. `made` is true if the object was newly created. `warnings` has the server's `Warning` headers, if there are any. */
export type KubeApplied =
  | { is: 'ok'; object: KubeObject; made: boolean; warnings?: readonly string[] }
  | KubeConflict
  | KubeUnknownKind
  | KubeRefused;

export type KubePatched =
  | { is: 'ok'; object: KubeObject; warnings?: readonly string[] }
  | KubeAbsent
  | KubeConflict
  | KubeUnknownKind
  | KubeRefused;

export interface KubeCreation {
  /** Whether the server only reports the result: it applies policies, quotas and defaults, but creates nothing. */
  dryRun?: boolean;
}

export type KubeCreated =
  { is: 'ok'; object: KubeObject } | { is: 'exists' } | KubeConflict | KubeUnknownKind | KubeRefused;

/** The result of a deletion. `pending`: the deletion has started, but finalizers or a grace period still keep the object. */
export type KubeRemoved = { is: 'ok'; pending: boolean } | KubeAbsent | KubeConflict | KubeUnknownKind | KubeRefused;

export interface KubeRemoval {
  /** Deletes only the object with this uid. Another object with the same name is a conflict. */
  uid?: string;
  /** What happens to the objects that the deleted object owns. `Background` when absent. */
  propagation?: 'Background' | 'Foreground' | 'Orphan';
}

/** The result of an eviction. `blocked` means that a PodDisruptionBudget forbids it now, so try again later. The server's `message` names the budget. */
export type KubeEvicted =
  | { is: 'ok' }
  | { is: 'blocked'; message: string; retryAfterSeconds?: number }
  | KubeAbsent
  | KubeConflict
  | KubeRefused;

export interface KubePodRef {
  namespace: string;
  name: string;
}

export interface KubeEviction {
  /** Evicts only the pod with this uid. A new pod with the same name, created by a StatefulSet, is a conflict. */
  uid?: string;
  /** When absent, the pod's own grace period applies. */
  gracePeriodSeconds?: number;
}

export interface KubeLogQuery {
  /** The container whose log is read. May be left out when the pod has only one container. */
  container?: string;
  /** The maximum number of lines, from the end of the log. */
  tailLines: number;
  /** The maximum number of bytes, because lines can have any length. 1 MiB when absent. */
  limitBytes?: number;
  /** Whether to read the log of the container's previous instance. */
  previous?: boolean;
}

/** The log as the container wrote it, including control characters. For a container that has not started yet, the answer is `refused` with 400. */
export type KubeLog = { is: 'ok'; text: string } | KubeAbsent | KubeRefused;

export interface KubeCheck {
  /** The name of the `/readyz` check, such as `etcd` or `poststarthook/rbac/bootstrap-roles`. */
  name: string;
  /** The API server's explanation of the check's result, such as `reason withheld`. */
  said: string;
}

/** The result of `/readyz`. `status` is the API server's HTTP status: 200 when it is ready, 500 when it is not. */
export type KubeReadiness =
  { is: 'ok'; ready: boolean; status: number; failing: readonly KubeCheck[]; passing: readonly string[] } | KubeRefused;

/** A version of an API that the server still serves, and that a client has used since the server started. */
export interface KubeDeprecatedUse {
  /** `flowcontrol.apiserver.k8s.io/v1beta3`, or `v1` for the core group. */
  apiVersion: string;
  /** `flowschemas`, or with a subresource `pods/status`. */
  resource: string;
  /** The first minor version that no longer serves it, such as `1.32`. Empty when none is planned. */
  removedIn: string;
  /** The objects that were last written with this API version. Absent if no removal is planned, or if the objects cannot be listed. */
  written?: readonly KubeWritten[];
}

/** An object, as `name` or `namespace/name`, and the field manager that has written it. A field manager is usually the name of the client program. */
export interface KubeWritten {
  object: string;
  manager: string;
}

export type KubeDeprecatedUses = { is: 'ok'; uses: readonly KubeDeprecatedUse[] } | KubeRefused;

export interface KubeVersion {
  /** The API server's version, with a leading v: `v1.36.3`. */
  gitVersion: string;
  major: string;
  minor: string;
}

export type KubeVersionAnswer = ({ is: 'ok' } & KubeVersion) | KubeRefused;

/** A client certificate with which keelson tests whether a server authenticates it. */
export interface KubeVisitor {
  client: CertificatePair;
  /** If set, the client certificate is tested against the machine's kubelet on this port, instead of against its API server. */
  kubeletPort?: number;
  /** If set, the client acts as the front proxy, and sends this user name in the `X-Remote-User` header. */
  forUser?: string;
}

/** The ids of the keys whose tokens an API server accepts. */
export type KubeTokenKeys = { is: 'ok'; ids: readonly string[] } | KubeRefused;

/** A revision of a Helm release. */
export interface ChartRequest {
  name: string;
  namespace: string;
  /** The chart's directory or archive on this computer. It is refused unless its content still has the digest `sha256`. */
  path: string;
  sha256: string;
  values: Secret;
  /** The labels that helm stores with this revision (`--labels`). */
  labels: Readonly<Record<string, string>>;
  /** Whether this is the release's first installation rather than an upgrade. Some of its objects may already exist, if an earlier attempt was interrupted. */
  isNew: boolean;
  /** How long helm waits for each hook. */
  timeoutMs: number;
}

/** helm's result. `manifest` has the release's objects as YAML, with the values of Secrets. */
export type ChartInstalled = { is: 'ok'; manifest: string } | { is: 'failed'; message: string };

/**
 * A client for the API servers on a cluster's control planes. A call returns expected outcomes as a union. If the signal is aborted, the call rejects with the
 * signal's reason. If the credentials cannot be obtained, the call rejects with the original error. The following failures reject with a `KeelsonError`:
 *
 * | code | means | may a write have happened? |
 * |---|---|---|
 * | `kube.unreachable` | the machine cannot be reached, or the connection ended before the answer came | yes |
 * | `kube.not-listening` | the machine is reachable, but nothing accepts connections on the API server's port | no |
 * | `kube.tls` | one side does not accept the other's certificate | no |
 * | `kube.unauthorized` | the server does not accept keelson's credentials (401) | no |
 * | `kube.timeout` | no answer in time | yes |
 * | `kube.answer` | the answer is too large, or is not JSON | yes |
 *
 * Most calls are a single request. The client repeats a request in two cases. When a reused connection has already ended, it repeats reads and `apply`, but
 * never other writes. A read that is answered with `Retry-After` is repeated for up to ten seconds. Reads return the newest state, so they need etcd's quorum.
 */
export interface KubeApi {
  readonly get: (call: KubeCall, ref: KubeRef) => Promise<KubeGot>;
  /** Reads one page, sorted by namespace and name. `listAll` of `kube-list.ts` reads all pages. */
  readonly list: (call: KubeCall, kind: KubeKind, query: KubePageQuery) => Promise<KubePage>;
  /**
   * Server-side apply under the field manager `keelson`. It creates the object, or sets the given fields and removes those that keelson has set before but does
   * not set any more. `force` takes fields over from other managers instead of returning a conflict. `whole` also removes fields that kubectl or a GitOps
   * program has set with earlier manifests, except labels and annotations. For a namespace that does not exist, the answer is `refused` with 404.
   */
  readonly apply: (
    call: KubeCall,
    object: KubeObject,
    options?: { force?: boolean; whole?: boolean },
  ) => Promise<KubeApplied>;
  /**
   * Returns the object that `apply` with `force` would create, and changes nothing. The server fills in its defaults, and runs all admission checks. With
   * `replacing`, the dry run is of the patch that turns that live object into `object`, whoever owns its fields.
   */
  readonly preview: (
    call: KubeCall,
    object: KubeObject,
    options?: { whole?: boolean; replacing?: KubeObject },
  ) => Promise<KubeApplied>;
  /**
   * Sends a JSON merge patch (RFC 7386), for two changes that apply cannot make:
   * - removing a field that another manager owns (set it to `null`), such as a cordon or a taint
   * - changing an object only if it still has the `metadata.resourceVersion` that was read
   *
   * Lists are replaced as a whole. Together with the resourceVersion, this is as safe as a strategic merge patch, and works for every kind.
   */
  readonly mergePatch: (
    call: KubeCall,
    ref: KubeRef,
    patch: Readonly<Record<string, unknown>>,
    options?: { subresource?: 'status' | 'scale' },
  ) => Promise<KubePatched>;
  /** Creates a new object, and never changes an existing one. Use it for objects that must not exist yet, such as a token or a lock. */
  readonly create: (call: KubeCall, object: KubeObject, options?: KubeCreation) => Promise<KubeCreated>;
  readonly remove: (call: KubeCall, ref: KubeRef, options?: KubeRemoval) => Promise<KubeRemoved>;
  /** Evicts a pod with a `policy/v1` Eviction, which respects PodDisruptionBudgets. `ok` means that the eviction has begun, not that the pod is gone. */
  readonly evict: (call: KubeCall, pod: KubePodRef, options?: KubeEviction) => Promise<KubeEvicted>;
  /**
   * Installs or upgrades a release with helm. helm runs the chart's hooks, but does not wait for the release's other pods. It skips the chart's `crds`
   * directories.
   */
  readonly installChart: (call: KubeCall, request: ChartRequest) => Promise<ChartInstalled>;
  /** Returns what `installChart` would install, and changes nothing. */
  readonly previewChart: (call: KubeCall, request: ChartRequest) => Promise<ChartInstalled>;
  readonly podLog: (call: KubeCall, pod: KubePodRef, query: KubeLogQuery) => Promise<KubeLog>;
  /** Makes this API server call a node's kubelet, as it does for `kubectl logs`. */
  readonly kubeletHealth: (call: KubeCall, node: string) => Promise<{ is: 'ok' } | KubeRefused>;
  /** Reads `/readyz?verbose` of this one server. */
  readonly readyz: (call: KubeCall) => Promise<KubeReadiness>;
  /** Returns the deprecated APIs that clients have requested from this one server, according to its metrics. */
  readonly deprecatedUses: (call: KubeCall) => Promise<KubeDeprecatedUses>;
  readonly version: (call: KubeCall) => Promise<KubeVersionAnswer>;
  /** Whether this API server authenticates the client on a new connection. */
  readonly accepts: (call: KubeCall, visitor: KubeVisitor) => Promise<boolean>;
  readonly tokenKeys: (call: KubeCall) => Promise<KubeTokenKeys>;
  /** Returns the certificate of this one server, in PEM, even when the certificate is expired or was signed by another CA. */
  readonly servedCertificate: (call: KubeCall) => Promise<string>;
  /** Adds this run's id to the User-Agent of later requests, for the audit log. `undefined` removes the id. */
  readonly nameRun?: (run: RunId | undefined) => void;
}
