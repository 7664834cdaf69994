import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { traits } from './traits.ts';

it('prints KMS sockets, missing files and entries of /etc/hosts, but no key', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-traits-'));
  const server = createServer().listen(join(folder, 'up-kms.sock'));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  const file = join(folder, 'enc.yaml');
  const providers = [
    '  - kms:',
    '      endpoint: unix:///in/container/up-kms.sock',
    '#     endpoint: unix:///commented.sock',
    '  - kms: { name: b, "endpoint": "unix:///run/down-kms.sock", timeout: 3s }',
    '  - aescbc: { keys: [{ name: a, secret: c2VjcmV0 }] }',
  ];
  writeFileSync(file, `${providers.join('\n')}\n`);
  const [program, ...args] = traits('localhost', file, [file, join(folder, 'policy.yaml')]).argv;
  const output = execFileSync(program, args, { encoding: 'utf8' });
  expect(output.match(/^(?:kms|lacks)=.*/gm)).toEqual([
    'kms=/in/container/up-kms.sock|listens',
    'kms=/run/down-kms.sock|',
    `lacks=${folder}/policy.yaml`,
  ]);
  expect(output).toContain('hosts=127.0.0.1\n');
  expect(output).not.toContain('c2VjcmV0');
});
