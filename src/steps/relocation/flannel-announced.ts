import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { flannelAnnotation, isFlannelBehind, isFlannelOutdated } from '../../state/network/flannel-address.ts';
import { flagsWithAddress } from '../../state/nodes/kubelet-flags.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { mustPatch } from '../rotation/restart-pods.ts';

/**
 * Corrects the address that a restored Node announces for flannel, before flannel's pods are replaced. The machines still have the right routes. The first new
 * pods would replace them by routes to the old addresses, and so cut off a webhook that must admit the other pods.
 */
export const flannelAnnounced = defineStep({
  kind: 'flannel-announced',
  traits: { seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: (_params, on) => `announce the address of ${on} to flannel`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, 'kube'],
  judge: (_params, view, on) => {
    // `nodeAddress` finds a flannel pod that has to restart by this annotation, so it stays unless all pods are replaced anyway.
    const isNeeded = isFlannelBehind(view, on) && isFlannelOutdated(view) && flagsWithAddress(view, on) === null;
    const { address } = desiredNode(view, on);
    const summary = `set the Node’s annotation ${flannelAnnotation(address)} to ${address}`;
    return verdictFor(isNeeded ? [{ summary }] : []);
  },
  apply: async (_params, ctx, view, on) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const { name, address } = desiredNode(view, on);
    const ref = { apiVersion: 'v1', kind: 'Node', name };
    const metadata = { annotations: { [flannelAnnotation(address)]: address } };
    await mustPatch(ctx, { on: cluster.through, signal: ctx.signal }, ref, { metadata });
  },
});
