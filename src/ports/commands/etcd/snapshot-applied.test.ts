import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { snapshotApplied } from './etcd.ts';

const folder = mkdtempSync(join(tmpdir(), 'snapshot-applied-'));
afterAll(() => rmSync(folder, { recursive: true }));

const line = (message: string) => `{"level":"info","caller":"etcdserver/server.go","msg":"${message}"}\n`;

it.each([
  ['has stored the snapshot', ['applying snapshot', 'restored mvcc store', 'applied snapshot'], 'applied\n'],
  ['still receives it', ['receiving database snapshot', 'applying snapshot'], ''],
  ['serves without one', ['ready to serve client requests'], ''],
  ['logs only warnings', [], ''],
])('judges a learner that %s', (_case, messages, printed) => {
  const log = join(folder, 'founding.log');
  writeFileSync(log, messages.map(line).join(''));
  const [program, ...args] = snapshotApplied().argv;
  const words = args.map((word) => word.replace('/run/keelson/founding.log', log));
  expect(spawnSync(program, words, { encoding: 'utf8' })).toMatchObject({ status: 0, stdout: printed });
});
