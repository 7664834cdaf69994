import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { RotateRequest } from '../../../src/operations/rotate.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { edited } from '../life/edits.ts';
import { become } from '../sim/changing.ts';
import { recover } from '../sim/recovering.ts';
import { ALL_STOLEN, CA, ENCRYPTED, operatorOf } from './operator.ts';

const KEYS = ['kubernetes-ca', 'front-proxy-ca', 'service-account-key'] as const;
const demands = (words: string) => [`status.keys-stolen: Run keelson rotate ${words} --stolen to replace them.`];

describe('a theft is not forgotten', () => {
  it('when the command stops, and the same command replaces each key once', async () => {
    const { sim, rotate, errors, apply } = await operatorOf('stacked-1+1', ENCRYPTED);
    expect(await rotate({ ...ALL_STOLEN, passes: 1 })).toBe('waits');
    expect(await errors()).toEqual(demands(`etcd-ca ${KEYS.join(' ')} encryption-key`));
    expect(await rotate({ names: ['etcd-ca'], passes: 3 })).toBe('done');
    expect(await errors()).toEqual(demands(`${KEYS.join(' ')} encryption-key`));
    expect([await rotate(ALL_STOLEN), await errors(), await apply()]).toEqual(['done', [], 'nothing-to-do']);
    expect(sim.vault.identity?.history?.rotations).toHaveLength(2);
  });

  it.each([
    ['encryption-key', true],
    ['kubernetes-ca', false],
  ] as const)('when a rotation of %s was begun before', async (name, stolen) => {
    const { sim, rotate, errors, textOn } = await operatorOf('stacked-1+1', ENCRYPTED);
    expect(await rotate({ names: [name], stolen, passes: 1 })).toBe('waits');
    const [cas, keys] = [textOn('cp-0', CA), sim.vault.encryption?.state.reads ?? []];
    expect([await rotate(ALL_STOLEN), await errors()]).toEqual(['done', []]);
    expect(cas).not.toContain(textOn('cp-0', CA));
    expect(keys).not.toContain(sim.vault.encryption?.state.writes);
  });

  it('when the cluster is restored on new machines after the first pass', async () => {
    const { rotate, errors, backUp, restore, lose } = await operatorOf('stacked-1+1');
    const backup = await backUp();
    expect(await rotate({ names: KEYS, stolen: true, passes: 1 })).toBe('waits');
    lose();
    expect([await restore(backup), await errors()]).toEqual(['done', demands(KEYS.join(' '))]);
  });

  it('when the vault is recovered after the first pass', async () => {
    const { sim, shape, rotate, errors, apply } = await operatorOf('stacked-1+1');
    expect(await rotate({ names: KEYS, stolen: true, passes: 1 })).toBe('waits');
    sim.vault = emptyVault();
    await recover(sim, shape);
    expect([await apply(), await errors()]).toEqual(['done', demands(KEYS.join(' '))]);
    expect([await rotate({ names: KEYS, stolen: true }), await errors()]).toEqual(['done', []]);
  });
});

it('all keys are replaced while the third control plane is stolen', async () => {
  const { sim, shape, rotate, apply, errors, textOn, missed } = await operatorOf('stacked-3+1');
  const [two, stolen] = [edited(shape, { removes: 'cp-2' }) ?? expect.fail('no such edit'), textOn('cp-0', CA)];
  sim.destroy(hostId('cp-2'));
  await missed();
  expect(await apply(two)).toBe('done');
  const warnings: string[] = [];
  const plan: RotateRequest['plan'] = ({ result }) =>
    void warnings.push(...result.warnings.map(({ message }) => message));
  expect([await rotate({ ...ALL_STOLEN, plan }, two), await errors(two), sim.check()]).toEqual(['done', [], []]);
  expect(warnings[0]).toContain('it takes no writes while either restarts');
  expect(textOn('cp-0', CA)).not.toBe(stolen);
});

