import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { noQuestion } from '../../../src/cli/testing/run.ts';
import { hostId } from '../../../src/model/ids.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { accessIn } from '../../e2e/api-client.ts';
import { adding, cluster, README } from './cluster.ts';

const ALICE = 'age1365tafg53anr5cy58ejc3rsw39whmxu0mk53mn88gvlj6tyzpezqga6clm';
const BOB = `age1${'q'.repeat(58)}`;
const ETCD = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: ${/kubernetesVersion: (\S+)/.exec(README)?.[1]}
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
`;
const SINGLE = adding('etcd: { topology: stacked }', ETCD).replace(
  / {4}- .*/,
  '    - { name: cp-0, address: 10.77.0.20, roles: [control-plane, worker] }',
);

it('a removed administrator is named, also after a restore, until the offered command has ended the access', async () => {
  const { keelson, edit, sim } = await cluster(adding('access: { admins: [dora, erin] }', SINGLE));
  await keelson('kubeconfig --user dora --out dora');
  expect((await keelson('backup create --out before.backup')).code).toBe(0);
  edit(adding('access: { admins: [erin] }', SINGLE));
  expect((await keelson('plan')).said).toContain('the removal alone does not end the access of dora');
  const applied = await keelson('apply --yes');
  const command = /next: keelson (rotate .*)/.exec(applied.said)?.[1];
  expect(command, applied.said).toBe(
    'rotate etcd-ca kubernetes-ca front-proxy-ca service-account-key encryption-key --stolen',
  );
  expect(sim.vault.identity?.history).toBeUndefined();
  const restored = await keelson('restore before.backup --yes --confirm lab');
  expect(restored.code, restored.said).toBe(0);
  const status = await keelson('status');
  expect(status.code, status.said).toBe(0);
  for (const { said } of [status, await keelson('production')])
    expect(said).toMatch(new RegExp(`dora, removed from access.admins[^]*keelson ${command}`));

  const rotated = await keelson(`${command} --yes`);
  expect(rotated.code, rotated.said).toBe(0);
  const ca = new X509Certificate(sim.vault.clusterKeys.get('kubernetes-ca')?.public ?? '');
  expect(new X509Certificate(accessIn(readFileSync('dora', 'utf8')).cert).verify(ca.publicKey)).toBe(false);
  for (const line of ['status', 'production']) expect((await keelson(line)).said).not.toContain('dora');
});

it('an etcd offers the rotation at a terminal, after a recipient has left', async () => {
  const listing = (...more: string[]) => adding(`vault: { recipients: [${[ALICE, ...more].join(', ')}] }`, ETCD);
  const { keelson, atTerminal, edit, sim } = await cluster(listing(`{ name: bob, key: ${BOB} }`));
  edit(listing());
  sim.vault.reseal = { add: [], remove: [BOB], own: [ALICE], listed: true };
  const plan = (await keelson('plan')).said;
  expect(plan).toContain(`- vault.recipients[${BOB}]: bob\n`);
  expect(plan).toMatch(/Changes of permissions\n.*bob \(age1q+…\) can no longer open the vault/);
  const questions: string[] = [];
  const answering = (rotates: boolean) => ({
    ...noQuestion,
    confirm: async (question: string) => questions.push(question) > 0 && (rotates || question.startsWith('Apply')),
  });
  expect((await atTerminal(answering(false), 'apply')).code).toBe(0);
  expect(questions.at(-1)).toBe('Run keelson rotate etcd-ca --stolen now?');
  expect((await keelson('status')).said).toMatch(/bob \(age1q+…\), removed from vault.recipients/);
  const ran = await atTerminal(answering(true), 'apply');
  expect(ran.code, ran.said).toBe(0);
  expect((await keelson('status')).said).not.toContain('bob');
});

it('a recipient loses the vault also while one member of three is down', async () => {
  const more = [1, 2].map((n) => `    - { name: etcd-${n}, address: 10.77.0.1${n}, roles: [etcd] }\n`).join('');
  const listing = (...keys: string[]) => adding(`vault: { recipients: [${keys.join(', ')}] }`, ETCD + more);
  const { keelson, edit, sim } = await cluster(listing(ALICE, BOB));
  sim.powerOff(hostId('etcd-2'));
  edit(listing(ALICE));
  sim.vault.reseal = { add: [], remove: [BOB], own: [ALICE], listed: true };
  expect((await keelson('apply --yes')).said).toContain('can no longer open the vault');
  expect(sim.vault.reseal).toBeUndefined();
});

it('status says first that the vault has diverged, and a stranger cannot recover it past its recipients', async () => {
  const { keelson, sim } = await cluster(adding(`vault: { recipients: [${ALICE}] }`, ETCD));
  const { version, ...records } = sim.vault;
  sim.vault = {
    ...records,
    version: { ...version, origin: 'other', ancestors: new Set(), mark: { ...version?.mark, id: 'other' } } as never,
  };
  const status = await keelson('status');
  expect([status.code, status.said.split('\n')[0]]).toEqual([3, expect.stringContaining('diverged')]);
  sim.vault = emptyVault();
  sim.versions.clear();
  expect(await keelson('vault recover --yes')).toMatchObject({
    code: 5,
    said: expect.stringContaining('recover.not-listed'),
  });
});
