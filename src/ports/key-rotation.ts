import { KeelsonError } from '../model/errors.ts';
import { formerSigns, isSameState, mayFollow, type RotationState, trustedIn } from './rotation.ts';
import type { ClusterKey, ClusterKeyName } from './vault.ts';

/** The new keys of Kubernetes that will replace the current ones. */
export interface NextKeys {
  keys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  /**
   * The next Kubernetes CA, cross-signed by the old one (PEM). API servers send it with their own certificate in the pass `issue`, so that clients that
   * trust only the old CA keep working. Absent when the old key may be stolen.
   */
  cross?: string;
  /** Whether the rotation began after a key theft. Only then is it certain that the thief does not have the next keys. */
  stolen?: true;
}

/** A rotation of Kubernetes' keys as the vault stores it, with all private keys. It has the same passes as a rotation of etcd's CA. */
export interface KeyRotationRecord extends RotationState, Omit<NextKeys, 'keys'> {
  /** ISO 8601. */
  begunAt: string;
  keys: ReadonlyMap<ClusterKeyName, { former: ClusterKey; next: ClusterKey }>;
  /** Set in a vault that was recovered during the rotation. The private keys that do not sign are then empty, and the rotation cannot be rolled back. */
  keyLost?: true;
}

/** A rotation of Kubernetes' keys that is in progress, without secrets. */
export interface KeyRotation extends Omit<KeyRotationRecord, 'keys'> {
  /** For each key that is being replaced, the public half of the pair that does not sign at present. */
  others: ReadonlyMap<ClusterKeyName, string>;
}

/**
 * Returns the key pairs that sign in the rotation's current pass. `public` has all trusted certificates or public keys, the signing one first, as on the
 * machines.
 */
export function signersIn(record: KeyRotationRecord): ReadonlyMap<ClusterKeyName, ClusterKey> {
  return new Map(
    [...record.keys].map(([name, { former, next }]) => {
      const [signs, other] = formerSigns(record) ? [former, next] : [next, former];
      return [name, { key: signs.key, public: trustedIn(record, signs.public, other.public) }];
    }),
  );
}

/** Returns the key pair that does not sign in the rotation's current pass; null when this key is not being replaced, or when its private half is lost. */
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

/** Returns the final record of a key rotation that ends early because no machine is left. The keys that currently sign are kept. */
export function cutShort(record: KeyRotationRecord): KeyRotationRecord {
  return { ...record, pass: 'drop', ...(formerSigns(record) ? { back: true } : {}) };
}

function conflict(message: string): KeelsonError {
  return new KeelsonError('vault.conflict', message);
}
