import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

/** Servers with a temporary directory. Neither outlives this process, even if it is killed. */
export interface Processes {
  readonly dir: string;
  /** Starts a program in `dir`. Its output goes to `NAME.log` there. */
  readonly start: (program: string, args: readonly string[]) => void;
  /** Ends the program of the same name, and starts this one with the first one's arguments and `more`. */
  readonly replace: (program: string, more: readonly string[]) => Promise<void>;
  /** Throws, with the end of its log, if a program has exited. */
  readonly requireRunning: () => void;
  /** Returns the CPU time of all programs so far. */
  readonly cpuSeconds: () => number;
  readonly stop: () => Promise<void>;
}

/** Waits until its input closes, and removes the directory. A server that is being killed may still add a file. */
const CLEANER = 'read _; rm -rf "$1" || { sleep 2; rm -rf "$1"; }';

export function createProcesses(): Processes {
  const dir = mkdtempSync(join(tmpdir(), 'keelson-control-plane-'));
  const cleaner = spawn('sh', ['-c', CLEANER, 'sh', dir], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  const servers = new Map<string, ChildProcess>();
  const logOf = (name: string): string => join(dir, `${name}.log`);
  const hasExited = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode !== null || signalCode !== null;

  const firstArgs = new Map<string, readonly string[]>();

  function start(program: string, args: readonly string[]): void {
    const log = openSync(logOf(basename(program)), 'w');
    // The environment is replaced, so that no kubeconfig or proxy of the user applies. GOGC trades memory for time.
    const env = { PATH: process.env.PATH, HOME: dir, GOGC: '300' };
    const argv = ['--pdeathsig', 'KILL', program, ...args];
    servers.set(basename(program), spawn('setpriv', argv, { cwd: dir, env, stdio: ['ignore', log, log] }));
    closeSync(log);
  }

  return {
    dir,
    start: (program, args) => {
      firstArgs.set(basename(program), args);
      start(program, args);
    },
    replace: async (program, more) => {
      const former = servers.get(basename(program));
      if (former?.kill('SIGKILL') === true) await once(former, 'exit');
      start(program, [...(firstArgs.get(basename(program)) ?? []), ...more]);
    },
    requireRunning: () => {
      for (const [name, server] of servers) {
        if (hasExited(server))
          throw new Error(`${name} has exited:\n${readFileSync(logOf(name), 'utf8').slice(-3000)}`);
      }
    },
    cpuSeconds: () => [...servers.values()].reduce((sum, { pid }) => sum + cpuSecondsOf(pid), 0),
    stop: async () => {
      const running = [...servers.values()].filter((server) => !hasExited(server));
      for (const server of running) server.kill('SIGKILL');
      await Promise.all(running.map((server) => once(server, 'exit')));
      cleaner.stdin.end();
      if (!hasExited(cleaner)) await once(cleaner, 'exit');
    },
  };
}

/** The fields 14 and 15 of proc(5) have the user and system time, in hundredths of a second. */
function cpuSecondsOf(pid: number | undefined): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13);
  return (Number(user) + Number(system)) / 100;
}

/** Returns different ports on loopback that are free now. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
