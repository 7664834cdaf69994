import { ENCRYPTION_FLAG } from '../desired/encryption.ts';
import type { Desired } from '../desired/types.ts';
import type { EncryptionNote } from '../facts/encryption.ts';
import type { View } from '../facts/types.ts';
import { digestOf } from '../model/canonical-json.ts';
import { type Encryptable, encryptable } from '../model/encryptable.ts';
import { type Encryption, type EncryptionState, placedPart } from '../ports/encryption.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { namedFiles, possibleServers, serversBehind } from './encrypting-servers.ts';
import { versionChangeOf } from './upgrade.ts';

// Every change of the encryption follows the steps of https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/, in up to three passes:
// `read`: API servers get more keys. `write`: they change how they encrypt, and all objects are rewritten. `drop`: unused keys are removed from them.

export const encryptionPasses = ['read', 'write', 'drop'] as const;
export type EncryptionPass = (typeof encryptionPasses)[number];

export interface NextPass {
  pass: EncryptionPass;
  state: EncryptionState;
  /** The name of the encryption key that this pass creates. */
  creates?: string;
}

const NONE: EncryptionState = { serial: 0, reads: [], writes: null, wanted: null, resources: [], since: 0 };

export function wantedResources({ config }: Desired): readonly Encryptable[] {
  return encryptable.filter((name) => config.spec.encryption?.resources.includes(name));
}

/** Whether cluster.yaml gives API servers an EncryptionConfiguration of the user's own. */
export function hasOwnKeys({ config }: Desired): boolean {
  return (
    config.spec.controlPlane?.apiServer.extraArgs.some(
      ({ name, omit }) => name === ENCRYPTION_FLAG && omit !== true,
    ) === true
  );
}

/** Returns the encryption state that the vault has recorded. It differs from the desired state in a plan that begins another encryption pass. */
export function recordedEncryption({ facts: { vault } }: View): Encryption | undefined {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value.encryption : undefined;
}

/** Returns the encryption note, in which keelson keeps a copy of the encryption keys in etcd; null when there is none, undefined when etcd does not answer. */
export function noteIn({ desired, facts: { etcd } }: View): EncryptionNote | null | undefined {
  const endpoints = etcd.is === 'known' ? [...etcd.value.endpoints.values()] : [];
  const answered = endpoints.find(({ linearizableRead }) => linearizableRead.is === 'ok');
  if (answered !== undefined) return answered.encryption ?? null;
  return isBootstrapped(desired.cluster.phase) ? undefined : null;
}

export function noteDigest({ facts: { vault } }: View, state: EncryptionState): string {
  const recipients = vault.is === 'known' && vault.value.is === 'open' ? (vault.value.recipients ?? []) : [];
  return digestOf([placedPart(state), recipients.toSorted((a, b) => (a < b ? -1 : 1))]);
}

/** Returns the text that keelson records once it has verified how the objects in etcd are encrypted in this state, such as `3 in clear`. */
export function proofOf({ since, writes }: EncryptionState): string {
  return `${since} ${writes ?? 'in clear'}`;
}

/** Whether keelson has verified that the objects in etcd are all stored as `state` says: encrypted with its key, or unencrypted. */
export function isProved(view: View, state: EncryptionState): boolean {
  return noteIn(view)?.proved === proofOf(state);
}

export function writesAsWanted(desired: Desired, { writes, wanted, resources }: EncryptionState): boolean {
  const asked = wantedResources(desired);
  return resources.join() === asked.join() && (asked.length === 0 || writes === wanted);
}

/** Whether this encryption state is final: objects are written as cluster.yaml requires, and API servers have no unused keys. */
export function isLastState(desired: Desired, state: EncryptionState): boolean {
  return writesAsWanted(desired, state) && state.reads.every((name) => name === state.writes);
}

/**
 * Adds the encryption keys that etcd's data needs to the vault's `state`. Returns the same object if nothing has to change. `note` is a marker in etcd that
 * lists these keys.
 *
 * The vault lacks keys after the restore of a backup that is older than a key rotation. `note` can also be newer than `state`: this happens when a backup is
 * restored on new machines with an old copy of the vault.
 */
export function withKeysOf(note: EncryptionNote | null, state: EncryptionState): EncryptionState {
  if (note === null || (note.proved === proofOf(state) && note.serial <= state.serial)) return state;
  const missing = Object.keys(note.keys).filter((name) => !state.reads.includes(name));
  const isAhead = note.serial > state.serial;
  if (missing.length === 0 && !isAhead) return state;
  const serial = Math.max(state.serial, note.serial) + 1;
  const later = isAhead ? { wanted: note.wanted ?? state.wanted, since: serial } : {};
  return { ...state, serial, reads: [...state.reads, ...missing], ...later };
}

