import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import type { ClaimShape, Conditions } from '../model/kube-shapes.ts';
import type { KubeApi, KubeCall, KubeSelection } from '../ports/kube-api.ts';

/** A user's object that is pending: a Service, a PersistentVolumeClaim or a terminating namespace. */
export interface Waiting {
  /** `namespace/name`, or only the name for a namespace. */
  name: string;
  /** When the wait began, in milliseconds since 1970 by the API server's clock. */
  since: number;
}

export interface WaitingClaim extends Waiting {
  /** The StorageClass that the claim names and that does not exist; null when the claim names none, and the cluster has no default. */
  className: string | null;
}

export interface WaitingNamespace extends Waiting {
  /** The namespace controller's message if it cannot find out which kinds exist. */
  discovery: string | null;
  /** The namespace controller's message about finalizers of objects in the namespace. */
  contentFinalizers: string | null;
  /** The namespace controller's message about objects that are left, or that it cannot delete. */
  content: string | null;
  /** The finalizers of the namespace itself, except the built-in finalizer `kubernetes`. */
  finalizers: readonly string[];
}

export interface DeadApiService {
  name: string;
  /** The Service behind the APIService, as `namespace/name`. */
  service: string;
}

/** The user's objects that are pending or terminating. A list is null when it could not be read. */
export interface WaitingObjects {
  /** Services of type LoadBalancer without an address. */
  services: readonly Waiting[] | null;
  /** PersistentVolumeClaims that wait because their StorageClass does not exist. */
  claims: readonly WaitingClaim[] | null;
  /** Namespaces that are being deleted. */
  namespaces: readonly WaitingNamespace[] | null;
  /** The APIServices that are not available. They are read only if the deletion of a namespace is stuck because API discovery fails. */
  apiServices: readonly DeadApiService[];
}

const PAGE = 500;
/**
 * The maximum number of pages to read from one list. This limits the time in a large cluster. The limit matters most for PersistentVolumeClaims: the API server
 * filters Services and namespaces for keelson, but it cannot return only the Pending claims.
 */
const MOST_PAGES = 4;

type List = (kind: KubeKind, selection?: KubeSelection) => Promise<readonly KubeObject[] | null>;

/** Reads the user's pending or terminating objects, with a bounded number of requests. Rejects only when the signal is aborted. */
export async function gatherWaiting(kube: Pick<KubeApi, 'list'>, call: KubeCall): Promise<WaitingObjects> {
  const list: List = (kind, selection = {}) =>
    firstPages(kube, call, kind, selection).catch(() => {
      call.signal.throwIfAborted();
      return null;
    });
  const [services, claims, ending] = await Promise.all([
    list({ apiVersion: 'v1', kind: 'Service' }, { fields: 'spec.type=LoadBalancer' }),
    claimsWithoutClass(list),
    list({ apiVersion: 'v1', kind: 'Namespace' }, { fields: 'status.phase=Terminating' }),
  ]);
  const namespaces = ending?.map(waitingNamespace) ?? null;
  const apiServices = namespaces?.some(({ discovery }) => discovery !== null)
    ? await list({ apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService' })
    : null;
  return {
    services: services?.filter(lacksAddress).map(waiting) ?? null,
    claims,
    namespaces,
    apiServices: (apiServices ?? []).flatMap(deadApiService),
  };
}

async function firstPages(
  kube: Pick<KubeApi, 'list'>,
  call: KubeCall,
  kind: KubeKind,
  selection: KubeSelection,
): Promise<readonly KubeObject[] | null> {
  const objects: KubeObject[] = [];
  let next: { continue?: string } = {};
  for (let n = 0; n < MOST_PAGES; n++) {
    const page = await kube.list(call, kind, { ...selection, ...next, limit: PAGE });
    if (page.is !== 'ok') return null;
    objects.push(...page.objects);
    if (page.continue === null) break;
    next = { continue: page.continue };
  }
  return objects;
}

function waiting({ metadata: { namespace, name, creationTimestamp } }: KubeObject): Waiting {
  return { name: `${namespace}/${name}`, since: Date.parse(String(creationTimestamp)) };
}

function lacksAddress(service: KubeObject): boolean {
  const { status } = service as { status?: { loadBalancer?: { ingress?: readonly unknown[] } } };
  return service.metadata.deletionTimestamp === undefined && (status?.loadBalancer?.ingress ?? []).length === 0;
}

const DEFAULT_CLASS = /^storageclass\.(?:beta\.)?kubernetes\.io\/is-default-class$/;

async function claimsWithoutClass(list: List): Promise<readonly WaitingClaim[] | null> {
  const claims = await list({ apiVersion: 'v1', kind: 'PersistentVolumeClaim' });
  if (claims === null) return null;
  const pending = claims.filter((claim) => {
    const { spec, status } = claim as ClaimShape;
    return status?.phase === 'Pending' && !spec?.volumeName && claim.metadata.deletionTimestamp === undefined;
  });
  if (pending.length === 0) return [];
  const classes = await list({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' });
  if (classes === null) return null;
  const names = new Set(classes.map(({ metadata }) => metadata.name));
  const hasDefault = classes.some(({ metadata: { annotations = {} } }) =>
    Object.entries(annotations).some(([key, value]) => DEFAULT_CLASS.test(key) && value === 'true'),
  );
  return pending.flatMap((claim) => {
    const older = claim.metadata.annotations?.['volume.beta.kubernetes.io/storage-class'];
    const className = older ?? (claim as ClaimShape).spec?.storageClassName ?? null;
    // An empty `storageClassName` asks for a volume that somebody creates by hand, so it needs no StorageClass.
    const isServed = className === null ? hasDefault : className === '' || names.has(className);
    return isServed ? [] : [{ ...waiting(claim), className }];
  });
}

function waitingNamespace(namespace: KubeObject): WaitingNamespace {
  const { metadata, spec, status } = namespace as KubeObject & {
    status?: Conditions;
    spec?: { finalizers?: string[] };
  };
  const messageOf = (type: string): string | null =>
    status?.conditions?.find((one) => one.type === type && one.status === 'True')?.message ?? null;
  const finalizers = [...((metadata.finalizers as readonly string[] | undefined) ?? []), ...(spec?.finalizers ?? [])];
  return {
    name: metadata.name,
    since: Date.parse(metadata.deletionTimestamp ?? ''),
    discovery: messageOf('NamespaceDeletionDiscoveryFailure'),
    contentFinalizers: messageOf('NamespaceFinalizersRemaining'),
    content: messageOf('NamespaceDeletionContentFailure') ?? messageOf('NamespaceContentRemaining'),
    finalizers: finalizers.filter((name) => name !== 'kubernetes'),
  };
}

function deadApiService(object: KubeObject): DeadApiService[] {
  const { spec, status } = object as { status?: Conditions; spec?: { service?: { namespace: string; name: string } } };
  const isAvailable = status?.conditions?.some((one) => one.type === 'Available' && one.status === 'True') === true;
  // An API service without a Service is a part of the API server itself.
  if (isAvailable || !spec?.service) return [];
  return [{ name: object.metadata.name, service: `${spec.service.namespace}/${spec.service.name}` }];
}
