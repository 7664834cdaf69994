import { isRenewalOf } from '../../model/authority.ts';
import { KeelsonError } from '../../model/errors.ts';
import { KEELSON_VERSION } from '../../model/keelson-version.ts';
import { Secret } from '../../model/secret.ts';
import { parseCertificate } from '../../model/x509.ts';
import type { Applies } from '../../ports/applies.ts';
import type { DrillRecord, RehearsalRecord } from '../../ports/drill.ts';
import { changedRecord, type EncryptionRecord, encryptionIn } from '../../ports/encryption.ts';
import { type AnyRecord, type KeyName, withRenewal, withRotation, withTheft } from '../../ports/history.ts';
import { type Reconciled, reconcile } from '../../ports/history-check.ts';
import type { SigningPair } from '../../ports/issuer.ts';
import {
  begunRecord,
  cutShort,
  type KeyRotationRecord,
  keyRotationIn,
  movedRecord,
  otherIn,
  signersIn,
} from '../../ports/key-rotation.ts';
import type { Removal } from '../../ports/removal.ts';
import {
  authoritiesIn,
  endedEarly,
  isSameState,
  lentIn,
  mayFollow,
  type RotationRecord,
  renewalRecord,
  rotationIn,
} from '../../ports/rotation.ts';
import {
  type AppliedSettings,
  type ClusterIdentity,
  type ClusterKey,
  type ClusterKeyName,
  type EtcdPhase,
  type Inventory,
  type InventoryHost,
  isBootstrapped,
  mayChangeCa,
  type Reseal,
  recordedHosts,
  type Vault,
  type VaultState,
  withDestroyed,
} from '../../ports/vault.ts';
import type { LocalCall } from './gate.ts';
import { type Cached, knownVersion } from './vault-cache.ts';

/** The contents of a simulated vault directory. They outlive the keelson process. */
export interface VaultStore extends Cached {
  identity: ClusterIdentity | null;
  /** The CA that signs etcd's certificates. During a rotation, `certificate` is a bundle: this CA first, then the other trusted CA. */
  ca: SigningPair | null;
  rotation?: RotationRecord | null;
  keyRotation?: KeyRotationRecord | null;
  clusterKeys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  inventory: Inventory | null;
  joining: readonly InventoryHost[];
  told: AppliedSettings | null;
  applied?: unknown;
  applies?: Applies;
  /** It belongs to the directory, and to no version of the vault. */
  appliedHere?: string;
  changedBy?: string;
  drill?: DrillRecord;
  rehearsal?: RehearsalRecord;
  removals?: readonly Removal[];
  backupAccess?: ReadonlyMap<string, Secret>;
  encryption?: EncryptionRecord;
  /** Set when the recipients in cluster.yaml differ from those for which the vault is encrypted. */
  reseal?: Reseal;
}

export function emptyVault(): VaultStore {
  return { identity: null, ca: null, clusterKeys: new Map(), inventory: null, joining: [], told: null };
}

export function clearVault(store: VaultStore): void {
  for (const name of [
    'version',
    'overrules',
    'applied',
    'applies',
    'appliedHere',
    'changedBy',
    'drill',
    'removals',
    'backupAccess',
    'rotation',
    'keyRotation',
    'encryption',
  ] as const)
    delete store[name];
  Object.assign(store, emptyVault());
}

/** Returns the machines that are recorded in the vault. */
export function recordedIn({ inventory, joining }: VaultStore): readonly InventoryHost[] {
  return recordedHosts({ ...(inventory === null ? {} : { inventory }), joining });
}

const PHASES: readonly EtcdPhase[] = ['new', 'founding', 'founded', 'handed-over'];

/**
 * Returns an in-memory vault that enforces the same rules as the real one. `current` returns its contents. Every operation goes through `call`, which may
 * inject a fault.
 */
