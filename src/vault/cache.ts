import { basename, join } from 'node:path';
import { syncFolder } from '../files/sync-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { isMap, parseJson } from '../model/fields.ts';
import { CHANGED_BY_FILE } from '../ports/vault.ts';
import type { CacheState, KnownVersion, VaultCache, VaultVersion } from '../ports/vault-versions.ts';
import { ensureFolder, type FileSystem, failingAs, readOptional, writeAtomic } from './files.ts';
import { keepCacheOutOfGit } from './git-ignore.ts';
import { readIdentity } from './identity.ts';
import { type OpenVault, vaultPaths } from './open.ts';
import { vaultReadme } from './readme.ts';
import { decodeRecipients } from './records.ts';
import { recordPaths } from './recover.ts';
import type { VaultOptions } from './vault.ts';
import { digestBy, filesOf, openVersion, sealVersion, type VaultFiles } from './version-file.ts';

// `version` is the newest version that the directory has fetched or stored, and the other files are its working copy. `unstored.json` records keelson's
// own changes of these. Any other difference is damage: a checkout of old files must never become a new version.

export function cachePaths(folder: string) {
  return { version: join(folder, 'version'), unstored: join(folder, 'unstored.json') };
}

interface Place {
  fs: FileSystem;
  options: VaultOptions;
  /** Runs `body` under the lock of the directory. */
  locked: <T>(body: () => Promise<T>) => Promise<T>;
  open: () => Promise<OpenVault>;
}

export interface FileCache extends VaultCache {
  readonly summary: () => Promise<KnownVersion>;
  /** Runs a change of the files, and records the result as keelson's own. The caller holds the directory's lock. */
  readonly changing: (body: () => Promise<void>) => Promise<void>;
  /** Returns the recorded recipients; null if the vault has no serial. `listed` are those of recipients.txt, which alone proves nothing. */
  readonly recipients: (listed: readonly string[]) => Promise<readonly string[] | null>;
}

type Seen = Omit<CacheState, 'clusterUid'> & { present: VaultFiles };

