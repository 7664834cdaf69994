import { appliedInventory } from '../../facts/inventory.ts';
import { hasLeft } from '../../state/nodes/leaving-machine.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { forgetHostKeys, joiningBefore } from './inventory.ts';

/** Takes removed workers out of the vault, in a plan that cannot write the whole inventory because a machine is down. */
export const workersForgotten = defineStep({
  kind: 'workers-forgotten',
  risk: 'safe',
  traits: { besideEtcd: true, mayWait: true },
  title: () => 'record in the vault which workers have left',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    verdictFor(
      desired.leaving.flatMap(({ host, role, replaced }) =>
        role === 'worker' && !replaced ? { summary: `forget ${host}, and its host key` } : [],
      ),
    ),
  apply: async (_params, ctx, view) => {
    const inventory = appliedInventory(view);
    const gone = view.desired.leaving.filter((one) => one.role === 'worker' && !one.replaced && hasLeft(view, one));
    if (inventory === undefined || gone.length === 0) return;
    const stays = ({ name }: { name: string }): boolean => !gone.some(({ host }) => host === name);
    await ctx.vault.saveInventory({ ...inventory, hosts: inventory.hosts.filter(stays) });
    const joining = joiningBefore(view);
    if (!joining.every(stays)) await ctx.vault.saveJoining(joining.filter(stays));
    await forgetHostKeys(ctx.vault, view, gone, inventory.hosts.filter(stays));
  },
});
