import { createHmac } from 'node:crypto';
import { basename, join } from 'node:path';
import { syncFolder } from '../files/sync-folder.ts';
import type { ErrorCode } from '../model/codes.ts';
import { KeelsonError } from '../model/errors.ts';
import { parseJson } from '../model/fields.ts';
import { KEELSON_VERSION } from '../model/keelson-version.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { parseCertificate } from '../model/x509.ts';
import type { Clock } from '../ports/clock.ts';
import { encryptionIn } from '../ports/encryption.ts';
import { withTheft } from '../ports/history.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import { begunRecord, cutShort, keyRotationIn, movedRecord, otherIn } from '../ports/key-rotation.ts';
import { authoritiesIn, chainIn, endedEarly, lentIn, rotationIn } from '../ports/rotation.ts';
import {
  type ClusterIdentity,
  type ClusterKey,
  type ClusterKeyName,
  type EtcdPhase,
  type EtcdRecord,
  isBootstrapped,
  mayChangeCa,
  sealedError,
  type Vault,
  type VaultCreated,
  type VaultState,
  withDestroyed,
} from '../ports/vault.ts';
import type { VaultCache } from '../ports/vault-versions.ts';
import { encodeApplies, withAppliedHere, writeAppliedHere } from './applies.ts';
import { backupDatabase } from './backup.ts';
import { renewCa } from './ca-renewal.ts';
import { cachePaths, fileCache } from './cache.ts';
import { packFiles } from './copy.ts';
import { storeEncryption } from './encryption.ts';
import {
  ensureFolder,
  errorCode,
  type FileSystem,
  failingAs,
  makePrivate,
  readOptional,
  realFileSystem,
  removeTemporaries,
  writeAtomic,
} from './files.ts';
import { ensureIdentity } from './identity.ts';
import { endKeyRotation, recordKeyRotation } from './key-rotation.ts';
import { withMovedKeys, withoutHosts } from './known-hosts.ts';
import { withFileLock } from './lock.ts';
import { advising, type Listing } from './not-listed.ts';
import { isPair, type KeyFiles, type OpenVault, type SealedVault, type VaultContent, vaultPaths } from './open.ts';
import { vaultReader } from './reader.ts';
import { vaultReadme } from './readme.ts';
import { resealOf, wantedRecipients } from './recipients.ts';
import {
  encodeAppliedSettings,
  encodeBackupAccess,
  encodeCaKey,
  encodeChangedBy,
  encodeDrill,
  encodeEncryption,
  encodeIdentity,
  encodeInventory,
  encodeJoining,
  encodeKeyRotation,
  encodeRecipients,
  encodeRehearsal,
  encodeRemovals,
  encodeRotation,
} from './records.ts';
import { saveRemovals } from './removals.ts';
import { beginRotation, endRotation, moveRotation, recordRotation, writeHistory } from './rotation.ts';
import { checkRecipients, seal, unseal } from './seal.ts';

export interface VaultOptions {
  /** The vault's folder: `.keelson/<cluster>`. */
  folder: string;
  cluster: string;
  identityFile: string;
  /** The recipients in the configuration. The user's own identity is always added to them. */
  recipients: readonly string[];
  /** Names the people whom a user without access can ask. */
  config?: Listing;
  clock: Clock;
  fs?: FileSystem;
  /** How long to wait for another process that writes to the vault. */
  lockWaitMs?: number;
  /** Returns why the user cannot open the machines' copy, if so. An empty directory then counts as sealed, and not as a cluster without a vault. */
  closed?: () => Pick<SealedVault, 'code' | 'because' | 'action'> | undefined;
}

interface Context {
  options: VaultOptions;
  fs: FileSystem;
  paths: ReturnType<typeof vaultPaths>;
  open: () => Promise<VaultContent>;
}

