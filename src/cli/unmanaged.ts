import type { Login, NewMachine } from '../operations/unmanaged/reach.ts';
import { fingerprintsIn, isExpected, refuseUnknownKeys } from './consents.ts';
import type { Session } from './session.ts';
import { pluralize } from './views/human/text.ts';

/** Returns the login for a cluster that has no cluster.yaml, from the command's arguments and the flags `--ssh-key` and `--jump`. */
export function loginOf(session: Session, hosts: readonly string[], options: Readonly<Record<string, unknown>>): Login {
  const { sshKey, jump } = options as { sshKey?: string; jump?: string };
  const fingerprints = fingerprintsIn(options);
  const isUnknown = ({ id, newKey }: NewMachine): boolean =>
    newKey !== undefined && !isExpected(fingerprints, id, [newKey]) && options.acceptNewKeys !== true;
  return {
    hosts,
    ...(sshKey !== undefined && { identityFile: sshKey }),
    ...(jump !== undefined && { proxyJump: jump }),
    allow: (machines) => mayLogIn(session, machines, machines.filter(isUnknown)),
    ...(session.io.interactive && {
      askPassword: (prompt: string) =>
        session.askSecret(prompt, 'the SSH user the right to use sudo without a password'),
    }),
  };
}

/** `unknown` are the machines whose host keys neither known_hosts nor a flag accepts. */
async function mayLogIn(
  session: Session,
  machines: readonly NewMachine[],
  unknown: readonly NewMachine[],
): Promise<boolean> {
  const widest = Math.max(...machines.map(({ id }) => id.length));
  const lines = machines.map(({ id, address, role, login, newKey }) =>
    [
      '',
      id.padEnd(widest),
      ...(id === address ? [] : [address]),
      ...(role ? [role] : []),
      ...(login ? [`as ${login}`] : []),
      ...(newKey ? [`new host key ${newKey}`] : []),
    ].join('  '),
  );
  const isNamed = machines.every(({ role }) => role === undefined);
  const title = isNamed
    ? 'Your known_hosts has no key of:'
    : `The cluster has ${pluralize(machines.length, 'more machine')}:`;
  session.tell([title, ...lines, ''].join('\n'));
  refuseUnknownKeys(
    session,
    unknown.map(({ id, newKey = '' }) => ({ host: id, fingerprint: newKey })),
  );
  if (isNamed && unknown.length === 0) return true;
  return session.confirm(
    isNamed ? 'Have you compared the fingerprint? Log in, only to read?' : 'Log in there too, only to read?',
  );
}
