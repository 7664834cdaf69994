import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { ScannedHost, ScanOptions } from '../host/host-keys.ts';
import { systemClock } from '../operations/open/local.ts';
import { createVault } from '../vault/vault.ts';
import { noQuestion, run } from './testing/run.ts';

const OLD = '192.0.2.10 ssh-ed25519 b2xk\n192.0.2.11 ssh-ed25519 b2xk\n';

vi.mock('../host/host-keys.ts', () => ({
  scanHostKeys: async ({ hosts, knownHostsFile }: ScanOptions): Promise<ScannedHost[]> =>
    hosts.map(({ id, address }) => {
      const [known, knownHostsLine] = [readFileSync(knownHostsFile, 'utf8'), `${address} ssh-ed25519 bmV3`];
      const recorded = known.includes(knownHostsLine) ? 'same' : known.includes(address) ? 'changed' : 'unknown';
      const keys = [{ type: 'ssh-ed25519', fingerprint: 'SHA256:new', knownHostsLine }];
      return { host: id, place: address, result: { is: 'seen', keys, recorded, matches: undefined } };
    }),
}));
vi.mock('../operations/backup/targets.ts', () => ({ backupToRestore: async () => 'lab.backup' }));
vi.mock('../operations/target.ts', () => ({
  openTarget: async () => ({ name: 'lab', kind: 'cluster', waitsFor: () => [], [Symbol.asyncDispose]: async () => {} }),
}));
vi.mock('../operations/restore/restore.ts', () => ({ restore: async () => ({}) }));

let folder: string;
const knownHosts = (): string => join(folder, '.keelson/lab/known_hosts');
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-restore-'));
  const at = { folder: join(folder, '.keelson/lab'), identityFile: join(folder, 'identity.txt') };
  await createVault({ ...at, cluster: 'lab', recipients: [], clock: systemClock }).create({
    clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d',
    clusterToken: 'token',
    createdAt: '2026-11-21T10:15:00.000Z',
    etcd: { phase: 'new' },
  });
  writeFileSync(knownHosts(), OLD);
  writeFileSync(
    join(folder, 'cluster.yaml'),
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  hosts: [{ name: cp-0, address: 192.0.2.10, roles: [control-plane] }, { name: worker-0, address: 192.0.2.11, roles: [worker] }]
`,
  );
});
afterEach(() => rmSync(folder, { recursive: true }));

function restore(answers: boolean[], ...flags: string[]) {
  const files = ['-f', join(folder, 'cluster.yaml'), '--identity', join(folder, 'identity.txt')];
  const confirm = async (question: string) => answers.shift() ?? noQuestion.confirm(question);
  return run(['restore', 'lab.backup', ...files, ...flags], { interactive: true }, { ...noQuestion, confirm });
}

it.each([[[false]], [[true, false]]])('asks for new host keys again after the answers %j', async (answers) => {
  expect((await restore([...answers])).err).toContain('nothing was recorded');
  expect(readFileSync(knownHosts(), 'utf8')).toBe(OLD);
  const { code, out, err } = await restore([true, true]);
  expect([code, out, err]).toEqual([0, '', expect.stringContaining('2 keys recorded')]);
  expect(err).not.toContain('next:');
  expect((await restore([])).code).toBe(0);
});

it('never takes --yes for trust, and names the command', async () => {
  const { code, err } = await restore([], '--yes', '--confirm', 'lab');
  expect([code, err.replace(/\s+/g, ' ')]).toEqual([5, expect.stringContaining('hosts trust --replace-all')]);
  expect(readFileSync(knownHosts(), 'utf8')).toBe(OLD);
});

it('does not offer to replace all machines while one has its recorded key', async () => {
  writeFileSync(knownHosts(), OLD.replace('b2xk', 'bmV3'));
  expect((await restore([])).err).toBe('');
});
