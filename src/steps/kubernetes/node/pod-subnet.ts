import { leaveFormerSubnet } from '../../../ports/commands/node/pod-subnet.ts';
import { formerSubnet, subnetOf } from '../../../state/network/pod-subnet.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';

/**
 * Restarts the pods of a node whose Node object was deleted and registered again. The new Node mostly has a different pod subnet. Until the restart, flannel and its
 * bridge keep using the old subnet, to which other machines no longer send packets.
 */
export const podSubnet = defineStep({
  kind: 'pod-subnet',
  traits: { sparesEtcd: true },
  risk: 'disruptive',
  settleMs: 60_000,
  stops: () => [],
  title: (_params, on) => `restart pods on ${on} that have addresses of another node`,
  reads: (_params, on) => [{ on, fact: 'node' }, 'kube'],
  judge: (_params, view, on): StepVerdict => {
    const why = formerSubnet(view, on);
    if (why === null) return { is: 'satisfied' };
    const effect = 'Pods on the host network keep running. The others are already unreachable from other nodes.';
    return { is: 'needed', changes: [{ summary: `start its pods again: ${why}` }], effect };
  },
  apply: async (_params, ctx, view, on) => {
    const subnet = subnetOf(view, on);
    if (subnet !== null) await runOrThrow(ctx, leaveFormerSubnet(subnet));
  },
});
