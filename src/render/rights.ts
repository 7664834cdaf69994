import type { ClusterConfig } from '../config/schema.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { quantityText } from '../model/quantity.ts';
import type { RbacSubject } from '../model/rbac.ts';

type Spec = ClusterConfig['spec'];
type Access = NonNullable<Spec['access']>;
type Namespace = NonNullable<Spec['namespaces']>[number];

/** The label on the namespaces, ServiceAccounts, role bindings and quotas that keelson creates. Its value is the object's namespace, or `cluster`. */
export const RIGHTS = 'keelson.dev/rights';

/** The label with a namespace's Pod Security level. */
export const POD_SECURITY = 'pod-security.kubernetes.io/enforce';

/** The default resource requests for containers that set none, in a namespace with a quota. */
export const DEFAULT_REQUESTS = { cpu: '100m', memory: '128Mi' } as const;

const RBAC = 'rbac.authorization.k8s.io';

/**
 * Kubernetes' built-in roles: `everywhere` for the whole cluster, and `inside` for one namespace. Each role has its own binding, because a binding's role
 * cannot be changed.
 */
const roles = [
  { list: 'admins', everywhere: 'cluster-admin', inside: 'admin' },
  { list: 'editors', everywhere: 'edit', inside: 'edit' },
  { list: 'viewers', everywhere: 'view', inside: 'view' },
] as const;

export const bindingName = (list: (typeof roles)[number]['list']): string => `keelson:${list}`;

/** The names of all role bindings that keelson creates. keelson treats any binding with one of these names as its own. */
export const bindingNames = roles.map(({ list }) => bindingName(list));

/** The name of the ClusterRole and of its binding for `spec.monitoring.readers`. */
export const READERS = 'keelson:monitoring';

/** Returns the objects for `spec.access`, `spec.namespaces` and `spec.monitoring`, in the order in which they can be applied. */
export function rightsObjects(spec: Pick<Spec, 'access' | 'namespaces' | 'monitoring'>): readonly KubeObject[] {
  const { access, namespaces = [], monitoring } = spec;
  const everywhere = access === undefined ? [] : bindings(access);
  return [
    ...namespaces.map(namespaceOf),
    ...everywhere,
    ...namespaces.flatMap(inside),
    ...readers(monitoring?.readers),
  ];
}

/** Returns the role that reads metrics and nothing else, and its binding. */
function readers(accounts: readonly string[] = []): readonly KubeObject[] {
  if (accounts.length === 0) return [];
  const rules = [
    { nonResourceURLs: ['/metrics', '/metrics/*'], verbs: ['get'] },
    { apiGroups: [''], resources: ['nodes/metrics'], verbs: ['get'] },
  ];
  const subjects = accounts.map((account) => subjectOf(`serviceaccount:${account}`));
  const common = { apiVersion: `${RBAC}/v1`, metadata: metadata(READERS) };
  return [
    { ...common, kind: 'ClusterRole', rules },
    {
      ...common,
      kind: 'ClusterRoleBinding',
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: READERS },
      subjects,
    },
  ];
}

function inside(namespace: Namespace): readonly KubeObject[] {
  return [...serviceAccounts(namespace), ...bindings(namespace, namespace.name), ...limits(namespace)];
}

function serviceAccounts({ name: namespace, serviceAccounts: accounts = [] }: Namespace): readonly KubeObject[] {
  return accounts.map(({ name, imagePullSecrets }) => ({
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: metadata(name, namespace),
    ...(imagePullSecrets && { imagePullSecrets: imagePullSecrets.map((secret) => ({ name: secret })) }),
  }));
}

/** Returns the names of a ServiceAccount's pull secrets. */
export function pullSecretsOf(account: KubeObject | undefined): readonly string[] {
  return ((account?.imagePullSecrets ?? []) as readonly { name: string }[]).map(({ name }) => name);
}

/** Returns the RBAC subject for a name in `admins`, `editors` or `viewers`. */
export function subjectOf(text: string): RbacSubject & { apiGroup?: string } {
  const [, namespace, name] = /^serviceaccount:(.+)\/(.+)$/.exec(text) ?? [];
  if (namespace !== undefined && name !== undefined) return { kind: 'ServiceAccount', name, namespace };
  return { apiGroup: RBAC, kind: text.startsWith('group:') ? 'Group' : 'User', name: text };
}

function bindings(of: Access | Namespace, namespace?: string): readonly KubeObject[] {
  return roles.flatMap((role) => {
    const names = of[role.list] ?? [];
    if (names.length === 0) return [];
    const isInside = namespace !== undefined;
    return {
      apiVersion: `${RBAC}/v1`,
      kind: isInside ? 'RoleBinding' : 'ClusterRoleBinding',
      metadata: metadata(bindingName(role.list), namespace),
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: isInside ? role.inside : role.everywhere },
      subjects: names.map(subjectOf),
    };
  });
}

function namespaceOf({ name, podSecurity }: Namespace): KubeObject {
  const { labels } = metadata(name);
  const level = podSecurity === undefined ? {} : { [POD_SECURITY]: podSecurity };
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels: { ...labels, ...level } } };
}

/**
 * Returns a namespace's ResourceQuota, and a LimitRange with default requests for containers. The defaults are needed because a CPU or memory quota makes the
 * API server refuse pods without requests.
 */
function limits({ name, quota }: Namespace): readonly KubeObject[] {
  if (quota === undefined) return [];
  const { cpu, memory, storage, pods } = quota;
  const hard = {
    ...(cpu === undefined ? {} : { 'requests.cpu': cpu }),
    ...(memory === undefined ? {} : { 'requests.memory': quantityText(memory) }),
    ...(storage === undefined ? {} : { 'requests.storage': quantityText(storage) }),
    ...(pods === undefined ? {} : { pods: String(pods) }),
  };
  const defaultRequest = {
    ...(cpu === undefined ? {} : { cpu: DEFAULT_REQUESTS.cpu }),
    ...(memory === undefined ? {} : { memory: DEFAULT_REQUESTS.memory }),
  };
  return [
    ...limitRange(name, defaultRequest),
    { apiVersion: 'v1', kind: 'ResourceQuota', metadata: metadata('keelson', name), spec: { hard } },
  ];
}

/** Returns the LimitRange with these default requests for containers, or nothing if there are none. */
export function limitRange(namespace: string, defaultRequest: Amounts): readonly KubeObject[] {
  if (Object.keys(defaultRequest).length === 0) return [];
  const spec = { limits: [{ type: 'Container', defaultRequest }] };
  return [{ apiVersion: 'v1', kind: 'LimitRange', metadata: metadata('keelson', namespace), spec }];
}

type Amounts = Readonly<Record<string, string>>;

/** Returns the limits of a ResourceQuota, or the default requests that a LimitRange gives to containers. */
export function amountsOf({ spec }: KubeObject): Amounts {
  const { hard, limits } = (spec ?? {}) as {
    hard?: Amounts;
    limits?: readonly { type: string; defaultRequest?: Amounts }[];
  };
  return hard ?? limits?.find(({ type }) => type === 'Container')?.defaultRequest ?? {};
}

function metadata(name: string, namespace?: string) {
  return { name, ...(namespace === undefined ? {} : { namespace }), labels: { [RIGHTS]: namespace ?? 'cluster' } };
}