it.each([1, 2])(
  'a checkout that lacks the record of a rotation is refused after %i passes, and is recovered',
  async (passes) => {
    const { sim, shape, rotate, apply } = await operatorOf('stacked-3+1');
    const grown = edited(shape, { adds: 'worker' }) ?? expect.fail('no such edit');
    expect([await rotate({ names: KEYS, passes }), await apply(grown), sim.check()]).toEqual(['waits', 'done', []]);
    sim.vault = { ...sim.vault, keyRotation: null };
    expect(await apply(grown)).toMatch(/^vault\.unreadable: .*key-rotation\.age/);
    expect(await recover(sim, grown)).not.toBe('nothing-lost');
    expect([await apply(grown), sim.check()]).toEqual([expect.stringMatching(/^(?:done|nothing-to-do)$/), []]);
  },
);

describe('a vault is recovered although machines are lost', () => {
  it.each([['etcd-2'], ['etcd-1', 'etcd-2']])('members of an external etcd: %s %s', async (...lost) => {
    const { sim, shape, rotate, apply, backUp, restore, lose, serves } = await operatorOf('external-3+1+1');
    const backup = await backUp();
    for (const host of lost) lose(host);
    await sim.clock.advance(120_000);
    sim.vault = emptyVault();
    await recover(sim, shape);
    const ends = [
      lost.length > 1 ? await restore(backup) : await apply(),
      await rotate({ names: ['etcd-ca'] }),
      await apply(),
    ];
    expect([sim.etcd.serving().length, serves(), sim.vault.rotation], ends.join('\n')).toEqual([3, true, null]);
  });

  it('a member that is lost after the recovery', async () => {
    const { sim, shape, rotate, apply, lose } = await operatorOf('external-3+1+1');
    sim.vault = emptyVault();
    await recover(sim, shape);
    lose('etcd-2');
    await sim.clock.advance(120_000);
    const { identity, inventory } = sim.vault;
    expect(await apply()).toMatch(/keelson vault recover|keelson hosts trust --replace/);
    expect(await recover(sim, shape, { remains: { identity, inventory } })).not.toBe('nothing-lost');
    const ends = [await apply(), await rotate({ names: ['etcd-ca'] }), await apply()];
    expect(sim.etcd.serving(), ends.join('\n')).toHaveLength(3);
  });

  it('a member whose key is damaged after the recovery', async () => {
    const { sim, shape, rotate, apply, errors } = await operatorOf('external-3+1+1');
    sim.vault = emptyVault();
    await recover(sim, shape);
    sim.machines.get(hostId('etcd-1'))?.remove('/etc/kubernetes/pki/etcd/peer.key');
    expect(await apply()).toContain('keelson vault recover');
    expect(await recover(sim, shape)).not.toBe('nothing-lost');
    expect([await rotate({ names: ['etcd-ca'] }), await errors()]).toEqual(['done', []]);
  });

  it('all of an external etcd, whose new machine has another address', async () => {
    const { sim, shape, backUp, restore } = await operatorOf('external-1+1+1');
    const [backup, moved] = [await backUp(), edited(shape, { replaces: ['etcd-0'] }) ?? expect.fail('no such edit')];
    sim.destroy(hostId('etcd-0'));
    sim.vault = emptyVault();
    become(sim, moved);
    await recover(sim, moved);
    expect(await restore(backup, moved)).toContain('--destroyed 10.77.0.10');
    expect(await restore(backup, moved, ['10.77.0.10'])).toBe('done');
  });

  it('all of an external etcd', async () => {
    const { sim, shape, backUp, restore, lose, errors } = await operatorOf('external-1+2+1', ENCRYPTED);
    const backup = await backUp();
    lose('etcd');
    sim.vault = emptyVault();
    await recover(sim, shape);
    expect([await restore(backup), await errors()]).toEqual(['done', []]);
  });
});
