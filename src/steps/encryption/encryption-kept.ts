import { noteDigest, noteIn, proofOf, withKeysOf } from '../../state/keys/encryption.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { keysFrom, readNote, writeNote } from './note.ts';

/** Stores the encryption keys in etcd, encrypted like the vault, before any API server gets them. So each backup has the keys to its own objects. */
export const encryptionKept = defineStep({
  kind: 'encryption-kept',
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: () => 'include the sealed encryption keys in backups',
  reads: () => ['etcd', 'vault'],
  judge: (_params, view) => {
    const state = view.desired.encryption;
    const isKept = state === undefined || noteIn(view)?.digest === noteDigest(view, state);
    return verdictFor(
      isKept ? [] : [{ summary: 'store them in etcd, encrypted so that only the vault’s recipients can read them' }],
    );
  },
  apply: async (_params, ctx, view) => {
    const present = view.desired.encryption;
    if (present === undefined) throw new Error('the vault has no encryption');
    const note = await readNote(ctx, view);
    // Keys found in etcd are added to the vault: if this run has restored etcd from a backup, its plan could not know which keys the data needs.
    const state = withKeysOf(note, present);
    if (state !== present) await ctx.vault.storeEncryption(state, await keysFrom(ctx, note, state));
    const keys: Record<string, string> = {};
    for (const [name, key] of await ctx.vault.encryptionKeys())
      if (state.reads.includes(name)) keys[name] = await ctx.vault.seal(key);
    await writeNote(ctx, view, {
      serial: state.serial,
      wanted: state.wanted,
      keys,
      digest: noteDigest(view, state),
      proved: note?.proved === proofOf(state) ? note.proved : null,
      uncleared: note?.uncleared ?? [],
    });
  },
});
