import { controlPlaneEndpoint, registrationOf } from '../../../desired/kubeadm-cluster.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { publicKeySha256 } from '../../../model/x509.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import { kubeadmJoinConfig } from '../../../render/kubeadm-cluster.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { isNodeGone } from '../../../state/nodes/known-machine.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { kubeconfigLost } from '../kubelet/node-kubeconfig.ts';
import { kubeletFile, staleCheckpoints } from '../kubelet/node-kubelet-config.ts';
import { placeOwnSettings } from '../kubelet/own-settings.ts';
import { withBootstrapToken } from './bootstrap-token.ts';
import { awaitFormerKubelet } from './former-kubelet.ts';
import { joinRemains, removeJoinRemains } from './join-remains.ts';
import { leftByJoin } from './left-by-kubeadm.ts';
import { runKubeadm } from './run-kubeadm.ts';
import { completeSocketAnnotation, socketAnnotationChanges } from './socket-annotation.ts';

/** Joins a worker. The join uses its own bootstrap token, which is removed afterwards. */
export const workerJoin = defineStep({
  kind: 'worker-join',
  traits: { joinsWorker: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 60_000,
  title: (_params, on) => `join the worker ${on}`,
  reads: (_params, on) => [{ on, fact: 'node' }, { on, fact: 'files' }, 'kube', 'vault'],
  judge: (_params, view, on): StepVerdict => {
    if (joined(view, on)) return verdictFor([...joinRemains(view, on), ...socketAnnotationChanges(view, on)]);
    const deleted = isNodeGone(view, on) ? ', which was deleted: its kubelet registers it when it starts' : '';
    return { is: 'needed', changes: [{ summary: `kubeadm join, node ${desiredNode(view, on).name}${deleted}` }] };
  },
  apply: async (_params, ctx, view, on) => {
    await removeJoinRemains(ctx, view, on);
    if (joined(view, on)) return completeSocketAnnotation(ctx, view, on);
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const { config, clusterKeys } = view.desired;
    const sha256 = publicKeySha256(clusterKeys.get('kubernetes-ca') ?? '');
    if (sha256 === null)
      throw new KeelsonError('vault.absent', `the vault holds no Kubernetes CA, so ${on} cannot join the cluster`, {
        action: 'Check that you are in the right directory, or restore the vault directory from its backup.',
      });
    const registration = registrationOf(view.desired, desiredNode(view, on));
    const state = factOf(view, on, 'node');
    const begun = state !== null && (state.kubeletConfigured || state.kubeconfigs.size > 0);
    await awaitFormerKubelet(ctx, view, on);
    await placeOwnSettings(ctx, view, on);
    // A worker that joins again after its Node was deleted may still have CPU or memory manager checkpoints for a different policy. The kubelet would exit on
    // them. No drain is needed: the worker has no pods.
    const checkpoints = staleCheckpoints(view, on, kubeletFile(view, on));
    if (checkpoints.length > 0) await runOrThrow(ctx, removePaths(checkpoints));
    await withBootstrapToken(ctx, cluster.through, `keelson joins ${on}`, async ({ token, secret }) => {
      ctx.note('kubeadm join');
      const text = kubeadmJoinConfig({
        node: {
          ...registration,
          ignorePreflightErrors: [...registration.ignorePreflightErrors, ...(begun ? leftByJoin : [])],
        },
        endpoint: controlPlaneEndpoint(config),
        token,
        caCertHashes: [`sha256:${sha256}`],
      });
      await runKubeadm(ctx, 'join', text, [token, secret]);
    });
  },
});

function joined(view: View, on: HostId): boolean {
  const state = factOf(view, on, 'node');
  const registered = liveNodeNamed(view, desiredNode(view, on).name) !== undefined;
  const known = state?.kubeconfigs.has('kubelet') === true || kubeconfigLost(view, on);
  return registered && known && state?.kubeletConfigured === true;
}
