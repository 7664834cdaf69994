import { spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import { METRICS_PORTS } from '../config/fields/monitoring.ts';
import { hostId, type RunId, type StepId } from '../model/ids.ts';
import { PEER_PORT } from '../model/peer-port.ts';
import type { Clock } from '../ports/clock.ts';
import type { Artefact } from '../ports/host.ts';
import type { Connection } from './connection.ts';
import type { ShellRequest } from './remote-shell.ts';
import { localConnection, lostHere } from './testing/local-connection.ts';
import { PIECE_BYTES } from './uplink.ts';
import { createTransfers, createWriteHost, type Transfers } from './write-host.ts';

const never = new AbortController().signal;
// gzip halves hexadecimal digits.
const content = Buffer.from(randomBytes(4 * PIECE_BYTES + 1234).toString('hex'));
const sha256 = createHash('sha256').update(content).digest('hex');
const canListen = spawnSync('systemd-socket-activate', ['--version']).status === 0;
const mayMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

async function* chunksOf(bytes: Buffer) {
  for (let at = 0; at < bytes.length; at += 65_000) yield bytes.subarray(at, at + 65_000);
}

// These tests are about files of root, so that they need root. Each machine is a pair of shells with a loopback address of its own.
describe.runIf(process.getuid?.() === 0)('the transfer of a large file', () => {
  let folder: string;
  let transfers: Transfers;
  let open: Connection[];
  let notes: string[];
  /** The bytes of files that this computer has sent. They and `waitedMs` are all that moves the clock. */
  let sent: number;
  let bytesPerMs: number;
  let lostAfter: number;
  let waitedMs: number;
  const clock: Clock = {
    now: () => new Date(),
    monotonicMs: () => sent / bytesPerMs + waitedMs,
    sleep: async () => {},
  };

  beforeEach(() => {
    folder = mkdtempSync(join(memoryFolder, 'keelson-transfer-'));
    writeFileSync(join(folder, 'source'), content);
    [transfers, open, notes, sent, bytesPerMs, lostAfter] = [createTransfers(clock), [], [], 0, 100_000, Infinity];
    waitedMs = 0;
  });
  afterEach(async () => {
    await Promise.all(open.map((connection) => connection.close()));
    rmSync(folder, { recursive: true, force: true });
  });

  const sizeOf = ({ stdin }: ShellRequest): number =>
    Buffer.isBuffer(stdin) ? stdin.length : typeof stdin === 'object' && 'bytes' in stdin ? stdin.bytes : 0;

  async function machine(n: number, run = '20261121t101500z-3f9a1c') {
    const local = await localConnection();
    open.push(local);
    const connection: Connection = {
      ...local,
      run: async (use, requests, signal) => {
        if (sent >= lostAfter) throw lostHere();
        for (const request of requests) sent += sizeOf(request);
        return local.run(use, requests, signal);
      },
    };
    const state = join(folder, `m${n}`);
    mkdirSync(state, { recursive: true });
    writeFileSync(join(state, 'fence'), '7\n');
    const read = { id: hostId(`m${n}`), runAll: () => Promise.resolve([]) };
    const binding = { run: run as RunId, step: '0123456789abcdef' as StepId, fence: 7 };
    const host = createWriteHost(read, connection, binding, state, clock, 1, transfers);
    const path = join(state, 'bin/tool');
    const address = `127.${process.pid % 250}.70.${n}`;
    const artefact: Artefact = { source: join(folder, 'source'), path, mode: '755', sha256, sizeBytes: content.length };
    const put = (more: Partial<Artefact> = {}) =>
      host.putArtefact({ ...artefact, note: (text) => notes.push(text), ...more }, never);
    const files = () => readdirSync(dirname(path));
    const isWhole = () => readFileSync(path).equals(content) && files().length === 1;
    return {
      path,
      address,
      put,
      share: () => put({ peerAddress: address }),
      files,
      isWhole,
      close: local.close,
      local,
    };
  }

  test('is not compressed on a fast network', async () => {
    const one = await machine(1);
    await one.put();
    expect([one.isWhole(), sent, notes]).toEqual([true, content.length, []]);
  });

  test('is compressed on a slow network, and shows the time left', async () => {
    bytesPerMs = 1_000;
    const [one, two] = [await machine(1), await machine(2)];
    await one.put();
    expect(notes[0]).toMatch(/^\d+ of 34 MB, about \d+ s left$/);
    const first = sent;
    await two.put();
    expect([one.isWhole(), two.isWhole()]).toEqual([true, true]);
    expect((sent - first) / content.length).toBeLessThan(0.6);
  });

  test('compresses a backup’s data on a slow network', async () => {
    bytesPerMs = 1_000;
    await (await machine(1)).put();
    const [two, first] = [await machine(2), sent];
    await two.put({ source: 'lab.backup', content: () => chunksOf(content) });
    expect(two.isWhole()).toBe(true);
    expect((sent - first) / content.length).toBeLessThan(0.6);
  });

  test('blames the bundle, and not the connection, for a file that the user may not read', async () => {
    const one = await machine(1);
    const source = join(folder, 'source');
    chmodSync(folder, 0o755);
    chmodSync(source, 0o600);
    process.seteuid?.(65_534);
    const error = await one
      .put()
      .catch((thrown: unknown) => thrown)
      .finally(() => process.seteuid?.(0));
    expect(error).toMatchObject({ code: 'software.bundle', message: `${source} cannot be read: permission denied` });
  });

  test.each([100_000, 1_000])(
    'blames a backup, and not the connection, for data that ends early (%i kB/s)',
    async (speed) => {
      bytesPerMs = speed;
      const short = () => chunksOf(content.subarray(0, 6 * PIECE_BYTES + 1));
      await expect((await machine(1)).put({ source: 'lab.backup', content: short })).rejects.toMatchObject({
        code: 'backup.damaged',
        message: 'lab.backup has less data than it should',
      });
    },
  );

  async function interrupted() {
    lostAfter = 5 * PIECE_BYTES;
    await expect((await machine(1)).put()).rejects.toMatchObject({ code: 'host.unreachable' });
    [sent, lostAfter] = [0, Infinity];
    return machine(1, '20261122t101500z-aaaaaa');
  }

  describe('that was interrupted', () => {
    test('resumes in the next run', async () => {
      const next = await interrupted();
      await next.put();
      expect([next.isWhole(), sent]).toEqual([true, content.length - 5 * PIECE_BYTES]);
      expect(notes).toEqual(['resumes at 20 of 34 MB']);
    });

    test.runIf(mayMount).each([
      { mebibytes: 44, kept: 5 * PIECE_BYTES },
      { mebibytes: 36, kept: 0 },
    ])('succeeds on a disk of $mebibytes MiB, which has space for the file', async ({ mebibytes, kept }) => {
      const disk = join(folder, 'm1/bin');
      mkdirSync(disk, { recursive: true });
      expect(spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m,mode=755`, 'tmpfs', disk]).status).toBe(0);
      try {
        const next = await interrupted();
        await next.put();
        expect([next.isWhole(), sent]).toEqual([true, content.length - kept]);
      } finally {
        spawnSync('umount', ['-l', disk]);
      }
    });

    test('leaves unverified bytes that only root can read, and that nobody can run', async () => {
      const next = await interrupted();
      const modes = () => next.files().map((name) => statSync(join(dirname(next.path), name)).mode & 0o777);
      expect(modes()).toEqual([0o600]);
      await next.put();
      expect(modes()).toEqual([0o755]);
    });

    test('gives a file that no command of the first attempt can still write to', async () => {
      const next = await interrupted();
      const stalled = openSync(join(dirname(next.path), next.files()[0] ?? ''), 'r+');
      await next.put();
      writeSync(stalled, 'late bytes');
      closeSync(stalled);
      expect(next.isWhole()).toBe(true);
    });

    test('resumes a backup’s data, which is no file, and shows the time left', async () => {
      const next = await interrupted();
      bytesPerMs = 1_000;
      await next.put({ source: 'lab.backup', content: () => chunksOf(content) });
      expect([next.isWhole(), notes[0]]).toEqual([true, 'resumes at 20 of 34 MB']);
      expect(notes[1]).toMatch(/^\d+ of 34 MB, about \d+ s left$/);
    });

    test('by the first Ctrl-C ends after a piece, and the next run resumes it', async () => {
      bytesPerMs = 500;
      const [first, waiting, ctrlC] = [await machine(1), await machine(2), new AbortController()];
      const more = { idle: ctrlC.signal, note: () => ctrlC.abort() };
      const puts = [first, waiting].map((one) =>
        one.put({ ...more, peerAddress: one.address }).catch((error) => error),
      );
      const errors = await Promise.all(puts);
      expect(errors).toMatchObject(Array(2).fill({ code: 'interrupted', cause: ctrlC.signal.reason }));
      expect(sent).toBeLessThan(content.length / 2);
      for (const n of [1, 2]) await (await machine(n, '20261122t101500z-aaaaaa')).put();
      expect(notes.filter((note) => note.startsWith('resumes at '))).toHaveLength(1);
    });

    test('begins again if a power cut has emptied what had arrived', async () => {
      const next = await interrupted();
      writeFileSync(join(dirname(next.path), next.files()[0] ?? ''), Buffer.alloc(5 * PIECE_BYTES));
      await next.put();
      expect(next.isWhole()).toBe(true);
    });
  });

  describe.runIf(canListen)('to many machines', { timeout: 60_000 }, () => {
    const refusal = (address: string) =>
      once(connect(PEER_PORT, address), 'connect').catch((error: NodeJS.ErrnoException) => error.code);

    test('leaves this computer once, and no listener stays', async () => {
      const all = await Promise.all([1, 2, 3, 4, 5, 6, 7].map((n) => machine(n)));
      await Promise.all(all.map(({ share }) => share()));
      expect(sent).toBe(content.length);
      for (const one of all) expect([one.isWhole(), await refusal(one.address)]).toEqual([true, 'ECONNREFUSED']);
    });

    test('comes from a machine that has removed it since, but not from one whose connection has ended', async () => {
      const [one, two, three] = [await machine(1), await machine(2), await machine(3)];
      await one.share();
      rmSync(one.path);
      await two.share();
      expect([two.isWhole(), sent]).toEqual([true, content.length]);
      await Promise.all([one.close(), two.close()]);
      const holders = () => spawnSync('find', ['/proc', '-maxdepth', '3', '-lname', `${folder}/*`]).stdout.toString();
      await expect.poll(holders, { timeout: 20_000 }).toBe('');
      await three.share();
      expect([three.isWhole(), sent]).toEqual([true, 2 * content.length]);
    });

    test('comes from this computer if the port is closed to the machine, and says so', async () => {
      const [one, two, three] = [await machine(1), await machine(2), await machine(3)];
      await using taken = createServer((socket) => socket.destroy()).listen(PEER_PORT, two.address);
      await once(taken, 'listening');
      await one.share();
      await three.share();
      await two.share();
      expect(two.isWhole()).toBe(true);
      expect(notes.at(-1)).toMatch(/^did not arrive from m\d on TCP port 10271, so this computer sends the files$/);
    });

    test('reaches a machine that serves keelson’s metrics', async () => {
      const [one, two] = [await machine(1), await machine(2)];
      await using metrics = createServer((socket) => socket.destroy()).listen(METRICS_PORTS.keelson, two.address);
      await once(metrics, 'listening');
      await one.share();
      await two.share();
      expect([two.isWhole(), sent]).toEqual([true, content.length]);
    });

    test('is passed on by the second machine if the first one sends other bytes', async () => {
      const [one, others] = [await machine(1), await Promise.all([2, 3, 4, 5, 6].map((n) => machine(n)))];
      await one.share();
      writeFileSync(one.path, Buffer.alloc(content.length));
      await Promise.all(others.map(({ share }) => share()));
      expect([others.every(({ isWhole }) => isWhole()), sent]).toEqual([true, 2 * content.length]);
    });

    test('reaches a machine that is busy for longer than the sender tries to connect', async () => {
      const [one, two] = [await machine(1), await machine(2)];
      await one.share();
      void two.local.run('bulk', [{ argv: ['sleep', '14'], timeoutMs: 60_000, outputLimit: 1000 }], never);
      await two.share();
      expect([two.isWhole(), sent, notes]).toEqual([true, content.length, []]);
    });

    test('resumes from another machine', async () => {
      const [next, holder] = [await interrupted(), await machine(2)];
      await holder.share();
      // The holder's first pieces are damaged, so the copy is whole only if they are not sent again.
      writeFileSync(holder.path, Buffer.alloc(5 * PIECE_BYTES), { flag: 'r+' });
      await next.share();
      expect([next.isWhole(), sent, notes]).toEqual([true, content.length, ['resumes at 20 of 34 MB']]);
    });

    test.each([
      { part: 'intact', most: content.length - 3 * PIECE_BYTES },
      { part: 'emptied', most: 2 * content.length },
    ])('resumes an $part part although another machine asks first', async ({ part, most }) => {
      const [next, first] = [await interrupted(), await machine(2)];
      if (part === 'emptied')
        writeFileSync(join(dirname(next.path), next.files()[0] ?? ''), Buffer.alloc(5 * PIECE_BYTES));
      // The first machine's first piece arrives only after the other machine has begun to wait.
      const { run } = first.local;
      const waiting = Promise.withResolvers<void>();
      Object.assign(first.local, {
        run: (async (use, requests, signal) => {
          if (use === 'bulk') await waiting.promise;
          return run(use, requests, signal);
        }) satisfies Connection['run'],
      });
      const begun = first.share();
      await expect.poll(() => sent).toBeGreaterThan(0);
      await Promise.all([begun, next.put({ peerAddress: next.address, note: () => waiting.resolve() })]);
      expect([first.isWhole(), next.isWhole()]).toEqual([true, true]);
      expect(sent).toBeLessThanOrEqual(most);
    });

    test('does not blame the sender if a power cut has emptied what had arrived', async () => {
      const [next, holder] = [await interrupted(), await machine(2)];
      writeFileSync(join(dirname(next.path), next.files()[0] ?? ''), Buffer.alloc(5 * PIECE_BYTES));
      await holder.share();
      await next.share();
      expect([next.isWhole(), sent]).toEqual([true, content.length]);
    });

    test('shows the time left while another machine sends', async () => {
      const [one, two] = [await machine(1), await machine(2)];
      await one.share();
      // The listener is replaced by a link that delivers a quarter of the file in 10 s, and then stalls.
      const { run } = two.local;
      Object.assign(two.local, {
        run: (async (use, requests, signal) => {
          if (!requests[0]?.argv.includes('peer')) return run(use, requests, signal);
          truncateSync(join(dirname(two.path), two.files()[0] ?? ''), Math.ceil(content.length / 4));
          waitedMs += 10_000;
          for (let round = 0; round < 200 && notes.length === 0; round++) await sleep(100);
          return [{ exitCode: 5, stdout: '', stderr: '' }];
        }) satisfies Connection['run'],
      });
      await two.share();
      expect([two.isWhole(), notes[0]]).toEqual([true, '8 of 34 MB, about 30 s left']);
    });

    test('is released by a machine that has failed to send it', async () => {
      const [one, two] = [await machine(1), await machine(2)];
      await using taken = createServer((socket) => socket.destroy()).listen(PEER_PORT, two.address);
      await once(taken, 'listening');
      await one.share();
      await two.share();
      const holders = () => spawnSync('find', ['/proc', '-maxdepth', '3', '-lname', one.path]).stdout.toString();
      await expect.poll(holders, { timeout: 20_000 }).toBe('');
    });

    test('goes on when the machine that was to get it first fails', async () => {
      const [one, two] = [await machine(1), await machine(2)];
      writeFileSync(join(folder, 'other'), Buffer.alloc(content.length));
      const first = one.put({ peerAddress: one.address, source: join(folder, 'other') });
      await expect.poll(() => sent, { interval: 1, timeout: 20_000 }).toBeGreaterThan(0);
      await Promise.all([expect(first).rejects.toMatchObject({ code: 'software.bundle' }), two.share()]);
      expect(two.isWhole()).toBe(true);
    });
  });
});
