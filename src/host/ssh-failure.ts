import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { plainText } from '../model/text.ts';

export type SshFailure = 'key-changed' | 'key-unknown' | 'auth' | 'busy' | 'unreachable';

// ssh exits with 255 for all its own errors, so only its messages distinguish them. The messages are not translated, and have been the same since OpenSSH 7. No
// other part of keelson reads them. The first matching pattern wins, because with a jump host the outer ssh also reports a closed connection.
const TEXTS: readonly (readonly [RegExp, SshFailure])[] = [
  [/REMOTE HOST IDENTIFICATION HAS CHANGED|REVOKED HOST KEY DETECTED|Host key for .+ has changed/, 'key-changed'],
  [/No .* host key is known for|Host key verification failed/, 'key-unknown'],
  [
    /Permission denied \(|Too many authentication failures|no more authentication methods|Authentication failed/,
    'auth',
  ],
  [
    /Connection timed out|Operation timed out|Connection refused|No route to host|Could not resolve hostname|Network is unreachable/,
    'unreachable',
  ],
  // These messages appear when too many logins are pending at sshd (MaxStartups), or after too many failed logins from one address.
  [
    /kex_exchange_identification:|ssh_exchange_identification:|Not allowed at this time|Connection (?:closed|reset) by/,
    'busy',
  ],
];

export function classify(stderr: string): SshFailure {
  return TEXTS.find(([text]) => text.test(stderr))?.[1] ?? 'unreachable';
}

/** Whether the jump host itself has refused the login, and not the machine behind it. ssh's message contains the host name. */
export function isRefusedBy({ host }: { host: string }, stderr: string): boolean {
  return classify(stderr) === 'auth' && stderr.includes(`@${host}: Permission denied (`);
}

const CODES = {
  'key-changed': 'host.key-changed',
  'key-unknown': 'host.key-unknown',
  auth: 'host.auth',
  busy: 'host.unreachable',
  unreachable: 'host.unreachable',
} as const;

const MESSAGES: Readonly<Record<SshFailure, string>> = {
  'key-changed': 'shows another host key than the one that is recorded',
  'key-unknown': 'has a host key that is not recorded',
  auth: 'refuses the login',
  busy: 'closes connections before the login',
  unreachable: 'cannot be reached',
};

/** The advice when sshd closes connections before the login. After refused logins, OpenSSH 9.8 and newer block an address for up to ten minutes. */
const SHUT_OUT = 'After several refused logins, its sshd may block this computer: wait a few minutes. ';

/** Returns the error for a failed ssh connection. `place` is the address as a user would pass it to ssh. `command` is a login command for the user to try. */
export function sshError(host: HostId, place: string, stderr: string, command?: string): KeelsonError {
  const failure = classify(stderr);
  const output = plainText(stderr, 2000);
  const last = output.split('\n').at(-1) ?? '';
  const because = failure === 'unreachable' && last !== '' ? `: ${last}` : '';
  return new KeelsonError(CODES[failure], `${host} (${place}) ${MESSAGES[failure]}${because}`, {
    host,
    ...(command !== undefined && CODES[failure] === 'host.unreachable'
      ? { action: `${failure === 'busy' ? SHUT_OUT : ''}Try: ${command}` }
      : {}),
    ...(output === '' ? {} : { output }),
  });
}

/** Maps ssh's messages about a failed port forwarding to Node.js error codes. */
const FORWARD_TEXTS: readonly (readonly [RegExp, string])[] = [
  [/Connection refused/, 'ECONNREFUSED'],
  [/timed out/, 'ETIMEDOUT'],
  [/No route to host/, 'EHOSTUNREACH'],
  [/Network is unreachable/, 'ENETUNREACH'],
  [/administratively prohibited/, 'EACCES'],
];

/** Returns the reason from a line of ssh's log (`channel 2: open failed: connect failed: Connection refused`); null for other lines. */
export function forwardFailure(line: string): { code: string; text: string } | null {
  const text = /channel \d+: open failed: (.*)/.exec(line)?.[1];
  if (text === undefined) return null;
  return {
    code: FORWARD_TEXTS.find(([pattern]) => pattern.test(text))?.[1] ?? 'ECONNREFUSED',
    text: plainText(text, 200),
  };
}
