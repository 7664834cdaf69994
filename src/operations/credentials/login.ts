import { recordedEdition } from '../../config/defaults.ts';
import { loginsOf, passwordName } from '../../desired/registries.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Secret } from '../../model/secret.ts';
import { makeVault } from '../../steps/lib/make-vault.ts';
import type { Located, OpenOptions } from '../open/context.ts';
import { systemClock, systemRandom } from '../open/local.ts';
import { openVault } from '../open/ports.ts';
import { changeVault } from '../vault/with-vault.ts';

export interface LoginRequest {
  /** The registry or proxy host, as written in cluster.yaml. By default, all hosts whose password is not in the vault. */
  host?: string;
  ask: (login: { host: string; user: string }) => Promise<Secret>;
  note: (text: string) => void;
}

export interface LoginReport {
  /** All accounts that cluster.yaml names. */
  accounts: readonly { host: string; user: string }[];
  /** The accounts whose passwords were stored in the vault. */
  stored: readonly { host: string; user: string }[];
}

/** Stores passwords for registries and the proxy in the vault, and creates the vault if it does not exist yet. */
export function storeLogins(options: OpenOptions, request: LoginRequest): Promise<LoginReport> {
  return changeVault(options, 'login', (located) => store(located, request));
}

async function store(located: Located, { host, ask, note }: LoginRequest): Promise<LoginReport> {
  const { config } = located;
  const logins = loginsOf(config.spec);
  if (host !== undefined && !logins.some((login) => login.host === host)) {
    const known = logins.map((login) => login.host);
    throw new KeelsonError('usage', `cluster.yaml configures no user name for ${host}`, {
      action:
        known.length === 0
          ? 'First add a user to the entry of this registry in spec.registries.'
          : `Run keelson login HOST with a host that has a user name in cluster.yaml: ${known.join(' or ')}.`,
    });
  }
  const vault = openVault(located);
  const isNew = (await vault.read()).is === 'absent';
  const known = isNew ? new Map() : await vault.backupAccess();
  const wanted = logins.filter((login) =>
    host === undefined ? !known.has(passwordName(login.host)) : login.host === host,
  );
  const stored: { host: string; user: string }[] = [];
  for (const login of wanted) {
    const password = await ask(login);
    if (!password.isOneLine())
      throw new KeelsonError('usage', `the password for ${login.host} is empty, or is not one line of printable text`, {
        action: 'Run the same command again, and give the password as one line. This password was not stored.',
      });
    if (isNew && stored.length === 0)
      await makeVault(
        { vault, random: systemRandom, clock: systemClock, note },
        config.metadata.name,
        recordedEdition(config),
      );
    await vault.storeBackupAccess(passwordName(login.host), password);
    stored.push(login);
  }
  return { accounts: logins, stored };
}
