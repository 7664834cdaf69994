import { KeelsonError } from '../model/errors.ts';
import { formerSigns, isSameState, mayFollow, type RotationState, trustedIn } from './rotation.ts';
import type { ClusterKey, ClusterKeyName } from './vault.ts';

/** The new keys of Kubernetes that will replace the current ones. */
export interface NextKeys {
  keys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  /**
   * The next Kubernetes CA's certificate, cross-signed by the old CA (PEM). In the `issue` pass of the rotation, API servers get serving certificates from the
   * next CA. They add the cross-signed certificate to their chain, so that clients keep working even if they trust only the old CA. Absent when the old CA's
   * key may be stolen, or when it may not sign CAs.
   */
  cross?: string;
  /**
   * Set if this rotation was started because keys were stolen. It is not set for a rotation that was already in progress at the time of the theft, because the
   * thief may have that rotation's new keys too.
   */
  stolen?: true;
}

/** A rotation of Kubernetes' keys as the vault stores it, with all private keys. It has the same passes as a rotation of etcd's CA. */
export interface KeyRotationRecord extends RotationState, Omit<NextKeys, 'keys'> {
  /** ISO 8601. */
  begunAt: string;
  keys: ReadonlyMap<ClusterKeyName, { former: ClusterKey; next: ClusterKey }>;
  /**
   * Set if the vault was lost and recovered during the rotation. In each entry of `keys`, such a vault has only the private key that signs at present. The
   * other private key is empty, so the rotation cannot be rolled back.
   */
  keyLost?: true;
}

/** A rotation of Kubernetes' keys that is in progress. Unlike `KeyRotationRecord`, it contains no private keys. */
export interface KeyRotation extends Omit<KeyRotationRecord, 'keys'> {
  /**
   * A key that is being replaced has an old and a new pair, and only one of them signs at a time. This map has the public half of the other pair, by key name.
   */
  others: ReadonlyMap<ClusterKeyName, string>;
}

/**
 * Returns the key pairs that sign in the rotation's current pass (phase). In each pair, `public` contains all trusted certificates or public keys. The signing
 * one comes first, as in the files on the machines.
 */
export function signersIn(record: KeyRotationRecord): ReadonlyMap<ClusterKeyName, ClusterKey> {
  return new Map(
    [...record.keys].map(([name, { former, next }]) => {
      const [signs, other] = formerSigns(record) ? [former, next] : [next, former];
      return [name, { key: signs.key, public: trustedIn(record, signs.public, other.public) }];
    }),
  );
}

/**
 * During a rotation, a key has an old and a new pair, and only one of them signs in each pass. Returns the pair that does not sign at present. Returns null
 * when this key is not being replaced, or when that pair's private key is lost.
 */
export function otherIn(record: KeyRotationRecord | null | undefined, name: ClusterKeyName): ClusterKey | null {
  if (record === null || record === undefined || record.keyLost === true) return null;
  return record.keys.get(name)?.[formerSigns(record) ? 'next' : 'former'] ?? null;
}

export function keyRotationIn(record: KeyRotationRecord): KeyRotation {
  const { keys, ...state } = record;
  const other = formerSigns(record) ? 'next' : 'former';
  return { ...state, others: new Map([...keys].map(([name, pairs]) => [name, pairs[other].public])) };
}

/** Returns the record of a rotation that begins. Throws `vault.conflict` when one of the keys does not exist. */
export function begunRecord(
  present: ReadonlyMap<ClusterKeyName, ClusterKey>,
  { keys, ...rest }: NextKeys,
  begunAt: string,
): KeyRotationRecord {
  const pairs = [...keys].map(([name, next]) => {
    const former = present.get(name);
    if (former === undefined) throw conflict(`The vault holds no ${name} key that could be replaced.`);
    return [name, { former, next }] as const;
  });
  return { pass: 'trust', begunAt, keys: new Map(pairs), ...rest };
}

/** Returns the rotation's record in the state `to`. Throws `vault.conflict` when that state is neither the current one nor a valid next one. */
export function movedRecord(record: KeyRotationRecord | null | undefined, to: RotationState): KeyRotationRecord {
  if (record === null || record === undefined) throw conflict('No rotation of Kubernetes’ keys is in progress.');
  if (!isSameState(record, to) && !mayFollow(record, to))
    throw conflict(`The rotation of Kubernetes’ keys is at the pass “${record.pass}”, which is not the last one.`);
  return { ...record, ...to };
}

/**
 * Returns the final record of a key rotation that must end early, because all machines of the cluster are lost. The cluster keeps the keys that currently sign,
 * whether these are the old or the new ones.
 */
export function cutShort(record: KeyRotationRecord): KeyRotationRecord {
  return { ...record, pass: 'drop', ...(formerSigns(record) ? { back: true } : {}) };
}

function conflict(message: string): KeelsonError {
  return new KeelsonError('vault.conflict', message);
}
