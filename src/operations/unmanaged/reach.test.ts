import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { openReach } from './reach.ts';

it.each([
  ['none', 5],
  ['1', 5],
  ['60', 60],
])('with ConnectTimeout %s in the user’s ssh_config, a login may take %d s', async (usual, seconds) => {
  const folder = mkdtempSync(join(tmpdir(), 'reach-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const ssh = `#!/bin/sh
[ "$1" != -V ] || exec echo OpenSSH_9.2p1 >&2
[ "$1" != -G ] || exec echo connecttimeout ${usual}
for word do [ "$last" != -F ] || cat "$word" >>${folder}/used; last=$word; done
exit 255
`;
  writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  await using reach = await openReach({ hosts: ['127.0.0.1'], allow: async () => true });
  const machine = { id: hostId('cp-0'), address: '127.0.0.1', role: 'control-plane' } as const;
  await reach.logIn([machine], true, new AbortController().signal);
  expect(readFileSync(join(folder, 'used'), 'utf8')).toContain(`ConnectTimeout ${seconds}\n`);
});
