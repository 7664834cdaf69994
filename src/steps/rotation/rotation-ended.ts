import type { HostId } from '../../model/ids.ts';
import { hostsParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { verifyEtcdCas } from './proof.ts';

/**
 * Finishes a rotation of etcd's CA. By now the rotation has dropped one of its two CAs from the trusted ones. The step verifies that every member refuses this
 * CA, and then removes it from the vault. `hosts` lists the machines whose processes used to trust it.
 */
export const rotationEnded = defineStep<{ hosts: readonly HostId[] }, { hosts: string }>({
  kind: 'rotation-ended',
  risk: 'safe',
  parse: (params) => ({ hosts: hostsParam(params) }),
  title: () => 'verify that certificates of the dropped CA are refused, and forget that CA',
  reads: ({ hosts }) => [
    ...hosts.flatMap((on) => [{ on, fact: 'files' } as const, { on, fact: 'node' } as const]),
    'etcd',
    'vault',
  ],
  judge: (_params, { desired: { rotation } }) =>
    rotation === undefined
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'remove the dropped CA and its key from the vault' }] },
  apply: async (_params, ctx, view) => {
    await verifyEtcdCas(ctx, view);
    await ctx.vault.endRotation();
  },
});
