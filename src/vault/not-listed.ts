import { type Finding, finding } from '../model/finding.ts';
import { joinWords } from '../model/text.ts';
import { type FileSystem, realFileSystem } from './files.ts';
import { readIdentity } from './identity.ts';
import type { FileContent, SealedVault } from './open.ts';

/** The part of a cluster's configuration that says who can open the vault. */
export interface Listing {
  spec: { vault: { recipients: readonly string[]; names?: Readonly<Record<string, string>> } };
}

/**
 * Tells a person who cannot open the vault what to send to whom. `own` has the public keys of the identity file, and is null if that file does not exist.
 * `changedBy` is the person who changed the cluster last.
 */
function notListed(
  own: readonly string[] | null,
  identityFile: string,
  { spec: { vault } }: Listing,
  changedBy?: string,
): Finding & { code: SealedVault['code'] } {
  const others = vault.recipients.filter((key) => own?.includes(key) !== true);
  const names = [...new Set(others.flatMap((key) => vault.names?.[key] ?? []))];
  const last = changedBy === undefined ? '' : `${changedBy}, who changed the cluster last`;
  const whom = names.length > 0 ? `one of its recipients (${joinWords(names)})` : last || 'somebody who can open it';
  const adds = 'That person adds it to spec.vault.recipients, and runs keelson apply.';
  const ask =
    own === null
      ? `To get access to the vault, run keelson identity, and send the public key to ${whom}. ${adds}`
      : others.length < vault.recipients.length
        ? `This cluster.yaml lists your key, but the vault does not. Get the newest cluster.yaml, because you may have been removed. If that lists you too, ask ${whom} to run keelson apply.`
        : `To get access to the vault, send your public key ${own[0]} to ${whom}. ${adds} keelson identity shows the lines to add.`;
  const action = `${ask} If you have another identity file, name it with --identity. Only if nobody can open the vault any more, run keelson vault recover.`;
  const [code, message] =
    own === null
      ? (['vault.identity-missing', `The identity file ${identityFile} does not exist.`] as const)
      : ([
          'vault.identity-wrong',
          `${identityFile} (${own.join(', ')}) is not one of the vault’s recipients.`,
        ] as const);
  return { ...finding(code, 'error', message, { action }), code };
}

/** Returns {@link notListed} for the keys in this identity file. */
export async function whomToAsk(identityFile: string, config: Listing, changedBy?: string, fs = realFileSystem) {
  return notListed((await readIdentity(fs, identityFile))?.recipients ?? null, identityFile, config, changedBy);
}

/** Adds the advice of {@link notListed} to a vault that `open` finds sealed. An EtcdCluster has no recipients, and so no `config`. */
export function advising(
  open: () => Promise<FileContent>,
  fs: FileSystem,
  { identityFile, config }: { identityFile: string; config?: Listing },
): () => Promise<FileContent> {
  return async () => {
    const vault = await open();
    if (vault.is !== 'sealed' || config === undefined) return vault;
    const { message, action } = await whomToAsk(identityFile, config, undefined, fs);
    return { ...vault, because: message, action };
  };
}
