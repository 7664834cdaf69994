import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ensureBase } from '../../../lab/base-image.ts';
import { startSshd, type TestSshd } from '../../host/testing/sshd.ts';
import { hostId } from '../../model/ids.ts';
import { openContext } from '../open/context.ts';
import { recordScanned, scanCluster, unrecorded } from './trust.ts';

const never = new AbortController().signal;
let folder: string;
let file: string;
let sshd: TestSshd;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-trust-'));
  file = join(folder, 'cluster.yaml');
  sshd = await startSshd(await ensureBase(() => {}));
  const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  ssh: { user: root, port: ${sshd.port}, identityFile: ${sshd.identityFile} }
  hosts:
${[1, 2, 3].map((n) => `    - { name: etcd-${n}, address: 10.77.0.${n}, roles: [etcd] }`).join('\n')}
`;
  writeFileSync(file, text);
});
afterEach(async () => {
  await sshd.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('a machine that cluster.yaml lists no longer can be logged in to once its key is recorded', async () => {
  const former = ['old=127.0.0.1'];
  const old = hostId('old');
  const login = async (): Promise<void> => {
    await using context = await openContext({ file, former, identity: join(folder, 'identity') });
    await context.machines.connect(old, never);
  };
  await expect(login()).rejects.toMatchObject({ code: 'host.key-unknown' });

  const scan = await scanCluster({ file }, { hosts: former, fingerprints: new Map(), replace: [] }, never);
  expect(scan.scanned.map(({ host }) => host)).toEqual([old]);
  await recordScanned(scan, unrecorded(scan));
  await login();
});
