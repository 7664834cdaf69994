import { KEY_MODE } from '../../desired/certificates.ts';
import { encryptionFile, servedFile } from '../../desired/encryption.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { encryptionText } from '../../ports/encryption.ts';
import { factOf } from '../../state/fact.ts';
import { encryptionFilesIn, hasEncryptionFile } from '../../state/keys/encrypting-servers.ts';
import { noteIn } from '../../state/keys/encryption.ts';
import { attributeChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/** Writes the EncryptionConfiguration for the keys in the vault to a control plane. Its API server keeps using the old file until it restarts. */
export const encryptionFilePlaced = defineStep({
  kind: 'encryption-file-placed',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `give ${on} the encryption keys`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const [path, files] = [encryptionFile(view.desired.encryption), factOf(view, on, 'files')];
    // A backup may need keys although encryption is off by now. Only the restored etcd tells which, so the plan must have this step.
    const awaitsBackup = view.desired.cluster.seed !== null && noteIn(view) === null;
    if (path === null)
      return verdictFor(awaitsBackup ? [{ summary: 'write the keys that the backup needs, if any' }] : []);
    if (hasEncryptionFile(view, files)) return verdictFor(attributeChanges(files, path, KEY_MODE));
    return verdictFor([{ summary: `write an EncryptionConfiguration to ${paths.pkiDirectory} (${KEY_MODE})` }]);
  },
  apply: async (_params, ctx, view, on) => {
    const state = view.desired.encryption;
    const path = encryptionFile(state);
    if (state === undefined || path === null) return;
    const content = encryptionText({ state, keys: await ctx.vault.encryptionKeys() });
    await placeFiles(ctx, view, on, [{ path, content, mode: KEY_MODE }]);
  },
});

/** Removes the EncryptionConfiguration files of earlier encryption passes from a control plane, and with them the retired keys. */
export const encryptionFilesRemoved = defineStep({
  kind: 'encryption-files-removed',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `remove old encryption keys from ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => verdictFor(formerFiles(view, on).map((path) => ({ summary: `remove ${path}` }))),
  apply: async (_params, ctx, view, on) => {
    await runOrThrow(ctx, removePaths(formerFiles(view, on)));
  },
});

function formerFiles(view: View, on: HostId): readonly string[] {
  const present = servedFile(view.desired);
  return encryptionFilesIn(factOf(view, on, 'files')).filter((path) => path !== present);
}
