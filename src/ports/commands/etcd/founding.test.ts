import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';
import { readInitialCluster } from './etcd.ts';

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

it('prints the reason of a panic, however long its stack is', () => {
  const log = join(folder, 'founding.log');
  const reason = 'panic: state.commit 170 is out of range [0, 140]';
  writeFileSync(
    log,
    `starting\n${reason}\n\ngoroutine 1 [running]:\n${'main.main()\n\tmain.go:31 +0x28\n'.repeat(20)}`,
  );
  program('grep', 'false');
  const [shell = '', ...args] = readInitialCluster().argv.map((word) => word.replace('/run/keelson/founding.log', log));
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  expect(execFileSync(shell, args, { env, encoding: 'utf8' })).toBe(`starting\n${reason}\n\n`);
});
