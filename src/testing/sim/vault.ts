import { KeelsonError } from '../../model/errors.ts';
import { Secret } from '../../model/secret.ts';
import { parseCertificate } from '../../model/x509.ts';
import { changedRecord, type EncryptionRecord, encryptionIn } from '../../ports/encryption.ts';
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
import {
  authoritiesIn,
  isSameState,
  lentIn,
  mayFollow,
  type RotationRecord,
  rotationIn,
} from '../../ports/rotation.ts';
import {
  type ClusterIdentity,
  type ClusterKey,
  type ClusterKeyName,
  type EtcdPhase,
  type Inventory,
  type InventoryHost,
  isFounded,
  mayChangeCa,
  type Reseal,
  recordedHosts,
  type ToldSettings,
  type Vault,
  type VaultState,
} from '../../ports/vault.ts';

/** The contents of a simulated vault folder. They outlive the keelson process. */
export interface VaultStore {
  identity: ClusterIdentity | null;
  /** The CA that signs etcd's certificates. During a rotation, `certificate` is a bundle: this CA first, then the other trusted CA. */
  ca: SigningPair | null;
  rotation?: RotationRecord | null;
  keyRotation?: KeyRotationRecord | null;
  clusterKeys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  inventory: Inventory | null;
  joining: readonly InventoryHost[];
  told: ToldSettings | null;
  backupAccess?: ReadonlyMap<string, Secret>;
  encryption?: EncryptionRecord;
  /** Set when the recipients in cluster.yaml differ from those for which the vault is encrypted. */
  reseal?: Reseal;
}