/**
 * Returns the next pass (`read`, `write` or `drop`) of a change to the encryption at rest. Returns null if no pass is needed, or if the current pass is
 * incomplete. Pass `rotation` to get a new key. `unique` becomes part of a new key's name, so that two copies of the vault never give different keys the same
 * name.
 */
export function nextPass(view: View, rotation?: EncryptionState['rotation'], unique = 'new'): NextPass | null {
  const { desired } = view;
  const [now, note, resources] = [recordedEncryption(view) ?? NONE, noteIn(view), wantedResources(desired)];
  const isUnused = now === NONE && resources.length === 0 && Object.keys(note?.keys ?? {}).length === 0;
  if (isUnused || note === undefined || hasOwnKeys(desired)) return null;
  const servers = possibleServers(view);
  const serial = Math.max(now.serial, note?.serial ?? 0) + 1;
  let state = withKeysOf(note, now);
  // During a Kubernetes upgrade no encryption pass begins, except one that adds decryption keys: API servers need those to read a restored backup.
  if (versionChangeOf(view) !== null) return state.reads.length > now.reads.length ? { pass: 'read', state } : null;
  // If etcd records a newer state than this vault, and no API server has keys, then a run with another copy of the vault has switched encryption off. So this
  // pass starts without encryption: the first API server that restarts must not write objects that the others cannot read.
  if (serial > now.serial + 1 && servers.length > 0 && haveNoKeys(view))
    state = { ...state, writes: null, wanted: null, resources: [] };
  const needsKey = resources.length > 0 && (state.wanted === null || rotation !== undefined);
  const made = needsKey ? { creates: `key-${serial}-${unique}` } : {};
  if (made.creates !== undefined) {
    const reads = [...state.reads, made.creates];
    state = { ...state, serial, reads, wanted: made.creates, ...(rotation === undefined ? {} : { rotation }) };
  }
  const isComplete = state === now && serversBehind(view).length === 0 && note?.digest === noteDigest(view, now);
  if (!writesAsWanted(desired, state) && (isComplete || servers.length === 0)) {
    const writes = resources.length === 0 ? null : state.wanted;
    return { pass: 'write', state: { ...state, serial, writes, wanted: writes, resources, since: serial }, ...made };
  }
  // Additional decryption keys are harmless, so the pass `read` has no preconditions.
  if (state !== now) return { pass: 'read', state, ...made };
  if (!isComplete || !writesAsWanted(desired, now) || isLastState(desired, now) || !isProved(view, now)) return null;
  return {
    pass: 'drop',
    state: { ...now, serial, reads: now.writes === null ? [] : [now.writes], wanted: now.writes },
  };
}

function haveNoKeys({ desired, facts }: View): boolean {
  return [...desired.controlPlanes.keys()].every((on) => {
    const files = facts.hosts.get(on)?.files;
    return files?.is === 'known' && namedFiles(files.value).every((path) => path === null);
  });
}

/** Returns the pass (`read`, `write` or `drop`) to which an encryption state belongs. */
export function passOf(desired: Desired, state: EncryptionState): EncryptionPass {
  if (!writesAsWanted(desired, state)) return 'read';
  return isLastState(desired, state) ? 'drop' : 'write';
}

/** A change of encryption at rest has the passes `read`, `write` and `drop`. Returns the reasons why the current pass is not complete yet. */
export function encryptionLacks(view: View, state: EncryptionState): readonly string[] {
  const isWaiting = writesAsWanted(view.desired, state) && !isProved(view, state);
  return [...serversBehind(view), ...(isWaiting ? ['some objects in etcd may not have been rewritten yet'] : [])];
}

/** Whether the plan only restores a backup into a new external etcd. The restored data determines which keys the surviving control planes need. */
export function awaitsRestoredData(view: View): boolean {
  const { cluster, config, encryption } = view.desired;
  const isRebuilt = cluster.seed !== null && !isBootstrapped(cluster.phase) && config.spec.etcd.topology === 'external';
  // keelson calls this function twice: before the first encryption pass begins, to announce the follow-up plan, and afterwards, to list the steps. Both calls
  // must agree, so a pass counts whether it has begun or is still to come.
  return isRebuilt && (encryption !== undefined || nextPass(view) !== null) && possibleServers(view).length > 0;
}

/**
 * Returns the state that switches keelson's encryption at rest off: API servers get none of the vault's keys. The vault still keeps the keys, because backups
 * may need them later.
 */
export function switchedOff({ serial }: EncryptionState): EncryptionState {
  return { ...NONE, serial: serial + 1, since: serial + 1 };
}
