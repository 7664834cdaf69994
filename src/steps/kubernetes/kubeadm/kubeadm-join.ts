import { controlPlaneEndpoint, registrationOf } from '../../../desired/kubeadm-cluster.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { publicKeySha256 } from '../../../model/x509.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import { kubeadmJoinConfig } from '../../../render/kubeadm-cluster.ts';
import { clusterOf, nodeFactOf, nodeOf } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { isNodeGone } from '../../../state/nodes/known-machine.ts';
import { needed } from '../../lib/compare.ts';
import { must } from '../../lib/must.ts';
import { noParams } from '../../lib/params.ts';
import { type Check, defineStep } from '../../lib/types.ts';
import { noApiServer } from '../control-plane/api-server.ts';
import { kubeconfigLost } from '../kubelet/node-kubeconfig.ts';
import { checkpointsAgainst, kubeletFile } from '../kubelet/node-kubelet-config.ts';
import { placeOwnSettings } from '../kubelet/own-settings.ts';
import { withBootstrapToken } from './bootstrap-token.ts';
import { awaitFormerKubelet } from './former-kubelet.ts';
import { joinRemains, removeJoinRemains } from './join-remains.ts';
import { runKubeadm } from './kubeadm.ts';
import { leftByJoin } from './left-by-kubeadm.ts';
import { completeSocketAnnotation, socketAnnotationChanges } from './socket-annotation.ts';

/** Joins a worker. The join uses its own bootstrap token, which is removed afterwards. */
export const workerJoin = defineStep({
  kind: 'worker-join',
  traits: { joinsWorker: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 60_000,
  parse: noParams,
  title: (_params, on) => `join the worker ${on}`,
  reads: (_params, on) => [{ on, fact: 'node' }, { on, fact: 'files' }, 'kube', 'vault'],
  judge: (_params, view, on): Check => {
    if (joined(view, on)) return needed([...joinRemains(view, on), ...socketAnnotationChanges(view, on)]);
    const deleted = isNodeGone(view, on) ? ', which was deleted: its kubelet registers it when it starts' : '';
    return { is: 'needed', changes: [{ summary: `kubeadm join, node ${nodeOf(view, on).name}${deleted}` }] };
  },
  apply: async (_params, world, view, on) => {
    await removeJoinRemains(world, view, on);
    if (joined(view, on)) return completeSocketAnnotation(world, view, on);
    const cluster = clusterOf(view);
    if (cluster === null) return noApiServer(world, view);
    const { config, clusterKeys } = view.desired;
    const sha256 = publicKeySha256(clusterKeys.get('kubernetes-ca') ?? '');
    if (sha256 === null)
      throw new KeelsonError('vault.absent', `the vault holds no Kubernetes CA, so ${on} cannot join the cluster`, {
        action: 'Check that you are in the right directory, or restore the vault directory from its backup.',
      });
    const registration = registrationOf(view.desired, nodeOf(view, on));
    const state = factOf(view, on, 'node');
    const begun = state !== null && (state.kubeletConfigured || state.kubeconfigs.size > 0);
    await awaitFormerKubelet(world, view, on);
    await placeOwnSettings(world, view, on);
    // A worker that joins again after its Node was deleted may still have CPU or memory manager checkpoints for a different policy. The kubelet would exit on
    // them. No drain is needed: the worker has no pods.
    const checkpoints = checkpointsAgainst(view, on, kubeletFile(view, on));
    if (checkpoints.length > 0) await must(world, removePaths(checkpoints));
    await withBootstrapToken(world, cluster.through, `keelson joins ${on}`, async ({ token, secret }) => {
      world.note('kubeadm join');
      const text = kubeadmJoinConfig({
        node: {
          ...registration,
          ignorePreflightErrors: [...registration.ignorePreflightErrors, ...(begun ? leftByJoin : [])],
        },
        endpoint: controlPlaneEndpoint(config),
        token,
        caCertHashes: [`sha256:${sha256}`],
      });
      await runKubeadm(world, 'join', text, [token, secret]);
    });
  },
});

function joined(view: View, on: HostId): boolean {
  const state = factOf(view, on, 'node');
  const registered = nodeFactOf(view, nodeOf(view, on).name) !== undefined;
  const known = state?.kubeconfigs.has('kubelet') === true || kubeconfigLost(view, on);
  return registered && known && state?.kubeletConfigured === true;
}
