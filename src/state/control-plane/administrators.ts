import { chartManifests } from '../../desired/charts.ts';
import type { Desired } from '../../desired/types.ts';
import type { LiveGrant } from '../../facts/live-grants.ts';
import { grantedBy, subjectText } from '../../model/rbac.ts';
import { groupPrefix, KUBECONFIG_BINDING } from '../../render/kubeconfig-binding.ts';
import { subjectOf } from '../../render/rights.ts';

/**
 * The system namespace. A pod in it is highly privileged: it can use the ServiceAccounts of Kubernetes' controllers, and mount the disk of a control plane.
 */
export const SYSTEM_NAMESPACE = 'kube-system';

/** The subjects that are highly privileged in every kubeadm cluster. */
const USUAL = new Set(['system:masters', 'kubeadm:cluster-admins', 'system:kube-controller-manager']);

/**
 * Returns `grants` without these RBAC grants:
 * - Kubernetes' built-in grants
 * - the grant to the current kubeconfigs of `keelson kubeconfig`
 * - grants to the names in `access.admins`
 * - grants that come from the manifests of the pod network or of add-ons
 */
export function ordinaryGrants(desired: Desired, grants: readonly LiveGrant[]): readonly LiveGrant[] {
  const isOfFile = grantedBy([
    ...desired.network,
    ...desired.addons.flatMap(({ manifests }) => manifests),
    ...chartManifests(desired.releases),
  ]);
  const admins = new Set(desired.config.spec.access?.admins?.map((name) => subjectText({ subject: subjectOf(name) })));
  const isOfKubeconfigs = ({ binding, subject }: LiveGrant): boolean =>
    binding === KUBECONFIG_BINDING.name && subject.name.startsWith(groupPrefix(desired.cluster.etcdClusterId));
  return grants.filter(
    (grant) => !isBuiltIn(grant) && !isOfKubeconfigs(grant) && !isOfFile(grant) && !admins.has(subjectText(grant)),
  );
}

function isBuiltIn({ subject: { kind, name, namespace }, binding }: LiveGrant): boolean {
  if (kind !== 'ServiceAccount') return USUAL.has(name);
  return namespace === SYSTEM_NAMESPACE && binding === `system:controller:${name}`;
}

/** Whether the RBAC grant is equivalent to `cluster-admin`, whatever the name of its role. */
export function allowsEverything({ power, namespace }: LiveGrant): boolean {
  return power === 'everything' && namespace === undefined;
}

/** Returns the RBAC grants that give all permissions, or a way to escalate to them, to somebody whom cluster.yaml does not name as an administrator. */
export function otherAdministrators(desired: Desired, grants: readonly LiveGrant[]): readonly LiveGrant[] {
  const great = grants.filter(
    ({ power, namespace = SYSTEM_NAMESPACE }) => power !== 'less' && namespace === SYSTEM_NAMESPACE,
  );
  return ordinaryGrants(desired, great);
}
