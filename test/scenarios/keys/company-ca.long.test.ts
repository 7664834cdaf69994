import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { certificateFiles } from '../../../src/desired/certificates.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { chainsTo, parseCertificate, publicKeySha256 } from '../../../src/model/x509.ts';
import { readCompanyCas } from '../../../src/operations/open/company-cas.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { CaFiles } from '../../../src/ports/issuer.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { fieldOf, LAST_CA, type Signed, sign } from '../../company.ts';
import { apply as applyIn, describeApplied } from '../sim/apply.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { recover } from '../sim/recovering.ts';
import { expectOnlyStored } from '../sim/stored-vault.ts';
import { present } from '../sim/versions.ts';
import { configOf, newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';
import { CA, operatorOf } from './operator.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-company-'));
afterAll(() => rmSync(folder, { recursive: true }));

const root = sign(folder, 'Root');
const below = (name: string, more: Parameters<typeof sign>[2] = {}) =>
  sign(folder, name, { by: root, extensions: [LAST_CA], ...more });
const [first, proxy] = [below('Kubernetes'), below('Proxy')];
const small = shapeOf('stacked-1+1', 'preinstalled');
const ONE = { names: ['kubernetes-ca'] } as const;
type Operator = Awaited<ReturnType<typeof operatorOf>>;

async function naming(ca: CaFiles, shape = small, ofProxy = proxy): Promise<Shape> {
  const pki = { autoRenew: shape === small, kubernetesCa: fieldOf(ca), frontProxyCa: fieldOf(ofProxy) };
  const files = await readCompanyCas(configOf({ ...shape, company: { pki, files: {} } }), folder);
  return { ...shape, company: { pki, files } };
}

/** Expects that machines trust only the CA, that API servers send its chain, and that pods get its anchor. */
function expectInUse({ sim, textOn }: Operator, ca: Signed, hosts = ['cp-0'], top = root): void {
  for (const host of hosts) {
    expect([textOn(host, CA), textOn(host, '/etc/kubernetes/pki/front-proxy-ca.crt')]).toEqual([ca.pem, proxy.pem]);
    expect(certificatesIn(textOn(host, '/etc/kubernetes/pki/apiserver.crt')).slice(1)).toEqual([ca.pem, top.pem]);
  }
  const published = present(sim)
    ?.all('ConfigMap')
    .find(({ metadata }) => metadata.name === 'kube-root-ca.crt');
  const ofPods = certificatesIn(Object(published?.data)['ca.crt']);
  expect(ofPods.map((one) => [chainsTo(one, one), publicKeySha256(one)])).toEqual([[true, publicKeySha256(ca.pem)]]);
  expect([textOn('worker-0', CA), ...sim.kube.staleClients(), ...sim.check()]).toEqual([ca.pem]);
}

async function advice({ sim }: Operator, shape: Shape): Promise<readonly string[]> {
  const { ports, exit } = sim.process();
  const reading = readStatus({ subject: subjectOf(shape), ports }, new AbortController().signal);
  return (await sim.clock.drive(reading.finally(exit))).findings.map(({ severity, code }) => `${severity} ${code}`);
}

it('a wrong key is refused before there is a vault', async () => {
  const shape = await naming({ ...first, key: proxy.key });
  const sim = newCluster(shape, 1);
  expect(await applyOnce(sim, shape)).toMatch(/^pki\.ca-unusable.*the key of another certificate/);
  expect(sim.vault).toEqual(emptyVault());
});

it('a new cluster keeps the chain in a join, an upgrade, a new vault and on new machines, without the files', async () => {
  const ca = below('Short', { until: new Date('2026-03-15'), extensions: ['nameConstraints = excluded;DNS:cp-3'] });
  const of = (text: string, version: string) => naming(ca, { ...shapeOf(text, 'bundle'), version });
  const own = await operatorOf('stacked-1+1', await of('stacked-1+1', 'v1.35.4'));
  expectInUse(own, ca);
  expect(await advice(own, own.shape)).toContain('warning status.ca-ends-first');
  for (const path of [ca.key, ca.certificate]) rmSync(path);
  expect(await own.apply(await of('stacked-1+1', 'v1.36.3'))).toBe('done');
  expectInUse(own, ca);
  const grown = await of('stacked-3+1', 'v1.36.3');
  expect(await own.apply(grown)).toBe('done');
  expectInUse(own, ca, ['cp-1', 'cp-2']);
  own.sim.vault = emptyVault();
  await recover(own.sim, grown);
  await expectOnlyStored(own.sim, grown);
  expect(await own.apply(grown)).toBe('nothing-to-do');
  const backup = await own.backUp(grown);
  own.lose();
  expect(await own.restore(backup, grown)).toBe('done');
  expectInUse(own, ca, ['cp-0', 'cp-2']);
  expect(await own.apply(await of('stacked-5+1', 'v1.36.3'))).toMatch(/^pki\.ca-unusable.*do not allow cp-3/);
});

