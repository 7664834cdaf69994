import type { HostId } from '../../model/ids.ts';
import { hostsParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { recordCleared } from './former-keys-cleared.ts';
import { verifyKeys } from './key-proof.ts';

/** Finishes a rotation of Kubernetes' keys: proves that the nodes in `hosts` refuse the dropped keys, and then removes these keys from the vault. */
export const keysEnded = defineStep<{ hosts: readonly HostId[] }, { hosts: string }>({
  kind: 'keys-ended',
  risk: 'safe',
  parse: (params) => ({ hosts: hostsParam(params) }),
  title: () => 'verify that the dropped keys are refused, and forget them',
  reads: ({ hosts }) => [
    ...hosts.flatMap((on) => [{ on, fact: 'files' } as const, { on, fact: 'node' } as const]),
    'kube',
    'vault',
  ],
  judge: (_params, { desired: { keyRotation } }) =>
    keyRotation === undefined
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'remove the dropped keys from the vault' }] },
  apply: async (_params, ctx, view) => {
    await verifyKeys(ctx, view);
    await recordCleared(ctx, view, view.desired.keyRotation?.begunAt ?? '');
    await ctx.vault.endKeyRotation();
  },
});