export function simVault(current: () => VaultStore, call: LocalCall, now = () => new Date(0)): Vault {
  const identity = (): ClusterIdentity => held(current().identity, 'vault');
  /** Changes a vault that exists. */
  const store = (what: string, change: () => Partial<VaultStore>): Promise<void> =>
    call(what, () => {
      identity();
      Object.assign(current(), change());
    });
  const note = (record: AnyRecord, ended = false): void => {
    current().identity = { ...identity(), history: withRotation(identity().history, record, ended) };
  };
  const rotate = (rotation: RotationRecord): void => {
    note(rotation);
    const ca = authoritiesIn(rotation).signs;
    const { inventory } = current();
    const { fingerprint256 } = parseCertificate(ca.certificate);
    Object.assign(current(), {
      rotation,
      ca,
      inventory: inventory === null ? null : { ...inventory, caFingerprint256: fingerprint256 },
    });
  };
  const rotateKeys = (keyRotation: KeyRotationRecord): void => {
    note(keyRotation);
    Object.assign(current(), {
      keyRotation,
      clusterKeys: new Map([...current().clusterKeys, ...signersIn(keyRotation)]),
    });
  };
  const endRotation = (rotation: RotationRecord): void => {
    note(rotation, true);
    current().ca = rotation.back === true ? rotation.former : rotation.next;
  };
  const mustBeIdle = (): void => {
    const { rotation, keyRotation } = reconciled(current());
    conflictIf(Boolean(rotation ?? keyRotation), 'a rotation is in progress');
  };
  return {
    read: () => call('read', () => stateOf(current())),
    create: (wanted) =>
      call('create', () => {
        const vault = current();
        conflictIf(
          vault.identity !== null && vault.identity.clusterUid !== wanted.clusterUid,
          'the vault is another cluster’s',
        );
        if (vault.identity === null) vault.changedBy = KEELSON_VERSION;
        vault.identity ??= wanted;
        return { identityMade: null };
      }),
    updateEtcd: (etcd) =>
      call(`etcd ${etcd.phase}`, () => {
        const old = identity();
        conflictIf(PHASES.indexOf(etcd.phase) < PHASES.indexOf(old.etcd.phase), `the vault records ${old.etcd.phase}`);
        conflictIf(
          old.etcd.clusterId !== undefined && etcd.clusterId !== old.etcd.clusterId,
          'the vault records another etcd cluster id',
        );
        current().identity = { ...old, etcd };
      }),
    etcdRestored: (clusterId, restoredOn) =>
      call('etcd restored', () => {
        const old = identity();
        conflictIf(!isBootstrapped(old.etcd.phase), 'the cluster was never founded');
        current().identity = { ...old, etcd: { ...old.etcd, clusterId, restoredOn } };
      }),
    beginAnew: (seed, clusterToken) =>
      call('begin anew', () => {
        const { rotation, keyRotation } = reconciled(current());
        if (rotation) endRotation(endedEarly(rotation));
        if (keyRotation) {
          rotateKeys(cutShort(keyRotation));
          note(cutShort(keyRotation), true);
        }
        Object.assign(current(), {
          identity: { ...identity(), clusterToken, etcd: { phase: 'new' }, seed },
          rotation: null,
          keyRotation: null,
          inventory: null,
          joining: [],
          told: null,
        });
      }),
    // No data is needed, because a simulated machine identifies a snapshot by its checksum alone.
    backupDatabase: () => nothing(),
    backupAccess: () => call('read backup access', () => current().backupAccess ?? new Map()),
    seal: (text) => call('seal', () => `sealed ${Buffer.from(Secret.valueOf(text)).toString('base64')}`),
    unseal: (sealed) => call('unseal', () => new Secret(Buffer.from(sealed.slice(7), 'base64').toString())),
    storeBackupAccess: (name, text) =>
      store(`store backup access ${name}`, () => ({ backupAccess: new Map(current().backupAccess).set(name, text) })),
    restartFounding: (clusterToken) =>
      call('restart founding', () => {
        const old = identity();
        conflictIf(isBootstrapped(old.etcd.phase), 'the cluster was founded');
        current().identity = { ...old, clusterToken, etcd: { phase: 'founding' } };
      }),
    storeEtcdCa: (ca) =>
      call('store CA', () => {
        const vault = current();
        const { etcd } = identity();
        const other = vault.ca !== null && vault.ca.certificate !== ca.certificate;
        conflictIf(other && !mayChangeCa(etcd, vault.inventory), 'the vault holds another CA');
        if (other || vault.ca === null) vault.ca = ca;
      }),
    etcdCa: () => call('read CA', () => held(current().ca, 'CA')),
    beginRotation: (next, cross) =>
      call('begin rotation', () => {
        mustBeIdle();
        const { ca } = current();
        if (ca === null) throw new KeelsonError('vault.conflict', 'there is no CA');
        rotate({
          pass: 'trust',
          begunAt: '2026-01-01T00:00:00.000Z',
          former: ca,
          next,
          ...(cross === undefined ? {} : { cross }),
        });
      }),
    moveRotation: (to) =>
      call(`rotation ${to.pass}`, () => {
        const rotation = current().rotation ?? null;
        if (rotation === null) throw new KeelsonError('vault.conflict', 'no rotation is in progress');
        conflictIf(!isSameState(rotation, to) && !mayFollow(rotation, to), `the rotation is at ${rotation.pass}`);
        rotate({ ...rotation, ...to });
      }),
    endRotation: () =>
      call('end rotation', () => {
        const rotation = current().rotation ?? null;
        conflictIf(rotation !== null && rotation.pass !== 'drop', 'both CAs are trusted');
        if (rotation !== null) endRotation(rotation);
        current().rotation = null;
      }),
    otherEtcdCa: () =>
      call('read other CA', () => {
        const { rotation } = reconciled(current());
        return rotation === null ? null : authoritiesIn(rotation).other;
      }),
    lentClient: () => call('read lent client', () => lentIn(reconciled(current()).rotation)),
    storeClusterKey: (name, pair) =>
      store(`store ${name}`, () => {
        const known = keysIn(current()).get(name) ?? pair;
        conflictIf(known.public !== pair.public, `the vault holds another ${name}`);
        return { clusterKeys: new Map(current().clusterKeys).set(name, known) };
      }),
    clusterKey: (name) => call(`read ${name}`, () => held(keysIn(current()).get(name), name)),
    otherClusterKey: (name) => call(`read other ${name}`, () => otherIn(reconciled(current()).keyRotation, name)),
    beginKeyRotation: (next) =>
      call('begin key rotation', () => {
        mustBeIdle();
        rotateKeys(begunRecord(current().clusterKeys, next, now().toISOString()));
      }),
    moveKeyRotation: (to) => call(`key rotation ${to.pass}`, () => rotateKeys(movedRecord(current().keyRotation, to))),
    endKeyRotation: () =>
      call('end key rotation', () => {
        const { keyRotation } = reconciled(current());
        conflictIf((keyRotation?.pass ?? 'drop') !== 'drop', 'both keys are trusted');
        if (keyRotation) {
          rotateKeys(keyRotation);
          note(keyRotation, true);
        }
        current().keyRotation = null;
      }),
    finishAdoption: () =>
      store('finish adoption', () => {
        const { adopted } = identity();
        return adopted === undefined ? {} : { identity: { ...identity(), adopted: { at: adopted.at } } };
      }),
    storeChains: (chains) => store('store chains', () => ({ identity: { ...identity(), chains } })),
    renewCa: (name, certificate) =>
      call(`renew ${name}`, () => {
        const at = now().toISOString();
        if (name === 'etcd-ca') {
          const { certificate: former, key } = held(current().ca, 'CA');
          conflictIf(Boolean(current().rotation) || !isRenewalOf(certificate, former), 'that is no renewal');
          return rotate(renewalRecord(former, { certificate, key }, at));
        }
        const { public: former, key } = held(keysIn(current()).get(name), name);
        conflictIf(!isRenewalOf(certificate, former), 'that is no renewal');
        current().identity = { ...identity(), history: withRenewal(identity().history, name, certificate, at) };
        current().clusterKeys = new Map(current().clusterKeys).set(name, { public: certificate, key });
      }),
    recordTheft: (theft) =>
      store('record theft', () => ({ identity: { ...identity(), history: withTheft(identity().history, theft) } })),
    sealedCopy: () => call('copy', () => 'a sealed copy of the vault\n'),
    encryptionKeys: () => call('read encryption keys', () => current().encryption?.keys ?? new Map()),
    storeEncryption: (state, added) =>
      store('store encryption', () => ({ encryption: changedRecord(current().encryption, state, added) })),
    appliedConfig: () => Promise.resolve(current().applied ?? null),
    saveInventory: (inventory, config) =>
      call('inventory', () => {
        if (config !== undefined) current().applied = JSON.parse(JSON.stringify(config));
        const { seed: _seed, etcd, ...known } = identity();
        const { restoredOn: _restoredOn, ...rest } = etcd;
        if (current().inventory?.appliedAt !== inventory.appliedAt) current().identity = { ...known, etcd: rest };
        current().inventory = inventory;
      }),
    saveJoining: (joining) => store('joining', () => ({ joining })),
    saveTold: (told) => store('told', () => ({ told })),
    forgetHostKeys: () => call('forget host keys', () => undefined),
    reseal: () =>
      call('reseal', () => {
        identity();
        delete current().reseal;
      }),
    // This is no numbered call, so that recorded cuts keep their places.
    recordChange: async () => {
      if (current().identity !== null) current().changedBy = KEELSON_VERSION;
    },
    recordDestroyed: async (names) => {
      const { inventory, joining } = current();
      current().inventory = inventory && { ...inventory, hosts: withDestroyed(inventory.hosts, names) };
      current().joining = withDestroyed(joining, names);
    },
    // This is no numbered call either.
    saveRemovals: async (removals) => {
      current().removals = removals;
    },
    applies: async () => {
      const { applies = { log: [] }, appliedHere } = current();
      return { ...applies, ...(appliedHere === undefined ? {} : { appliedHere }) };
    },
    // This is no numbered call either.
    recordApplies: async (applies, appliedHere) => {
      identity();
      Object.assign(current(), { applies }, appliedHere === undefined ? {} : { appliedHere });
    },
    recordRehearsal: (rehearsal) => store('record rehearsal', () => ({ rehearsal })),
    recordDrill: (drill) => store('record drill', () => ({ drill })),
    recordRelease: (releasedAt) => store('record release', () => ({ identity: { releasedAt, ...identity() } })),
    retire: () =>
      call('retire', () => {
        const isReleased = current().identity?.releasedAt !== undefined;
        clearVault(current());
        return isReleased ? '.keelson/lab/released-UID' : '';
      }),
  };
}

