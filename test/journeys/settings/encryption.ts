import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import { backupDatabase } from '../../../src/vault/backup.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { ctl, expectEmptyPlan, sh } from '../commands.ts';
import type { Case } from '../journey.ts';

const PASSWORD = 'nobody-may-read-this';
const SMALL = 250;
/** Together these are longer than one answer of etcd may be. */
const LARGE = 12;
const NOT_READY = ['events', '--field-selector=reason=NodeNotReady'];

/** The name of the key after the rotation. The backup `first` has the key before it. */
let present = '';

export const encryptionCases: readonly Case[] = [
  {
    name: 'Secrets are encrypted, in etcd and in backups, and get another key',
    needed: true,
    run: async (cluster) => {
      // Earlier cases have rebooted a node and stopped its kubelet.
      await ctl(cluster, 'delete', ...NOT_READY);
      await createSecrets(cluster);
      expect(await backUp(cluster, 'clear')).toBe(true);
      cluster.editConfig(({ spec }) => {
        spec.encryption = { resources: ['secrets'] };
      });
      await run(cluster, 'apply');
      const first = await expectEncrypted(cluster);
      await expectEmptyPlan(cluster);
      expect(await backUp(cluster, 'first')).toBe(false);

      await run(cluster, 'rotate', 'encryption-key');
      present = await expectEncrypted(cluster);
      expect(present).not.toBe(first);
      // The only API server has restarted three times in a row.
      expect(await ctl(cluster, 'get', ...NOT_READY, '-o', 'name')).toBe('');
      const { encryption } = await cluster.document(0, ['rotate', '--status']);
      expect(encryption).toMatchObject({ key: present, missing: [] });
      expect(await backUp(cluster, 'second')).toBe(false);
    },
  },
  {
    name: 'a backup of the old key is restored, and encrypted with the present one',
    run: async (cluster) => {
      await run(cluster, 'restore', backupOf(cluster, 'first'), '--confirm', 'lab', '--skip-backup');
      expect(await expectEncrypted(cluster)).toBe(present);
      expect(await backUp(cluster, 'restored')).toBe(false);
    },
  },
  {
    name: 'that backup is restored on new machines, with a recovered vault that never had its key',
    run: async (cluster) => {
      // The machines' copies would repair the vault, so these are lost too.
      for (const machine of cluster.machines()) await machine.exec(['sh', '-c', 'rm -f /var/lib/keelson/vault*']);
      for (const name of ['encryption.age', 'version']) await rm(join(cluster.vault, name));
      const { stdout, stderr } = await cluster.keelson(['plan']);
      expect(stdout + stderr).toContain('safety.vault-old');
      await run(cluster, 'vault', 'recover');
      expect(await expectEncrypted(cluster)).toBe(present);
      expect((await cluster.document(0, ['plan'])).steps).toMatchObject([{ kind: 'vault-stored' }]);
      for (const { name } of cluster.machines()) await cluster.lab.exchange(name);
      await run(cluster, 'hosts', 'trust', '--replace-all');
      await run(cluster, 'restore', backupOf(cluster, 'first'), '--confirm', 'lab');
      expect(await expectEncrypted(cluster)).toBe(present);
    },
  },
];

async function run(cluster: TestCluster, ...args: readonly string[]): Promise<void> {
  await cluster.keelsonEnds(0, [...args, '--yes'], { timeoutMs: 600_000 });
}

async function createSecrets(cluster: TestCluster): Promise<void> {
  const items = Array.from({ length: SMALL + LARGE }, (_, n) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: n < LARGE ? `large-${n}` : `small-${n}` },
    immutable: n % 2 === 0,
    stringData: { password: PASSWORD, more: 'x'.repeat(n < LARGE ? 800_000 : 1) },
  }));
  const file = '/root/secrets.json';
  await cluster.machine('cp-0').writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await ctl(cluster, 'create', '-f', file);
}

function backupOf(cluster: TestCluster, name: string): string {
  return join(cluster.folder, `${name}.backup`);
}

/** Makes a backup, and returns whether its database has the password in clear. */
async function backUp(cluster: TestCluster, name: string): Promise<boolean> {
  const file = backupOf(cluster, name);
  await cluster.keelsonEnds(0, ['backup', 'create', '--out', file]);
  return (await buffer(backupDatabase(file, cluster.identityFile))).includes(PASSWORD);
}

/** Expects that one key encrypts all Secrets, and that the control plane has no other. Returns the key’s name. */
async function expectEncrypted(cluster: TestCluster): Promise<string> {
  const [etcd] = await cluster.gateways(['cp-0']);
  const values = [...((await etcd?.list('/registry/secrets/default/small-')) ?? []).values()];
  values.push(...((await etcd?.list('/registry/secrets/default/large-11')) ?? []).values());
  expect(values).toHaveLength(SMALL + 1);
  expect(values.filter((value) => value.includes(PASSWORD))).toHaveLength(0);
  const names = [...new Set(values.map((value) => /^k8s:enc:secretbox:v1:([^:]+):/.exec(value)?.[1]))];
  const placed = await sh(cluster, 'grep -ho "name: key-[^,]*" /etc/kubernetes/pki/encryption-* | sort -u');
  expect(names.map((name) => `name: ${name}\n`)).toEqual([placed]);
  expect(atob(await ctl(cluster, 'get', 'secret/small-100', '-o', 'jsonpath={.data.password}'))).toBe(PASSWORD);
  return names[0] ?? '';
}
