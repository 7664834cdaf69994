import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { run } from './testing/run.ts';

it('render asks no package repository, and says where the signing key will come from', {
  timeout: 60_000,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-render-'));
  const asked: unknown[] = [];
  const server = createServer((request, response) => {
    asked.push(request.url);
    response.writeHead(404).end();
  });
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/deb/`;
  const file = join(folder, 'cluster.yaml');
  const render = async (repository: string): Promise<string> => {
    const hosts = '[{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]';
    const spec = `{ kubernetesVersion: v1.36.3, software: { repository: { ${repository} } }, hosts: ${hosts} }`;
    writeFileSync(file, `{ apiVersion: keelson.dev/v1alpha1, kind: Cluster, metadata: { name: lab }, spec: ${spec} }`);
    const { code, err } = await run(['render', '-f', file, '--force', join(folder, 'out')]);
    expect(code, err).toBe(0);
    return readFileSync(join(folder, 'out/files.txt'), 'utf8');
  };

  expect(await render(`url: "${url}"`)).toContain(`.asc  (not here)  # fetched by apply from ${url}Release.key\n`);
  expect((await run(['validate', '-f', file])).code).toBe(0);
  writeFileSync(join(folder, 'key.asc'), 'KEY');
  expect(await render(`url: "${url}", signingKey: ./key.asc`)).toContain('.asc\n');
  expect(asked).toEqual([]);
});