function held<T>(value: T | null | undefined, what: string): T {
  if (value === null || value === undefined) throw new KeelsonError('vault.absent', `there is no ${what}`);
  return value;
}

function conflictIf(is: boolean, why: string): void {
  if (is) throw new KeelsonError('vault.conflict', why);
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

/** Compares the store's parts with its history, as the real vault does with its files. */
function reconciled({ identity, ca, clusterKeys, rotation = null, keyRotation = null }: VaultStore): Reconciled {
  const halves = new Map<KeyName, string>([...clusterKeys].map(([name, pair]) => [name, pair.public]));
  if (ca !== null) halves.set('etcd-ca', ca.certificate);
  return reconcile(identity?.history, { rotation, keyRotation, halves }, '.keelson/lab');
}

/** Returns Kubernetes' keys. During a rotation its record decides, as in the real vault: the keys' own files may be stale. */
function keysIn(files: VaultStore): VaultStore['clusterKeys'] {
  const { keyRotation } = reconciled(files);
  return new Map([...files.clusterKeys, ...(keyRotation ? signersIn(keyRotation) : [])]);
}

function stateOf(files: VaultStore): VaultState {
  if (files.identity === null) return { is: 'absent' };
  const { history, ...running } = reconciled(files);
  const store = {
    ...files,
    ...running,
    identity: history === undefined ? files.identity : { ...files.identity, history },
  };
  return {
    is: 'open',
    identity: store.identity,
    version: knownVersion(files),
    hasCaKey: store.ca !== null,
    clusterKeys: new Map([...keysIn(files)].map(([name, pair]) => [name, pair.public])),
    reseal: store.reseal ?? null,
    recipients: ['age1simulated'],
    backupAccess: new Map(
      [...(store.backupAccess ?? [])].map(([name, text]) => [name, `digest of ${Secret.valueOf(text).length}`]),
    ),
    ...(store.ca === null ? {} : { caCertificate: store.ca.certificate }),
    ...(store.rotation ? { rotation: rotationIn(store.rotation) } : {}),
    ...(store.keyRotation ? { keyRotation: keyRotationIn(store.keyRotation) } : {}),
    ...(store.encryption === undefined ? {} : { encryption: encryptionIn(store.encryption) }),
    ...(store.inventory === null ? {} : { inventory: store.inventory }),
    ...(store.joining.length === 0 ? {} : { joining: store.joining }),
    ...(store.changedBy === undefined ? {} : { changedBy: store.changedBy }),
    ...(store.rehearsal === undefined ? {} : { rehearsal: store.rehearsal }),
    ...(store.removals === undefined ? {} : { removals: store.removals }),
    ...(store.applies?.lastRun === undefined ? {} : { lastRun: store.applies.lastRun }),
    ...(store.drill === undefined ? {} : { drill: store.drill }),
    ...(store.told === null ? {} : { told: store.told }),
  };
}
