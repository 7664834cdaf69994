import { describe, expect, it } from 'vitest';
import { encryptionFile, serialOf } from '../../../src/desired/encryption.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { Encryptable } from '../../../src/model/encryptable.ts';
import { hostId } from '../../../src/model/ids.ts';
import { reveal } from '../../../src/model/reveal.ts';
import { previewRotation, type RotateRequest, rotate } from '../../../src/operations/rotate.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readRotation } from '../../../src/operations/status/rotation-status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import type { ProcessOptions } from '../../../src/testing/sim/process.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { become } from '../sim/changing.ts';
import { founded } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { Restores } from '../sim/restoring.ts';
import { onePass } from '../sim/rotation.ts';
import { targetOf } from '../sim/target.ts';
import { otherVersions, present } from '../sim/versions.ts';
import { newCluster, policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const HOURS = 12 * 3_600_000;
const SECRETS = 5;
const plain = shapeOf('stacked-3', 'preinstalled');
const encrypting = (shape: Shape, ...encryption: Encryptable[]): Shape => ({ ...shape, encryption });
const stacked = encrypting(plain, 'secrets');
const alone = encrypting(shapeOf('stacked-1', 'preinstalled'), 'secrets');
const never = new AbortController().signal;

async function keep(sim: SimCluster, shape: Shape, options: ProcessOptions = {}, subject?: Subject): Promise<string> {
  become(sim, shape);
  const applied = await sim.clock.drive(apply(sim.process(options), shape, subject ? { subject } : {}), HOURS);
  return describeApplied(applied);
}

async function serving(sim: SimCluster): Promise<void> {
  while (present(sim) === undefined) await sim.clock.advance(1_000);
  await sim.clock.advance(10_000);
}

async function withSecrets(shape: Shape, seed = 1, count = SECRETS): Promise<SimCluster> {
  const sim = await founded(shape, seed);
  await serving(sim);
  for (let n = 0; n < count; n += 1)
    present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: `own-${n}` } });
  return sim;
}

const pass = async (sim: SimCluster, shape: Shape, options: Parameters<typeof onePass>[2] = {}) =>
  describeApplied(await onePass(sim, shape, { encryption: true, ...options }));

/** `keelson rotate encryption-key`. */
async function rotated(sim: SimCluster, shape: Shape): Promise<void> {
  do expect(await pass(sim, shape)).toBe('done');
  while (sim.vault.encryption?.state.rotation !== undefined);
}

/** Runs the whole command. Its test writes, which measure gaps, and its test pods belong to no step of the journal. */
async function command(sim: SimCluster, request: RotateRequest) {
  const report = await sim.clock.drive(rotate(targetOf(sim, alone), request), HOURS);
  const others = sim.violations.filter(
    (one) => !/^journal-first: .* received (?:put|remove|create Pod|\w+ ConfigMap)/.test(one),
  );
  sim.violations.splice(0, sim.violations.length, ...others);
  return report;
}

const keyOf = ({ vault }: SimCluster): string => vault.encryption?.state.writes ?? '';
const formsOf = (sim: SimCluster, kind: string) => [...new Set(present(sim)?.envelopes(kind).values())];

/** Returns the names of the keys in all files of all machines. */
function keysOnMachines(sim: SimCluster): readonly string[] {
  const texts = [...sim.machines.values()].flatMap(({ files }) => [...files.values()].map(({ content }) => content));
  return [...(sim.vault.encryption?.keys ?? [])].flatMap(([name, key]) =>
    texts.some((text) => text.includes(reveal(key))) ? [name] : [],
  );
}

/** Expects that no Secret is lost, that each object is stored as cluster.yaml says, and that nothing is left to do. */
async function expectSettled(sim: SimCluster, shape: Shape, count = SECRETS): Promise<void> {
  await sim.clock.advance(20_000);
  // A machine that has just booted may still start its API server and its node.
  for (let n = 0; n < 12 && checkMade(sim).length > 0; n += 1) await sim.clock.advance(10_000);
  const { encryption = [] } = shape;
  const form = (resource: Encryptable) => (encryption.includes(resource) ? `k8s:enc:secretbox:v1:${keyOf(sim)}:` : '');
  expect(
    present(sim)
      ?.all('Secret')
      .filter(({ metadata }) => metadata.name.startsWith('own-')),
  ).toHaveLength(count);
  expect([formsOf(sim, 'Secret'), formsOf(sim, 'ConfigMap')]).toEqual([[form('secrets')], [form('configmaps')]]);
  expect(keysOnMachines(sim)).toEqual(encryption.length === 0 ? [] : [keyOf(sim)]);
  expect([...checkMade(sim), ...sim.check()]).toEqual([]);
  const told = JSON.stringify([...sim.journals.values()]) + sim.trace.join('\n');
  for (const key of sim.vault.encryption?.keys.values() ?? []) expect(told).not.toContain(reveal(key));
  expect(await keep(sim, shape)).toBe('nothing-to-do');
}

