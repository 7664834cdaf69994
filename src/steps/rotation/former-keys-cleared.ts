import { signerOf } from '../../desired/key-rotation.ts';
import { CLUSTER_INFO, EXTENSION_TRUST, LAST_ROTATION, readOldTokens } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { World } from '../../ports/world.ts';
import { lastRotationOf } from '../../state/cluster-trust.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import { noApiServer } from '../kubernetes/control-plane/api-server.ts';
import { needed } from '../lib/compare.ts';
import { noParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { mustPatch } from './restart-pods.ts';

/** Takes dropped keys out of the cluster's objects, when a backup from before the end of a rotation has brought them back. */
export const formerKeysCleared = defineStep({
  kind: 'former-keys-cleared',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  parse: noParams,
  title: () => 'take dropped keys out of the cluster’s objects',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    const [cluster, last] = [clusterOf(view), lastRotationOf(view)];
    if (cluster === null || last === null || (cluster.lastRotation ?? '') >= last) return { is: 'satisfied' };
    return needed([
      { summary: `remove ConfigMap kube-system/${EXTENSION_TRUST.name}, which API servers write again` },
      { summary: 'give new tokens to Secrets whose tokens no longer work' },
    ]);
  },
  apply: async (_params, world, view) => {
    const cluster = clusterOf(view);
    if (cluster === null) return noApiServer(world, view);
    const call = { on: cluster.through, signal: world.signal };
    const secrets = await readOldTokens(world.kube, call, signerOf(view.desired, 'service-account'));
    const removed = await world.kube.remove(call, EXTENSION_TRUST);
    if (secrets === null || removed.is === 'refused')
      throw new KeelsonError('kube.refused', 'the API server does not let keelson clear the objects', {
        host: call.on,
      });
    for (const secret of secrets) await mustPatch(world, call, secret, { data: { token: null } });
    await recordCleared(world, view, lastRotationOf(view) ?? '');
  },
});

/** Notes in the cluster that its objects hold no key that the rotation of `begunAt` has dropped. */
export async function recordCleared(world: World, view: View, begunAt: string): Promise<void> {
  const cluster = clusterOf(view);
  if (cluster === null) return noApiServer(world, view);
  const patch = { metadata: { annotations: { [LAST_ROTATION]: begunAt } } };
  await mustPatch(world, { on: cluster.through, signal: world.signal }, CLUSTER_INFO, patch);
}
