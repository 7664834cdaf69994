import { describe, expect, it } from 'vitest';
import { rotationLines } from '../../../src/cli/views/human/rotation.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { setTarget } from '../../../src/operations/etcd-cluster/target.ts';
import { previewRotation } from '../../../src/operations/rotate.ts';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import { apply, contextOf, found, founded, newSet, planned, readyIn, textOf, titles } from './etcd-set-cases.ts';
import { rotated } from './etcd-set-rotating.ts';

const tls = '{ issuer: keelson }';
const OWN = textOf({ tls });
const signal = new AbortController().signal;

const targetOf = (sim: SimSet, text = OWN) => setTarget(contextOf(sim.start(), text));
const progress = async (sim: SimSet, text = OWN) => (await targetOf(sim, text).readRotation(signal)).rotation;

async function preview(sim: SimSet) {
  const { result } = await previewRotation(targetOf(sim), {});
  return result.ok ? result.plan.steps : [];
}

async function paused(passes: number): Promise<SimSet> {
  const sim = await founded(OWN);
  expect(await rotated(sim, OWN, { passes })).toBe('waits');
  return sim;
}

/** The rotation is over, members trust one CA, and nothing is left to do. */
async function expectEnded(sim: SimSet, text = OWN): Promise<void> {
  expect([await progress(sim, text), titles(await planned(sim, text)), await found(sim, text), sim.wrong]).toEqual([
    undefined,
    [],
    [],
    [],
  ]);
  expect(certificatesIn(sim.client().trusts)).toHaveLength(1);
  expect(sim.serves(sim.client())).toBe(true);
}