it('etcd’s certificates on a control plane that joins later expire with etcd’s CA', async () => {
  const ca = below('Etcd', { until: new Date('2026-03-15') });
  const company = { pki: { ca: fieldOf(ca) }, files: {} };
  const of = (text: string): Shape => ({ ...shapeOf(text, 'preinstalled'), company });
  const sim = newCluster(of('stacked-1+0'), 1);
  for (const shape of [of('stacked-1+0'), of('stacked-3+0')]) {
    become(sim, shape);
    await sim.clock.advance(20_000);
    const subject = { ...subjectOf(shape), configuredCa: ca.pem };
    expect(describeApplied(await sim.clock.drive(applyIn(sim.process(), shape, { subject })))).toBe('done');
  }
  const files = sim.machines.get(hostId('cp-2'))?.files;
  const ends = certificateFiles.map(({ certPath }) => parseCertificate(files?.get(certPath)?.content ?? '').notAfter);
  expect([...new Set(ends), ...sim.check()]).toEqual([parseCertificate(ca.pem).notAfter]);
});

it('a running cluster changes to the company’s CAs, to a successor, and back to a CA of keelson', async () => {
  const own = await operatorOf('stacked-1+1');
  const { sim, rotate, apply, textOn } = own;
  const [older, shape] = [await own.backUp(), await naming(first)];
  expect(await advice(own, shape)).toContain('info status.other-ca');
  expect(await rotate({ names: ['kubernetes-ca', 'front-proxy-ca'], passes: 3 }, shape)).toBe('done');
  expectInUse(own, first);
  expect(await apply(shape)).toBe('nothing-to-do');
  expect(await own.restore(older, shape)).toBe('done');
  expectInUse(own, first);

  const { ca } = sim.vault;
  expect(await rotate({ names: ['all'] }, shape)).toMatch(/^rotate\.own-ca/);
  expect(sim.vault.ca).toEqual(ca);
  expect(await rotate({ ...ONE, stolen: true }, shape)).toMatch(
    /already\. To go on now, remove spec.pki.kubernetesCa .* thief can still use the Kubernetes CA/,
  );
  expect(await rotate(ONE, await naming(below('Renewed', { key: first.key })))).toContain('needs a new key');
  const second = below('Successor', { subject: '/O=Example Corp/CN=Kubernetes' });
  const next = await naming(second);
  const pauses = async (...passes: readonly (string | undefined)[]) => {
    for (const pass of passes)
      expect([
        await rotate({ ...ONE, clientsReady: pass === 'issue' }, next),
        sim.vault.keyRotation?.pass,
        sim.kube.staleClients(),
      ]).toEqual(['done', pass, []]);
  };
  await pauses('trust');
  expect(await rotate(ONE, next)).toMatch(/^usage.*--clients-ready/);
  await pauses('issue');
  expect(await rotate({ ...ONE, undo: true }, next)).toBe('done');
  expectInUse(own, first);
  await pauses('trust', 'issue');
  sim.vault = emptyVault();
  await recover(sim, next);
  await pauses(undefined);
  expectInUse(own, second);
  expect(await rotate(ONE, shape)).toMatch(/^pki\.ca-unusable.*recorded as retired/);
  expect(await rotate({ names: ['front-proxy-ca'] }, await naming(second, small, first))).toContain('as retired');

  const renewed = sign(folder, 'Root 2', {
    subject: '/O=Example Corp/CN=Root',
    key: root.key,
    until: new Date('2026-02-01'),
  });
  writeFileSync(second.certificate, second.pem + renewed.pem);
  expect(await apply(await naming(second))).toBe('done');
  expectInUse(own, second, ['cp-0'], renewed);
  expect(await advice(own, await naming(second))).toContain('warning status.ca-ends-first');

  expect(await rotate({ ...ONE, passes: 3 })).toBe('done');
  expect([textOn('cp-0', paths.trustedCas), await apply(), ...sim.kube.staleClients()]).toEqual(['', 'nothing-to-do']);
});
