import { createHmac } from 'node:crypto';
import { isMap, parseJson } from '../model/fields.ts';
import type { HostId } from '../model/ids.ts';
import { moment, plainText } from '../model/text.ts';

// Each write of the vault makes a version, which the machines that hold the lock keep: docs/adr/0029-the-machines-carry-the-vault.md.

/** A machine on which a version was to be stored. */
export interface Keeper {
  name: HostId;
  address: string;
}

/** A run gives these fields to the version that it makes. */
export interface NextVersion {
  serial: number;
  /** `USER@COMPUTER`. */
  by: string;
  at: string;
  command: string;
  keepers: readonly Keeper[];
}

/** The part of a version that is not sealed. Each machine that a run changes records it. */
export interface VersionMark extends NextVersion {
  cluster: string;
  clusterUid: string;
  /** The digest of the version's secret. */
  id: string;
  /** An HMAC of the other fields, which no machine can make: see {@link isProven}. */
  proof: string;
}

/** A version that the user's identity has opened. It has shown the secret behind each of these ids, so its author could open those versions. */
export interface VaultVersion {
  mark: VersionMark;
  /** The id of the first version. Only `vault recover` gives a cluster another origin. */
  origin: string;
  ancestors: ReadonlySet<string>;
  /** The versions that diverged from this line, and that somebody has chosen against. */
  overruled: ReadonlySet<string>;
  /** The key of the marks' proofs. It is the same for all versions of one origin. */
  markKey: string;
  /** The file as machines keep it: the mark in the first line, then the age file. */
  text: string;
}

export interface CacheState {
  /** The newest version that this directory has fetched or stored; null if the vault has no serial yet. */
  known: VaultVersion | null;
  /**
   * - `stored`: the files are those of `known`.
   * - `changed`: keelson has changed them since, or they have no serial.
   * - `damaged`: something else has changed them, such as git or a crash.
   */
  files: 'absent' | 'stored' | 'changed' | 'damaged';
  /** The uid of the known version, or else of the files; undefined if neither can be read. */
  clusterUid: string | undefined;
  /** The user has decided that these files replace all versions up to this serial. */
  overrules: number;
}

/** The vault's directory as a cache of versions. */
export interface VaultCache {
  readonly state: () => Promise<CacheState>;
  /** Opens the text of a version. Rejects with `vault.version` if a newer keelson has written it. */
  readonly open: (text: string) => Promise<VaultVersion | 'not-for-us' | 'damaged'>;
  /** Seals the present files as the child of the known version. Writes nothing. */
  readonly seal: (next: NextVersion, overruled: readonly VaultVersion[]) => Promise<VaultVersion>;
  /** Records that the machines have this result of {@link seal}. */
  readonly stored: (version: VaultVersion) => Promise<void>;
  /**
   * Replaces the files with those of `version`. Files that no version holds are set aside first, and with `keeps` all files. Returns the directory with these,
   * if any. Does nothing if another process has replaced `seen` meanwhile.
   */
  readonly take: (version: VaultVersion, seen: CacheState, keeps: boolean) => Promise<string | null>;
  /** Saves a version beside the vault, and returns its directory. */
  readonly setAside: (version: VaultVersion) => Promise<string>;
  /** Records that the present files replace all versions up to this serial. */
  readonly overrule: (serial: number) => Promise<void>;
}

/** The vault's state has this summary of its versions. */
export interface KnownVersion {
  /** Absent if the vault has no serial yet. */
  known?: Pick<VaultVersion, 'mark' | 'markKey'>;
  /** Whether the machines have the present files. */
  isStored: boolean;
  overrules: number;
}

/** Whether `one` is `other`, or has proven that it comes after it. */
export function follows(one: VaultVersion, other: VaultVersion): boolean {
  const { id, serial } = other.mark;
  if (one.mark.id === id) return true;
  return one.mark.serial > serial && (one.ancestors.has(id) || one.overruled.has(id));
}

export function proofOf({ clusterUid, serial, id, by, at, command, keepers }: Omit<VersionMark, 'proof'>, key: string) {
  const places = keepers.map(({ name, address }) => [name, address]);
  const text = JSON.stringify([clusterUid, serial, id, by, at, command, places]);
  return createHmac('sha256', key).update(text).digest('hex').slice(0, 32);
}

/** Whether somebody who can open a version of this origin has made the mark. */
export function isProven(mark: VersionMark, { markKey }: Pick<VaultVersion, 'markKey'>): boolean {
  return mark.proof === proofOf(mark, markKey);
}

export function markLine(mark: VersionMark): string {
  return JSON.stringify(mark);
}

/** No real serial comes near this limit, and the serial after a forged one is still exact. */
const MOST_SERIAL = 2 ** 40;
const TEXTS = ['cluster', 'clusterUid', 'id', 'by', 'at', 'command', 'proof'] as const;

/** Reads the mark in the first line of `text`; null if there is none. */
export function markIn(text: string): VersionMark | null {
  const mark = parseJson(text.split('\n', 1)[0] ?? '');
  if (!isMap(mark) || !TEXTS.every((name) => typeof mark[name] === 'string')) return null;
  const { serial, keepers, id } = mark;
  const isKeeper = (one: unknown) => isMap(one) && typeof one.name === 'string' && typeof one.address === 'string';
  const isSerial = typeof serial === 'number' && Number.isInteger(serial) && serial > 0 && serial < MOST_SERIAL;
  return isSerial && /^[0-9a-f]{16}$/.test(String(id)) && Array.isArray(keepers) && keepers.every(isKeeper)
    ? (mark as unknown as VersionMark)
    : null;
}

/** Describes a version for people, for example `version 57 (ops@desk ran apply at 2026-11-21 10:15:00Z)`. */
export function describeVersion({ serial, by, command, at }: VersionMark): string {
  return plainText(`version ${serial} (${by} ran ${command} at ${moment(at)})`, 200);
}
