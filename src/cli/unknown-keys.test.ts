import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ScannedHost, ScanOptions } from '../host/host-keys.ts';
import { KeelsonError } from '../model/errors.ts';
import { hostId } from '../model/ids.ts';
import type { Login } from '../operations/unmanaged/reach.ts';
import { noQuestion, run } from './testing/run.ts';

const [KEY, OTHER] = ['a', 'b'].map((letter) => `SHA256:${letter.repeat(43)}`) as [string, string];

vi.mock('../host/host-keys.ts', () => ({
  scanHostKeys: async ({ hosts }: ScanOptions): Promise<ScannedHost[]> =>
    hosts.map(({ id, address }) => {
      const keys = [{ type: 'ssh-ed25519', fingerprint: KEY, knownHostsLine: `${address} ssh-ed25519 bmV3` }];
      return { host: id, place: address, result: { is: 'seen', keys, recorded: 'unknown', matches: undefined } };
    }),
}));
vi.mock('../operations/unmanaged/inspect.ts', () => ({
  inspect: async ({ allow }: Login) => {
    const found = { id: hostId('cp-1'), address: '192.0.2.11', role: 'control-plane' } as const;
    const answers = [await allow([found]), await allow([{ ...found, newKey: KEY }])];
    throw new KeelsonError('host.unreachable', `allowed: ${answers.join()}`);
  },
}));

const advised = (err: string): string[] => /, run keelson (.*)$/m.exec(err)?.[1]?.split(' ') ?? [];

describe('hosts trust', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'keelson-trust-'));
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
  const trust = (...flags: string[]) => ['hosts', 'trust', '-f', join(folder, 'cluster.yaml'), ...flags];
  const recorded = (file = join(folder, '.keelson/lab/known_hosts')) =>
    existsSync(file) ? (readFileSync(file, 'utf8').match(/192\S+/g) ?? []) : [];

  it('records nothing with --yes alone, and advises a command with the fingerprints', async () => {
    const { code, err } = await run(trust('--yes'));
    const again = trust('--yes', '--fingerprint', `cp-0=${KEY}`, '--fingerprint', `worker-0=${KEY}`);
    expect([code, advised(err), recorded()]).toEqual([1, again, []]);
    expect([(await run(again)).code, recorded().length]).toEqual([0, 2]);
  });

  it.each([
    [['--accept-new-keys'], ['192.0.2.10', '192.0.2.11']],
    [['worker-0', '--yes'], ['192.0.2.11']],
    [['--accept-new-keys', '--fingerprint', `cp-0=${OTHER}`], []],
  ])('with %j records %j', async (flags, addresses) => {
    await run(trust(...flags));
    expect(recorded()).toEqual(addresses);
  });
});

describe('a command without cluster.yaml', () => {
  const inspect = ['inspect', 'admin@192.0.2.10'];

  it('accepts no unknown key with --yes, but with the advised command', async () => {
    const { err } = await run([...inspect, '--yes']);
    expect(advised(err)).toEqual([...inspect, '--yes', '--fingerprint', `cp-1=${KEY}`]);
    expect((await run(advised(err))).err).toContain('allowed: true,true');
    expect((await run([...inspect, '--yes', '--accept-new-keys'])).err).toContain('allowed: true,true');
  });

  it('refuses a key that differs from the given fingerprint', async () => {
    expect((await run([...inspect, '--yes', '--fingerprint', `cp-1=${OTHER}`])).err).toContain('[host.key-changed]');
  });

  it('asks a person', async () => {
    const { err } = await run(inspect, { interactive: true }, { ...noQuestion, confirm: async () => false });
    expect(err).toContain('allowed: false,false');
  });
});
