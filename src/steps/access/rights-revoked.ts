import { refOf } from '../../facts/kube-refs.ts';
import { KeelsonError } from '../../model/errors.ts';
import { bindingText, type Grant, grantsIn, subjectText } from '../../model/rbac.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import { holdersText, revokedGrants } from '../../state/revoked-rights.ts';
import { noApiServer } from '../kubernetes/control-plane/api-server.ts';
import { noParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

const keyOf = (grant: Grant): string => `${bindingText(grant)} ${subjectText(grant)}`;

/**
 * Removes the names that cluster.yaml no longer lists from keelson's bindings. It creates nothing, so it needs only one API server. The step `rights-given`
 * does the same later, and lists the changes.
 */
export const rightsRevoked = defineStep({
  kind: 'rights-revoked',
  traits: { changesCluster: true, seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: noParams,
  title: () => 'revoke rights',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const revoked = revokedGrants(view);
    if (revoked.length === 0) return { is: 'satisfied' };
    return { is: 'needed', changes: [], title: `revoke the rights of ${holdersText(revoked)}` };
  },
  apply: async (_params, world, view) => {
    const cluster = clusterOf(view);
    if (cluster === null) return noApiServer(world, view);
    const call = { on: cluster.through, signal: world.signal };
    const revoked = new Set(revokedGrants(view).map(keyOf));
    const refusals: string[] = [];
    // A binding that the API server refuses must not keep the others from changing.
    for (const { object } of cluster.rights.values()) {
      const grants = grantsIn(object);
      const gone = grants.find((grant) => revoked.has(keyOf(grant)));
      if (gone === undefined) continue;
      const subjects = grants.filter((grant) => !revoked.has(keyOf(grant))).map(({ subject }) => subject);
      const patched = await world.kube.mergePatch(call, refOf(object), { subjects });
      if (patched.is !== 'ok' && patched.is !== 'absent') refusals.push(`${bindingText(gone)}: ${patched.message}`);
    }
    if (refusals.length > 0)
      throw new KeelsonError('kube.refused', `the API server does not change ${refusals[0]}`, { host: call.on });
  },
});
