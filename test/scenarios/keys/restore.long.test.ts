import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { edited } from '../life/edits.ts';
import { present } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import { ALL_STOLEN, CA, ENCRYPTED, operatorOf } from './operator.ts';

describe('a restore refuses a vault from before a rotation', () => {
  it('on new machines, by the keys that the backup names', async () => {
    const { sim, rotate, backUp, restore, lose } = await operatorOf('stacked-1+1', ENCRYPTED);
    const copy = { ...sim.vault };
    expect(await rotate(ALL_STOLEN)).toBe('done');
    const backup = await backUp();
    sim.vault = copy;
    lose();
    expect(await restore(backup)).toMatch(/^safety\.vault-old: .* the backup includes the vault as it was then/);
  });

  it.each(['service-account-key', 'encryption-key', 'all'] as const)(
    'when only etcd is lost, after rotate %s',
    async (name) => {
      const { sim, rotate, backUp, restore, lose } = await operatorOf('external-1+2+1', ENCRYPTED);
      const [copy, backup] = [{ ...sim.vault }, await backUp()];
      expect(await rotate({ names: [name], stolen: true })).toBe('done');
      sim.vault = copy;
      withoutVersions(sim);
      lose('etcd');
      expect(await restore(backup)).toMatch(/^safety\.vault-old/);
    },
  );
});

it('a restore from an old checkout takes the rotated keys from the control planes, when only etcd is lost', async () => {
  const { sim, rotate, backUp, restore, lose, apply } = await operatorOf('external-1+2+1', ENCRYPTED);
  const [copy, backup] = [{ ...sim.vault }, await backUp()];
  expect(await rotate(ALL_STOLEN)).toBe('done');
  const { clusterKeys, ca } = sim.vault;
  sim.vault = copy;
  lose('etcd');
  expect([await restore(backup), sim.kube.staleClients(), await apply()]).toEqual(['done', [], 'nothing-to-do']);
  expect([sim.vault.clusterKeys, sim.vault.ca]).toEqual([clusterKeys, ca]);
});

it('a restore refuses a checkout that lacks members which the API servers use', async () => {
  const { sim, shape, apply, backUp, restore } = await operatorOf('external-1+1+1');
  const [checkout, backup] = [{ ...sim.vault }, await backUp()];
  expect(await apply(shapeOf('external-3+1+1', 'preinstalled'))).toBe('done');
  sim.vault = checkout;
  withoutVersions(sim);
  sim.wipe(hostId('etcd-0'), '/var/lib/etcd');
  await sim.clock.advance(30_000);
  expect(await restore(backup, shape)).toMatch(/^safety\.vault-old: the API server on cp-0 uses etcd at 10\.77\.0\.11/);
});

describe('a backup from before a rotation leaves no old key in the cluster', () => {
  const names = ['kubernetes-ca', 'front-proxy-ca'] as const;
  async function afterRotation() {
    const operator = await operatorOf('external-1+1+1');
    const backup = await operator.backUp();
    expect(await operator.rotate({ names, passes: 3 })).toBe('done');
    return { ...operator, backup };
  }

  it.each([true, false])('on new machines; with a history in the vault: %s', async (hasHistory) => {
    const { sim, backup, restore, lose, apply } = await afterRotation();
    const { history: _history, ...identity } = sim.vault.identity ?? expect.fail('there is no vault');
    if (!hasHistory) sim.vault.identity = identity;
    lose();
    expect([await restore(backup), sim.kube.staleClients(), await apply()]).toEqual(['done', [], 'nothing-to-do']);
  });

  it('after all control planes were replaced, and a worker can still join', async () => {
    const { sim, shape, backup, restore, apply } = await afterRotation();
    const later = edited(shape, { replaces: ['cp-0'] }) ?? expect.fail('no such edit');
    expect([await apply(later), await restore(backup, later), sim.kube.staleClients()]).toEqual(['done', 'done', []]);
    expect(await apply(edited(later, { adds: 'worker' }) ?? later)).toBe('done');
  });

  it('while a rotation of another key waits', async () => {
    const { sim, backup, restore, rotate } = await afterRotation();
    expect(await rotate({ names: ['service-account-key'], passes: 1 })).toBe('waits');
    expect([await restore(backup), sim.kube.staleClients()]).toEqual(['done', []]);
  });
});

it.each(['the same machines', 'new machines'])(
  'a backup from before a theft, on %s, makes status demand the rotation again',
  async (where) => {
    const { rotate, backUp, restore, lose, errors, textOn } = await operatorOf('stacked-1+1', ENCRYPTED);
    const [stolen, older] = [textOn('cp-0', CA), await backUp()];
    expect(await rotate(ALL_STOLEN)).toBe('done');
    const newer = await backUp();
    expect([await restore(newer), await errors()]).toEqual(['done', []]);
    if (where === 'new machines') lose();
    expect(await restore(older)).toBe('done');
    expect(textOn('cp-0', CA)).not.toContain(stolen);
    expect(await errors()).toEqual([
      expect.stringMatching(/^status\.keys-stolen: Run keelson rotate kubernetes-ca .* --stolen/),
    ]);
    expect([await rotate(ALL_STOLEN), await errors()]).toEqual(['done', []]);
  },
);