/** Returns the vault in a directory on the user's computer. Creates no files before `create` is called. */
export function createVault(options: VaultOptions): Vault & { readonly cache: VaultCache } {
  const fs = options.fs ?? realFileSystem;
  const paths = vaultPaths(options.folder);
  const readFiles = advising(vaultReader(fs, options.folder, options.identityFile), fs, options);
  const context: Context = { options, fs, paths, open };
  const cache = fileCache({
    fs,
    options,
    locked: (body) => locked(context, body),
    open: async () => mustBeOpen(await open(), options.folder),
  });

  async function open(): Promise<VaultContent> {
    const found = await readFiles();
    if (found.is === 'open') {
      const recorded = await cache.recipients(found.sealedTo);
      return { ...found, sealsFor: recorded ?? wantedRecipients(found.age, options.recipients) };
    }
    const closed = found.is === 'absent' ? options.closed?.() : undefined;
    const clear = { caCertificate: null, inventory: null, joining: [], changedBy: null };
    return closed === undefined ? found : { is: 'sealed', ...closed, ...clear };
  }

  /** Runs `body` on the decrypted vault, under the vault's lock. Rejects when the vault is absent or cannot be decrypted. */
  async function change(body: (vault: OpenVault) => Promise<void>): Promise<void> {
    // Checked before the lock is taken, because taking the lock would create the directory of an absent vault.
    mustBeOpen(await context.open(), options.folder);
    await locked(context, () => cache.changing(async () => body(mustBeOpen(await open(), options.folder))));
  }

  return {
    cache,
    read: async () => {
      const state = stateOf(await open(), options.recipients);
      return state.is === 'open' ? { ...state, version: await cache.summary() } : state;
    },
    create: (identity) => create(context, identity),
    updateEtcd: (etcd) =>
      change(async (vault) => {
        checkProgress(vault.identity.etcd, etcd);
        await writeIdentity(context, vault.sealsFor, { ...vault.identity, etcd });
      }),
    etcdRestored: (clusterId, restoredOn) =>
      change(async ({ sealsFor, identity }) => {
        if (!isBootstrapped(identity.etcd.phase))
          throw conflict('The vault has never seen the bootstrap of this cluster finish.');
        await writeIdentity(context, sealsFor, { ...identity, etcd: { ...identity.etcd, clusterId, restoredOn } });
      }),
    beginAnew: (seed, clusterToken) =>
      change(async (vault) => {
        // Each write below changes the vault's key history, so the vault is read again after it.
        const read = async () => mustBeOpen(await context.open(), options.folder);
        if (vault.rotation !== null) {
          await recordRotation(context, vault, endedEarly(vault.rotation));
          await endRotation(context, await read());
        }
        if (vault.keyRotation !== null) {
          await recordKeyRotation(context, await read(), cutShort(vault.keyRotation));
          await endKeyRotation(context, await read(), cutShort(vault.keyRotation));
        }
        const { sealsFor, identity } = await read();
        // The order matters: the next apply bootstraps the cluster if there is no inventory and the phase is `new`. The phase is written last, after the
        // inventory and the other files are gone. A crash in between leaves the old phase, so no bootstrap follows.
        for (const path of [paths.told, paths.joining, paths.inventory]) await removeFile(context, path);
        await writeIdentity(context, sealsFor, { ...identity, clusterToken, etcd: { phase: 'new' }, seed });
      }),
    backupDatabase: (file) => backupDatabase(file, options.identityFile),
    backupAccess: async () => mustBeOpen(await context.open(), options.folder).backupAccess,
    seal: async (text) => {
      const { sealsFor } = mustBeOpen(await context.open(), options.folder);
      return seal(text, sealsFor);
    },
    unseal: async (sealed) => {
      const { age } = mustBeOpen(await context.open(), options.folder);
      const opened = await unseal(sealed, age);
      if (opened.is === 'opened') return opened.plaintext;
      throw new KeelsonError(
        'vault.unreadable',
        `${options.identityFile} cannot decrypt the sealed keys that etcd stores for this cluster`,
      );
    },
    storeBackupAccess: (name, text) =>
      change(async (vault) => {
        const content = encodeBackupAccess(new Map([...vault.backupAccess, [name, text]]));
        const recipients = vault.sealsFor;
        await writeAtomic(fs, paths.backupAccess, await seal(content, recipients));
      }),
    restartFounding: (clusterToken) =>
      change(async (vault) => {
        if (vault.identity.etcd.phase !== 'new' && vault.identity.etcd.phase !== 'founding') {
          throw conflict('The cluster is already bootstrapped, so the bootstrap cannot be restarted.');
        }
        await writeIdentity(context, vault.sealsFor, { ...vault.identity, clusterToken, etcd: { phase: 'founding' } });
      }),
    storeEtcdCa: (ca) => change((vault) => storeEtcdCa(context, vault, ca)),
    etcdCa: async () => {
      const vault = mustBeOpen(await context.open(), options.folder);
      if (vault.caCertificate === null || vault.caKey === null) {
        throw new KeelsonError('vault.absent', 'The vault holds no etcd CA.', { where: paths.caKey });
      }
      if (vault.rotation !== null) return authoritiesIn(vault.rotation).signs;
      return { certificate: vault.caCertificate, key: vault.caKey };
    },
    beginRotation: (next, cross) =>
      change((vault) => beginRotation(context, vault, next, options.clock.now().toISOString(), cross)),
    moveRotation: (to) => change((vault) => moveRotation(context, vault, to)),
    endRotation: () => change((vault) => endRotation(context, vault)),
    otherEtcdCa: async () => {
      const { rotation } = mustBeOpen(await context.open(), options.folder);
      return rotation === null ? null : authoritiesIn(rotation).other;
    },
    lentClient: async () => lentIn(mustBeOpen(await context.open(), options.folder).rotation),
    storeClusterKey: (name, pair) => change((vault) => storeClusterKey(context, vault, name, pair)),
    clusterKey: async (name) => {
      const found = mustBeOpen(await context.open(), options.folder).clusterKeys.get(name);
      if (found !== undefined) return found;
      throw new KeelsonError('vault.absent', `The vault holds no ${name} key.`, { where: paths.clusterKeys[name].key });
    },
    otherClusterKey: async (name) => otherIn(mustBeOpen(await context.open(), options.folder).keyRotation, name),
    beginKeyRotation: (next) =>
      change(async (vault) => {
        if (vault.rotation !== null || vault.keyRotation !== null) throw conflict('A rotation is in progress already.');
        await recordKeyRotation(
          context,
          vault,
          begunRecord(vault.clusterKeys, next, options.clock.now().toISOString()),
        );
      }),
    moveKeyRotation: (to) => change((vault) => recordKeyRotation(context, vault, movedRecord(vault.keyRotation, to))),
    endKeyRotation: () => change((vault) => endKeyRotation(context, vault, vault.keyRotation)),
    finishAdoption: () =>
      change(async ({ sealsFor, identity }) => {
        if (identity.adopted?.unfinished !== undefined)
          await writeIdentity(context, sealsFor, { ...identity, adopted: { at: identity.adopted.at } });
      }),
    storeChains: (chains) =>
      change(({ sealsFor, identity }) => writeIdentity(context, sealsFor, { ...identity, chains })),
    renewCa: (name, certificate) =>
      change((vault) => renewCa(context, vault, name, certificate, options.clock.now().toISOString())),
    recordTheft: (theft) =>
      change(async (vault) => {
        const history = withTheft(vault.identity.history, theft);
        if (history !== vault.identity.history) await writeHistory(context, vault, history);
      }),
    sealedCopy: async (content) => {
      const { sealsFor } = mustBeOpen(await context.open(), options.folder);
      return seal(content ?? (await packFiles(fs, options.folder)), sealsFor);
    },
    encryptionKeys: async () => mustBeOpen(await context.open(), options.folder).encryption?.keys ?? new Map(),
    storeEncryption: (state, added) => change((vault) => storeEncryption(context, vault, state, added)),
    appliedConfig: async () => {
      const vault = await context.open();
      const text = vault.is === 'open' ? await openApplied(context, vault) : null;
      return text === null ? null : parseJson(reveal(text));
    },
    saveInventory: (inventory, config) =>
      change(async (vault) => {
        if (inventory.clusterUid !== vault.identity.clusterUid)
          throw conflict('The inventory and the vault belong to different clusters.');
        if (
          vault.caCertificate === null ||
          parseCertificate(vault.caCertificate).fingerprint256 !== inventory.caFingerprint256
        ) {
          throw conflict('The inventory and the vault name different CAs.');
        }
        if (config !== undefined) {
          const recipients = vault.sealsFor;
          await writeAtomic(fs, paths.applied, await seal(new Secret(JSON.stringify(config)), recipients));
        }
        const keys = (await readOptional(fs, paths.knownHosts)) ?? '';
        const moved = withMovedKeys(keys, vault.inventory?.hosts ?? [], inventory.hosts);
        if (moved !== keys) await writeAtomic(fs, paths.knownHosts, moved);
        await writeAtomic(fs, paths.inventory, encodeInventory(inventory));
        // Only a finished apply may clear the record of a restore (`seed` and `restoredOn`). A finished apply is recognised by a new `appliedAt`. Other changes
        // to the inventory, such as marking a machine as replaced, keep the old `appliedAt`.
        if (vault.inventory?.appliedAt === inventory.appliedAt) return;
        const { seed, etcd, ...identity } = vault.identity;
        const { restoredOn, ...rest } = etcd;
        if (seed !== undefined || restoredOn !== undefined)
          await writeIdentity(context, vault.sealsFor, { ...identity, etcd: rest });
      }),
    applies: async () => {
      const vault = await context.open();
      return withAppliedHere(fs, options.folder, vault.is === 'open' ? vault.applies : null);
    },
    recordApplies: (applies, appliedHere) =>
      change(async ({ sealsFor, identity }) => {
        await writeAtomic(fs, paths.applies, await seal(encodeApplies(applies, identity.clusterUid), sealsFor));
        await writeAppliedHere(fs, options.folder, appliedHere);
      }),
    saveJoining: (hosts) =>
      change(() =>
        hosts.length === 0 ? removeFile(context, paths.joining) : writeAtomic(fs, paths.joining, encodeJoining(hosts)),
      ),
    saveTold: (told) =>
      change(async ({ told: before }) => {
        if (told !== null) await writeAtomic(fs, paths.told, encodeAppliedSettings(told));
        else if (before !== null) await failingAs(paths.told, () => fs.unlink(paths.told));
      }),
    forgetHostKeys: (addresses) =>
      change(async () => {
        const text = await readOptional(fs, paths.knownHosts);
        const kept = text === null ? null : withoutHosts(text, addresses);
        if (kept !== null && kept !== text) await writeAtomic(fs, paths.knownHosts, kept);
      }),
    reseal: () => change((vault) => reseal(context, vault)),
    recordChange: async () => {
      const vault = await context.open();
      if (vault.is === 'open' && vault.changedBy !== KEELSON_VERSION) await change(() => writeChangedBy(context));
    },
    recordDestroyed: (names) =>
      change(async ({ inventory, joining }) => {
        if (inventory !== null)
          await writeAtomic(
            fs,
            paths.inventory,
            encodeInventory({ ...inventory, hosts: withDestroyed(inventory.hosts, names) }),
          );
        if (joining.length > 0) await writeAtomic(fs, paths.joining, encodeJoining(withDestroyed(joining, names)));
      }),
    saveRemovals: (removals) => change((vault) => saveRemovals(context, vault, removals)),
    recordDrill: (drill) =>
      change(({ identity }) => writeAtomic(fs, paths.drill, encodeDrill(drill, identity.clusterUid))),
    recordRehearsal: (rehearsal) =>
      change(({ identity }) => writeAtomic(fs, paths.rehearsal, encodeRehearsal(rehearsal, identity.clusterUid))),
    recordRelease: (releasedAt) =>
      change(({ sealsFor, identity }) => writeIdentity(context, sealsFor, { releasedAt, ...identity })),
    retire: () => retire(context),
  };
}

