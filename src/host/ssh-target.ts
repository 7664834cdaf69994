import { homedir } from 'node:os';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { pathWord, word } from '../model/shell-word.ts';

export interface SshTarget {
  id: HostId;
  /** An IP address, or a host name from the user's ssh_config. */
  address: string;
  /** The address before a move. The machine must show the key that is recorded for it, unless the new address has one. */
  oldAddress?: string;
  user?: string;
  port?: number;
  /** An absolute path, or one that begins with `~/`. */
  identityFile?: string;
  /** Jump hosts in the format of `ssh -J`. `none` disables the jump hosts in the user's ssh_config. */
  proxyJump?: string;
  /** The fingerprint that the machine's key must have: `SHA256:...`. */
  hostKey?: string;
  become?: 'sudo';
}

export interface JumpHost {
  user: string | undefined;
  host: string;
  port: number;
}

const ADDRESS = /^[A-Za-z0-9_:][A-Za-z0-9_.:%-]*$/;
const USER = /^[A-Za-z0-9_][A-Za-z0-9_.@\\-]*$/;
const JUMP =
  /^(?:(?<user>[A-Za-z0-9_][A-Za-z0-9_.-]*)@)?(?<host>[A-Za-z0-9_][A-Za-z0-9_.-]*|\[[0-9A-Fa-f:.%]+\])(?::(?<port>\d{1,5}))?$/;

/** Throws if ssh could interpret a value of the target as an option. This is a second safeguard, after the validation of cluster.yaml. */
export function checkTarget(target: SshTarget): void {
  const wrong =
    !ADDRESS.test(target.address) ||
    (target.user !== undefined && !USER.test(target.user)) ||
    (target.port !== undefined && !(Number.isInteger(target.port) && target.port > 0 && target.port < 65_536)) ||
    target.identityFile?.startsWith('-') === true;
  if (wrong)
    throw new KeelsonError(
      'internal',
      `${target.id} has an address, user, port or key file that is unsafe to pass to ssh`,
    );
  if (target.identityFile !== undefined && !fitsSshConfig(target.identityFile))
    throw new KeelsonError('usage', `ssh cannot use the key file ${word(target.identityFile)} of ${target.id}`, {
      action: 'Move the key to a path without control characters, double quotes and a $ before a brace.',
    });
  jumpsOf(target);
}

/** Whether every version of ssh can read the path in its configuration. There is no escape for a newline or an environment variable. */
export function fitsSshConfig(path: string): boolean {
  return !/\p{Cc}|"|\$\{|\\['\\]/u.test(path);
}

/** Returns the jump hosts, in the order in which ssh connects to them. */
export function jumpsOf(target: SshTarget): JumpHost[] {
  if (target.proxyJump === undefined || target.proxyJump === 'none') return [];
  return target.proxyJump.split(',').map((text) => {
    const groups = JUMP.exec(text)?.groups;
    if (groups?.host === undefined)
      throw new KeelsonError('usage', `${word(text)} is not a jump host`, {
        action: 'Write [user@]host[:port], and put commas between several.',
      });
    const { user, host, port } = groups;
    return { user, host: host.replace(/^\[|\]$/g, ''), port: Number(port ?? 22) };
  });
}

/** Returns a command with which the user can try the login. */
export function sshCommand({ address, user, port, identityFile, proxyJump }: SshTarget): string {
  const options = [
    ...(identityFile === undefined ? [] : ['-i', pathWord(identityFile)]),
    ...(port === undefined || port === 22 ? [] : ['-p', String(port)]),
    ...(proxyJump === undefined ? [] : ['-J', word(proxyJump)]),
  ];
  return ['ssh', ...options, word(`${user === undefined ? '' : `${user}@`}${address}`)].join(' ');
}

export function expandHome(path: string): string {
  return path.startsWith('~/') ? `${homedir()}${path.slice(1)}` : path;
}

/** Returns a host's name as ssh writes it in known_hosts: `[10.0.0.1]:2222`, or only the host for port 22. */
export function knownHostsName(host: string, port: number): string {
  return port === 22 ? host : `[${host}]:${port}`;
}