/** `keelson restore`. A worker or an old node may need a second apply. */
async function restored(sim: SimCluster, shape: Shape, backups: Restores): Promise<void> {
  const ran = await sim.clock.drive(backups.run(sim.process(), shape, policy), HOURS);
  expect(describeApplied(ran)).toBe('done');
  expect(await keep(sim, shape)).toBe('done');
  backups.over();
}

async function backedUp(sim: SimCluster, shape: Shape): Promise<Restores> {
  const backups = new Restores(sim);
  await backups.save(sim.process(), shape);
  expect(backups.hasBackup).toBe(true);
  return backups;
}

function replaceAll(sim: SimCluster): void {
  sim.ending = true;
  for (const host of sim.machines.keys()) {
    sim.replace(host);
    sim.powerOn(host);
  }
}

const OWN = '/etc/kubernetes/pki/own.yaml';

function withOwnFile(shape: Shape): Subject {
  const { config, ...rest } = subjectOf(shape);
  const { controlPlane } = config.spec;
  if (controlPlane === undefined) throw new Error('there is no control plane');
  const apiServer = { ...controlPlane.apiServer, extraArgs: [{ name: 'encryption-provider-config', value: OWN }] };
  return { ...rest, config: { ...config, spec: { ...config.spec, controlPlane: { ...controlPlane, apiServer } } } };
}

function copyKeys(sim: SimCluster, host: string): void {
  const machine = sim.machines.get(hostId(host));
  const file = machine?.files.get(encryptionFile(sim.vault.encryption?.state) ?? '');
  machine?.putFile(OWN, file?.content ?? '', '600', 0);
}

/** Returns calls that are spread over a whole run. */
async function momentsIn(run: (options: ProcessOptions) => Promise<unknown>, count: number): Promise<number[]> {
  let calls = 0;
  await run({ onCall: (call) => (calls = call) });
  return Array.from({ length: count }, (_, n) => Math.floor((calls * (n + 0.7)) / count));
}

const cutAt = (at: number) => ({ cuts: [{ at, form: cutForms[at % cutForms.length] ?? 'not-run' }] }) as const;

describe.each(['stacked-3', 'external-1+2+1'])('spec.encryption: %s', (text) => {
  const before = shapeOf(text, 'preinstalled');
  const shape = encrypting(before, 'secrets');

  it('is switched on, gets another key, and encrypts older backups with it when they are restored', async () => {
    const sim = await withSecrets(before);
    const clear = await backedUp(sim, before);
    expect(await keep(sim, shape)).toBe('done');
    await expectSettled(sim, shape);
    const [first, older] = [keyOf(sim), await backedUp(sim, shape)];
    await rotated(sim, shape);
    const second = keyOf(sim);
    expect(second).not.toBe(first);
    await expectSettled(sim, shape);
    for (const backups of [older, clear]) {
      await restored(sim, shape, backups);
      await expectSettled(sim, shape);
      expect(keyOf(sim)).toBe(second);
    }
  });
});

