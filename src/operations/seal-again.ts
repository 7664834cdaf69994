import { KeelsonError } from '../model/errors.ts';
import type { Vault } from '../ports/vault.ts';
import { sealedError } from '../ports/vault.ts';
import { unclearRecipients } from '../steps/vault/vault-reseal.ts';
import type { Located, OpenOptions } from './open/context.ts';
import { operatorName, systemClock } from './open/local.ts';
import { readNamed } from './open/named-files.ts';
import { openVault } from './open/ports.ts';
import { readAccess, recordRemovals } from './removals.ts';
import { refused } from './run/run.ts';
import { checkoutOf, meantIn } from './undo/checkout.ts';
import { recordApply } from './undo/record.ts';
import { undoneBy } from './undo/refusal.ts';
import { changeVault } from './vault/with-vault.ts';

export interface SealedAgain {
  cluster: string;
  /** The vault's directory. */
  folder: string;
  /** The public keys of everybody who can open the vault now. */
  recipients: readonly string[];
}

/** Encrypts all secrets in the vault again with fresh keys, for the recipients in cluster.yaml. */
export function sealVaultAgain(options: OpenOptions): Promise<SealedAgain> {
  return changeVault(options, 'rotate vault', (located) => sealFor(located, options));
}

async function sealFor(located: Located, options: OpenOptions): Promise<SealedAgain> {
  const vault = openVault(located);
  const checkout = checkoutOf(located, options.file, await readNamed(located.config, located.folder));
  const subject = { config: located.config, checkout, meant: meantIn(options) };
  const old = await undoneBy(subject, vault, ['rotate', 'vault']);
  if (old.length > 0) throw refused(old);
  await recordRemovals({ vault, clock: systemClock }, await readAccess(vault, located.config));
  const recipients = await sealAgain(vault, located.vaultFolder);
  const stamp = { who: operatorName(), at: systemClock.now().toISOString(), command: 'rotate vault' };
  await recordApply(vault, await vault.read(), subject, stamp, ['vault']);
  return { cluster: located.config.metadata.name, folder: located.vaultFolder, recipients };
}

export async function sealAgain(vault: Pick<Vault, 'read' | 'reseal'>, folder: string): Promise<readonly string[]> {
  const state = await vault.read();
  if (state.is === 'absent') throw new KeelsonError('vault.absent', `there is no vault in ${folder}`);
  if (state.is === 'sealed') throw sealedError(state);
  const unclear = state.reseal === null ? null : unclearRecipients(state.reseal);
  if (unclear !== null) throw refused([unclear]);
  await vault.reseal();
  return state.recipients ?? [];
}
