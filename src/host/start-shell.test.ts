import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { KeelsonError } from '../model/errors.ts';
import { hostId } from '../model/ids.ts';
import { Secret } from '../model/secret.ts';
import { newShellStart, startShell } from './start-shell.ts';
import type { SudoPassword } from './sudo-passwords.ts';

/** Starts a shell through a sudo that asks for a password, and exits with `lastWords` when it gets one. */
function throughSudo(password: (() => Promise<SudoPassword>) | undefined, lastWords = ''): Promise<unknown> {
  const start = newShellStart('sudo');
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const ended = once(stdin, 'data').then(async () => {
    const heard = once(stderr, 'data');
    stderr.write(lastWords);
    await heard;
    return { exitCode: 1 };
  });
  const started = startShell(
    () => ({ stdin, stdout, stderr, kill: () => {}, ended }),
    {
      host: hostId('cp-0'),
      user: 'admin',
      become: 'sudo',
      password,
      startMs: 60_000,
      traffic: { commands: 0, roundTrips: 0, bytesSent: 0, bytesReceived: 0 },
      lost: () => new KeelsonError('host.unreachable', 'lost'),
      isLost: () => false,
    },
    new AbortController().signal,
    start,
  );
  stdout.once('data', () => stderr.write(start.prompt));
  stdout.write(`${start.greeting}\n`);
  return started;
}

it('sudo that wants a password in a pipeline gets the advice of a terminal or NOPASSWD', async () => {
  await expect(throughSudo(undefined)).rejects.toMatchObject({
    code: 'host.sudo',
    action: 'Run keelson at a terminal, or give admin a NOPASSWD rule in sudoers.',
  });
});

it.each([
  ['sudo', 'sudo: 1 incorrect password attempt'],
  ['sudo-rs', 'sudo: maximum 1 incorrect authentication attempts'],
])('a password that %s refuses in its only attempt is not tried on other machines', async (_name, lastWords) => {
  const verdicts: (boolean | null)[] = [];
  const password = async (): Promise<SudoPassword> => ({
    secret: new Secret('wrong'),
    tried: (isRight) => verdicts.push(isRight),
  });
  await expect(throughSudo(password, lastWords)).rejects.toMatchObject({ code: 'host.sudo' });
  expect(verdicts[0]).toBe(false);
});

it.each([
  ['sudo: sorry, you must have a tty to run sudo', 'Defaults:admin !requiretty'],
  ['admin is not in the sudoers file', 'Allow admin to run all commands'],
  ['sudo: unable to open /run/sudo/ts/admin: Read-only file system', 'sudo rights'],
])('the error quotes sudo, and advises by its words: %s', async (words, advice) => {
  const password = async (): Promise<SudoPassword> => ({ secret: new Secret('right'), tried: () => {} });
  await expect(throughSudo(password, `${words}\n`)).rejects.toMatchObject({
    message: `admin on cp-0 cannot become root by sudo: it ended with exit code 1 (${words})`,
    action: expect.stringContaining(advice),
  });
});