/** Decrypts the last applied configuration; null if the file is missing or damaged, as by a git conflict. The next apply replaces it. */
async function openApplied({ fs, paths }: Context, { age }: OpenVault): Promise<Secret | null> {
  const text = await readOptional(fs, paths.applied).catch(() => null);
  const opened = text === null ? null : await unseal(text, age);
  return opened?.is === 'opened' ? opened.plaintext : null;
}

async function removeFile({ fs, options }: Context, path: string): Promise<void> {
  if ((await readOptional(fs, path)) === null) return;
  await failingAs(path, () => fs.unlink(path));
  await syncFolder(fs, options.folder);
}

function stateOf(vault: VaultContent, configured: readonly string[]): VaultState {
  if (vault.is === 'absent') return vault;
  const clear = {
    ...(vault.caCertificate === null ? {} : { caCertificate: vault.caCertificate }),
    ...(vault.inventory === null ? {} : { inventory: vault.inventory }),
    ...(vault.joining.length === 0 ? {} : { joining: vault.joining }),
    ...(vault.changedBy === null ? {} : { changedBy: vault.changedBy }),
  };
  if (vault.is === 'sealed')
    return {
      is: 'sealed',
      code: vault.code,
      because: vault.because,
      ...(vault.action && { action: vault.action }),
      ...clear,
    };
  const change = resealOf(vault, configured);
  const clusterKeys = new Map([...vault.clusterKeys].map(([name, pair]) => [name, pair.public]));
  const { clusterUid } = vault.identity;
  const backupAccess = new Map([...vault.backupAccess].map(([name, text]) => [name, digestOfSecret(text, clusterUid)]));
  return {
    is: 'open',
    identity: vault.identity,
    recipients: wantedRecipients(vault.age, configured),
    sealsFor: vault.sealsFor,
    backupAccess,
    hasCaKey: vault.caKey !== null,
    clusterKeys,
    reseal: change,
    ...(vault.rehearsal === null ? {} : { rehearsal: vault.rehearsal }),
    ...(vault.removals.length === 0 ? {} : { removals: vault.removals }),
    ...(vault.unreadReports.length === 0 ? {} : { unreadReports: vault.unreadReports }),
    ...(vault.applies?.lastRun === undefined ? {} : { lastRun: vault.applies.lastRun }),
    ...(vault.drill === null ? {} : { drill: vault.drill }),
    ...(vault.rotation === null ? {} : { rotation: rotationIn(vault.rotation) }),
    ...(vault.keyRotation === null ? {} : { keyRotation: keyRotationIn(vault.keyRotation) }),
    ...(vault.encryption === null ? {} : { encryption: encryptionIn(vault.encryption) }),
    ...(vault.told === null ? {} : { told: vault.told }),
    ...clear,
  };
}

