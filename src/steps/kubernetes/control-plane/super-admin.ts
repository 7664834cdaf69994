import { removePaths } from '../../../ports/commands/files/files.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';

const FILE = '/etc/kubernetes/super-admin.conf';

/**
 * Removes super-admin.conf, which `kubeadm init` leaves on the first control plane. This kubeconfig bypasses RBAC, and is not needed after admin.conf has its
 * permissions. keelson keeps no copy: `keelson kubeconfig --super-admin` creates a new one at any time, and so does a repeated `kubeadm init` (docs/adr/0016).
 */
export const superAdminRemoved = defineStep({
  kind: 'super-admin-removed',
  traits: { seenByApi: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `remove super-admin.conf from ${on}`,
  reads: (_params, on) => [{ on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on): StepVerdict => {
    const state = factOf(view, on, 'node');
    // super-admin.conf must not be removed while `kubeadm init` is unfinished, because the file is needed to repeat the init. The removal can still be planned
    // in that state, because an earlier step of the plan finishes the init.
    const cluster = liveCluster(view);
    const isWhole = cluster !== null && (cluster.lacking.length === 0 || wasEverComplete(view));
    if (isWhole && state?.kubeconfigs.has('super-admin') !== true) return { is: 'satisfied' };
    // The file stays if somebody else's static pod reads it, because that pod could not restart without it.
    if (isWhole && (state?.superAdminUsers.size ?? 0) > 0) return { is: 'satisfied' };
    return { is: 'needed', changes: [{ summary: `remove ${FILE}` }] };
  },
  apply: async (_params, ctx) => {
    await runOrThrow(ctx, removePaths([FILE]));
  },
});