describe('spec.encryption', () => {
  it('is there from the founding, in one run and without a restart', async () => {
    const sim = newCluster(stacked, 1);
    expect(await keep(sim, stacked)).toBe('done');
    expect(sim.journals.size).toBe(1);
    expect(JSON.stringify([...sim.journals.values()])).not.toMatch(/restart kube-apiserver|defragment/);
    present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'own-0' } });
    await expectSettled(sim, stacked, 1);
  });

  it('follows the list of resources page by page, and decrypts everything when the field is removed', async () => {
    const { encryption: _resources, ...off } = alone;
    const sim = await withSecrets(alone, 1, 210);
    const backups = await backedUp(sim, alone);
    for (const shape of [encrypting(off, 'secrets', 'configmaps'), encrypting(off, 'configmaps'), off]) {
      expect(await keep(sim, shape)).toBe('done');
      await expectSettled(sim, shape, 210);
    }
    sim.vault = emptyVault();
    await recover(sim, off);
    await restored(sim, off, backups);
    await expectSettled(sim, off, 210);
    expect(await keep(sim, alone)).toBe('done');
    await expectSettled(sim, alone, 210);
  });

  it('goes on when switching it on is cut off', async () => {
    const first = await withSecrets(plain);
    for (const at of await momentsIn((options) => keep(first, stacked, options), 7)) {
      const sim = await withSecrets(plain, at);
      await keep(sim, stacked, cutAt(at));
      await sim.rest();
      expect(await keep(sim, stacked), `call ${at}`).toMatch(/^(?:done|nothing-to-do)$/);
      await expectSettled(sim, stacked);
    }
  });

  it('gives the keys to a control plane that joins between two passes, and takes them from one that leaves', async () => {
    const sim = await withSecrets(alone);
    expect(await pass(sim, alone)).toBe('done');
    expect(await keep(sim, alone)).toBe('done');
    await expectSettled(sim, alone);
    const [two, three] = [shapeOf('external-1+2+1', 'preinstalled'), shapeOf('external-1+3+1', 'preinstalled')];
    for (const [from, to] of [
      [two, three],
      [three, two],
    ] as const) {
      const changing = await withSecrets(encrypting(from, 'secrets'));
      expect(await pass(changing, encrypting(from, 'secrets'))).toBe('done');
      expect(await keep(changing, encrypting(to, 'secrets'))).toBe('done');
      await expectSettled(changing, encrypting(to, 'secrets'));
    }
  });

  it('stays through an upgrade, also one between two passes', async () => {
    const from: Shape = { ...alone, source: 'bundle', version: 'v1.35.4' };
    const to = { ...from, version: 'v1.36.3' };
    const sim = await withSecrets(from);
    expect(await pass(sim, from)).toBe('done');
    expect(await keep(sim, to)).toBe('done');
    expect(otherVersions(sim)).toEqual([]);
    await expectSettled(sim, to);
  });

  it('gives a backup its key when it is restored while an upgrade waits', async () => {
    const from: Shape = { ...alone, source: 'bundle', version: 'v1.35.4' };
    const to = { ...from, version: 'v1.36.3' };
    const sim = await withSecrets(from);
    const backups = await backedUp(sim, from);
    await rotated(sim, from);
    await restored(sim, to, backups);
    expect(otherVersions(sim)).toEqual([]);
    await expectSettled(sim, to);
  });

  it('is switched on with two members of etcd, of which neither may pause', async () => {
    const before = shapeOf('stacked-2', 'preinstalled');
    const two = encrypting(before, 'secrets');
    const sim = await withSecrets(before);
    expect(await keep(sim, two)).toBe('done');
    await expectSettled(sim, two);
  });

  it('retires no key while a webhook refuses to have one Secret written again', async () => {
    const sim = await withSecrets(alone);
    expect(await pass(sim, alone)).toBe('done');
    for (let n = 0; n < 2; n += 1) {
      const process = sim.process();
      const { kube } = process.ports;
      const mergePatch: typeof kube.mergePatch = async (call, ref, patch) =>
        ref.name === 'own-3'
          ? { is: 'refused', status: 403, reason: 'Forbidden', message: 'the webhook says no' }
          : kube.mergePatch(call, ref, patch);
      const ports = { ...process.ports, kube: { ...kube, mergePatch } };
      expect(describeApplied(await sim.clock.drive(apply({ ...process, ports }, alone), HOURS))).toMatch(
        /^encryption\.not-rewritten: .*1 of \d+ secrets .*Secret default\/own-3: the webhook says no/,
      );
      expect(keysOnMachines(sim)).toHaveLength(2);
    }
    expect(await keep(sim, alone)).toBe('done');
    await expectSettled(sim, alone);
  });

  it('is handed over to a copy of its file, and no Secret is stored in clear', async () => {
    const own = withOwnFile(plain);
    const sim = await withSecrets(stacked);
    const [key, forms] = [keyOf(sim), formsOf(sim, 'Secret')];
    const advice = async () => {
      const ran = await sim.clock.drive(apply(sim.process(), plain, { subject: own }), HOURS);
      return ran.is === 'failed' ? `${ran.error.code}: ${ran.error.action}` : ran.is;
    };
    copyKeys(sim, 'cp-0');
    sim.machines.get(hostId('cp-1'))?.putFile(OWN, 'resources: []\n', '600', 0);
    expect(await advice()).toMatch(
      /^change\.encryption: As root on cp-1 and cp-2, copy it: install -b -D -m 600 \S+\/encryption-\S+ \S+\/own\.yaml /,
    );
    for (const host of ['cp-1', 'cp-2']) copyKeys(sim, host);
    const hasSwitched = () =>
      sim.machines.get(hostId('cp-1'))?.files.get(paths.apiServerManifest)?.content.includes(OWN);
    expect(await keep(sim, plain, { onCall: () => hasSwitched() && sim.killOperators() }, own)).not.toBe('done');
    await sim.rest();
    expect(keyOf(sim)).toBe(key);
    expect(await keep(sim, plain, {}, own)).toBe('done');
    present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'later' } });
    expect(formsOf(sim, 'Secret')).toEqual(forms);
    const left = [...sim.machines.values()].flatMap(({ files }) => [...files.keys()].filter(serialOf));
    expect([left, sim.vault.encryption?.state.reads, sim.vault.encryption?.keys.has(key)]).toEqual([[], [], true]);
    expect(sim.check()).toEqual([]);
    await sim.clock.advance(20_000);
    expect(await keep(sim, plain, {}, own)).toBe('nothing-to-do');
  });

  it('is not handed over during a rotation', async () => {
    const { encryption: _resources, ...off } = alone;
    const sim = await withSecrets(alone);
    expect(await pass(sim, alone)).toBe('done');
    copyKeys(sim, 'cp-0');
    expect(await keep(sim, off, {}, withOwnFile(off))).toMatch(/^change\.encryption/);
  });

  it('is not exchanged for another file of the user’s own, nor the other way round', async () => {
    const { encryption: _resources, ...off } = alone;
    const own = withOwnFile(off);
    const sim = await withSecrets(alone);
    const backups = await backedUp(sim, alone);
    expect(await keep(sim, off, {}, own)).toMatch(/^change\.encryption: objects are encrypted with the vault/);
    expect(await keep(sim, off)).toBe('done');
    sim.machines.get(hostId('cp-0'))?.putFile(OWN, 'resources: []\n', '600', 0);
    expect(await keep(sim, off, {}, own)).toBe('done');
    expect(await keep(sim, alone)).toMatch(
      /^change\.encryption: the API server on cp-0 encrypts with keys of your own/,
    );
    const refusal = async (subject: Subject) => {
      const ran = await sim.clock.drive(backups.run(sim.process(), off, policy, [], { subject }), HOURS);
      return ran.is === 'failed' ? `${ran.error.code}: ${ran.error.action}` : ran.is;
    };
    // A new cluster without that argument has spec.encryption by default.
    expect(await refusal(subjectOf(alone))).toMatch(/^change\.encryption: .* encryption in spec\.disable/);
    expect(await refusal(own)).toMatch(/^change\.encryption: .* add encryption to spec\.disable/);
    await restored(sim, off, backups);
    expect(await keep(sim, alone)).toBe('done');
    await expectSettled(sim, alone);
  });
});

