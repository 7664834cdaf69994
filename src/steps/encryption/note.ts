import { ENCRYPTION_KEY } from '../../desired/encryption.ts';
import type { Member } from '../../desired/types.ts';
import { type EncryptionNote, parseNote } from '../../facts/encryption.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Secret } from '../../model/secret.ts';
import type { EncryptionState } from '../../ports/encryption.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { replyOrThrow } from '../etcd/member-reply.ts';

/** Returns an etcd member that was last seen to be part of a quorum, or else the first member. */
export function servingMember({ desired, facts: { etcd } }: View): Member {
  const members = [...desired.members, ...desired.leaving.flatMap(({ member }) => member ?? [])];
  const serves = ({ host }: Member) =>
    etcd.is === 'known' && etcd.value.endpoints.get(host)?.linearizableRead.is === 'ok';
  const member = members.find(serves) ?? members[0];
  if (member === undefined) throw new Error('etcd has no members');
  return member;
}

export async function readNote(ctx: StepContext, view: View): Promise<EncryptionNote | null> {
  const member = servingMember(view);
  const endpoint = clientEndpoint(view.desired, member);
  const reply = await ctx.etcd.get(endpoint, ENCRYPTION_KEY, ctx.signal, { linearizable: true });
  return parseNote(replyOrThrow(member, reply).value);
}

/** Writes the note, keelson's record in etcd of how objects are encrypted. Returns the revision of the write. */
export async function writeNote(ctx: StepContext, view: View, note: EncryptionNote): Promise<string> {
  const member = servingMember(view);
  const endpoint = clientEndpoint(view.desired, member);
  return replyOrThrow(member, await ctx.etcd.put(endpoint, ENCRYPTION_KEY, JSON.stringify(note), ctx.signal));
}

/** Changes keelson's encryption note in etcd, which an earlier step has written. Returns the revision of the write. */
export async function changeNote(
  ctx: StepContext,
  view: View,
  change: (note: EncryptionNote) => Partial<EncryptionNote>,
): Promise<string> {
  const note = await readNote(ctx, view);
  if (note === null)
    throw new KeelsonError(
      'plan.stale',
      `keelson cannot update its record of how objects are encrypted at rest: the entry ${ENCRYPTION_KEY} no longer exists in etcd`,
      { action: 'Run the command again, without a saved plan: keelson then plans from the current state of etcd.' },
    );
  return writeNote(ctx, view, { ...note, ...change(note) });
}

/**
 * Returns the encryption keys that the API servers need (`reads`), but that are missing from the vault. keelson keeps encrypted copies of keys in a record in
 * etcd (`note`), and this function decrypts those copies.
 */
export async function keysFrom(
  { vault }: StepContext,
  note: EncryptionNote | null | undefined,
  { reads }: EncryptionState,
): Promise<Map<string, Secret>> {
  const known = await vault.encryptionKeys();
  const opened = new Map<string, Secret>();
  for (const [name, sealed] of Object.entries(note?.keys ?? {}))
    if (reads.includes(name) && !known.has(name)) opened.set(name, await vault.unseal(sealed));
  return opened;
}
