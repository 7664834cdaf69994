import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { HostId } from '../../../src/model/ids.ts';
import { reveal } from '../../../src/model/reveal.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { apply, codeOf, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { issuer, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const shapes = ['3', 'external-3+2+1', 'stacked-3+1'].map((text) => [text, shapeOf(text, 'preinstalled')] as const);
const [[, three]] = shapes as [(typeof shapes)[number]];

const DAY_MS = 86_400_000;

const caOf = ({ vault }: SimCluster): string => vault.ca?.certificate ?? '';

/** Runs an ordinary apply. */
async function keep(sim: SimCluster, shape: Shape, options = {}): Promise<string> {
  return describeApplied(await sim.clock.drive(apply(sim.process(), shape, options)));
}

describe.each(shapes)('a rotation of etcd’s CA: %s', (_text, shape) => {
  it('leads to another CA while users write, and an apply between the passes has nothing to do', async () => {
    const sim = await runningCluster(shape, 3);
    const before = caOf(sim);
    for (const pass of ['trust', 'issue']) {
      expect(describeApplied(await onePass(sim, shape))).toBe('done');
      expect(sim.vault.rotation?.pass).toBe(pass);
      expect(await keep(sim, shape)).toBe('nothing-to-do');
    }
    expect(describeApplied(await onePass(sim, shape))).toBe('done');
    expect(sim.vault.rotation).toBeNull();
    expect(caOf(sim)).not.toContain(before);
    await sim.clock.advance(20_000);
    expect(notOf(sim, caOf(sim))).toEqual([]);
    expect(await keep(sim, shape)).toBe('nothing-to-do');
  });

  it.each([1, 2])('is undone after %i passes', async (passes) => {
    const sim = await runningCluster(shape, 5);
    const before = caOf(sim);
    for (let n = 0; n < passes; n += 1) expect(describeApplied(await onePass(sim, shape))).toBe('done');
    expect(describeApplied(await rotate(sim, shape, { undo: true }))).toBe('done');
    await sim.clock.advance(20_000);
    expect(caOf(sim)).toBe(before);
    expect(notOf(sim, before)).toEqual([]);
  });
});