describe('a restore on new machines', () => {
  it.each([
    ['stacked-3', 'kept'],
    ['external-1+2+1', 'kept'],
    ['stacked-1', 'recovered'],
  ])('reads a backup from before encryption was switched off: %s, vault %s', async (text, vault) => {
    const off = shapeOf(text, 'preinstalled');
    const on = encrypting(off, 'secrets');
    const sim = await withSecrets(on);
    const backups = await backedUp(sim, on);
    expect(await keep(sim, off)).toBe('done');
    if (vault === 'recovered') {
      sim.vault = emptyVault();
      await recover(sim, off);
    }
    replaceAll(sim);
    await restored(sim, off, backups);
    await expectSettled(sim, off);
  });
});

describe('a backup from before the first API server', () => {
  it.each(['the same', 'new'])('becomes a whole cluster on %s machines', async (machines) => {
    const sim = newCluster(alone, 1);
    await keep(sim, alone, { onCall: () => sim.etcd.serving().length > 0 && sim.killOperators() });
    await sim.rest();
    expect(present(sim)).toBeUndefined();
    const backups = await backedUp(sim, alone);
    expect(await keep(sim, alone)).toBe('done');
    if (machines === 'new') replaceAll(sim);
    await restored(sim, alone, backups);
    present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'own-0' } });
    await expectSettled(sim, alone, 1);
  });
});