/** Returns a digest that distinguishes secrets without revealing them. */
function digestOfSecret(text: Secret, clusterUid: string): string {
  return createHmac('sha256', clusterUid).update(reveal(text)).digest('hex').slice(0, 16);
}

async function create(context: Context, identity: ClusterIdentity): Promise<VaultCreated> {
  const { options, fs, paths } = context;
  checkRecipients(options.recipients);
  const found = await context.open();
  if (found.is !== 'absent') return sameCluster(found, identity, options.folder);
  await ensureFolder(fs, options.folder);
  return locked(context, async () => {
    const now = await context.open();
    if (now.is !== 'absent') return sameCluster(now, identity, options.folder);
    const { identity: age, made } = await ensureIdentity(fs, options.identityFile, options.clock);
    await writeAtomic(fs, paths.readme, vaultReadme(options.cluster));
    const sealsFor = wantedRecipients(age, options.recipients);
    await writeAtomic(fs, paths.recipients, encodeRecipients(sealsFor));
    await writeChangedBy(context);
    // cluster.age is written last, because the vault counts as existing as soon as this file does.
    await writeIdentity(context, sealsFor, identity);
    return { identityMade: made ? options.identityFile : null };
  });
}

function sameCluster(found: VaultContent, identity: ClusterIdentity, folder: string): VaultCreated {
  const vault = mustBeOpen(found, folder);
  if (vault.identity.clusterUid !== identity.clusterUid) {
    throw conflict(`The vault belongs to another cluster (${vault.identity.clusterUid}).`, folder);
  }
  return { identityMade: null };
}

