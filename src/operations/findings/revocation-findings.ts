import { gatherGrants } from '../../facts/live-grants.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { bindingText, type Grant, grantedBy, subjectText } from '../../model/rbac.ts';
import { sanitizedLine } from '../../model/text.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { holdersText, revokedGrants } from '../../state/control-plane/revoked-rights.ts';

export function rightsKept(grants: readonly Grant[]): Finding {
  const message = `permissions that cluster.yaml no longer grants are still in effect for ${holdersText(grants)}`;
  return finding('plan.rights-kept', 'warning', message);
}

/** Lists the remaining RBAC bindings of each subject that loses permissions. Queries the API only if there is such a subject. */
export async function findOtherBindings(view: View, kube: KubeApi, signal: AbortSignal): Promise<readonly Finding[]> {
  const cluster = liveCluster(view);
  const losing = new Set(revokedGrants(view).map(subjectText));
  if (cluster === null || losing.size === 0) return [];
  const grants = await gatherGrants(kube, { on: cluster.through, signal });
  if (grants === null) {
    const message =
      'cluster.yaml takes permissions away from some users, groups or ServiceAccounts. keelson cannot tell whether other bindings still give them permissions, because the API server did not list the role bindings';
    return [finding('check.unknown', 'warning', message, { action: 'Run keelson plan again.' })];
  }
  const isOwn = grantedBy([...cluster.rights.values()]);
  const others = grants.filter((grant) => losing.has(subjectText(grant)) && !isOwn(grant));
  return [...Map.groupBy(others, subjectText)].map(([subject, own]) => {
    const bindings = own.map((grant) => sanitizedLine(`${bindingText(grant)} (${grant.role.name})`)).join(', ');
    return finding(
      'plan.other-bindings',
      'warning',
      `${sanitizedLine(subject)} keeps the permissions of other bindings: ${bindings}`,
    );
  });
}
