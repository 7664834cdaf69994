import { type Encryptable, encryptable } from '../model/encryptable.ts';
import { KeelsonError } from '../model/errors.ts';
import { MARK } from '../model/mark.ts';
import { Secret } from '../model/secret.ts';

/** How API servers must encrypt objects in etcd. Keys appear only by their names. */
export interface EncryptionState {
  /** Increases whenever the API servers' EncryptionConfiguration changes. */
  serial: number;
  /** The keys with which API servers can decrypt. */
  reads: readonly string[];
  /** The key with which API servers encrypt; null while they encrypt nothing. */
  writes: string | null;
  /** The target key for encryption. It differs from `writes` until all API servers can decrypt with it. */
  wanted: string | null;
  resources: readonly Encryptable[];
  /**
   * The value that `serial` had when API servers last changed how they encrypt objects. keelson checks how objects are stored in etcd, and a check from before
   * that change is no longer valid.
   */
  since: number;
  /** Present from the first pass of `keelson rotate encryption-key` to the end of its last one. */
  rotation?: { begunAt: string; stolen?: true };
}

/** The vault's record of the encryption at rest, without the keys. `sha256` is the digest of the control planes' EncryptionConfiguration. */
export type Encryption = EncryptionState & { sha256: string };

export interface EncryptionRecord {
  state: EncryptionState;
  /** Every key that the cluster has ever had, in base64. Backups from before a rotation need the retired ones. */
  keys: ReadonlyMap<string, Secret>;
}

/** Returns the vault's encryption record after a change. No key is ever dropped. Throws if the state is older than the current one, or names an unknown key. */
export function changedRecord(
  present: EncryptionRecord | null | undefined,
  state: EncryptionState,
  added: ReadonlyMap<string, Secret>,
): EncryptionRecord {
  const keys = new Map([...added, ...(present?.keys ?? [])]);
  if (state.serial < (present?.state.serial ?? 0))
    throw new KeelsonError(
      'vault.conflict',
      'This run tried to store settings for encryption at rest, but the vault already has newer ones.',
      { action: 'Check that no other run of keelson is using this vault. Then run the same command again.' },
    );
  const unknown = state.reads.find((name) => !keys.has(name));
  if (unknown !== undefined)
    throw new KeelsonError(
      'vault.conflict',
      `The settings for encryption at rest name the key ${unknown}, but the vault does not have that key.`,
    );
  return { state, keys };
}

/** Returns the fields of an encryption state that are written to the control planes' EncryptionConfiguration file, in a fixed order. */
export function placedPart({ serial, reads, writes, wanted, resources, since }: EncryptionState): EncryptionState {
  return { serial, reads, writes, wanted, resources, since };
}

/** How the first line of the EncryptionConfiguration file begins. The rest of the line has the encryption state, so that a lost vault can be recovered. */
export const ENCRYPTION_MARK = `${MARK} `;

/**
 * Returns the EncryptionConfiguration. The first key of the first provider encrypts, and all keys decrypt. Every resource can be read with every key, and as
 * plain text. So one update of the API servers is enough to change which resources are encrypted. A backup with unencrypted objects can also still be restored.
 */
export function encryptionText({ state, keys }: EncryptionRecord): Secret {
  const names = state.reads.toSorted((a, b) => Number(b === state.writes) - Number(a === state.writes));
  const secretbox = [
    '      - secretbox:\n          keys:\n',
    ...names.flatMap((name) => [`            - { name: ${name}, secret: "`, keys.get(name) ?? '', '" }\n']),
  ];
  const identity = '      - identity: {}\n';
  return Secret.join([
    `${ENCRYPTION_MARK}${JSON.stringify(placedPart(state))}\n`,
    'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n',
    ...encryptable.flatMap((resource) => [
      `  - resources: [${resource}]\n    providers:\n`,
      ...(state.resources.includes(resource) ? [...secretbox, identity] : [identity, ...secretbox]),
    ]),
  ]);
}

export function encryptionIn(record: EncryptionRecord): Encryption {
  return { ...record.state, sha256: encryptionText(record).sha256() };
}

/** Returns the prefix that the values of this resource's objects must have in etcd. It is empty for unencrypted objects. */
export function envelopeOf({ writes, resources }: EncryptionState, resource: Encryptable): string {
  return resources.includes(resource) ? `k8s:enc:secretbox:v1:${writes}:` : '';
}
