import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import type { HostId } from '../../model/ids.ts';
import type { RebootRequest } from '../../ports/vault.ts';
import { machineFacts, rebootInProgress } from '../../state/nodes/reboot.ts';
import { textParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

type StoredRequest = Readonly<Record<'of' | 'boots', string>>;

/** Converts a reboot request to the params that a plan stores. */
export function requestParams({ of, boots }: RebootRequest): StoredRequest {
  return {
    of,
    boots: Object.entries(boots)
      .map(([host, boot]) => `${host}=${boot}`)
      .join(','),
  };
}

export function parseRequest(params: unknown): RebootRequest {
  const { of, boots } = textParams('of', 'boots')(params);
  const pairs = boots.split(',').map((pair): [HostId, string] => {
    const at = pair.indexOf('=');
    return [pair.slice(0, at) as HostId, pair.slice(at + 1)];
  });
  return { of, boots: Object.fromEntries(pairs) };
}

/**
 * Records in the vault the current boot id of each machine to reboot. With this record, a repeated command continues an interrupted run, and reboots no machine
 * twice.
 */
export const rebootBegun = defineStep<RebootRequest, StoredRequest>({
  kind: 'reboot-begun',
  risk: 'safe',
  parse: parseRequest,
  title: () => 'record in the vault which machines are to reboot',
  reads: () => ['vault'],
  judge: ({ of, boots }, view) => {
    const stored = rebootInProgress(view);
    const count = Object.keys(boots).length;
    return stored?.of === of && canonicalJson(stored.boots) === canonicalJson(boots)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: `record ${count} ${count === 1 ? 'machine' : 'machines'}` }] };
  },
  apply: async (request, ctx, view) => {
    const before = appliedInventory(view);
    if (before === undefined) throw new Error('no inventory to update');
    // A reboot request that is being continued keeps its original date, if it has one. Only a new request gets the current time.
    const kept = before.reboot?.of === request.of ? before.reboot : { since: ctx.clock.now().toISOString() };
    await ctx.vault.saveInventory({ ...before, reboot: { ...kept, ...request } });
  },
});

/** Whether a machine of the request has yet to reboot. */
export function awaitsReboot({ boots }: RebootRequest, view: View): boolean {
  return Object.entries(boots).some(([host, boot]) => machineFacts(view, host as HostId)?.bootId === boot);
}

/** Removes the finished reboot request from the vault. The next reboot command then starts a new request. */
export const rebootEnded = defineStep<RebootRequest, StoredRequest>({
  kind: 'reboot-ended',
  risk: 'safe',
  parse: parseRequest,
  title: () => 'record in the vault that all rebooted machines are back',
  reads: () => ['vault'],
  judge: (request, view) => {
    // The vault may have no record of the reboot during planning, because `rebootBegun` has not run yet. So this step is also needed while a machine still has
    // its old boot id.
    return rebootInProgress(view) === null && !awaitsReboot(request, view)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'mark this reboot as finished' }] };
  },
  apply: async (_request, ctx, view) => {
    const { reboot: _ended, ...rest } = appliedInventory(view) ?? {};
    if (!('clusterUid' in rest)) throw new Error('no inventory to update');
    await ctx.vault.saveInventory(rest);
  },
});
