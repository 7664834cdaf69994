import { KeelsonError } from '../model/errors.ts';
import type { Digest, HostId } from '../model/ids.ts';
import type { Secret } from '../model/secret.ts';
import type { KeyAlgorithm } from '../model/x509.ts';
import type { Applies, AppliesHere, RunStamp } from './applies.ts';
import type { DrillRecord, RehearsalRecord, UnreadReport } from './drill.ts';
import type { Encryption, EncryptionState } from './encryption.ts';
import type { History, Theft } from './history.ts';
import type { CertificatePair, SigningPair } from './issuer.ts';
import type { KeyRotation, NextKeys } from './key-rotation.ts';
import type { Removal } from './removal.ts';
import type { LentClient, Rotation, RotationState } from './rotation.ts';
import type { KnownVersion } from './vault-versions.ts';

/**
 * The phase of the etcd cluster's bootstrap. The phase only moves forwards.
 * - `new`: nothing was started.
 * - `founding`: the bootstrap has begun, and members may have been started.
 * - `founded`: a quorum was seen, and the cluster id is known.
 * - `handed-over`: the cluster is hardened and verified, and may be in use.
 */
export type EtcdPhase = 'new' | 'founding' | 'founded' | 'handed-over';

/**
 * Whether etcd's bootstrap has succeeded, which means that keelson has seen etcd with a quorum. From then on, an empty data directory means lost data, never a
 * new cluster.
 */
export function isBootstrapped(phase: EtcdPhase): boolean {
  return phase === 'founded' || phase === 'handed-over';
}

export interface EtcdRecord {
  phase: EtcdPhase;
  /** etcd's cluster id as hexadecimal digits. Known from `founded` on. */
  clusterId?: string;
  /** ISO 8601. */
  foundedAt?: string;
  handedOverAt?: string;
  /** The machine on which a restore has started this cluster. Until an apply has finished, it may be the only member. */
  restoredOn?: HostId;
}

/** Whether etcd's CA can still be replaced freely: no cluster was bootstrapped with it, and no apply has finished. */
export function mayChangeCa({ phase }: EtcdRecord, inventory: Inventory | null | undefined): boolean {
  return !isBootstrapped(phase) && (inventory ?? null) === null;
}

/** The backup from which a cluster is rebuilt, on machines without any data of the cluster. */
export interface Seed {
  /** Path of the backup on the user's computer. */
  file: string;
  /** Checksum of etcd's data in the backup. */
  sha256: string;
  sizeBytes: number;
  createdAt: string;
  revision: string;
  /** The backup's etcd version, without a leading v. */
  etcdVersion: string;
  /** The number by which the restore raises etcd's revision. It is the same for all members. */
  bump: number;
}

/** The cluster's ids, and the phase of its etcd. The vault encrypts them. */
export interface ClusterIdentity {
  clusterUid: string;
  /**
   * etcd's `initial-cluster-token`. It is unique, so that members of two bootstraps can never mix. After a rebuild from a backup, it ends with the id of the
   * lost cluster (state/etcd/replaced-cluster-id.ts).
   */
  clusterToken: string;
  createdAt: string;
  etcd: EtcdRecord;
  /** The backup from which the cluster is being rebuilt. Present until the first apply has finished. */
  seed?: Seed;
  /** Whether API servers keep serving briefly at shutdown (`Inventory.drains`). Also stored here, as no inventory exists until the first apply finishes. */
  drains?: true;
  /** The edition of the defaults with which the cluster began (config/defaults.ts). Absent for the first edition. */
  defaults?: number;
  /** The history of key rotations and key thefts. Absent until the first one. */
  history?: History;
  /** One entry for each Kubernetes CA that a company has signed. */
  chains?: readonly CaChain[];
  /** Set if the cluster is older than its vault, and `keelson adopt` has taken it over. */
  adopted?: Adoption;
  /**
   * The time at which `keelson release` handed the cluster back to its owner. Once this is set, keelson refuses every plan except that of `keelson release`.
   */
  releasedAt?: string;
}

export interface Adoption {
  at: string;
  /**
   * A digest of each machine's settings, as `keelson adopt` found them. This field is removed when the adoption finishes. While the field exists, keelson
   * refuses all other runs.
   */
  unfinished?: Readonly<Record<string, string>>;
}

/** The keys that the control planes of a Kubernetes cluster share. `kubeadm init` would make them itself if they were missing. */
export const clusterKeyNames = ['kubernetes-ca', 'front-proxy-ca', 'service-account'] as const;
export type ClusterKeyName = (typeof clusterKeyNames)[number];