describe('the CA of an etcd on Kubernetes', () => {
  it('is replaced in three passes, and clients stop working when the plans say so', async () => {
    const sim = await founded(OWN);
    const first = sim.client();
    const issued = ['issue certificate etcd-server', 'issue certificate etcd-client'];
    const restarts = (why: string) => [2, 1, 0].map((n) => `restart etcd-${n}, so that it ${why}`);
    const proved = 'verify this pass on every member';
    async function pass(steps: readonly unknown[], says: string): Promise<void> {
      const plan = await preview(sim);
      expect(plan.map(({ title }) => title)).toEqual(steps);
      expect(plan[0]?.changes.map(({ summary }) => summary)).toContain(says);
      expect(await rotated(sim, OWN, { names: ['all'], unasked: true })).toBe('done');
    }

    await pass(
      [expect.stringContaining('pass 1 of 3'), ...issued, ...restarts('trusts both CAs'), proved],
      'before the next pass, clients must load ca.crt of Secret etcd-client-tls again',
    );
    const second = sim.client();
    expect([sim.serves(first), await progress(sim)]).toMatchObject([true, { pass: 'trust', missing: [] }]);
    expect(await found(sim, OWN)).toEqual([expect.stringMatching(/^status\.rotation: .* pass 1 of 3/)]);
    expect(rotationLines(await targetOf(sim).readRotation(signal), 'etcd').at(-1)).toContain('must load ca.crt');

    await pass(
      [expect.stringContaining('pass 2 of 3'), ...issued, proved],
      'clients now lose access to etcd unless they trust both CAs',
    );
    const third = sim.client();
    expect([sim.serves(first), sim.serves(second), titles(await planned(sim, OWN))]).toEqual([false, true, []]);

    await pass(
      [
        expect.stringContaining('pass 3 of 3'),
        ...issued,
        ...restarts('refuses the dropped CA'),
        proved,
        'forget the dropped CA',
      ],
      'clients now lose access to etcd unless they have loaded their certificate from Secret etcd-client-tls since pass 2',
    );
    expect([sim.serves(second), sim.serves(third)]).toEqual([false, true]);
    await expectEnded(sim);
  });

  it.each([
    ['one member', textOf({ tls, replicas: 1 })],
    ['TLS for peers alone', textOf({ tls: '{ issuer: keelson, clients: false }' })],
    ['TLS for clients alone', textOf({ tls: '{ issuer: keelson, peers: false }' })],
  ])('is replaced without a pause after a theft, with %s', async (_what, text) => {
    const sim = await founded(text);
    const before = await targetOf(sim, text).readRotation(signal);
    expect(await rotated(sim, text, { stolen: true, unasked: true })).toBe('done');
    const now = await targetOf(sim, text).readRotation(signal);
    expect([now.rotation, titles(await planned(sim, text)), sim.wrong]).toEqual([undefined, [], []]);
    expect(now.etcdCa.subject).not.toBe(before.etcdCa.subject);
  });

  it('is replaced once more if it was stolen during a rotation', async () => {
    const sim = await paused(2);
    const stolen = sim.client();
    expect(await rotated(sim, OWN, { stolen: true, unasked: true })).toBe('done');
    await expectEnded(sim);
    expect(sim.serves({ ...sim.client(), shows: stolen.shows })).toBe(false);
  });

  // Together the three cases kill the rotation at each of its writes.
  it.each([
    ['rotate', 1],
    ['apply, then rotate', 2],
    ['undo', 3],
  ])('survives a kill, followed by %s', async (next, from) => {
    for (let at = from; ; at += 3) {
      const sim = await founded(OWN);
      const first = sim.client();
      if ((await rotated(sim, OWN, { process: sim.start(at) })) === 'done') return expect(at).toBeGreaterThan(20);
      sim.pass(2);
      expect([at, await readyIn(sim)]).toEqual([at, expect.objectContaining({ length: 3 })]);
      const pass = (await progress(sim))?.pass;
      if (pass === undefined) continue;
      if (next.startsWith('apply'))
        expect([at, await apply(sim, OWN), (await progress(sim))?.pass]).toEqual([
          at,
          expect.stringMatching(/^(?:done|nothing-to-do)$/),
          pass,
        ]);
      const isBack = next === 'undo' && pass !== 'drop';
      if (next === 'undo')
        expect([at, await rotated(sim, OWN, { undo: true })]).toEqual([at, isBack ? 'done' : 'rotate.direction']);
      if (!isBack) expect([at, await rotated(sim, OWN)]).toEqual([at, 'done']);
      await expectEnded(sim);
      expect([at, sim.serves({ ...sim.client(), shows: first.shows })]).toEqual([at, isBack]);
    }
  });

  it('comes back wherever the undo is killed', async () => {
    for (let at = 1; ; at += 5) {
      const sim = await paused(2);
      const next = sim.client();
      const ended = await rotated(sim, OWN, { undo: true, process: sim.start(at) });
      sim.pass(2);
      const now = await progress(sim);
      if (now?.undoing === true) expect(await rotated(sim, OWN)).toBe('rotate.direction');
      if (now !== undefined) expect([at, await rotated(sim, OWN, { undo: true })]).toEqual([at, 'done']);
      await expectEnded(sim);
      expect([at, sim.serves(next)]).toEqual([at, false]);
      if (ended === 'done') return;
    }
  });

  it.each([1, 2])('lets members be replaced, join and get settings after pass %i', async (passes) => {
    const sim = await paused(passes);
    const text = textOf({ tls, replicas: 5, more: ', extraArgs: [{ name: snapshot-count, value: "5000" }]' });
    sim.wipe('etcd-1');
    expect(await rotated(sim, OWN)).toBe('rotate.not-ready');
    expect(await apply(sim, OWN)).toBe('done');
    expect(await rotated(sim, text)).toBe('rotate.not-ready');
    expect(await apply(sim, text)).toBe('done');
    expect(await rotated(sim, text)).toBe('done');
    await expectEnded(sim, text);
  });

  it.each([0, 1, 2])('is kept from a copy of the vault that ends after %i passes', async (passes) => {
    const sim = await paused(passes);
    const swap = sim.copyVault();
    await rotated(sim, OWN, { passes: 1 });
    swap();
    expect([await apply(sim, OWN), await rotated(sim, OWN)]).toEqual(['safety.vault-old', 'safety.vault-old']);
  });

  it('stays in its pass while a member does not tell which CAs it trusts', async () => {
    const sim = await paused(1);
    const process = sim.start();
    const acceptsOther = async () => ({ is: 'failed', reason: 'timeout', message: 'no answer' }) as const;
    const ended = await rotated(sim, OWN, { process: { ...process, asVault: { ...process.asVault, acceptsOther } } });
    expect([ended, (await progress(sim))?.pass]).toEqual([expect.stringContaining('rotate.not-proved'), 'trust']);
  });

  it('keeps its issuer until the rotation has ended', async () => {
    expect(await apply(await paused(1), textOf({ tls: '{ issuer: certManager }' }))).toBe('rotate.not-ready');
  });

  it('is not replaced before the founding, without its vault, or with the vault of another etcd', async () => {
    expect(await rotated(newSet(), OWN)).toBe('rotate.not-ready');
    const sim = await founded(OWN);
    expect(await rotated(sim, OWN, { undo: true })).toBe('rotate.direction');
    expect(await rotated(sim, OWN, { names: ['kubernetes-ca'] })).toBe('usage');
    sim.swapVault();
    expect(await rotated(sim, OWN)).toBe('vault.conflict,vault.conflict');
    sim.loseVault();
    expect(await rotated(sim, OWN)).toBe('vault.absent');
  });

  it.each([
    ['{ issuer: certManager }', 'kubectl delete secret etcd-ca --namespace default'],
    ['{ issuer: { kind: ClusterIssuer, name: company } }', 'name it in spec.tls.issuer'],
    ['{ clients: false, peers: false }', 'set spec.tls'],
  ])('is not keelson’s with %s, and the error says what to do', async (other, action) => {
    await expect(previewRotation(targetOf(newSet(), textOf({ tls: other })), {})).rejects.toMatchObject({
      code: 'usage',
      action: expect.stringContaining(action),
    });
  });
});