async function storeEtcdCa(context: Context, vault: OpenVault, ca: CertificatePair): Promise<void> {
  const { fs, paths } = context;
  const pair = { public: ca.certificate, key: ca.key };
  const files = { public: paths.caCertificate, key: paths.caKey };
  const other = vault.caCertificate !== null && vault.caCertificate !== ca.certificate;
  if (!other) return storePair(context, vault, files, pair, vault.caKey !== null);
  if (!mayChangeCa(vault.identity.etcd, vault.inventory))
    throw conflict('The vault holds another etcd CA.', paths.caCertificate);
  mustBePair(pair);
  // The old certificate is removed first. A crash then leaves at worst a key without a certificate, which may be replaced. A key and a certificate that do not
  // match would be reported as damage.
  await failingAs(paths.caCertificate, async () => {
    await fs.unlink(paths.caCertificate);
    await syncFolder(fs, context.options.folder);
  });
  await storePair(context, vault, files, pair, false);
}

async function storeClusterKey(
  context: Context,
  vault: OpenVault,
  name: ClusterKeyName,
  pair: ClusterKey,
): Promise<void> {
  const files = context.paths.clusterKeys[name];
  const held = vault.clusterKeys.get(name);
  const half = held?.public ?? (await readOptional(context.fs, files.public));
  if (half !== null && half !== pair.public) throw conflict(`The vault holds another ${name} key.`, files.public);
  await storePair(context, vault, files, pair, held !== undefined);
}

