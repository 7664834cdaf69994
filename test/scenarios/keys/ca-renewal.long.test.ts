import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { CLUSTER_INFO, joinAuthorities } from '../../../src/facts/kube-trust.ts';
import { hostId } from '../../../src/model/ids.ts';
import { parseCertificate, publicKeySha256 } from '../../../src/model/x509.ts';
import { readCompanyCas } from '../../../src/operations/open/company-cas.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { authorityIn } from '../../../src/testing/sim/kubelet.ts';
import { fieldOf, LAST_CA, type Signed, sign } from '../../company.ts';
import { age, oldCertificates } from '../sim/ageing.ts';
import { applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked } from '../sim/having.ts';
import { present } from '../sim/versions.ts';
import { configOf, newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';
import { CA, operatorOf } from './operator.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-renewal-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Operator = Awaited<ReturnType<typeof operatorOf>>;

const root = sign(folder, 'Root');
const again = (name: string, { key }: Signed, of: string, more: Parameters<typeof sign>[2] = {}) =>
  sign(folder, name, { by: root, key, subject: `/O=Example Corp/CN=${of}`, extensions: [LAST_CA], ...more });

const allowing = (...nets: readonly string[]) => {
  const permitted = [...nets, '10.96.0.0', '127.0.0.0'].map((net) => `permitted;IP:${net}/255.255.255.0`);
  return {
    extensions: [
      LAST_CA,
      `nameConstraints = ${permitted.join()},permitted;IP:::1/ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff`,
    ],
  };
};

async function naming(ca: Signed, shape: Shape): Promise<Shape> {
  const pki = { kubernetesCa: fieldOf(ca) };
  const files = await readCompanyCas(configOf({ ...shape, company: { pki, files: {} } }), folder);
  return { ...shape, company: { pki, files } };
}

const heldCa = ({ sim }: Operator): string => sim.vault.clusterKeys.get('kubernetes-ca')?.public ?? '';

function daysLeft(own: Operator): number {
  return Math.floor((Date.parse(parseCertificate(heldCa(own)).notAfter) - own.sim.clock.wallMs()) / 86_400_000);
}

async function headline({ sim }: Operator, shape: Shape): Promise<string> {
  const [first] = (await asked(sim, subjectOf(shape), readStatus)).findings;
  return `${first?.severity}: ${first?.message}. ${first?.action}`;
}

/** Expects a healthy cluster, in which files, kubeconfigs and cluster-info have the vault's certificate. */
async function expectRenewed(own: Operator, shape: Shape): Promise<void> {
  const { sim, textOn } = own;
  const nodes = [...sim.machines.keys()].filter((host) => !host.startsWith('etcd'));
  const copies = [
    ...nodes.flatMap((host) => [textOn(host, CA), authorityIn(textOn(host, paths.kubeletKubeconfig))]),
    ...['admin', 'scheduler'].map((name) => authorityIn(textOn('cp-0', `/etc/kubernetes/${name}.conf`))),
    joinAuthorities(present(sim)?.find(CLUSTER_INFO) ?? null),
  ];
  expect([...new Set(copies)]).toEqual([heldCa(own)]);
  // The simulated machines do not report the virtual IP.
  const errors = (await own.errors(shape)).filter((line) => !line.startsWith('status.virtual-ip'));
  expect([...oldCertificates(sim), ...sim.kube.staleClients(), ...sim.check(), ...errors]).toEqual([]);
  expect(sim.vault.rotation ?? null).toBeNull();
  expect(await own.apply(shape)).toBe('nothing-to-do');
}

it.each(['stacked-3+1', 'external-1+1+1'])(
  '%s: apply brings a cluster back whose own CAs have expired',
  async (text) => {
    const own = await operatorOf(text);
    const { sim, shape } = own;
    const key = publicKeySha256(heldCa(own));
    await age(sim, daysLeft(own) - 49);
    expect(await own.apply()).toBe('done');
    expect(await headline(own, shape)).toMatch(/^warning: .*CA.* expires on .*keelson rotate/);
    const older = await own.backUp();

    await age(sim, 60);
    expect(await headline(own, shape)).toMatch(/^error: .*CA.* expired .*Run keelson apply, which gives the CA a new/);
    expect(await own.rotate({ names: ['all'] })).toMatch(/^rotate\.not-ready.*Run keelson apply/);
    expect(await own.apply()).toBe('done');
    expect([publicKeySha256(heldCa(own)), daysLeft(own)]).toEqual([key, 3649]);
    await expectRenewed(own, shape);

    expect(await own.restore(older)).toBe('done');
    await expectRenewed(own, shape);
  },
);

it('all machines move, although the name constraints of the company’s CA exclude the new network', async () => {
  const narrow = sign(folder, 'Narrow', { by: root, ...allowing('10.77.0.0') });
  const wide = again('Wide', narrow, 'Narrow', allowing('10.77.0.0', '10.77.1.0'));
  const base = shapeOf('stacked-3+1@services', 'preinstalled');
  const own = await operatorOf('stacked-3+1@services', await naming(narrow, base));
  const moved: Shape = { ...base, changed: ['the network of all machines'] };
  for (const id of own.sim.machines.keys()) own.sim.powerOff(id, 5_000);
  own.sim.reconfigure(configOf(await naming(narrow, moved)));
  await own.sim.clock.advance(30_000);

  expect(await own.apply(await naming(narrow, moved))).toMatch(
    /^pki\.ca-unusable.*do not allow 10\.77\.1\..*sign the CA’s key again.*run keelson apply/,
  );
  const still = again('Still', narrow, 'Narrow', allowing('10.77.0.0'));
  expect(await own.apply(await naming(still, moved))).toMatch(/^pki\.ca-unusable.*do not allow 10\.77\.1\./);
  expect(heldCa(own)).toBe(narrow.pem);
  const shape = await naming(wide, moved);
  expect(await own.apply(shape)).toBe('done');
  expect(heldCa(own)).toBe(wide.pem);
  await expectRenewed(own, shape);
});

it('a company’s CA is renewed while the cluster works and a worker is down, and by keelson after its expiry', async () => {
  const first = sign(folder, 'Short', { by: root, extensions: [LAST_CA], until: new Date('2026-03-15') });
  const base = shapeOf('stacked-1+2', 'preinstalled');
  const own = await operatorOf('stacked-1+2', await naming(first, base));
  const shape = await naming(again('Longer', first, 'Short', { until: new Date('2026-09-01') }), base);
  own.sim.powerOff(hostId('worker-1'));
  await own.missed();
  expect(await own.apply(shape)).toMatch(/^host\.unreachable/);
  expect(own.textOn('worker-0', CA)).not.toBe(first.pem);
  own.sim.powerOn(hostId('worker-1'));
  await own.missed();
  expect(await own.apply(shape)).toBe('done');
  await expectRenewed(own, shape);

  await age(own.sim, 250);
  expect(await own.apply(shape)).toMatch(/^pki\.ca-unusable.*has expired.*remove spec\.pki\.kubernetesCa/);
  expect(await own.apply(base)).toBe('done');
  await expectRenewed(own, base);
  expect(await own.rotate({ names: ['kubernetes-ca'], passes: 3 }, base)).toBe('done');
});

it('the renewal of expired CAs goes on wherever apply is killed', async () => {
  const own = await operatorOf('stacked-3+1');
  await age(own.sim, daysLeft(own) + 1);
  let kills = 0;
  while (await applyUntil(own.sim, own.shape, (call) => call === 70 + kills * 9)) kills += 1;
  expect(kills).toBeGreaterThan(8);
  expect(await own.apply()).toMatch(/^(?:done|nothing-to-do)$/);
  await expectRenewed(own, own.shape);
});

it('all machines move, although the name constraints of etcd’s CA exclude the new network', async () => {
  const narrow = sign(folder, 'Etcd', { by: root, ...allowing('10.77.0.0') });
  const wide = again('Wide etcd', narrow, 'Etcd', allowing('10.77.0.0', '10.77.1.0'));
  const base = shapeOf('stacked-3+0', 'preinstalled');
  const moved: Shape = { ...base, changed: ['the network of all machines'] };
  const sim = newCluster(base, 1);
  const applyWith = (ca: Signed, of: Shape) => {
    const shape = { ...of, company: { pki: { ca: fieldOf(ca) }, files: {} } };
    return applied(sim, shape, { ...subjectOf(shape), configuredCa: ca.pem });
  };
  expect(await applyWith(narrow, base)).toBe('done');
  expect(await applyWith(wide, base)).toMatch(/^change\.ca/);
  for (const id of sim.machines.keys()) sim.powerOff(id, 5_000);
  sim.reconfigure(configOf(moved));
  await sim.clock.advance(30_000);
  expect(await applyWith(narrow, moved)).toMatch(/^pki\.ca-unusable/);
  expect(await applyWith(wide, moved)).toBe('done');
  expect([sim.vault.ca?.certificate, sim.vault.rotation, ...sim.check()]).toEqual([wide.pem, null]);
  expect(await applyWith(wide, moved)).toBe('nothing-to-do');
});

it('an etcd without control planes comes back after its CA has expired', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  await age(sim, 3700);
  const apply = () => applied(sim, shape, subjectOf(shape));
  expect([await apply(), await apply(), ...oldCertificates(sim), ...sim.check()]).toEqual(['done', 'nothing-to-do']);
});

it('expired CAs are renewed although a control plane is permanently lost', async () => {
  const own = await operatorOf('stacked-3+1');
  own.sim.destroy(hostId('cp-2'));
  await age(own.sim, daysLeft(own) + 1);
  const shape = shapeOf('stacked-2+1', 'preinstalled');
  expect([await own.apply(shape), await own.apply(shape), ...own.sim.check()]).toEqual(['done', 'nothing-to-do']);
});
