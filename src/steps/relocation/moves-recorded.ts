import { appliedInventory } from '../../facts/inventory.ts';
import { moveOf, movesIn } from '../../state/network/relocation.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { recordOf } from '../vault/record-of.ts';

type Work = { work: 'begin' | 'end' };

/** Keeps the old addresses in the inventory during a relocation. Any later run then knows them, even if the machines move again, or back. */
export const movesRecorded = defineStep<Work, Work>({
  kind: 'moves-recorded',
  risk: 'safe',
  parse: (params) => ({ work: wordParam(params, 'work', ['begin', 'end']) }),
  title: ({ work }) => `record in the vault ${work === 'begin' ? 'the new addresses' : 'that the move is complete'}`,
  reads: () => ['vault'],
  judge: ({ work }, view) =>
    verdictFor(
      movesIn(view).flatMap(({ host, from, address, hasBegun }) => {
        if (work === 'end') return { summary: `forget ${from.join(' and ')}` };
        return hasBegun ? [] : { summary: `address of ${host} ${from[0]} -> ${address}` };
      }),
    ),
  apply: async ({ work }, ctx, view) => {
    const inventory = appliedInventory(view);
    if (inventory === undefined) return;
    const { machines, config } = view.desired;
    const hosts = inventory.hosts.map((host) => {
      const [move, machine] = [moveOf(view, host.name), machines.find(({ id }) => id === host.name)];
      if (move === undefined || machine === undefined) return host;
      return { ...recordOf(view, machine, host.machineId), ...(work === 'begin' && { movedFrom: move.from }) };
    });
    const isUsed = (old: string) =>
      config.spec.hosts.some(({ ssh }) => ssh.address === old || ssh.proxyJump?.includes(old));
    if (work === 'end')
      await ctx.vault.forgetHostKeys(movesIn(view).flatMap(({ from }) => from.filter((old) => !isUsed(old))));
    await ctx.vault.saveInventory({ ...inventory, hosts });
  },
});