async function storePair(
  { fs }: Context,
  vault: OpenVault,
  files: KeyFiles,
  pair: ClusterKey,
  held: boolean,
): Promise<void> {
  mustBePair(pair);
  if (held) return;
  const recipients = vault.sealsFor;
  await writeAtomic(fs, files.key, await seal(encodeCaKey(pair.key, vault.identity.clusterUid), recipients));
  // The pair counts as stored once its public file exists, so that file is written last. After a crash between the two writes, the next run may overwrite the
  // private key.
  await writeAtomic(fs, files.public, pair.public);
}

function mustBePair(pair: ClusterKey): void {
  if (isPair(pair.public, pair.key)) return;
  throw new KeelsonError(
    'vault.ca-mismatch',
    'keelson did not store a private key in the vault, because the key does not match its certificate or public key.',
  );
}

async function reseal(context: Context, vault: OpenVault): Promise<void> {
  const { fs, paths, options } = context;
  const recipients = wantedRecipients(vault.age, options.recipients);
  checkRecipients(recipients);
  // The old file stays until the new one was read back from the disk and decrypted.
  const replace = async (path: string, content: Secret): Promise<void> =>
    writeAtomic(fs, path, await seal(content, recipients), async (text) => {
      const opened = await unseal(text, vault.age);
      if (opened.is === 'opened' && reveal(opened.plaintext) === reveal(content)) return;
      throw new KeelsonError(
        'vault.write-failed',
        `${path} was re-encrypted, but the new file could not be decrypted. The old file is kept.`,
        {
          where: path,
          action: 'Check the disk that holds the vault directory for errors. Then run the same command again.',
        },
      );
    });
  if (vault.caKey !== null && chainIn(vault.rotation) === '')
    await replace(paths.caKey, encodeCaKey(vault.caKey, vault.identity.clusterUid));
  // If the vault was copied over an older copy, the file of a finished rotation may still exist. That file is removed, because the new recipients could not
  // decrypt it.
  if (vault.rotation === null) await removeFile(context, paths.rotation);
  if (vault.keyRotation === null) await removeFile(context, paths.keyRotation);
  if (vault.rotation !== null) await replace(paths.rotation, encodeRotation(vault.rotation, vault.identity.clusterUid));
  if (vault.keyRotation !== null)
    await replace(paths.keyRotation, encodeKeyRotation(vault.keyRotation, vault.identity.clusterUid));
  for (const [name, pair] of vault.clusterKeys) {
    await replace(paths.clusterKeys[name].key, encodeCaKey(pair.key, vault.identity.clusterUid));
  }
  if (vault.encryption !== null)
    await replace(paths.encryption, encodeEncryption(vault.encryption, vault.identity.clusterUid));
  if (vault.backupAccess.size > 0) await replace(paths.backupAccess, encodeBackupAccess(vault.backupAccess));
  if (vault.removals.length > 0) await replace(paths.removals, encodeRemovals(vault.removals));
  const applied = await openApplied(context, vault);
  if (applied !== null) await replace(paths.applied, applied);
  if (vault.applies !== null) await replace(paths.applies, encodeApplies(vault.applies, vault.identity.clusterUid));
  await replace(paths.cluster, encodeIdentity(vault.identity));
  // recipients.txt is written last. Until it is written, the vault counts as not yet encrypted for the new recipients.
  await writeAtomic(fs, paths.recipients, encodeRecipients(recipients));
}

