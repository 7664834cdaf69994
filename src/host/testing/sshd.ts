import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectTcp, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface TestSshd {
  readonly port: number;
  readonly folder: string;
  /** Private key that root may log in with. */
  readonly identityFile: string;
  /** One line for known_hosts with the present host key. */
  readonly knownHostsLine: () => string;
  readonly fingerprint: () => string;
  readonly log: () => string;
  /** The number of connections that are open. */
  readonly connections: () => number;
  /** The number of connections that have not logged in yet. MaxStartups limits it. */
  readonly startups: () => number;
  /** Whether somebody is logged in. */
  readonly inUse: () => boolean;
  /** Restarts sshd on the same port, with `extra` as additional lines of sshd_config. */
  readonly restart: (extra?: readonly string[], options?: { newHostKey?: boolean }) => Promise<void>;
  readonly stop: () => Promise<void>;
}

/**
 * A script that runs sshd from a separate Debian root file system. sshd is not installed on this computer, because installing it would open port 22. sshd and
 * its sessions see the /etc/passwd of that file system, which has the user that sshd needs.
 */
const ENTER = [
  'base=$1; shift; mount --bind "$base/etc/passwd" /etc/passwd || exit 1',
  'for d in "$base"/usr/lib/*-linux-gnu; do LD_LIBRARY_PATH=$d; done; export LD_LIBRARY_PATH',
  'exec "$base/usr/sbin/sshd" "$@"',
].join('\n');

/** Starts a real sshd on the loopback address, as root, with its own configuration. `base` is the root file system with the sshd. */
export async function startSshd(base: string, extra: readonly string[] = []): Promise<TestSshd> {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-sshd-'));
  const port = await freePort();
  const identityFile = join(folder, 'id');
  mkdirSync('/run/sshd', { recursive: true, mode: 0o755 });
  makeKey(identityFile);
  makeKey(join(folder, 'host'));
  let child = await start(base, folder, port, extra);

  async function stop(): Promise<void> {
    if (child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGTERM');
    await ended;
  }

  return {
    port,
    folder,
    identityFile,
    knownHostsLine: () =>
      `[127.0.0.1]:${port} ${readFileSync(join(folder, 'host.pub'), 'utf8').split(' ').slice(0, 2).join(' ')}`,
    fingerprint: () =>
      execFileSync('ssh-keygen', ['-lf', join(folder, 'host.pub')], { encoding: 'utf8' }).split(' ')[1] ?? '',
    log: () => readFileSync(join(folder, 'log'), 'utf8'),
    // sshd has one child process for each connection. That process exits when the connection's shell exits.
    connections: () => children(child.pid).length,
    // sshd shows this number in its process title.
    startups: () => Number(/(\d+) of \S+ startups/.exec(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8'))?.[1]),
    inUse: () => children(child.pid).length > 0,
    restart: async (lines = [], options = {}) => {
      await stop();
      if (options.newHostKey === true) {
        rmSync(join(folder, 'host'));
        makeKey(join(folder, 'host'));
      }
      child = await start(base, folder, port, lines);
    },
    stop: async () => {
      await stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function children(pid: number | undefined): readonly string[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')
    .split(' ')
    .filter((word) => word !== '');
}

function makeKey(path: string): void {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path]);
}

async function start(base: string, folder: string, port: number, extra: readonly string[]) {
  const config = [
    ...extra,
    `Port ${port}`,
    'ListenAddress 127.0.0.1',
    `HostKey ${folder}/host`,
    `AuthorizedKeysFile ${folder}/id.pub`,
    'StrictModes no',
    'PermitRootLogin yes',
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'UsePAM no',
    'PidFile none',
    // Each login would otherwise run the start-up files of this computer's root, which can take seconds of CPU time.
    `SetEnv HOME=${folder}`,
    'PermitUserRC no',
    // The default key exchange makes each login three times as slow.
    'KexAlgorithms curve25519-sha256',
    '',
  ];
  writeFileSync(join(folder, 'config'), config.join('\n'));
  writeFileSync(join(folder, 'log'), '');
  const sshd = ['-D', '-f', join(folder, 'config'), '-E', join(folder, 'log')];
  const child = spawn('unshare', ['--mount', 'sh', '-c', ENTER, 'sh', base, ...sshd], { stdio: 'ignore' });
  for (let round = 0; round < 200; round++) {
    if (child.exitCode !== null) throw new Error(`sshd did not start: ${readFileSync(join(folder, 'log'), 'utf8')}`);
    if (await answers(port)) return child;
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
  throw new Error('sshd does not answer');
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectTcp({ host: '127.0.0.1', port });
    socket.once('data', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}

export function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      server.close(() =>
        typeof address === 'object' && address !== null ? resolve(address.port) : reject(new Error('no port')),
      );
    });
  });
}
