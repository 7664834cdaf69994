import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { certificateFiles, etcdCa } from '../../../src/desired/certificates.ts';
import { reveal } from '../../../src/model/reveal.ts';
import { Secret } from '../../../src/model/secret.ts';
import { chainsTo, parseCertificate } from '../../../src/model/x509.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import type { CertificatePair } from '../../../src/ports/issuer.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { authorities, makeAuthority } from '../../authorities.ts';
import { apply, codeOf, describeApplied } from '../sim/apply.ts';
import { founded } from '../sim/founded.ts';
import { halfFounded } from '../sim/half-founded.ts';
import { newCluster, type Shape, subjectOf } from '../sim/world.ts';

const shape: Shape = { members: 3, source: 'preinstalled' };
const folder = mkdtempSync(join(tmpdir(), 'keelson-changed-ca-'));
afterAll(() => rmSync(folder, { recursive: true }));

let corrected: CertificatePair;
let subject: Subject;
beforeAll(async () => {
  const { clock } = newCluster(shape, 1).process().ports;
  const spec = { commonName: 'ca.example', algorithm: 'ecdsa-p256', validitySeconds: 1e8 } as const;
  corrected = await createIssuer({ clock }).createCa(spec);
  const files = { certificate: join(folder, 'ca.crt'), key: join(folder, 'ca.key') };
  writeFileSync(files.certificate, corrected.certificate);
  writeFileSync(files.key, reveal(corrected.key));
  const before = subjectOf(shape);
  const { config } = before;
  const pki = { ...config.spec.pki, ca: files };
  subject = {
    ...before,
    config: { ...config, spec: { ...config.spec, pki } },
    configuredCa: corrected.certificate,
  };
});

/** Expects the corrected CA, and certificates of it alone, on all machines of a complete cluster. */
function expectCorrected(sim: SimCluster): void {
  expect(sim.vault.ca?.certificate).toBe(corrected.certificate);
  for (const { files } of sim.machines.values()) {
    expect(files.get(etcdCa.certPath)?.content).toBe(corrected.certificate);
    for (const { certPath } of certificateFiles)
      expect(chainsTo(files.get(certPath)?.content ?? '', corrected.certificate)).toBe(true);
  }
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
}

describe('a CA that is corrected in cluster.yaml', () => {
  it.each([0, 1, 3])(
    'takes the place of the vault’s while %i members have begun, and they start again',
    async (begun) => {
      const sim = await halfFounded(shape, begun);
      const before = new Map([...sim.machines.keys()].map((id) => [id, sim.etcd.process(id)?.pid]));
      expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject })))).toBe('done');
      expectCorrected(sim);
      for (const [id, pid] of before) if (pid !== undefined) expect(sim.etcd.process(id)?.pid).not.toBe(pid);
      expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject })))).toBe('nothing-to-do');
    },
  );

  it('does so wherever the apply is cut off', async () => {
    const one = await halfFounded(shape, 3);
    for (let at = 3; at < 160; at += 13) {
      const sim = newCluster(shape, at, one);
      const form = cutForms[at % cutForms.length] ?? 'not-run';
      await sim.clock.drive(apply(sim.process({ cuts: [{ at, form }] }), shape, { subject }));
      await sim.rest();
      for (let n = 0; n < 5; n += 1) await sim.clock.drive(apply(sim.process(), shape, { subject }));
      expectCorrected(sim);
    }
  });

  it('may be taken out of it: keelson makes one in the place of a CA that etcd cannot use', async () => {
    const sim = await halfFounded(shape, 3);
    const forServers = authorities.find(({ name }) => name === 'for servers');
    if (forServers === undefined) throw new Error('no such CA');
    const files = makeAuthority(folder, forServers);
    const certificate = readFileSync(files.certificate, 'utf8');
    sim.vault.ca = { certificate, key: new Secret(readFileSync(files.key, 'utf8')) };
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    const made = sim.vault.ca?.certificate ?? '';
    expect(parseCertificate(made).subject.text).toBe('CN=etcd-ca');
    for (const machine of sim.machines.values()) expect(machine.files.get(etcdCa.certPath)?.content).toBe(made);
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  });

  it('is refused once the cluster is founded', async () => {
    const sim = await founded(shape, 1);
    expect(codeOf(await sim.clock.drive(apply(sim.process(), shape, { subject })))).toBe('change.ca');
  });
});