/** Returns the name of the directory in which a reset archives a cluster's vault files. */
export function retiredName(clusterUid: string): string {
  return `retired-${clusterUid}`;
}

/**
 * Moves the vault's files to a directory for retired vaults. cluster.age is moved last, because the vault exists as long as this file does. So an interrupted move
 * can be repeated.
 */
async function retire(context: Context): Promise<string> {
  const { fs, paths, options } = context;
  const vault = await context.open();
  if (vault.is === 'absent') return options.folder;
  // The files are moved even if the vault cannot be decrypted. A user can reset machines without the vault's decryption key (the age identity), and the old
  // vault must not block the creation of a new one.
  const uid = vault.is === 'open' ? vault.identity.clusterUid : vault.inventory?.clusterUid;
  const stamp = options.clock.now().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase();
  const isReleased = vault.is === 'open' && vault.identity.releasedAt !== undefined;
  const target = join(options.folder, isReleased ? `released-${uid}` : retiredName(uid ?? `${stamp}z`));
  await locked(context, async () => {
    await ensureFolder(fs, target);
    const clusterKeys = Object.values(paths.clusterKeys).flatMap((files) => [files.public, files.key]);
    for (const path of [
      ...Object.values(cachePaths(options.folder)),
      paths.drill,
      paths.removals,
      paths.rehearsal,
      paths.changedBy,
      paths.applied,
      paths.applies,
      paths.told,
      paths.joining,
      paths.inventory,
      paths.backupAccess,
      paths.encryption,
      ...clusterKeys,
      paths.keyRotation,
      paths.rotation,
      paths.caKey,
      paths.caCertificate,
      paths.cluster,
    ]) {
      await failingAs(path, async () => {
        await fs.rename(path, join(target, basename(path))).catch((error: unknown) => {
          if (errorCode(error) !== 'ENOENT') throw error;
        });
        await syncFolder(fs, target);
        await syncFolder(fs, options.folder);
      });
    }
  });
  return target;
}

function writeChangedBy({ fs, paths }: Context): Promise<void> {
  return writeAtomic(fs, paths.changedBy, encodeChangedBy(KEELSON_VERSION));
}

async function writeIdentity(
  context: Context,
  recipients: readonly string[],
  identity: ClusterIdentity,
): Promise<void> {
  await writeAtomic(context.fs, context.paths.cluster, await seal(encodeIdentity(identity), recipients));
}

async function locked<T>(context: Context, body: () => Promise<T>): Promise<T> {
  const { fs, paths, options } = context;
  const waiting = options.lockWaitMs === undefined ? {} : { waitMs: options.lockWaitMs };
  return withFileLock(paths.lock, { fs, clock: options.clock, ...waiting }, async () => {
    await makePrivate(fs, options.folder);
    await removeTemporaries(fs, options.folder);
    return body();
  });
}

const phases: readonly EtcdPhase[] = ['new', 'founding', 'founded', 'handed-over'];

/** Throws when the recorded phase would move backwards, or the cluster id would change. This record prevents keelson from bootstrapping a second cluster. */
function checkProgress(old: EtcdRecord, next: EtcdRecord): void {
  if (phases.indexOf(next.phase) < phases.indexOf(old.phase)) {
    throw conflict(`The vault records that etcd is "${old.phase}"; it cannot become "${next.phase}" again.`);
  }
  if (old.clusterId !== undefined && next.clusterId !== old.clusterId) {
    throw conflict(`The vault records the etcd cluster id ${old.clusterId}, and not ${next.clusterId ?? 'none'}.`);
  }
  if (next.clusterId === undefined && (next.phase === 'founded' || next.phase === 'handed-over')) {
    throw conflict('A bootstrapped etcd cluster has a cluster id, and none is given.');
  }
}

function mustBeOpen(vault: VaultContent, folder: string): OpenVault {
  if (vault.is === 'open') return vault;
  if (vault.is === 'sealed') throw sealedError(vault, folder);
  throw failure('vault.absent', `There is no vault in ${folder}.`, folder);
}

function conflict(message: string, where?: string): KeelsonError {
  return failure('vault.conflict', message, where);
}

function failure(code: ErrorCode, message: string, where?: string): KeelsonError {
  return new KeelsonError(code, message, where === undefined ? {} : { where });
}
