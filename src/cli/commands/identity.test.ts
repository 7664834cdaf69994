import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseConfig } from '../../config/parse.ts';
import { systemClock } from '../../operations/open/local.ts';
import { createVault } from '../../vault/vault.ts';
import { run } from '../testing/run.ts';

const ALICE = 'age1365tafg53anr5cy58ejc3rsw39whmxu0mk53mn88gvlj6tyzpezqga6clm';
const textWith = (spec: string) =>
  `apiVersion: keelson.dev/v1alpha1\nkind: Cluster\nmetadata: { name: lab }\n${spec}\n  kubernetesVersion: v1.35.0\n  hosts: [{ name: etcd-0, address: 10.0.0.1, roles: [etcd] }]\n`;

function configWith(spec: string) {
  const parsed = parseConfig(textWith(spec), 'cluster.yaml', undefined, true);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.config;
}

function directory(): string {
  const top = mkdtempSync(join(tmpdir(), 'keelson-identity-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  return top;
}

it('makes an identity once, and prints lines that cluster.yaml accepts', async () => {
  const file = join(directory(), 'identity.txt');
  const first = await run(['identity', 'bob', '--identity', file]);
  const text = readFileSync(file, 'utf8');
  const again = JSON.parse((await run(['identity', '--identity', file, '-o', 'json'])).out);
  expect(again).toMatchObject({ kind: 'Identity', file, made: false });
  expect(readFileSync(file, 'utf8')).toBe(text);
  expect(first.out + first.err).not.toContain('AGE-SECRET-KEY');
  const [key] = again.publicKeys;
  const { vault } = configWith(first.out.slice(first.out.indexOf('spec:'))).spec;
  expect(vault).toEqual({ recipients: [key], names: { [key]: 'bob' } });
  expect((await run(['identity', 'a, b', '--identity', file])).code).toBe(1);
});

it('parses recipients without names as before, so that their digest stays', () => {
  expect(configWith(`spec:\n  vault: { recipients: [${ALICE}] }`).spec.vault).toStrictEqual({ recipients: [ALICE] });
});

it('tells a person who is not listed what to send to whom', async () => {
  const top = directory();
  const config = configWith(`spec:\n  vault: { recipients: [{ name: alice, key: ${ALICE} }] }`);
  const options = { folder: join(top, 'vault'), cluster: 'lab', recipients: [ALICE], config, clock: systemClock };
  await createVault({ ...options, identityFile: join(top, 'first.txt') }).create({
    clusterUid: crypto.randomUUID(),
    clusterToken: 'lab-token',
    createdAt: '2026-01-01T00:00:00.000Z',
    etcd: { phase: 'new' },
  });
  const identityFile = join(top, 'bob.txt');
  const vault = createVault({ ...options, identityFile });
  expect(await vault.read()).toMatchObject({
    code: 'vault.identity-missing',
    action: expect.stringMatching(/run keelson identity, .*\(alice\).*keelson apply.*Only if nobody.*vault recover\.$/),
  });
  const [key] = JSON.parse((await run(['identity', '--identity', identityFile, '-o', 'json'])).out).publicKeys;
  await expect(vault.etcdCa()).rejects.toMatchObject({
    code: 'vault.identity-wrong',
    details: { action: expect.stringContaining(`send your public key ${key} to one of its recipients (alice)`) },
  });
});
