import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { loginProblem } from './login-problem.ts';

const DENIED = 'root@10.0.0.1: Permission denied (publickey).';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-login-'));
  vi.stubEnv('SSH_AUTH_SOCK', '');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

/** An ssh whose configuration names these keys. */
function sshWith(...keys: readonly string[]) {
  const program = join(folder, 'ssh');
  writeFileSync(program, `#!/bin/sh\ncat <<'END'\n${keys.map((key) => `identityfile ${key}\n`).join('')}END\n`, {
    mode: 0o755,
  });
  return { program, args: ['--', '10.0.0.1'] };
}

it('says that the agent has refused', async () => {
  const said = `sign_and_send_pubkey: signing failed for ED25519 "/k.pub" from agent: agent refused operation\n${DENIED}`;
  expect(await loginProblem(said, '/k.pub', sshWith())).toMatchObject({ text: 'the agent has refused to use the key' });
});

it('names the setting when an agent offers more keys than sshd takes', async () => {
  const said = 'Received disconnect from 10.0.0.1 port 22:2: Too many authentication failures';
  expect(await loginProblem(said, undefined, sshWith())).toEqual({
    text: 'ssh has offered too many keys before the right one',
    action: expect.stringContaining('spec.ssh.identityFile'),
  });
});

it('looks at the keys that ssh takes by itself', async () => {
  const key = join(folder, 'id_ed25519');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', 'a passphrase', '-f', key]);
  expect((await loginProblem(DENIED, undefined, sshWith(join(folder, 'none'), key)))?.text).toContain(
    'has a passphrase',
  );
  const usable = join(folder, 'usable');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', usable]);
  expect(await loginProblem(DENIED, undefined, sshWith(key, usable))).toBeNull();
});

it('says that ssh does not look for keys in HOME, where a CI has set another one', async () => {
  mkdirSync(join(folder, '.ssh'));
  vi.stubEnv('HOME', folder);
  const { text, action } = (await loginProblem(DENIED, undefined, sshWith('~/.ssh/none'))) ?? {};
  expect(text).toBe(
    `ssh looks for keys in ${userInfo().homedir}/.ssh, as /etc/passwd says, and not in HOME, ${folder}`,
  );
  expect(action).toContain('spec.ssh.identityFile');
});

it.each([
  ['20200101:20200102', /^the SSH certificate .*id-cert\.pub expired at 2020-01-02T00:00:00$/],
  ['-1d:+1d', /^none$/],
])('looks at the SSH certificate beside the key, valid %s', async (validity, expected) => {
  const key = join(folder, 'id');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  execFileSync('ssh-keygen', ['-q', '-s', key, '-I', 'test', '-n', 'root', '-V', validity, `${key}.pub`]);
  expect((await loginProblem(DENIED, key, sshWith()))?.text ?? 'none').toMatch(expected);
  expect((await loginProblem(DENIED, undefined, sshWith(key)))?.text ?? 'none').toMatch(expected);
});
