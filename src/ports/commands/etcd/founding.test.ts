import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'founding-'));
afterAll(() => rmSync(folder, { recursive: true }));

function program(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return path;
}

it('ends a member without asking it, and waits until it is gone', async () => {
  const etcd = program('etcd', `trap '' TERM; echo up; while :; do sleep 0.05; done`);
  const member = spawn(etcd, { stdio: ['ignore', 'pipe', 'ignore'] });
  const ended = once(member, 'exit');
  await once(member.stdout, 'data');
  // Only the member above counts as a process of the founding container, whatever else runs on this computer.
  program('grep', `[ "$3" = /proc/${member.pid}/cgroup ]`);
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  // The test's event loop must go on, because it has to collect the ended member, which would stay a zombie otherwise.
  const functions = shellFile(import.meta.url, '../lib/founding.sh');
  const ending = spawn('sh', ['-c', `${functions}\nend_founding; founders; [ -z "$pids" ] || echo left >&2`], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const said: Buffer[] = [];
  ending.stderr.on('data', (chunk: Buffer) => said.push(chunk));
  await once(ending, 'close');
  expect(Buffer.concat(said).toString()).toBe('');
  expect(await ended).toEqual([null, 'SIGKILL']);
});
