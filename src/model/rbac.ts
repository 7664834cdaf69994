import type { KubeObject } from './kube-object.ts';

export interface RbacSubject {
  kind: string;
  name: string;
  namespace?: string;
}

/** A grant is one subject of a RoleBinding or a ClusterRoleBinding. */
export interface Grant {
  subject: RbacSubject;
  /** The binding's name. */
  binding: string;
  /** The namespace of a RoleBinding; absent for a ClusterRoleBinding. */
  namespace?: string;
  role: { kind: string; name: string };
}

interface BindingShape {
  roleRef?: Grant['role'];
  subjects?: readonly RbacSubject[] | null;
}

/** Returns a grant for each subject of a binding, and none for any other object. */
export function grantsIn(object: KubeObject): readonly Grant[] {
  const { kind, metadata, roleRef: role, subjects } = object as KubeObject & BindingShape;
  if (role === undefined || (kind !== 'RoleBinding' && kind !== 'ClusterRoleBinding')) return [];
  const place = kind === 'RoleBinding' ? { namespace: metadata.namespace ?? 'default' } : {};
  return (subjects ?? []).map((subject) => ({ subject, binding: metadata.name, ...place, role }));
}

/** Returns `User dora`, `Group ops` or `ServiceAccount shop/ci`. */
export function subjectText({
  subject: { kind, name, namespace },
  ...grant
}: Pick<Grant, 'subject' | 'namespace'>): string {
  return kind === 'ServiceAccount' ? `${kind} ${namespace ?? grant.namespace}/${name}` : `${kind} ${name}`;
}

/** Returns the name of a ClusterRoleBinding, or `namespace/name` of a RoleBinding. */
export function bindingText({ binding, namespace }: Grant): string {
  return namespace === undefined ? binding : `${namespace}/${binding}`;
}

/** Returns a predicate that says whether a RoleBinding or ClusterRoleBinding in these manifests contains a given grant. */
export function grantedBy(manifests: readonly { object: KubeObject }[]): (grant: Grant) => boolean {
  const keyOf = (grant: Grant): string => JSON.stringify([bindingText(grant), grant.role.name, subjectText(grant)]);
  const keys = new Set(manifests.flatMap(({ object }) => grantsIn(object).map(keyOf)));
  return (grant) => keys.has(keyOf(grant));
}