export type CaName = 'etcd-ca' | Exclude<ClusterKeyName, 'service-account'>;

export interface CaChain {
  /** The certificates from the Kubernetes CA up to the company's root (PEM). */
  chain: string;
  /**
   * A self-signed certificate with the CA's name, key and constraints, for pods and users' kubeconfigs. OpenSSL's clients need a self-signed certificate at
   * the end of a chain, and with the company's root they would trust all its other CAs too.
   */
  anchor: string;
}

export interface ClusterKey {
  /** PEM: a CA's certificate, or the public key of `service-account`. */
  public: string;
  key: Secret;
}

/** The SSH settings for one machine. */
export interface InventoryLogin {
  /** The address at which the user's computer reaches the machine. Set when it differs from the address that other machines use. */
  address?: string | undefined;
  user?: string | undefined;
  port?: number | undefined;
  identityFile?: string | undefined;
  proxyJump?: string | undefined;
}

export interface InventoryHost {
  name: HostId;
  address: string;
  machineId: string;
  roles: readonly string[];
  /** The machine's SSH settings that differed from `spec.ssh` when the configuration was applied. */
  ssh?: InventoryLogin;
  /** Set when this machine is permanently gone, and another machine will take over its name and role. */
  replaced?: true;
  /** Set when a restore was told that this machine never comes back. It then counts in no majority. */
  destroyed?: true;
  /** The machine's old addresses, the latest first. Set only until a relocation is complete. */
  movedFrom?: readonly string[];
}

/**
 * The settings that keelson has applied to the nodes. They are recorded in the vault, because keelson cannot read them back from the nodes. If a setting is
 * recorded here but is no longer in cluster.yaml, keelson knows that it must be removed.
 */
export interface InventorySettings {
  kubelet: Readonly<Record<string, unknown>>;
  kubeProxy: Readonly<Record<string, unknown>>;
  /** Additional SANs of the API server's certificate. */
  certSANs: readonly string[];
  /** The kind of pod network: `flannel`. */
  cni: string;
  criSocket: string;
}

/** A requested reboot that has not finished yet. */
export interface RebootRequest {
  /** The machines that the command selected: `all`, a list such as `cp-0,cp-1`, or `asked` for those whose distribution requires a reboot. */
  of: string;
  /** The kernel's boot id of each machine before the reboot. */
  boots: Readonly<Record<string, string>>;
  /** When the request was first recorded. Absent in requests that earlier versions of keelson have recorded. */
  since?: string;
}

/** The settings that keelson has begun to apply since it last wrote the inventory. Nodes may already have them, for example after an interrupted apply. */
export interface AppliedSettings extends Pick<InventorySettings, 'kubelet' | 'kubeProxy'> {
  /** The security flags that keelson is adding or removing, each as `HOST POD --NAME=VALUE`. Absent when there are none. */
  flags?: readonly string[] | undefined;
}

/**
 * The last apply's settings, unencrypted and without secrets. keelson compares the configuration with them to recognise changes that it does not support yet.
 */
export interface Inventory {
  clusterUid: string;
  appliedAt: string;
  configDigest: Digest;
  kubernetesVersion: string;
  /** Set when the cluster's API servers keep serving for a moment after they were told to stop, so that clients can move to other servers. */
  drains?: true;
  hosts: readonly InventoryHost[];
  ports: { client: number; peer: number; metrics: number };
  dataDir: string;
  algorithm: KeyAlgorithm;
  /** SHA-256 of the CA certificate's DER, hexadecimal. */
  caFingerprint256: string;
  /** The settings that were applied to the nodes. Absent if the cluster had no nodes when the inventory was written. */
  settings?: InventorySettings;
  /** Present until the requested reboot has finished. */
  reboot?: RebootRequest;
  /** Present during the trial of an upgrade: its version, and the time at which all control planes first ran it. */
  trial?: { version: string; since: string };
}

/** The name of the vault's file with {@link InClear.changedBy}. */
export const CHANGED_BY_FILE = 'changed-by.txt';

/** The machines that the vault has recorded. These records are not encrypted. */
export interface RecordedMachines {
  inventory?: Inventory;
  /**
   * The machines to which keelson may have written since the inventory was saved. An apply records them before its first write. It removes a machine from this
   * list when the inventory contains it, or when the machine has left the cluster.
   */
  joining?: readonly InventoryHost[];
}

