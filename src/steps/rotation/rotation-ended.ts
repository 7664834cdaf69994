import type { HostId } from '../../model/ids.ts';
import { hostsParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { mustBeProved } from './proof.ts';

/**
 * Finishes a rotation of etcd's CA: verifies that every member refuses the dropped CA, and then removes that CA from the vault. `hosts` lists the machines
 * whose processes trusted the dropped CA.
 */
export const rotationEnded = defineStep<{ hosts: readonly HostId[] }, { hosts: string }>({
  kind: 'rotation-ended',
  risk: 'safe',
  attempts: 1,
  settleMs: 0,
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
  apply: async (_params, world, view) => {
    await mustBeProved(world, view);
    await world.vault.endRotation();
  },
});
