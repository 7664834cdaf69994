import { createPublicKey } from 'node:crypto';
import { expect, it } from 'vitest';
import { publicHalvesIn } from '../../../src/model/trusted.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { recover } from '../sim/recovering.ts';
import { expectOnlyStored } from '../sim/stored-vault.ts';
import { type Shape, subjectOf } from '../sim/world.ts';
import { operatorOf } from './operator.ts';

const PUBLIC_KEYS = '/etc/kubernetes/pki/sa.pub';
const KEY = { names: ['service-account-key'] } as const;

async function operator(more: Partial<Shape> = {}) {
  const own = await operatorOf('stacked-1+1', more);
  const { sim, textOn } = own;
  return {
    ...own,
    /** Returns the kinds of the keys whose tokens the API server accepts. The first one signs. */
    accepted: () => publicHalvesIn(textOn('cp-0', PUBLIC_KEYS)).map((key) => createPublicKey(key).asymmetricKeyType),
    advice: async (shape: Shape) => {
      const { ports, exit } = sim.process();
      const reading = readStatus({ subject: subjectOf(shape), ports }, new AbortController().signal);
      const { findings } = await sim.clock.drive(reading.finally(exit));
      return findings.filter(({ code }) => code === 'status.service-account-key');
    },
  };
}

it('another kind of service account key in cluster.yaml leaves the key alone until it is rotated', async () => {
  const { sim, shape, apply, rotate, backUp, restore, textOn, accepted, advice } = await operator();
  const [rsa, older] = [{ ...shape, tokenKey: 'rsa-2048' } as const, await backUp()];
  expect([await advice(shape), await apply()]).toEqual([[], 'nothing-to-do']);
  const before = textOn('cp-0', PUBLIC_KEYS);
  expect([await apply(rsa), textOn('cp-0', PUBLIC_KEYS), accepted()]).toEqual(['done', before, ['ec']]);
  expect(await advice(rsa)).toMatchObject([
    { severity: 'info', action: expect.stringContaining('keelson rotate service-account-key') },
  ]);
  expect([await rotate({ ...KEY, passes: 1 }, rsa), accepted(), await advice(rsa)]).toEqual([
    'waits',
    ['ec', 'rsa'],
    [],
  ]);
  expect([await rotate(KEY, rsa), accepted(), await advice(rsa)]).toEqual(['done', ['rsa'], []]);
  expect([await restore(older, rsa), accepted(), sim.kube.staleClients()]).toEqual(['done', ['rsa'], []]);
});

it('an RSA key beside ECDSA certificates stays RSA in a new vault and in a rotation, though cluster.yaml does not say so', async () => {
  const { sim, shape, apply, rotate, accepted, advice } = await operator({ tokenKey: 'rsa-2048' });
  const { tokenKey: _, ...silent } = shape;
  sim.vault = emptyVault();
  await recover(sim, silent);
  await expectOnlyStored(sim, silent);
  expect([await apply(silent), await advice(silent)]).toEqual(['nothing-to-do', []]);
  expect([await rotate(KEY, silent), accepted()]).toEqual(['done', ['rsa']]);
});
