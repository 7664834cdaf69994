import { refOf } from '../../facts/kube-refs.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { bindingText, type Grant, grantsIn, subjectText } from '../../model/rbac.ts';
import { KUBECONFIG_BINDING } from '../../render/kubeconfig-binding.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { holdersText, replacingGrants, revokedGrants } from '../../state/control-plane/revoked-rights.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { defineStep } from '../lib/types.ts';

const keyOf = (grant: Grant): string => `${bindingText(grant)} ${subjectText(grant)}`;
const nameOf = ({ metadata: { namespace, name } }: KubeObject): string =>
  namespace === undefined ? name : `${namespace}/${name}`;

/**
 * Removes the subjects that cluster.yaml no longer lists from keelson's RBAC bindings. The step needs only one API server. It adds a grant only as a
 * replacement for a revoked one, such as a narrower role for the same user.
 * The later step `rights-given` covers the same revocations, so the plan lists the changed bindings under that step.
 */
export const rightsRevoked = defineStep({
  kind: 'rights-revoked',
  traits: { changesCluster: true, seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: () => 'revoke permissions',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const revoked = revokedGrants(view);
    if (revoked.length === 0) return { is: 'satisfied' };
    const instead = replacingGrants(view, revoked);
    const changes = instead.length === 0 ? [] : [{ summary: `grant instead: ${holdersText(instead)}` }];
    const title = `revoke the permissions of ${holdersText(revoked)}`;
    if (!revoked.some(({ binding }) => binding === KUBECONFIG_BINDING.name)) return { is: 'needed', changes, title };
    const effect =
      'Administrators’ kubeconfigs from before the restore stop working, because some may have been revoked since the backup. Run keelson kubeconfig for a new one.';
    return { is: 'needed', changes, title, effect };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const revoked = revokedGrants(view);
    const gone = new Set(revoked.map(keyOf));
    const instead = Map.groupBy(replacingGrants(view, revoked), bindingText);
    const subjectsOf = (grants: readonly Grant[] = []) => grants.map(({ subject }) => subject);
    const refusals: string[] = [];
    // If the API server refuses the change of one binding, the other bindings must still be changed.
    for (const { object } of [...cluster.rights.values()].filter(({ object: one }) => one.roleRef !== undefined)) {
      const name = nameOf(object);
      const grants = grantsIn(object);
      if (!instead.has(name) && !grants.some((grant) => gone.has(keyOf(grant)))) continue;
      const subjects = subjectsOf([...grants.filter((grant) => !gone.has(keyOf(grant))), ...(instead.get(name) ?? [])]);
      instead.delete(name);
      const patched = await ctx.kube.mergePatch(call, refOf(object), { subjects });
      if (patched.is !== 'ok' && patched.is !== 'absent') refusals.push(`${name}: ${patched.message}`);
    }
    // Errors from the API server are ignored for these new bindings. Their namespace may not exist yet, because the later step `rights-given` creates it.
    for (const { object } of view.desired.rights.filter((one) => one.object.roleRef !== undefined)) {
      const subjects = subjectsOf(instead.get(nameOf(object)));
      if (subjects.length > 0) await ctx.kube.apply(call, { ...object, subjects });
    }
    if (refusals.length > 0)
      throw new KeelsonError('kube.refused', `the API server refused to change ${refusals[0]}`, { host: call.on });
  },
});
