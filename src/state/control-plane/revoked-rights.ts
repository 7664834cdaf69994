import type { View } from '../../facts/types.ts';
import { bindingText, type Grant, grantedBy, grantsIn, subjectText } from '../../model/rbac.ts';
import { joinWords, sanitizedLine } from '../../model/text.ts';
import { liveCluster } from '../cluster-view.ts';

/** Kubernetes' default user-facing roles. Each has all the permissions of the roles before it. */
const ROLES = ['view', 'edit', 'admin', 'cluster-admin'];

/**
 * Returns the grants in keelson's RBAC bindings that cluster.yaml no longer lists; none while no API server answers. A grant replaced by a broader one is left
 * out, so that its holder keeps access until the broader one is applied.
 */
export function revokedGrants(view: View): readonly Grant[] {
  const { rights } = view.desired;
  const isWanted = grantedBy(rights);
  const present = [...(liveCluster(view)?.rights.values() ?? [])].flatMap(({ object }) => grantsIn(object));
  const surplus = present.filter((grant) => !isWanted(grant));
  if (surplus.length === 0) return [];
  const wanted = Map.groupBy(
    rights.flatMap(({ object }) => grantsIn(object)),
    subjectText,
  );
  return surplus.filter((old) => wanted.get(subjectText(old))?.some((now) => includes(now, old)) !== true);
}

/**
 * Returns the new grants that replace revoked ones. A replacement gives the same binding to another subject, or gives the same subject a narrower role. keelson
 * applies the replacements together with the revocation, so that an interrupted run locks nobody out.
 */
export function replacingGrants(view: View, revoked: readonly Grant[]): readonly Grant[] {
  const present = [...(liveCluster(view)?.rights.values() ?? [])];
  const isPresent = grantedBy(present);
  // The role that each binding has in the cluster now. If that role differs from the one in cluster.yaml, no subject may be added to the binding.
  const roles = new Map(
    present.flatMap(({ object }) => grantsIn(object)).map((one) => [bindingText(one), one.role.name]),
  );
  const keepsRole = (now: Grant): boolean => (roles.get(bindingText(now)) ?? now.role.name) === now.role.name;
  const replaces = (now: Grant, old: Grant): boolean =>
    includes(old, now) && (bindingText(now) === bindingText(old) || subjectText(now) === subjectText(old));
  return view.desired.rights
    .flatMap(({ object }) => grantsIn(object))
    .filter((now) => !isPresent(now) && keepsRole(now) && revoked.some((old) => replaces(now, old)));
}

function includes(now: Grant, old: Grant): boolean {
  const rank = ROLES.indexOf(old.role.name);
  return rank >= 0 && ROLES.indexOf(now.role.name) >= rank && (now.namespace ?? old.namespace) === old.namespace;
}

/** Describes who has these grants, and through which bindings: `dora (keelson:admins and shop/keelson:editors), ci (keelson:viewers)`. */
export function holdersText(grants: readonly Grant[]): string {
  const names = Map.groupBy(grants, ({ subject: { name, namespace } }) =>
    sanitizedLine(namespace === undefined ? name : `${namespace}/${name}`),
  );
  return [...names].map(([name, own]) => `${name} (${joinWords(own.map(bindingText).map(sanitizedLine))})`).join(', ');
}
