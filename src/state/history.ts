import { keyWords } from '../desired/key-rotation.ts';
import { paths } from '../desired/paths.ts';
import type { Desired } from '../desired/types.ts';
import type { View } from '../facts/types.ts';
import { isMap, parseJson } from '../model/fields.ts';
import type { HostId } from '../model/ids.ts';
import { type History, isStolen, type KeyId, type KeyName, keyIds, NO_HISTORY, nameOfKey } from '../ports/history.ts';
import { clusterKeyNames } from '../ports/vault.ts';
import { textOn } from './fact.ts';

const NAMES: readonly KeyName[] = ['etcd-ca', ...clusterKeyNames, 'encryption-key'];

/** The fields that describe the vault's keys. Both `Desired` and the state of a decrypted vault have them. */
export interface Keys extends Pick<Desired, 'clusterKeys' | 'rotation' | 'keyRotation' | 'encryption'> {
  caCertificate?: string | null;
}

export function historyOf({ facts: { vault } }: View): History {
  return (vault.is === 'known' && vault.value.is === 'open' ? vault.value.identity.history : undefined) ?? NO_HISTORY;
}

/** Returns a machine's copy of the history of key rotations and thefts; null if there is none. */
export function historyOn(view: View, on: HostId): History | null {
  const text = textOn(view, on, paths.history);
  const found = parseJson(text ?? '');
  return isMap(found) && Array.isArray(found.rotations) && Array.isArray(found.thefts)
    ? (found as unknown as History)
    : null;
}

/** Returns the keys that the cluster may still trust. During a rotation these are the old and the new ones. */
export function keysInUse({ caCertificate, rotation, clusterKeys, keyRotation, encryption }: Keys): readonly KeyId[] {
  const ids = [
    ...keyIds('etcd-ca', `${caCertificate ?? ''}${rotation?.other ?? ''}`),
    ...[...clusterKeys, ...(keyRotation?.others ?? [])].flatMap(([name, pem]) => keyIds(name, pem)),
    ...(encryption?.reads ?? []).map((name) => `encryption-key:${name}`),
  ];
  return [...new Set(ids)];
}

/** Returns the names of these keys, in the order in which they are replaced. */
export function namesOf(ids: readonly KeyId[]): readonly KeyName[] {
  return NAMES.filter((name) => ids.some((id) => nameOfKey(id) === name));
}

/** Returns the stolen keys that the cluster may still trust. */
export function stolenInUse(history: History, keys: Keys): readonly KeyId[] {
  return history.thefts.length === 0 ? [] : keysInUse(keys).filter((id) => isStolen(history, id));
}

/** Returns the arguments of `keelson rotate` that replace these keys. */
export function rotatedNames(ids: readonly KeyId[]) {
  return namesOf(ids).map((name) => (name === 'service-account' ? keyWords[name] : name));
}

/** Returns the command that replaces these keys after a theft. */
export function commandAfterTheft(ids: readonly KeyId[]): string {
  return `keelson rotate ${rotatedNames(ids).join(' ')} --stolen`;
}

/** The work that is left for `keelson rotate --stolen`. */
export interface TheftWork {
  /** The keys to record as stolen; empty if the command continues the response to an earlier theft. */
  record: readonly KeyId[];
  /** The keys that need a new rotation after the one in progress. */
  replace: readonly KeyName[];
}

/**
 * Returns what `keelson rotate --stolen` has to do for the keys in `names`. Normally it records them as stolen, and replaces them. If all of them were already
 * reported as stolen, and their replacement is unfinished, it only continues that replacement and records no new theft.
 */
export function theftWork(history: History, keys: Keys, names: readonly KeyName[]): TheftWork {
  const named = keysInUse(keys).filter((id) => names.includes(nameOfKey(id)));
  const isEnding = (id: KeyId): boolean =>
    nameOfKey(id) === 'encryption-key' && keys.encryption?.rotation?.stolen === true;
  const stolen = stolenInUse(history, keys);
  const open = history.thefts.flatMap((theft) =>
    theft.keys.some((id) => stolen.includes(id) || isEnding(id)) ? theft.keys : [],
  );
  const goesOn =
    namesOf(named).every((name) => namesOf(open).includes(name)) &&
    named.some((id) => stolen.includes(id) || isEnding(id));
  if (!goesOn) return { record: named, replace: names };
  const leaving = history.rotations.flatMap(({ ended, back, from, to }) => (ended ? [] : back ? to : from));
  return {
    record: [],
    replace: namesOf(named.filter((id) => isEnding(id) || (stolen.includes(id) && !leaving.includes(id)))),
  };
}

/** Whether both members of a two-member etcd may restart, although that interrupts etcd. Replacing a stolen CA must not wait until a third member is added. */
export function mayStopEtcd(view: View): boolean {
  const { desired } = view;
  if (desired.members.length !== 2 || desired.rotation === undefined) return false;
  return namesOf(stolenInUse(historyOf(view), desired)).includes('etcd-ca');
}
