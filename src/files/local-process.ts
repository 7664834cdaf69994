import { execFileSync } from 'node:child_process';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';

/** Identifies a process, together with the computer and its boot. The pid alone is not enough, because pids are reused. */
export interface LocalProcess {
  /** The computer's host name. If a record does not have it, only the other fields are compared. */
  host?: string;
  /** /etc/machine-id, or the hardware's id on a Mac; empty when there is none. */
  machineId?: string | undefined;
  /** Empty on a Mac. */
  bootId: string;
  /** The pid namespace, such as `pid:[4026531836]`; empty on a Mac. Records by older versions of keelson do not have it. */
  pidNamespace?: string | undefined;
  pid: number;
  /** The start time in clock ticks since boot (field 22 of /proc/PID/stat). On a Mac, the start date. */
  pidStart: string;
}

interface OwnProcess extends LocalProcess {
  host: string;
  machineId: string;
  pidNamespace: string;
}

export type ProcessState = 'alive' | 'dead' | 'unknown';

/** The initial pid namespace, which has the same id on every Linux computer (PROC_PID_INIT_INO). Containers have other namespaces. */
const FIRST_NAMESPACE = 'pid:[4026531836]';

/** Returns the identity of the current process. It also works on a Mac, which has no /proc. */
export function thisProcess(proc = '/proc'): OwnProcess {
  const hasProc = linkOf(`${proc}/self`) !== '';
  return {
    host: hostname(),
    machineId: hasProc ? textOf('/etc/machine-id') : hardwareId(),
    bootId: textOf(`${proc}/sys/kernel/random/boot_id`),
    pidNamespace: pidNamespace(proc),
    pid: process.pid,
    pidStart: look(process.pid, proc)?.start ?? '',
  };
}

export function pidNamespace(proc = '/proc'): string {
  return linkOf(`${proc}/self/ns/pid`);
}

/**
 * Returns whether the process `other` is alive or dead. Returns `unknown` if it cannot be seen from here, because it is on another computer or in another
 * container.
 */
export function processState(other: LocalProcess, own = thisProcess(), proc = '/proc'): ProcessState {
  const namespace = other.pidNamespace ?? own.pidNamespace;
  if (!isOfThisComputer(other, own)) return 'unknown';
  if (other.bootId !== own.bootId) {
    // Another boot id usually means a reboot. But containers of the same image on two computers may have the same host name and machine id. So the process is
    // certainly dead only if both processes are in the initial pid namespace, outside any container.
    const isCertain = other.pidNamespace === undefined || [namespace, own.pidNamespace].every(isFirst);
    return isCertain ? 'dead' : 'unknown';
  }
  if (namespace !== own.pidNamespace) return 'unknown';
  const found = other.pidStart === '' ? null : look(other.pid, proc);
  // Some computers hide the processes of other users in /proc. In that case signal 0 tests whether the process exists.
  if (found === null) return isRunning(other.pid) ? 'alive' : 'dead';
  return found.start === other.pidStart && !found.ended ? 'alive' : 'dead';
}

const isFirst = (namespace: string): boolean => namespace === FIRST_NAMESPACE;

function isOfThisComputer(other: LocalProcess, own: LocalProcess): boolean {
  const { host, machineId, bootId } = other;
  const hasSameId = machineId === own.machineId;
  // An empty `bootId` means a Mac. A Mac's host name changes with the network, so a matching hardware id (`machineId`) is enough.
  if (own.bootId === '' && hasSameId && machineId !== '') return true;
  // Computers that were cloned from one template, and containers, may share a machine-id. So the host name is compared too.
  if (host !== undefined && host !== own.host) return false;
  if (machineId === undefined) return true;
  return (
    hasSameId && (machineId !== '' || (other.pidNamespace !== undefined && bootId !== '' && bootId === own.bootId))
  );
}

/** Returns the start time of a process, and whether it has exited (a zombie). Returns null when the process cannot be read. */
function look(pid: number, proc: string): { start: string; ended: boolean } | null {
  const self = linkOf(`${proc}/self`);
  if (self === '') return lookWithPs(pid);
  // If /proc/self is not this process's pid, /proc belongs to another pid namespace, where the same pids mean other processes.
  if (self !== String(process.pid)) return null;
  const text = textOf(`${proc}/${pid}/stat`);
  if (text === '') return null;
  // The second field is the program's name in brackets, which may itself contain blanks and brackets.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { start: fields[19] ?? '', ended: fields[0] === 'Z' || fields[0] === 'X' };
}

function lookWithPs(pid: number): { start: string; ended: boolean } | null {
  // Example output of ps: `Ss   Sat Nov 21 10:15:00 2026`
  const [, state = '', start = ''] = /^(\S+)\s+(.+)$/.exec(said('ps', '-o', 'stat=,lstart=', '-p', String(pid))) ?? [];
  return start === '' ? null : { start, ended: state.startsWith('Z') };
}

function hardwareId(): string {
  return /"IOPlatformUUID" = "([^"]+)"/.exec(said('ioreg', '-rd1', '-c', 'IOPlatformExpertDevice'))?.[1] ?? '';
}

function said(program: string, ...args: readonly string[]): string {
  try {
    const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
    return execFileSync(program, args, { encoding: 'utf8', env, stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return '';
  }
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

/** Whether the process runs, even if it belongs to another user and this process may not send it signals. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return !(error instanceof Error && 'code' in error && error.code === 'ESRCH');
  }
}
