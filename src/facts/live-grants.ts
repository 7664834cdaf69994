import type { KubeObject } from '../model/kube-object.ts';
import { type Grant, grantsIn } from '../model/rbac.ts';
import type { KubeApi, KubeCall, KubeSelection } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';

/**
 * A role's power describes how close its rules come to full permissions.
 * - `everything`: every verb on every resource.
 * - `escalates`: can grant itself any role, or impersonate anybody.
 * - `runs-pods`: can create or exec into pods, or act as a ServiceAccount.
 */
export type Power = 'everything' | 'escalates' | 'runs-pods' | 'less';

export interface LiveGrant extends Grant {
  power: Power;
}

interface Rule {
  apiGroups?: readonly string[];
  resources?: readonly string[];
  resourceNames?: readonly string[];
  verbs?: readonly string[];
}

const RBAC = 'rbac.authorization.k8s.io';
const WRITES = ['create', 'update', 'patch'];

/**
 * Maps RBAC permissions (API group, resources, verbs) to the `Power` that they give, the most powerful first. Source:
 * https://kubernetes.io/docs/concepts/security/rbac-good-practices/
 */
const requests: readonly (readonly [Power, group: string, resources: readonly string[], verbs: readonly string[]])[] = [
  ['everything', '*', ['*'], ['*']],
  ['escalates', RBAC, ['clusterroles'], ['bind', 'escalate']],
  ['escalates', '', ['users', 'groups'], ['impersonate']],
  ['runs-pods', '', ['pods', 'replicationcontrollers', 'pods/exec', 'serviceaccounts/token'], ['create']],
  ['runs-pods', '', ['serviceaccounts'], ['impersonate']],
  ['runs-pods', 'apps', ['daemonsets', 'deployments', 'replicasets', 'statefulsets'], WRITES],
  ['runs-pods', 'batch', ['cronjobs', 'jobs'], WRITES],
];

/**
 * The level of access (`Power`) that Kubernetes' default ClusterRoles give. It can be hard-coded, because every API server restores these roles when it starts.
 */
const BUILT_IN: readonly (readonly [string, Power])[] = [
  ['/cluster-admin', 'everything'],
  ['/admin', 'runs-pods'],
  ['/edit', 'runs-pods'],
];

/**
 * Reads who is bound to which role. `selection` limits the Roles and RoleBindings to a namespace. Returns null when the API server does not list them. Rejects
 * only when the signal is aborted.
 */
export async function gatherGrants(
  kube: Pick<KubeApi, 'list'>,
  call: KubeCall,
  selection: KubeSelection = {},
): Promise<readonly LiveGrant[] | null> {
  const both = async <T>(kind: string, factsOf: (object: KubeObject) => readonly T[]): Promise<readonly T[] | null> => {
    const read = (name: string, within: KubeSelection) =>
      listFacts(kube, call, { apiVersion: `${RBAC}/v1`, kind: name }, within, (one) => factsOf({ ...one, kind: name }));
    const [wide, own] = await Promise.all([read(`Cluster${kind}`, {}), read(kind, selection)]).catch(() => []);
    call.signal.throwIfAborted();
    return wide?.is === 'ok' && own?.is === 'ok' ? [...wide.objects, ...own.objects] : null;
  };
  const [roles, grants] = await Promise.all([
    both('Role', (role) => [[`${role.metadata.namespace ?? ''}/${role.metadata.name}`, powerOf(role)] as const]),
    both('RoleBinding', grantsIn),
  ]);
  if (roles === null || grants === null) return null;
  const powers = new Map([...BUILT_IN, ...roles]);
  return grants.map((grant) => {
    const { role, namespace } = grant;
    return { ...grant, power: powers.get(`${role.kind === 'Role' ? namespace : ''}/${role.name}`) ?? 'less' };
  });
}

function powerOf(role: KubeObject): Power {
  // Rules with `resourceNames` are left out, because their effect depends on the named objects.
  const rules = ((role.rules ?? []) as readonly Rule[]).filter(({ resourceNames = [] }) => resourceNames.length === 0);
  const covers = (given: readonly string[] | undefined, wanted: readonly string[]): boolean =>
    (given ?? []).some((one) => one === '*' || wanted.includes(one));
  const found = requests.find(([, group, resources, verbs]) =>
    rules.some(
      (rule) => covers(rule.apiGroups, [group]) && covers(rule.resources, resources) && covers(rule.verbs, verbs),
    ),
  );
  return found?.[0] ?? 'less';
}
