import { encryptionFile } from '../../../../desired/encryption.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import type { EncryptionState } from '../../../../ports/encryption.ts';
import { leaderOf } from '../../../../state/etcd/quorum.ts';
import {
  hasOwnKeys,
  isLastState,
  nextPass,
  noteIn,
  recordedEncryption,
  writesAsWanted,
} from '../../../../state/keys/encryption.ts';
import { situationOf } from '../../../../state/situation.ts';
import { joinedControlPlanes } from '../../../../state/software/upgrade.ts';
import { encryptionFilePlaced, encryptionFilesRemoved } from '../../../../steps/encryption/encryption-file.ts';
import { encryptionKept } from '../../../../steps/encryption/encryption-kept.ts';
import {
  encryptionGivenUp,
  encryptionInUse,
  encryptionMoved,
  encryptionRotated,
} from '../../../../steps/encryption/encryption-moved.ts';
import { formerValuesCleared, objectsRewritten } from '../../../../steps/encryption/objects-rewritten.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';

/**
 * Encryption at rest is changed in stages, called passes. Returns a copy of `view` in which `desired.encryption` is the goal of the next pass. Returns `view`
 * itself if no pass can begin. If `rotation` is set, the pass introduces a new key.
 */
export function atNextPass(view: View, rotation?: EncryptionState['rotation']): View {
  const next = view.desired.controlPlanes.size === 0 ? null : nextPass(view, rotation);
  return next === null ? view : { ...view, desired: { ...view.desired, encryption: { ...next.state, sha256: '' } } };
}

/**
 * An API server must get the vault's encryption keys before it starts. These functions add the steps for that to the plan, each step only once. They return the
 * identifiers of the steps that must finish first.
 */
export interface EncryptionKeys {
  /**
   * Adds the steps that begin the next pass (phase) of an encryption change, and that copy the encryption keys to etcd and all existing control planes. etcd
   * must be running once the steps in `after` have finished.
   */
  readonly begin: (after: StepKeys) => StepKeys;
  readonly give: (on: HostId, after: StepKeys) => StepKeys;
}

/** Returns the functions that add the steps for encryption keys. `ready` returns the steps after which kubeadm's files may be written to a machine. */
export function encryptionKeys(view: View, ready: (on: HostId) => StepKeys, add: AddStep): EncryptionKeys {
  const state = stateOf(view);
  if (state === undefined) return { begin: () => [], give: () => [] };
  const given = new Map<HostId, StepKey>();
  const give: EncryptionKeys['give'] = (on, after) => {
    const key = given.get(on) ?? add(encryptionFilePlaced, on, [...after, ...ready(on)], 'its API server needs them');
    given.set(on, key);
    return [key];
  };
  const begin: EncryptionKeys['begin'] = (after) => {
    const moved = movePass(view, state, after, add);
    // `noteIn` returns undefined if etcd does not answer. In that case no encryption pass begins, and the step that stores the keys in etcd is left out,
    // because repairs must not wait for etcd.
    const kept =
      noteIn(view) === undefined
        ? moved
        : [add(encryptionKept, OPERATOR, moved, 'encrypted objects cannot be read without the keys')];
    return [...kept, ...joinedControlPlanes(view).flatMap(({ host }) => give(host, kept))];
  };
  return { begin, give };
}

function movePass(view: View, state: EncryptionState, after: StepKeys, add: AddStep): StepKeys {
  const recorded = recordedEncryption(view);
  if (recorded === undefined || recorded.serial !== state.serial) {
    const begun = state.rotation === recorded?.rotation ? undefined : state.rotation;
    const before = { facts: view.facts, desired: { ...view.desired, ...(recorded && { encryption: recorded }) } };
    const params = {
      to: nextPass(before, begun)?.pass ?? 'read',
      serial: String(state.serial),
      rotation: begun === undefined ? 'none' : begun.stolen === true ? 'stolen' : 'begins',
      hosts: hostsOf(view),
    } as const;
    return [add(encryptionMoved, OPERATOR, after, 'no API server may write what another one cannot read', params)];
  }
  return after;
}

/**
 * Lists the steps that complete the current pass (`read`, `write` or `drop`) of an encryption change, or the switch to the user's own file. They must
 * follow the step that updates the inventory. Until then the inventory still lists removed control planes, which had other encryption keys.
 */
export function completePass(view: View, after: StepKeys, add: AddStep): void {
  const { desired } = view;
  const handsOver = hasOwnKeys(desired) && encryptionFile(desired.encryption) !== null;
  const state = handsOver ? desired.encryption : stateOf(view);
  const { goal, etcd, api } = situationOf(view);
  if (state === undefined || noteIn(view) === undefined || etcd === 'stopped' || api === 'silent') return;
  const used = add(encryptionInUse, OPERATOR, after, 'the following steps rely on it', { hosts: hostsOf(view) });
  const removed = [...desired.controlPlanes.keys()].map((on) =>
    add(encryptionFilesRemoved, on, [used], 'no API server reads them any more'),
  );
  if (handsOver) add(encryptionGivenUp, OPERATOR, [used, ...removed], 'all API servers use your file');
  if (handsOver || !writesAsWanted(desired, state)) return;
  const hasHistory = state.writes !== null && (goal !== 'bootstrap' || desired.cluster.seed !== null);
  const why = 'API servers encrypt an object only when they write it';
  let last = add(objectsRewritten, OPERATOR, [used], why, { history: hasHistory ? 'clear' : 'keep' });
  const leader = leaderOf(view);
  // Clearing old values pauses a member, so a two-member etcd would lose its quorum. keelson then records in etcd that the clean-up is pending, and does it
  // when a third member has joined.
  const members = hasHistory && desired.members.length !== 2 ? desired.members.map(({ host }) => host) : [];
  for (const on of members.toSorted((a, b) => Number(a === leader) - Number(b === leader)))
    last = add(formerValuesCleared, on, [last], 'every backup would otherwise contain the old values');
  if (isLastState(desired, state)) add(encryptionRotated, OPERATOR, [last, ...removed], 'the old key is gone');
}

function stateOf({ desired }: View): EncryptionState | undefined {
  return hasOwnKeys(desired) || desired.controlPlanes.size === 0 ? undefined : desired.encryption;
}

function hostsOf({ desired }: View): string {
  return [...desired.controlPlanes.keys()].join(',');
}