it('a lost external etcd comes back at the first attempt, from a backup with a retired encryption key', async () => {
  const { sim, rotate, backUp, restore, lose } = await operatorOf('external-1+2+1', ENCRYPTED);
  present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'mine' } });
  const backup = await backUp();
  expect(await rotate({ names: ['encryption-key'] })).toBe('done');
  lose('etcd');
  expect(await restore(backup)).toBe('done');
});

it.each(['the same machine', 'a new machine'])(
  'a backup with the user’s own encryption keys is refused with a way that works on %s',
  async (where) => {
    const [FILE, MINE] = [
      '/etc/kubernetes/pki/own.yaml',
      { apiVersion: 'v1', kind: 'Secret', namespace: 'default', name: 'mine' },
    ];
    const { sim, shape, apply, backUp, restore, lose, serves } = await operatorOf('stacked-1');
    const [own, ofVault] = [{ ...shape, changed: ['own encryption keys'] } as Shape, { ...shape, ...ENCRYPTED }];
    sim.machines
      .get(hostId('cp-0'))
      ?.putFile(
        FILE,
        'resources: [{ resources: [secrets], providers: [{ secretbox: { keys: [{ name: own, secret: x }] } }, { identity: {} }] }]\n',
        '600',
        0,
      );
    expect(await apply(own)).toBe('done');
    present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'mine' } });
    const backup = await backUp(own);
    // This stands for the user's own decryption of all objects.
    present(sim)?.remove(MINE);
    expect([await apply(shape), await apply(ofVault)]).toEqual(['done', 'done']);
    if (where === 'a new machine') lose();
    expect(await restore(backup, ofVault)).toMatch(
      /^change\.encryption: .* add the argument encryption-provider-config again/,
    );
    expect(serves()).toBe(where === 'the same machine');
    expect([await restore(backup, own), serves()]).toEqual(['done', true]);
    expect(present(sim)?.find(MINE)).toBeDefined();
  },
);

describe('a restore does not leave the API down', () => {
  it('when a control plane is off, and the backup has a retired encryption key', async () => {
    const { sim, rotate, backUp, restore, serves } = await operatorOf('stacked-3+1', ENCRYPTED);
    const backup = await backUp();
    expect(await rotate({ names: ['encryption-key'] })).toBe('done');
    sim.powerOff(hostId('cp-2'));
    expect([await restore(backup), serves()]).toEqual([
      expect.stringContaining('cannot get the encryption keys'),
      true,
    ]);
  });

  it('when a rotation waits, and cluster.yaml has the next version', async () => {
    const { shape, rotate, backUp, restore, serves } = await operatorOf('stacked-1+1', {
      source: 'bundle',
      version: 'v1.35.4',
    });
    const backup = await backUp();
    expect(await rotate({ names: ['kubernetes-ca'], passes: 1 })).toBe('waits');
    expect(await restore(backup, { ...shape, version: 'v1.36.3' })).toMatch(/^change\.kubernetes-version/);
    expect(serves()).toBe(true);
  });

  it('when the external etcd is lost, and cluster.yaml has the next version', async () => {
    const { shape, backUp, restore, apply, lose } = await operatorOf('external-1+1+1', {
      source: 'bundle',
      version: 'v1.35.4',
    });
    const [backup, next] = [await backUp(), { ...shape, version: 'v1.36.3' }];
    lose('etcd');
    expect(await restore(backup, next)).toMatch(/^change\.kubernetes-version: .*Write v1\.35\.4 into/);
    expect([await restore(backup), await apply(next), await apply(next)]).toEqual(['done', 'done', 'nothing-to-do']);
  });

  it.each([
    ['stacked-3+1', 'cp-2'],
    ['external-3+2+1', 'etcd-2'],
    ['external-1+2+1', 'cp-1'],
  ])('in %s while %s is off', async (text, off) => {
    const { sim, backUp, restore, apply, serves } = await operatorOf(text);
    const backup = await backUp();
    sim.powerOff(hostId(off));
    await sim.clock.advance(60_000);
    expect([await restore(backup), serves()]).toEqual([expect.stringMatching(/^host\.unreachable/), true]);
    sim.powerOn(hostId(off));
    await sim.clock.advance(60_000);
    expect([await apply(), sim.etcd.serving().length]).toEqual(['done', text.includes('-3') ? 3 : 1]);
  });
});
