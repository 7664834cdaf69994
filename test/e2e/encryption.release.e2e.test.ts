import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupDatabase } from '../../src/vault/backup.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

const PASSWORD = 'nobody-may-read-this';
const SMALL = 250;
/** Together these are longer than one answer of etcd may be. */
const LARGE = 12;
const LONG = { timeoutMs: 600_000 };

describe('a control plane with Secrets in clear', () => {
  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const backupOf = (name: string) => join(cluster.folder, `${name}.backup`);

  beforeAll(async () => {
    cluster = await createNodes({ name: 'e2e-encryption', machines: [{ name: 'cp-0' }] });
    await cluster.install();
    const items = Array.from({ length: SMALL + LARGE }, (_, n) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: n < LARGE ? `large-${n}` : `small-${n}` },
      immutable: n % 2 === 0,
      stringData: { password: PASSWORD, more: 'x'.repeat(n < LARGE ? 800_000 : 1) },
    }));
    await cp().writeFile('/root/secrets.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await kubectl(cp(), 'create', '-f', '/root/secrets.json');
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function run(...args: string[]): Promise<void> {
    const { stdout, stderr } = await cluster.keelsonEnds(0, [...args, '--yes'], LONG);
    tell(`keelson ${args.join(' ')}\n${stdout}${stderr}`);
  }

  /** Makes a backup, and returns whether its database has the password in clear. */
  async function backUp(name: string): Promise<boolean> {
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backupOf(name)]);
    return (await buffer(backupDatabase(backupOf(name), cluster.identityFile))).includes(PASSWORD);
  }

  /** Expects that one key encrypts all Secrets, that the control plane has no other, and that nothing is left to do. Returns the key's name. */
  async function expectEncrypted(): Promise<string> {
    const [etcd] = await cluster.gateways();
    const values = [...((await etcd?.list('/registry/secrets/default/small-')) ?? []).values()];
    values.push(...((await etcd?.list('/registry/secrets/default/large-11')) ?? []).values());
    expect(values).toHaveLength(SMALL + 1);
    expect(values.filter((value) => value.includes(PASSWORD))).toHaveLength(0);
    const names = [...new Set(values.map((value) => /^k8s:enc:secretbox:v1:([^:]+):/.exec(value)?.[1]))];
    const { stdout } = await cp().exec([
      'sh',
      '-c',
      'grep -ho "name: key-[^,]*" /etc/kubernetes/pki/encryption-* | sort -u',
    ]);
    expect(names.map((name) => `name: ${name}\n`)).toEqual([stdout]);
    expect(atob(await kubectl(cp(), 'get', 'secret/small-100', '-o', 'jsonpath={.data.password}'))).toBe(PASSWORD);
    expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
    return names[0] ?? '';
  }

  let [first, second] = ['', ''];

  it('gets them encrypted, in etcd and in backups', { timeout: 700_000 }, async () => {
    expect(await backUp('clear')).toBe(true);
    cluster.editConfig((file) => {
      file.spec.encryption = { resources: ['secrets'] };
    });
    await run('apply');
    first = await expectEncrypted();
    expect(await backUp('first')).toBe(false);
  });

  it('gets another key', { timeout: 700_000 }, async () => {
    await run('rotate', 'encryption-key');
    second = await expectEncrypted();
    expect(second).not.toBe(first);
    // The only API server has restarted three times within a minute.
    expect(await kubectl(cp(), 'get', 'events', '--field-selector=reason=NodeNotReady', '-o', 'name')).toBe('');
    expect((await cluster.document(0, ['rotate', '--status'])).encryption).toMatchObject({ key: second, missing: [] });
    expect(await backUp('second')).toBe(false);
  });

  it('restores a backup of the old key, and encrypts it with the present one', { timeout: 700_000 }, async () => {
    await run('restore', backupOf('first'), '--confirm', 'lab', '--skip-backup');
    expect(await expectEncrypted()).toBe(second);
    expect(await backUp('restored')).toBe(false);
  });

  it('does so on a new machine, with a vault that was recovered and never had that key', {
    timeout: 900_000,
  }, async () => {
    await rm(join(cluster.vault, 'encryption.age'));
    const { stdout, stderr } = await cluster.keelson(['plan']);
    expect(stdout + stderr).toContain('safety.vault-old');
    await run('vault', 'recover');
    expect(await expectEncrypted()).toBe(second);
    await cluster.lab.exchange('cp-0');
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace-all', '--yes']);
    await run('restore', backupOf('first'), '--confirm', 'lab');
    expect(await expectEncrypted()).toBe(second);
  });
});
