import { ENCRYPTION_FLAG } from '../../desired/encryption.ts';
import type { Desired } from '../../desired/types.ts';
import type { EncryptionNote } from '../../facts/encryption.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { type Encryptable, encryptable } from '../../model/encryptable.ts';
import { type Encryption, type EncryptionState, placedPart } from '../../ports/encryption.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { factIfKnown } from '../fact.ts';
import { versionChangeOf } from '../software/upgrade.ts';
import { namedFiles, possibleServers, serversBehind } from './encrypting-servers.ts';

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

/**
 * Returns the state of encryption at rest that the vault has recorded. When a plan begins the next pass (phase) of an encryption change, `desired.encryption`
 * already has the new state, and this one is the old state.
 */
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

/**
 * Returns the text that keelson records after it has verified how etcd's objects are stored. The text has the serial number of the last encryption change, and
 * then the key's name. For unencrypted objects it is, for example, `3 in clear`.
 */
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
 * Returns the vault's `state`, plus any missing encryption keys that etcd's data needs. `note` is keelson's list of the needed keys, and is stored in etcd.
 * Returns `state` itself if nothing has to change.
 * A restore can make the two differ:
 * - The backup was made before a key rotation. Its data needs old keys that the vault no longer has.
 * - The backup is restored on new machines with an old copy of the vault. `note` is then newer than `state`.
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
 * incomplete. If `rotation` is given, the pass adds a new key. `unique` becomes part of a new key's name, so that two copies of the vault never give different
 * keys the same name.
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
  // Another copy of the vault may have been used to switch encryption off. The signs are that etcd records a newer encryption state than this vault, and that
  // no API server has keys. In that case this pass must not encrypt yet. Otherwise the first API server to restart would write objects that the others cannot
  // read.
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
    const files = factIfKnown(facts, on, 'files');
    return files !== undefined && namedFiles(files).every((path) => path === null);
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

/**
 * Whether the plan must end after it has restored a backup into a new external etcd. The remaining work waits for the next plan, because the restored data
 * determines which encryption keys the surviving control planes need.
 */
export function awaitsRestoredData(view: View): boolean {
  const { cluster, config, encryption } = view.desired;
  const isRebuilt = cluster.seed !== null && !isBootstrapped(cluster.phase) && config.spec.etcd.topology === 'external';
  // The result must be the same before and after the first encryption pass begins. keelson calls this function before, to announce the follow-up plan, and
  // afterwards, to list the steps. So the condition accepts both a pass that has begun (`encryption`) and one that is still to come (`nextPass`).
  return isRebuilt && (encryption !== undefined || nextPass(view) !== null) && possibleServers(view).length > 0;
}

/**
 * Returns the state that switches keelson's encryption at rest off: API servers get none of the vault's keys. The vault still keeps the keys, because backups
 * may need them later.
 */
export function switchedOff({ serial }: EncryptionState = NONE): EncryptionState {
  return { ...NONE, serial: serial + 1, since: serial + 1 };
}
