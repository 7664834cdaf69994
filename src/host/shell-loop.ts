import { shellFile } from '../model/shell-file.ts';
import { quote } from '../model/shell-word.ts';
import type { ShellRequest } from './remote-shell.ts';

const SAFE_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const PROXIES = ['http_proxy', 'https_proxy', 'no_proxy', 'HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY'];

/** The proxy settings, which some networks require, as separate arguments of `env`. A variable that is not set adds no argument. */
const PROXY_ARGUMENTS = PROXIES.map((name) => `\${${name}:+"${name}=$${name}"}`).join(' ');

/**
 * The start of the greeting that the remote shell prints before keelson's command loop starts. The greeting is part of the shell's command line, so it is
 * visible in the machine's process list.
 */
const HELLO = 'keelson-hello';

export interface Bootstrap {
  /**
   * The command for the user's login shell. To work in any shell, it is one line without `!` or backslashes, and has single quotes only around whole arguments.
   */
  command: string;
  /** Printed when the login shell has started the command, and again by the shell that sudo starts. */
  greeting: string;
  /** sudo's prompt for the password. Empty without sudo. */
  prompt: string;
  /**
   * The first bytes to send to the remote shell: the script of the command loop. Without sudo they are sent at once. With sudo they are sent after the second
   * `greeting`, which shows that sudo has started its shell.
   */
  opening: Buffer;
}

/** Returns the command and the input that start keelson's command loop. They work with any login shell and environment. `token` is hexadecimal. */
export function bootstrap(token: string, marker: string, become: 'sudo' | undefined): Bootstrap {
  const loop = Buffer.from(shellFile(import.meta.url, './shell-loop.sh'));
  const greeting = `${HELLO}-${token}`;
  const prompt = become === undefined ? '' : `keelson-password-${token}:`;
  const start = [
    `PATH=${SAFE_PATH}; export PATH; echo; echo ${greeting}; L=$(head -c ${loop.length})`,
    `exec env -i PATH=${SAFE_PATH} LC_ALL=C HOME=/root TERM=dumb ${PROXY_ARGUMENTS} /bin/sh -c "$L"`,
  ].join('; ');
  const opening = Buffer.concat([loop, Buffer.from(`${marker}\n`)]);
  if (become === undefined) return { command: `exec /bin/sh -c '${start}'`, greeting, prompt, opening };
  const outer = `PATH=${SAFE_PATH}; export PATH; echo; echo ${greeting}; exec sudo -S -p "$1" -- /bin/sh -c "$0"`;
  return { command: `exec /bin/sh -c '${outer}' '${start}' '${prompt}'`, greeting, prompt, opening };
}

export interface EncodedRequest {
  readonly id: number;
  readonly request: ShellRequest;
  readonly stdinBytes: number;
}

/**
 * Encodes the requests as a script for keelson's command loop on the machine. The caller sends each request's standard input after the script, in the same
 * order. The script is enclosed in `{ }`, so the shell reads all of it before it runs anything. If the connection breaks in the middle of the script, nothing
 * runs.
 */
export function encodeRequests(requests: readonly EncodedRequest[]): Buffer {
  const lines = requests.map(({ id, request: { argv, timeoutMs }, stdinBytes }) => {
    const seconds = Math.max(0.1, timeoutMs / 1000).toFixed(1);
    return `run ${id} ${seconds} ${stdinBytes} ${argv.map(quote).join(' ')}`;
  });
  const script = Buffer.from(`{\n${lines.join('\n')}\n}`);
  return Buffer.concat([Buffer.from(`${script.length}\n`), script]);
}