describe('a rotation of etcd’s CA', () => {
  it('signs with the right CA when certificates are renewed between the passes', async () => {
    const sim = await runningCluster(three, 7);
    for (let pass = 0; pass < 2; pass += 1) {
      await onePass(sim, three);
      sim.stopClients();
      await sim.clock.advance(DAY_MS);
      sim.startClients();
      const issuedBefore = new Date(sim.clock.now().getTime() - DAY_MS / 2).toISOString();
      const subject = { ...subjectOf(three), renewal: { issuedBefore, hosts: [] } };
      expect(await keep(sim, three, { subject })).toBe('done');
    }
    expect(describeApplied(await rotate(sim, three))).toBe('done');
    await sim.clock.advance(20_000);
    expect(notOf(sim, caOf(sim))).toEqual([]);
  });

  it.each([0, 1, 2])('waits for a machine that is off after %i passes', async (passes) => {
    const sim = await runningCluster(three, 9);
    for (let pass = 0; pass < passes; pass += 1) await onePass(sim, three);
    const { rotation } = sim.vault;
    const off = 'etcd-1' as HostId;
    sim.powerOff(off);
    expect(codeOf(await onePass(sim, three))).toBe('host.unreachable');
    expect(sim.vault.rotation).toBe(rotation);
    sim.powerOn(off);
    await sim.clock.advance(30_000);
    expect(describeApplied(await rotate(sim, three))).toBe('done');
    await sim.clock.advance(20_000);
    expect(notOf(sim, caOf(sim))).toEqual([]);
  });

  it('cannot be undone when its last pass has begun', async () => {
    const sim = await runningCluster(three, 11);
    await onePass(sim, three);
    await onePass(sim, three);
    // The run dies when it has begun the last pass.
    const onCall = () => {
      if (sim.vault.rotation?.pass === 'drop') sim.killOperators();
    };
    await onePass(sim, three, { onCall });
    expect(sim.vault.rotation?.pass).toBe('drop');
    expect(codeOf(await onePass(sim, three, { undo: true }))).toBe('rotate.direction');
    await sim.clock.advance(60_000);
    expect(describeApplied(await rotate(sim, three))).toBe('done');
    expect(notOf(sim, caOf(sim))).toEqual([]);
  });

  it('goes on from a copy of the vault that is older than its first pass', async () => {
    const sim = await runningCluster(three, 13);
    const [copy, former] = [{ ...sim.vault }, caOf(sim)];
    for (let pass = 0; pass < 3; pass += 1) {
      sim.vault = { ...copy };
      expect(describeApplied(await onePass(sim, three))).toBe('done');
    }
    await sim.clock.advance(20_000);
    expect([caOf(sim) === former, sim.vault.rotation ?? null, notOf(sim, caOf(sim))]).toEqual([false, null, []]);
  });

  it('is known to the machines: an older copy without a serial is refused, before anything changes', async () => {
    const sim = await runningCluster(three, 13);
    const copies = [{ ...sim.vault }];
    const refused = async () => {
      const present = sim.vault;
      withoutVersions(sim, ...copies);
      for (const [n, copy] of copies.entries()) {
        sim.vault = { ...copy };
        const before = sim.fingerprint();
        expect([n, codeOf(await sim.clock.drive(apply(sim.process(), three)))]).toEqual([n, 'safety.vault-old']);
        expect(sim.fingerprint()).toBe(before);
      }
      sim.vault = present;
    };
    for (let pass = 0; pass < 3; pass += 1) {
      expect(describeApplied(await onePass(sim, three))).toBe('done');
      await refused();
      copies.push({ ...sim.vault });
    }
  });

  it('may be forgotten by a vault that is recovered from the machines after the first pass', async () => {
    const sim = await runningCluster(three, 17);
    await onePass(sim, three);
    const { rotation } = sim.vault;
    if (!rotation) throw new Error('no rotation');
    sim.vault = emptyVault();
    await recover(sim, three, { remains: { etcdCa: rotation.former } });
    expect(await keep(sim, three)).toBe('done');
    expect(describeApplied(await rotate(sim, three))).toBe('done');
    await sim.clock.advance(20_000);
    expect(notOf(sim, caOf(sim))).toEqual([]);
  });

  it('leads to a company’s own CA that cluster.yaml names later, and back to one that keelson makes', async () => {
    const sim = await runningCluster(three, 19);
    const folder = mkdtempSync(join(tmpdir(), 'keelson-rotation-'));
    const own = await issuer.createCa({ commonName: 'ca.example', algorithm: 'ecdsa-p256', validitySeconds: 1e8 });
    const files = { certificate: join(folder, 'ca.crt'), key: join(folder, 'ca.key') };
    writeFileSync(files.certificate, own.certificate);
    writeFileSync(files.key, reveal(own.key));
    const before = subjectOf(three);
    const pki = { ...before.config.spec.pki, ca: files };
    const config = { ...before.config, spec: { ...before.config.spec, pki } };
    const subject = { ...before, config, configuredCa: own.certificate };
    const copy = { ...sim.vault };
    expect(await keep(sim, three, { subject })).toMatch(/^change\.ca: /);
    for (let pass = 0; pass < 3; pass += 1) {
      expect(describeApplied(await onePass(sim, three, { subject }))).toBe('done');
      expect(sim.vault.rotation?.cross).toBeUndefined();
      expect(await keep(sim, three, { subject })).toBe('nothing-to-do');
    }
    expect(caOf(sim)).toBe(own.certificate);
    expect(codeOf(await onePass(sim, three, { subject }))).toBe('rotate.own-ca');
    await sim.clock.advance(20_000);
    expect(notOf(sim, own.certificate)).toEqual([]);
    const present = sim.vault;
    sim.vault = copy;
    withoutVersions(sim, present);
    expect(await keep(sim, three)).toMatch(/^safety\.vault-old: /);
    sim.vault = present;
    expect(describeApplied(await rotate(sim, three))).toBe('done');
    await sim.clock.advance(20_000);
    expect(caOf(sim)).not.toBe(own.certificate);
    expect(notOf(sim, caOf(sim))).toEqual([]);
    rmSync(folder, { recursive: true });
  });

  it('never lets a CA sign that the machines do not trust yet, whatever the vault says', async () => {
    const sim = await runningCluster(three, 15);
    const { ports, exit } = sim.process();
    const spec = { commonName: 'etcd-ca-20260101t000000z', algorithm: 'ecdsa-p256', validitySeconds: 1e8 } as const;
    await sim.clock.drive(ports.pki.createCa(spec).then(ports.vault.beginRotation));
    await sim.clock.drive(ports.vault.moveRotation({ pass: 'issue' }));
    exit();
    const before = sim.fingerprint();
    expect(codeOf(await onePass(sim, three))).toBe('safety.vault-old');
    expect(codeOf(await sim.clock.drive(apply(sim.process(), three)))).toBe('safety.vault-old');
    expect(sim.fingerprint()).toBe(before);
  });
});
