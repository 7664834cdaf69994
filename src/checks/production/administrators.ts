import type { LiveGrant } from '../../facts/live-grants.ts';
import { bindingText, grantedBy, subjectText } from '../../model/rbac.ts';
import { allowsEverything, otherAdministrators } from '../../state/control-plane/administrators.ts';
import { endingAdvice, keptAccessFinding, keptAccessIn } from '../../state/removals.ts';
import { NO_API } from './live.ts';
import type { ProductionInput, Verdict } from './types.ts';

const named = (grants: readonly LiveGrant[]): string =>
  grants.map((grant) => `${subjectText(grant)} (${bindingText(grant)})`).join(', ');

/** Lists all subjects that have full permissions or can escalate to them, except the administrators in cluster.yaml. Removed people who keep access come first. */
export function administrators({ view, grants }: ProductionInput): Verdict {
  const { desired } = view;
  const kept = keptAccessIn(view);
  if (kept !== null) return { is: 'missing', found: keptAccessFinding(kept).message, next: endingAdvice(kept) };
  if (grants === null) return NO_API;
  const others = otherAdministrators(desired, grants);
  if (others.length === 0)
    return {
      is: 'met',
      found:
        'only the administrators in cluster.yaml and its files, whoever can open the vault, and whoever has an administrator’s kubeconfig, which works until it expires or keelson kubeconfig --revoke revokes it',
    };
  const [full, inEffect] = [others.filter(allowsEverything), others.filter((grant) => !allowsEverything(grant))];
  const found = [
    ...(full.length === 0 ? [] : [`others have full permissions, too: ${named(full)}`]),
    ...(inEffect.length === 0
      ? []
      : [`effectively administrators, because they can gain all permissions: ${named(inEffect)}`]),
  ].join('; ');
  // If only ServiceAccounts can escalate, the user must judge: many Kubernetes operators need the right to create pods in every namespace.
  if (full.length === 0 && inEffect.every(({ subject }) => subject.kind === 'ServiceAccount'))
    return { is: 'yours', found, next: 'make sure that you trust these programs, and whoever may change them' };
  return {
    is: 'missing',
    found,
    next: others.some(grantedBy(desired.rights))
      ? 'move the editors of the whole cluster and of kube-system to the namespaces that they need, or to access.admins'
      : 'add the administrators that you want to access.admins, or list the file with their binding in addons; remove the others from their bindings',
  };
}
