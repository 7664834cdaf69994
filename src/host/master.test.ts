import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { checkProgram, startMaster } from './master.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-ssh-'));
afterAll(() => rmSync(folder, { recursive: true }));

function sshThatSays(text: string): string {
  const path = join(folder, 'ssh');
  writeFileSync(path, `#!/bin/sh\necho '${text}' >&2\n`, { mode: 0o755 });
  return path;
}

it('knows the version of ssh, and refuses an old one', async () => {
  expect(await checkProgram(sshThatSays('OpenSSH_9.2p1 Debian-2+deb12u6, OpenSSL 3.0.19'))).toBe(9.2);
  await expect(checkProgram(sshThatSays('OpenSSH_7.4p1'))).rejects.toThrow('is not OpenSSH 8.0 or newer');
  await expect(checkProgram(join(folder, 'none'))).rejects.toThrow('there is no program');
});

it('says what ssh lacks in a container that runs as a user without a name', async () => {
  await expect(checkProgram(sshThatSays('No user exists for uid 4711'))).rejects.toMatchObject({
    code: 'host.ssh-client',
    message: expect.stringContaining('uid 4711, which has no line in /etc/passwd'),
    action: expect.stringMatching(/echo 'keelson:x:4711:\d+::\/.*:\/bin\/sh' >>\/etc\/passwd$/),
  });
});

describe('a login for which somebody has to confirm the use of a key', () => {
  /** Says that it signs, and is logged in after some time. */
  function sshThatSignsFor(seconds: number): string {
    const path = join(folder, 'signing');
    const text = `#!/bin/sh
for a do case $a in ControlPath=*) socket=\${a#*=};; esac; [ "$before" != -E ] || log=$a; before=$a; done
printf 'debug1: Server accepts key: /k ED25519 agent\\r\\n' >"$log"
sleep ${seconds}; : >"$socket"; exec sleep 5
`;
    writeFileSync(path, text, { mode: 0o755 });
    return path;
  }
  const login = (seconds: number) =>
    startMaster(
      {
        program: sshThatSignsFor(seconds),
        version: 9.2,
        socket: join(folder, `socket-${seconds}`),
        options: [],
        address: 'machine',
        command: 'sh',
        watcher: { watch: () => () => undefined, start: () => undefined, close: () => undefined },
        deadlineMs: 300,
        confirmMs: 2000,
      },
      new AbortController().signal,
    );

  it('has time beyond that of the connection, and then says that nobody has', async () => {
    const master = await login(1);
    expect([master.isAlive(), master.said()]).toEqual([true, '']);
    await master.end();
    await expect(login(20)).rejects.toThrow('the agent did not sign in time');
  });
});
