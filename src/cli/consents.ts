import { type Consent, refuseWithout } from '../model/consent.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Named, Questions } from '../operations/run/consents.ts';
import type { Session } from './session.ts';
import { isTyped } from './type-name.ts';

type Options = Readonly<Record<string, unknown>>;

const PURPOSES: Readonly<Record<Consent['risk'], string>> = {
  machine: 'to take that machine out of the cluster permanently',
  network: 'to replace that pod network, with an outage',
  downtime: 'to drain that node although no other node takes its pods',
  root: 'to let that editor become root on every node',
  rehearsal: 'to upgrade although the rehearsal has failed',
  'host-key': 'to trust that key',
};

function isAsked({ io, options }: Session): boolean {
  return io.interactive && options.output === 'human' && !options.yes;
}

/** Returns the arguments with which a script can repeat this command. */
function invocationOf({ options: { argv = [], yes } }: Session): readonly string[] {
  return yes ? argv : [...argv, '--yes'];
}

/** Returns the risks that the flags accept. A person at a terminal is asked to type the names of the others. */
export function consentsOf(session: Session, options: Options): Named & Pick<Questions, 'consent'> {
  const { remove = [], allowDowntime = [], allowRoot = [], ignoreRehearsal } = options as Named;
  const consent = async ({ risk, name }: Consent): Promise<true> => {
    if (await isTyped(session.ask('--yes'), `Type ${name} to apply this plan, and ${PURPOSES[risk]}`, name))
      return true;
    throw new KeelsonError('usage', `${name} was not typed`, { action: 'Nothing was changed.' });
  };
  return {
    remove,
    allowDowntime,
    allowRoot,
    ...(ignoreRehearsal !== undefined && { ignoreRehearsal }),
    invocation: invocationOf(session),
    ...(isAsked(session) && { consent }),
  };
}

/** Throws if there are unknown host keys, and no person can be asked about them. */
export function refuseUnknownKeys(session: Session, keys: readonly { host: string; fingerprint: string }[]): void {
  if (isAsked(session)) return;
  const missing = keys.map(({ host, fingerprint }): Consent => {
    return { risk: 'host-key', name: `${host}=${fingerprint}`, what: `the SSH host key of ${host} is unknown` };
  });
  refuseWithout(missing, invocationOf(session));
}

/** Returns the values of `--fingerprint`, by machine. */
export function fingerprintsIn({ fingerprint: given = [] }: Options): Map<string, string> {
  return new Map(
    (given as readonly string[]).map((text) => {
      const [, host, fingerprint] = /^([^=]+)=(SHA256:[A-Za-z0-9+/]{43})=?$/.exec(text) ?? [];
      if (host !== undefined && fingerprint !== undefined) return [host, fingerprint];
      throw new KeelsonError('usage', `--fingerprint ${JSON.stringify(text)} does not have the form HOST=SHA256:...`, {
        action: 'To see the fingerprint, run ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub on the machine.',
      });
    }),
  );
}

/** Whether `--fingerprint` names one of the keys that a machine shows. Throws if it names another key. */
export function isExpected(fingerprints: ReadonlyMap<string, string>, host: string, shown: readonly string[]): boolean {
  const expected = fingerprints.get(host);
  if (expected === undefined || shown.includes(expected)) return expected !== undefined;
  throw new KeelsonError('host.key-changed', `${host} shows the host key ${shown.join(', ')}, and not ${expected}`, {
    action: 'Check the address, and compare the fingerprint with the one that the machine’s console shows.',
  });
}