/** Returns each machine that may have data or software of the cluster. If a machine was replaced, returns only its replacement. */
export function recordedHosts({ inventory, joining = [] }: RecordedMachines): readonly InventoryHost[] {
  const applied = inventory?.hosts ?? [];
  const successorOf = (host: InventoryHost): InventoryHost | undefined =>
    host.replaced === true ? joining.find(({ name }) => name === host.name) : undefined;
  const added = joining.filter(({ name }) => !applied.some((host) => host.name === name));
  return [...applied.map((host) => successorOf(host) ?? host), ...added];
}

/** Returns the machines that were named with `--destroyed`, unless another machine has the name by now. */
export function destroyedHosts(recorded: RecordedMachines): readonly HostId[] {
  return recordedHosts(recorded).flatMap(({ name, destroyed, replaced }) => (destroyed && !replaced ? [name] : []));
}

/** Returns the records with these machines marked as destroyed. */
export function withDestroyed(hosts: readonly InventoryHost[], names: readonly HostId[]): readonly InventoryHost[] {
  return hosts.map((host) => (names.includes(host.name) ? { ...host, destroyed: true } : host));
}

/** A change of the age recipients who can decrypt the vault, as public keys. */
export interface Reseal {
  add: readonly string[];
  remove: readonly string[];
  /** The user's own age recipients. After the change, at least one of them must still be a recipient, so that users cannot lock themselves out. */
  own: readonly string[];
  /**
   * Whether cluster.yaml lists one of the user's own age recipients. If so, the vault is encrypted only to the recipients in cluster.yaml. Otherwise keelson
   * adds the user's own recipients.
   */
  listed: boolean;
}

/** The records that can be read without the age identity. */
interface InClear extends RecordedMachines {
  /** The version of the keelson that last began to change the cluster. Absent if that keelson did not record it. */
  changedBy?: string;
}

export type VaultState =
  | { is: 'absent' }
  | (InClear & {
      /** The vault's files exist, but the age identity that decrypts them is missing. The unencrypted files can still be read. */
      is: 'sealed';
      code: 'vault.identity-missing' | 'vault.identity-wrong';
      because: string;
      /** Says whom to ask for access. Without it, the advice of `code` applies. */
      action?: string;
      caCertificate?: string;
    })
  | (InClear & {
      is: 'open';
      identity: ClusterIdentity;
      caCertificate?: string;
      /** Whether the CA's private key exists, can be decrypted, and belongs to `caCertificate`. */
      hasCaKey: boolean;
      /** The public parts of the cluster's keys. A key is listed only if its private part exists too. */
      clusterKeys: ReadonlyMap<ClusterKeyName, string>;
      told?: AppliedSettings;
      /**
       * The configuration of the last apply, from {@link Vault.appliedConfig}. This field is set only when keelson gathers the facts for a `View`, and only if
       * cluster.yaml has changed since that apply.
       */
      applied?: unknown;
      /** The recipients who can decrypt the vault and backups once cluster.yaml is applied. */
      recipients?: readonly string[];
      /** The recipients for which keelson seals until then. An old cluster.yaml must not give a removed person new keys or backups. */
      sealsFor?: readonly string[];
      version?: KnownVersion;
      /** A digest of each key or password that {@link Vault.backupAccess} returns, by name. */
      backupAccess?: ReadonlyMap<string, string>;
      /** The rotation of etcd's CA, while it is in progress. `caCertificate` then contains all trusted CAs, the signing one first. */
      rotation?: Rotation;
      /**
       * The rotation of Kubernetes' keys, while it is in progress. `clusterKeys` then contains all trusted certificates or public keys, the signing one first.
       */
      keyRotation?: KeyRotation;
      /** How API servers encrypt objects; absent if they never have. */
      encryption?: Encryption;
      /** The last drill of a backup; absent if there was none, or its record cannot be read. */
      drill?: DrillRecord;
      rehearsal?: RehearsalRecord;
      /** The reasons why the record of a drill or rehearsal cannot be read. */
      unreadReports?: readonly UnreadReport[];
      /** The recipients and administrators that were removed; absent if there were none. */
      removals?: readonly Removal[];
      /** The last command that had steps; absent if none has recorded itself. */
      lastRun?: RunStamp;
      /** The change that `reseal` would make. null when the files are already encrypted for exactly the wanted recipients. */
      reseal: Reseal | null;
    });

/** Returns the error of a command that needs a vault which the user cannot open. */
export function sealedError(
  { code, because, action }: Pick<Extract<VaultState, { is: 'sealed' }>, 'code' | 'because' | 'action'>,
  where?: string,
): KeelsonError {
  return new KeelsonError(code, because, { ...(action && { action }), ...(where && { where }) });
}