export function fileCache({ fs, options, locked, open }: Place): FileCache {
  const { folder, identityFile } = options;
  const [paths, own] = [vaultPaths(folder), cachePaths(folder)];
  // cluster.age comes last, because the vault exists as soon as this file does.
  const carried = [paths.changedBy, ...recordPaths(paths).filter((path) => path !== paths.cluster), paths.cluster];
  let last: VaultVersion | null = null;
  let ignoring: Promise<void> | undefined;

  const openText: VaultCache['open'] = async (text) => {
    const age = await readIdentity(fs, identityFile);
    return age === null ? 'not-for-us' : openVersion(text, age);
  };

  async function known(): Promise<VaultVersion | null> {
    const text = await readAnyway(fs, own.version);
    if (text === last?.text) return last;
    const opened = text === null ? 'damaged' : await openText(text);
    last = typeof opened === 'string' ? null : opened;
    return last;
  }

  async function unstored(): Promise<{ digest: unknown; overrules: number } | null> {
    const record = parseJson((await readAnyway(fs, own.unstored)) ?? '');
    return isMap(record) ? { digest: record.digest, overrules: Number(record.overrules) || 0 } : null;
  }

  async function readFiles(): Promise<VaultFiles> {
    const texts = await Promise.all(carried.map(async (path) => [basename(path), await readAnyway(fs, path)]));
    return Object.fromEntries(texts.filter(([, text]) => text !== null));
  }

  async function see(): Promise<Seen> {
    const [version, record, present] = await Promise.all([known(), unstored(), readFiles()]);
    const seen = { known: version, present, overrules: 0 };
    if (version === null && Object.keys(present).every((name) => name === CHANGED_BY_FILE))
      return { ...seen, files: 'absent' };
    if (record?.digest === digestOf(version, present))
      return { ...seen, files: 'changed', overrules: record.overrules };
    if (version === null) return { ...seen, files: 'changed' };
    return { ...seen, files: differing(present, filesOf(version)).length === 0 ? 'stored' : 'damaged' };
  }

  async function recordUnstored(version: VaultVersion | null, files: VaultFiles, overrules: number): Promise<void> {
    const isStored = overrules === 0 && (version === null || differing(files, filesOf(version)).length === 0);
    if (isStored) return remove(own.unstored);
    await writeAtomic(fs, own.unstored, `${JSON.stringify({ digest: digestOf(version, files), overrules })}\n`);
  }

  async function remove(path: string): Promise<void> {
    if ((await readAnyway(fs, path)) === null) return;
    await failingAs(path, () => fs.unlink(path));
    await syncFolder(fs, folder);
  }

  async function writeVersion(version: VaultVersion): Promise<void> {
    ignoring ??= keepCacheOutOfGit(fs, folder);
    await ignoring;
    await writeAtomic(fs, own.version, version.text);
    last = version;
  }

  async function setAside(files: VaultFiles, version: VaultVersion | null): Promise<string> {
    const name = digestOf(null, files).slice(0, 8);
    const target = join(folder, `set-aside-${version?.mark.serial ?? 0}-${name}`);
    await ensureFolder(fs, target);
    const all = { ...files, ...(version !== null && { [basename(own.version)]: version.text }) };
    // A forged version may name any file.
    for (const file of [...carried, own.version].map((path) => basename(path)))
      if (all[file] !== undefined) await writeAtomic(fs, join(target, file), all[file]);
    return target;
  }

  async function take(version: VaultVersion, before: CacheState, keeps: boolean): Promise<string | null> {
    const seen = await see();
    const isSame = seen.known?.mark.id === version.mark.id;
    if (seen.known?.mark.id !== before.known?.mark.id || (isSame && seen.files !== 'damaged' && !keeps)) return null;
    const wanted = { ...filesOf(version), ...(keeps ? {} : mergeable(seen, version)) };
    const mayLose = keeps || seen.files !== 'stored';
    const loses = mayLose && ownChanges(seen, keeps).some((name) => seen.present[name] !== wanted[name]);
    const aside = loses ? await setAside(seen.present, seen.known) : null;
    // After a crash the files differ from the version, and the next command takes it again.
    await writeVersion(version);
    if ((await readAnyway(fs, paths.readme)) === null)
      await writeAtomic(fs, paths.readme, vaultReadme(options.cluster));
    for (const path of carried) {
      const text = wanted[basename(path)];
      if (text === undefined) await remove(path);
      else if (text !== seen.present[basename(path)]) await writeAtomic(fs, path, text);
    }
    await recordUnstored(version, wanted, 0);
    return aside;
  }

  async function whole(): Promise<Seen> {
    const seen = await see();
    if (seen.files !== 'damaged') return seen;
    throw new KeelsonError('vault.changed', `something other than keelson has changed files in ${folder}`, {
      where: folder,
    });
  }

  return {
    state: async () => {
      const { present: _present, ...state } = await see();
      const vault = state.known === null ? await open().catch(() => null) : null;
      return { ...state, clusterUid: state.known?.mark.clusterUid ?? vault?.identity.clusterUid };
    },
    summary: async () => {
      const [version, record] = await Promise.all([known(), unstored()]);
      const overrules = record === null ? 0 : (await see()).overrules;
      if (version === null) return { isStored: false, overrules };
      return { known: { mark: version.mark, markKey: version.markKey }, isStored: record === null, overrules };
    },
    recipients: async (listed) => {
      const version = await known();
      const text = version === null ? undefined : filesOf(version)[basename(paths.recipients)];
      if (text === undefined) return null;
      const recorded = decodeRecipients(text, paths.recipients);
      return recorded.join() !== listed.join() && (await see()).files === 'changed' ? listed : recorded;
    },
    changing: async (body) => {
      const { known: version, overrules } = await whole();
      try {
        await body();
      } finally {
        if (version !== null || overrules > 0) await recordUnstored(version, await readFiles(), overrules);
      }
    },
    open: openText,
    seal: (next, overruled) =>
      locked(async () => {
        const [{ known: parent, present: files }, { identity, sealsFor }] = [await whole(), await open()];
        const named = { ...next, cluster: options.cluster, clusterUid: identity.clusterUid };
        return sealVersion({ next: named, parent, overruled, files, recipients: sealsFor });
      }),
    stored: (version) =>
      locked(async () => {
        const { files, present } = await see();
        await writeVersion(version);
        await recordUnstored(version, files === 'damaged' ? filesOf(version) : present, 0);
      }),
    take: async (version, seen, keeps) => {
      await ensureFolder(fs, folder);
      return locked(() => take(version, seen, keeps));
    },
    setAside: (version) => setAside(filesOf(version), version),
    overrule: (serial) =>
      locked(async () => {
        const { known: version, present } = await see();
        await recordUnstored(version, present, serial);
      }),
  };
}

/** Returns the names of the files that differ. People may edit the record of keelson's version, so that one is left out. */
function differing(one: VaultFiles, other: VaultFiles): string[] {
  return Object.keys({ ...one, ...other }).filter((name) => name !== CHANGED_BY_FILE && one[name] !== other[name]);
}

function digestOf(version: VaultVersion | null, { [CHANGED_BY_FILE]: _, ...files }: VaultFiles): string {
  return digestBy(version, JSON.stringify(Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** Returns the names of the present files that the known version does not hold, or with `all` every name. */
function ownChanges({ known, present }: Seen, all: boolean): string[] {
  return differing(present, known === null || all ? {} : filesOf(known)).filter((name) => name in present);
}

/** No other record depends on these, and commands that take no lock write them. */
const INDEPENDENT = ['drill.json', 'rehearsal.json', 'backup-access.age'];

/** Returns keelson's own changes that can stay beside a newer version, because that has changed neither these files nor the recipients. */
function mergeable(seen: Seen, version: VaultVersion): VaultFiles {
  if (seen.files !== 'changed' || seen.known === null) return {};
  const theirs = differing(filesOf(seen.known), filesOf(version));
  const ours = ownChanges(seen, false);
  if ([...theirs, ...ours].includes('recipients.txt')) return {};
  const names = ours.filter((name) => INDEPENDENT.includes(name) && !theirs.includes(name));
  return Object.fromEntries(names.map((name) => [name, seen.present[name] ?? '']));
}

/** Reads a file also if it has git's conflict markers. It then differs from every version, and is set aside as it is. */
function readAnyway(fs: FileSystem, path: string): Promise<string | null> {
  return readOptional(fs, path).catch((error: unknown) => {
    if (error instanceof KeelsonError && error.code === 'vault.merge-conflict') return fs.readFile(path, 'utf8');
    throw error;
  });
}