export function emptyVault(): VaultStore {
  return { identity: null, ca: null, clusterKeys: new Map(), inventory: null, joining: [], told: null };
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
export function simVault(
  current: () => VaultStore,
  call: <T>(what: string, effect: () => T) => Promise<T>,
  now = () => new Date(0),
): Vault {
  const identity = (): ClusterIdentity => {
    const known = current().identity;
    if (known === null) throw new KeelsonError('vault.absent', 'there is no vault');
    return known;
  };
  const rotate = (rotation: RotationRecord): void => {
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
    Object.assign(current(), {
      keyRotation,
      clusterKeys: new Map([...current().clusterKeys, ...signersIn(keyRotation)]),
    });
  };
  const mustBeIdle = (): void => {
    if (current().rotation || current().keyRotation)
      throw new KeelsonError('vault.conflict', 'a rotation is in progress');
  };
  return {
    read: () => call('read', () => stateOf(current())),
    create: (wanted) =>
      call('create', () => {
        const store = current();
        if (store.identity !== null && store.identity.clusterUid !== wanted.clusterUid)
          throw new KeelsonError('vault.conflict', 'the vault is another cluster’s');
        store.identity ??= wanted;
        return { identityMade: null };
      }),
    updateEtcd: (etcd) =>
      call(`etcd ${etcd.phase}`, () => {
        const old = identity();
        if (PHASES.indexOf(etcd.phase) < PHASES.indexOf(old.etcd.phase))
          throw new KeelsonError('vault.conflict', `the vault records ${old.etcd.phase}`);
        if (old.etcd.clusterId !== undefined && etcd.clusterId !== old.etcd.clusterId)
          throw new KeelsonError('vault.conflict', 'the vault records another etcd cluster id');
        current().identity = { ...old, etcd };
      }),
    etcdRestored: (clusterId, restoredOn) =>
      call('etcd restored', () => {
        const old = identity();
        if (!isFounded(old.etcd.phase)) throw new KeelsonError('vault.conflict', 'the cluster was never founded');
        current().identity = { ...old, etcd: { ...old.etcd, clusterId, restoredOn } };
      }),
    beginAnew: (seed, clusterToken) =>
      call('begin anew', () => {
        const { keyRotation } = current();
        if (keyRotation) rotateKeys(cutShort(keyRotation));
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
      call(`store backup access ${name}`, () => {
        identity();
        current().backupAccess = new Map([...(current().backupAccess ?? []), [name, text]]);
      }),
    restartFounding: (clusterToken) =>
      call('restart founding', () => {
        const old = identity();
        if (isFounded(old.etcd.phase)) throw new KeelsonError('vault.conflict', 'the cluster was founded');
        current().identity = { ...old, clusterToken, etcd: { phase: 'founding' } };
      }),
    storeEtcdCa: (ca) =>
      call('store CA', () => {
        const store = current();
        const { etcd } = identity();
        const other = store.ca !== null && store.ca.certificate !== ca.certificate;
        if (other && !mayChangeCa(etcd, store.inventory))
          throw new KeelsonError('vault.conflict', 'the vault holds another CA');
        if (other || store.ca === null) store.ca = ca;
      }),
    etcdCa: () =>
      call('read CA', () => {
        const { ca } = current();
        if (ca === null) throw new KeelsonError('vault.absent', 'there is no CA');
        return ca;
      }),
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
        if (!isSameState(rotation, to) && !mayFollow(rotation, to))
          throw new KeelsonError('vault.conflict', `the rotation is at ${rotation.pass}`);
        rotate({ ...rotation, ...to });
      }),
    endRotation: () =>
      call('end rotation', () => {
        const rotation = current().rotation ?? null;
        if (rotation !== null && rotation.pass !== 'drop')
          throw new KeelsonError('vault.conflict', 'both CAs are trusted');
        if (rotation !== null) current().ca = rotation.back === true ? rotation.former : rotation.next;
        current().rotation = null;
      }),
    otherEtcdCa: () =>
      call('read other CA', () => {
        const rotation = current().rotation ?? null;
        return rotation === null ? null : authoritiesIn(rotation).other;
      }),
    lentClient: () => call('read lent client', () => lentIn(current().rotation)),
    storeClusterKey: (name, pair) =>
      call(`store ${name}`, () => {
        identity();
        const held = current().clusterKeys.get(name);
        if (held !== undefined && held.public !== pair.public)
          throw new KeelsonError('vault.conflict', `the vault holds another ${name}`);
        if (held === undefined) current().clusterKeys = new Map([...current().clusterKeys, [name, pair]]);
      }),
    clusterKey: (name) =>
      call(`read ${name}`, () => {
        const held = current().clusterKeys.get(name);
        if (held === undefined) throw new KeelsonError('vault.absent', `there is no ${name}`);
        return held;
      }),
    otherClusterKey: (name) => call(`read other ${name}`, () => otherIn(current().keyRotation, name)),
    beginKeyRotation: (next) =>
      call('begin key rotation', () => {
        mustBeIdle();
        rotateKeys(begunRecord(current().clusterKeys, next, now().toISOString()));
      }),
    moveKeyRotation: (to) => call(`key rotation ${to.pass}`, () => rotateKeys(movedRecord(current().keyRotation, to))),
    endKeyRotation: () =>
      call('end key rotation', () => {
        if ((current().keyRotation?.pass ?? 'drop') !== 'drop')
          throw new KeelsonError('vault.conflict', 'both keys are trusted');
        current().keyRotation = null;
      }),
    encryptionKeys: () => call('read encryption keys', () => current().encryption?.keys ?? new Map()),
    storeEncryption: (state, added) =>
      call('store encryption', () => {
        identity();
        current().encryption = changedRecord(current().encryption, state, added);
      }),
    saveInventory: (inventory) =>
      call('inventory', () => {
        const { seed: _seed, etcd, ...known } = identity();
        const { restoredOn: _restoredOn, ...rest } = etcd;
        if (current().inventory?.appliedAt !== inventory.appliedAt) current().identity = { ...known, etcd: rest };
        current().inventory = inventory;
      }),
    saveJoining: (hosts) =>
      call('joining', () => {
        identity();
        current().joining = hosts;
      }),
    saveTold: (told) =>
      call('told', () => {
        identity();
        current().told = told;
      }),
    forgetHostKeys: () => call('forget host keys', () => undefined),
    reseal: () =>
      call('reseal', () => {
        identity();
        delete current().reseal;
      }),
    retire: () =>
      call('retire', () => {
        delete current().backupAccess;
        delete current().rotation;
        delete current().keyRotation;
        delete current().encryption;
        Object.assign(current(), emptyVault());
        return '';
      }),
  };
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

function stateOf(store: VaultStore): VaultState {
  if (store.identity === null) return { is: 'absent' };
  return {
    is: 'open',
    identity: store.identity,
    hasCaKey: store.ca !== null,
    clusterKeys: new Map([...store.clusterKeys].map(([name, pair]) => [name, pair.public])),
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
    ...(store.told === null ? {} : { told: store.told }),
  };
}