export interface VaultCreated {
  /** Path of the age identity, if keelson has just created it. The user must be told to keep it. */
  identityMade: string | null;
}

/**
 * The cluster's vault on the user's computer. Every write is atomic: after a crash either the old or the new content exists. Calls reject with:
 * - `vault.unreadable`, `vault.version` or `vault.ca-mismatch` for damaged files
 * - `vault.busy` while another process writes
 * - the `code` of {@link VaultState} for a write to a sealed vault
 * - `vault.absent` for a write to an absent vault
 */
export interface Vault {
  /** Reads the vault's state, and never writes. */
  readonly read: () => Promise<VaultState>;
  /** Creates the vault. Does nothing when the vault already has the same `clusterUid`, and rejects with `vault.conflict` when it has another one. */
  readonly create: (identity: ClusterIdentity) => Promise<VaultCreated>;
  /** Rejects with `vault.conflict` when the phase would move backwards, or a known cluster id would change. */
  readonly updateEtcd: (etcd: EtcdRecord) => Promise<void>;
  /** Records that the cluster has been restored: its data is now in a new etcd cluster, which has this id. */
  readonly etcdRestored: (clusterId: string, on: HostId) => Promise<void>;
  /**
   * Records that all machines of the cluster are lost, and that the cluster is rebuilt from a backup. Its ids, CAs and keys stay. The record of the last apply
   * is deleted.
   */
  readonly beginAnew: (seed: Seed, clusterToken: string) => Promise<void>;
  /** Reads etcd's data from a backup that the vault's identity can decrypt. */
  readonly backupDatabase: (file: string) => AsyncIterable<Uint8Array>;
  /**
   * Returns the credentials with which machines log in to other servers: passwords, and the keys for backup targets. Each key is in the file format that the
   * machines use.
   */
  readonly backupAccess: () => Promise<ReadonlyMap<string, Secret>>;
  /** Returns the text as an age file that all recipients of the vault can decrypt. */
  readonly seal: (text: Secret) => Promise<string>;
  /** Decrypts a result of {@link seal}. Rejects with `vault.unreadable` when the text is damaged, or encrypted for other recipients. */
  readonly unseal: (sealed: string) => Promise<Secret>;
  readonly storeBackupAccess: (name: string, text: Secret) => Promise<void>;
  /** Restarts the bootstrap: records the phase `founding` with a new cluster token. Rejects with `vault.conflict` once the cluster is bootstrapped. */
  readonly restartFounding: (clusterToken: string) => Promise<void>;
  /**
   * Stores etcd's CA. Does nothing when the vault already has the same CA. A different CA is replaced only while {@link mayChangeCa} allows it; later the call
   * rejects with `vault.conflict`.
   */
  readonly storeEtcdCa: (ca: CertificatePair) => Promise<void>;
  /**
   * Returns etcd's signing CA. The key is empty if it is lost. During a rotation, `certificate` also contains the other trusted CA. Rejects with `vault.absent`
   * when the vault has no CA.
   */
  readonly etcdCa: () => Promise<SigningPair>;
  /** Begins a rotation from etcd's current CA to `next`. `cross` is `next`, cross-signed by the current CA. Rejects with `vault.conflict` during a rotation. */
  readonly beginRotation: (next: CertificatePair, cross?: string) => Promise<void>;
  /** Advances the rotation to the state `to`. Does nothing if it is already in that state. Rejects with `vault.conflict` if `to` is not a valid next state. */
  readonly moveRotation: (to: RotationState) => Promise<void>;
  /** Finishes the rotation of etcd's CA. The vault keeps the signing CA, and deletes the other one. Does nothing when no rotation is in progress. */
  readonly endRotation: () => Promise<void>;
  /** A rotation has an old and a new etcd CA. Returns the one that does not sign at present; null when no rotation is in progress. */
  readonly otherEtcdCa: () => Promise<SigningPair | null>;
  /**
   * Returns a stored client certificate for etcd. keelson uses it when the old CA's key is lost, because that CA can then issue no more certificates. Returns
   * null when no key is lost.
   */
  readonly lentClient: () => Promise<LentClient | null>;
  /**
   * Stores one of the cluster's keys. Does nothing when the vault already has the same key. Rejects with `vault.conflict` when the vault has a different key,
   * and with `vault.ca-mismatch` when the public and private parts do not match.
   */
  readonly storeClusterKey: (name: ClusterKeyName, key: ClusterKey) => Promise<void>;
  /**
   * Returns the key pair that is stored as `name`. During a rotation there is an old and a new pair, and the result is the pair that currently signs. Its
   * `public` also contains the other pair's certificate or public key, while that is trusted. Rejects with `vault.absent` when the vault has no such key.
   */
  readonly clusterKey: (name: ClusterKeyName) => Promise<ClusterKey>;
  /**
   * During its rotation, a key has an old and a new pair, and only one of them signs at a time. Returns the other pair; null when this key is not being
   * replaced, or when that pair's private key is lost.
   */
  readonly otherClusterKey: (name: ClusterKeyName) => Promise<ClusterKey | null>;
  /** Begins a rotation of Kubernetes' keys. Rejects with `vault.conflict` while any rotation is in progress. */
  readonly beginKeyRotation: (next: NextKeys) => Promise<void>;
  /** The same as {@link moveRotation}, for Kubernetes' keys. */
  readonly moveKeyRotation: (to: RotationState) => Promise<void>;
  /** The same as {@link endRotation}, for Kubernetes' keys. */
  readonly endKeyRotation: () => Promise<void>;
  /** Records that the adoption is finished. Does nothing if it already is. */
  readonly finishAdoption: () => Promise<void>;
  readonly storeChains: (chains: readonly CaChain[]) => Promise<void>;
  /** Stores a new certificate for a CA's key. For etcd's CA, this begins a rotation at its last pass. */
  readonly renewCa: (name: CaName, certificate: string) => Promise<void>;
  /** Records that somebody else may have these keys. */
  readonly recordTheft: (theft: Theft) => Promise<void>;
  /** Returns the vault's files as one age file for the vault's recipients. Each backup includes it. With `content`, encrypts that instead. */
  readonly sealedCopy: (content?: Secret) => Promise<string>;
  /** Returns every encryption key that the cluster has had, by name. */
  readonly encryptionKeys: () => Promise<ReadonlyMap<string, Secret>>;
  /** Records a state of the encryption, and adds keys. No key is ever removed. Rejects with `vault.conflict` when the vault has a later state. */
  readonly storeEncryption: (state: EncryptionState, added: ReadonlyMap<string, Secret>) => Promise<void>;
  /** `config` is the configuration that was applied, which {@link appliedConfig} returns from then on. */
  readonly saveInventory: (inventory: Inventory, config?: object) => Promise<void>;
  /** Returns the configuration of the last apply. Returns null if it is missing or unreadable, because a plan can be made without it. */
  readonly appliedConfig: () => Promise<unknown>;
  /** Returns the log of applied changes. It is empty if the vault or the record is missing or unreadable. */
  readonly applies: () => Promise<AppliesHere>;
  /** Replaces that log. With `appliedHere`, also replaces this directory's mark. */
  readonly recordApplies: (applies: Applies, appliedHere?: string) => Promise<void>;
  /** Replaces the list of machines that are joining. */
  readonly saveJoining: (hosts: readonly InventoryHost[]) => Promise<void>;
  /**
   * Records the settings that an apply is rolling out to nodes, and that the inventory does not have yet. Once the inventory has all of them, pass null to
   * delete the record.
   */
  readonly saveTold: (told: AppliedSettings | null) => Promise<void>;
  /** Removes the host keys of these addresses, for every port, from the vault's known_hosts. */
  readonly forgetHostKeys: (addresses: readonly string[]) => Promise<void>;
  /** Encrypts all files again for the wanted recipients. A file is replaced only after the new file was read back and decrypted. */
  readonly reseal: () => Promise<void>;
  /** Records that this version of keelson changes the cluster. Writes nothing if the vault says so already, or is absent or sealed. */
  readonly recordChange: () => Promise<void>;
  /** Marks these machines as destroyed, in the inventory and among those that are joining. */
  readonly recordDestroyed: (names: readonly HostId[]) => Promise<void>;
  /** Replaces the record of removed people. */
  readonly saveRemovals: (removals: readonly Removal[]) => Promise<void>;
  /** Replaces the record of the last drill. */
  readonly recordDrill: (drill: DrillRecord) => Promise<void>;
  readonly recordRehearsal: (rehearsal: RehearsalRecord) => Promise<void>;
  /** Records that keelson no longer manages the cluster. */
  readonly recordRelease: (at: string) => Promise<void>;
  /**
   * Moves the vault's files into a subdirectory after a reset or a release, and returns the path of that subdirectory. Afterwards `read` reports the vault as
   * absent. Also works when the vault is sealed.
   */
  readonly retire: () => Promise<string>;
}
