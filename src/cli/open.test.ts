import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openOptions } from './open.ts';
import { run } from './testing/run.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-open-'));
afterAll(() => rmSync(folder, { recursive: true }));

const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  hosts: [{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]
`;

it.each([['validate'], ['render', join(folder, 'out')], ['runs']])(
  '%s reads a named pipe only once',
  async (...args) => {
    const pipe = join(folder, `${args[0]}.yaml`);
    execFileSync('mkfifo', [pipe]);
    const [{ code }] = await Promise.all([run([...args, '-f', pipe]), writeFile(pipe, text)]);
    expect(code).toBe(0);
  },
);

it('adopt does not take a missing cluster.yaml for an empty one', async () => {
  const session = { options: { file: join(folder, 'missing.yaml') }, io: {} };
  expect(await openOptions(session as never, '')).not.toHaveProperty('text');
});