describe('keelson rotate encryption-key', () => {
  it.each([0, 1, 2])('goes on by the same command when it is cut off after %i passes', async (count) => {
    const begun = await withSecrets(stacked);
    for (let n = 0; n < count; n += 1) expect(await pass(begun, stacked)).toBe('done');
    await begun.clock.advance(20_000);
    const copy = async (seed: number) => {
      const sim = newCluster(stacked, seed, begun);
      await serving(sim);
      return sim;
    };
    const whole = await copy(0);
    for (const at of await momentsIn((options) => pass(whole, stacked, options), 5)) {
      const sim = await copy(at);
      await pass(sim, stacked, cutAt(at));
      await sim.rest();
      if (count === 0 || sim.vault.encryption?.state.rotation !== undefined) await rotated(sim, stacked);
      expect(sim.vault.encryption?.keys.size, `call ${at}`).toBe(2);
      await expectSettled(sim, stacked);
    }
  });

  it('shows its passes, is not undone, and begins again after a theft', async () => {
    const sim = await withSecrets(alone);
    const names = ['encryption-key'] as const;
    const { result } = await sim.clock.drive(previewRotation(targetOf(sim, alone), { names }));
    expect(JSON.stringify(result)).toMatch(/create a key, sealed in the vault.*restart kube-apiserver/);
    for (const word of ['read', 'write']) {
      expect(await pass(sim, alone)).toBe('done');
      const { ports, exit } = sim.process();
      const { encryption } = await sim.clock.drive(
        readRotation({ subject: subjectOf(alone), ports }, never).finally(exit),
      );
      expect(encryption).toMatchObject({ rotation: { pass: word }, missing: [] });
    }
    expect(await pass(sim, alone, { undo: true })).toMatch(/^rotate\.direction/);
    const seen = keyOf(sim);
    await command(sim, { names, stolen: true, confirm: async () => true });
    expect([keyOf(sim) === seen, sim.vault.encryption?.keys.size]).toEqual([false, 3]);
    await expectSettled(sim, alone);
  });

  it('is the last part of rotate all, which goes on with it', async () => {
    const sim = await withSecrets(alone);
    const first = keyOf(sim);
    const all = (confirm: () => boolean) => command(sim, { names: ['all'], confirm: async () => confirm() });
    expect(await all(() => sim.vault.encryption?.state.rotation === undefined)).toBeNull();
    const { ca } = sim.vault;
    await all(() => true);
    expect([keyOf(sim) === first, sim.vault.ca]).toEqual([false, ca]);
    await expectSettled(sim, alone);
  });
});

describe('a vault without the present encryption keys', () => {
  it('changes nothing, and is recovered in the middle of a rotation', async () => {
    const sim = await withSecrets(stacked);
    const { encryption: _keys, ...earliest } = sim.vault;
    const older = { ...sim.vault };
    for (let n = 0; n < 2; n += 1) expect(await pass(sim, stacked)).toBe('done');
    const key = keyOf(sim);
    withoutVersions(sim, earliest, older);
    for (const [vault, shape] of [
      [earliest, plain],
      [earliest, stacked],
      [older, stacked],
    ] as const) {
      sim.vault = { ...vault };
      expect(await keep(sim, shape)).toMatch(/^safety\.vault-old: cp-0 has encryption keys/);
    }
    sim.vault = emptyVault();
    expect(await recover(sim, stacked)).toMatchObject({
      keys: expect.arrayContaining([expect.objectContaining({ name: 'encryption-key' })]),
    });
    expect(await keep(sim, stacked)).toBe('done');
    expect(keyOf(sim)).toBe(key);
    await expectSettled(sim, stacked);
  });

  it('takes them from a later backup, on new machines', async () => {
    const sim = await withSecrets(stacked);
    const older = { ...sim.vault };
    await rotated(sim, stacked);
    const [key, backups] = [keyOf(sim), await backedUp(sim, stacked)];
    sim.vault = older;
    replaceAll(sim);
    await restored(sim, stacked, backups);
    expect(keyOf(sim)).toBe(key);
    await expectSettled(sim, stacked);
  });
});
