import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { KeelsonError } from '../model/errors.ts';
import { hostId } from '../model/ids.ts';
import { newShellStart, startShell } from './start-shell.ts';

it('sudo that wants a password in a pipeline gets the advice of a terminal or NOPASSWD', async () => {
  const start = newShellStart('sudo');
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const started = startShell(
    () => ({ stdin, stdout, stderr, kill: () => {}, ended: new Promise(() => {}) }),
    {
      host: hostId('cp-0'),
      user: 'admin',
      become: 'sudo',
      password: undefined,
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
  await expect(started).rejects.toMatchObject({
    code: 'host.sudo',
    action: 'Run keelson at a terminal, or give admin a NOPASSWD rule in sudoers.',
  });
});
