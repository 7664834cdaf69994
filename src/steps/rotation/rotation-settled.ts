import type { View } from '../../facts/types.ts';
import { memberLags } from '../../state/keys/rotation.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Waits until the API servers that restarted with their stacked etcd members are ready again. This ensures that the next command finds a healthy cluster after
 * a pass of the CA rotation.
 */
export const rotationSettled = defineStep({
  kind: 'rotation-settled',
  traits: { onlyWaits: true, besideEtcd: true },
  risk: 'safe',
  settleMs: 180_000,
  title: () => 'wait until all API servers are back',
  reads: () => ['etcd', 'kube', 'vault'],
  judge: (_params, view) => {
    const away = [...view.desired.controlPlanes.keys()].filter((on) => memberLags(view, on) || !isReady(view, on));
    return verdictFor(away.map((on) => ({ summary: `wait for the API server on ${on}` })));
  },
  apply: async () => {},
});

function isReady({ facts: { kube } }: View, on: string): boolean {
  const server = kube.is === 'known' ? [...kube.value.servers].find(([host]) => host === on)?.[1] : undefined;
  return server?.is === 'ok' && server.ready;
}
