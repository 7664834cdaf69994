import { join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText } from '../../model/text.ts';
import type { VaultVersion } from '../../ports/vault-versions.ts';
import { highestSerial } from '../../state/vault/marks.ts';
import { newestVersion, tipsOf } from '../../state/vault/newest-version.ts';
import { readOptional, realFileSystem } from '../../vault/files.ts';
import { readSome, refused } from '../run/run.ts';
import { type Asked, readCopies } from './copies.ts';
import { holdersOf, keepersOf, takeNewest } from './fetch.ts';
import { type Sharing, shareVault } from './share.ts';

/** The name of the vault in the user's directory. */
export const LOCAL = 'local';

/** A version of the vault that the user can choose. */
export interface VersionChoice {
  /** The argument that chooses it: `local`, or the version's id. */
  name: string;
  /** The serial and the last change. Null for a vault that has no serial yet. */
  version: { serial: number; by: string; command: string; at: string } | null;
  /** The machines that have it. */
  on: readonly HostId[];
  /** Whether it has another origin than the directory's vault. Then somebody has recovered the vault, made the cluster anew, or forged the copy. */
  isForeign: boolean;
}

export interface ChoiceReport {
  cluster: string;
  choices: readonly VersionChoice[];
  /** Absent if the command has only listed the versions. */
  chosen?: VersionChoice;
  /** The directories with the versions that were not chosen. */
  setAside: readonly string[];
  /** Whether the machines have the chosen version. */
  isStored?: boolean;
}

export interface ChooseRequest {
  /** `local`, the id of a version, or a directory that keelson has set aside. Without it, nothing is changed. */
  name?: string;
  confirm: (chosen: VersionChoice, others: readonly VersionChoice[]) => Promise<boolean>;
  note?: (text: string) => void;
  signal: AbortSignal;
}

/**
 * Lists the versions of the vault that no other follows, or goes on with one of them. Open the cluster with `cached`, because a fetch would set aside files
 * that the user has put there by hand. Returns null if the user did not confirm.
 */
export async function chooseVault(context: Sharing, request: ChooseRequest): Promise<ChoiceReport | null> {
  const { ports, subject } = context;
  const { name, note = () => {}, signal } = request;
  const cluster = subject.config.metadata.name;
  const read = () => readCopies(ports, { cluster, asked: keepersOf(ports), waits: 'all' }, signal);
  let found = await read();
  // A directory that is merely behind has nothing to choose, and must not take the vault back.
  if (found.cache.files === 'stored' || found.cache.files === 'absent' || newestVersion(found).is === 'closed') {
    const { isChanged, problem, closed } = await takeNewest(ports, found, note);
    if (closed !== undefined && problem !== undefined) throw refused([problem]);
    if (isChanged) found = await read();
  }
  const offered = offeredIn(found);
  const choices = [...offered.keys()];
  if (name === undefined) return { cluster, choices, setAside: [] };
  const [chosen, version] = [...offered].find(([one]) => one.name === name) ?? (await setAsideIn(name, context, found));
  const others = choices.filter((one) => one !== chosen);
  if (!(await request.confirm(chosen, others))) return null;

  const losing = others.flatMap((one) => offered.get(one) ?? []);
  const setAside = await Promise.all(losing.map((one) => ports.vaultCache.setAside(one)));
  const own = version === null ? null : await ports.vaultCache.take(version, found.cache, true);
  const now = await read();
  const above = await highestRival(context, now, signal);
  if (above > 0 || now.cache.files === 'damaged') await ports.vaultCache.overrule(above);
  const isStored = await shareVault(context, 'vault choose', note, signal);
  return { cluster, choices, chosen, setAside: [...setAside, ...(own === null ? [] : [own])], isStored };
}

/** Returns each choice with its version. The directory's own files have none, because they stay as they are. */
function offeredIn(found: Asked): ReadonlyMap<VersionChoice, VaultVersion | null> {
  const { known, files } = found.cache;
  const copies = found.copies.filter(({ mark }) => mark.cluster === found.cluster).map(({ version }) => version);
  const tips = tipsOf([known, ...copies]).filter((tip) => tip !== known || files === 'damaged');
  const on = known === null || files !== 'stored' ? [] : holdersOf(known, found);
  const local = { ...(known === null ? { version: null, isForeign: false } : choiceOf(known, found)), name: LOCAL, on };
  return new Map<VersionChoice, VaultVersion | null>([
    ...(files === 'absent' ? [] : [[local, null] as const]),
    ...tips.map((tip) => [choiceOf(tip, found), tip] as const),
  ]);
}

function choiceOf(one: VaultVersion, found: Asked): VersionChoice {
  const { id, serial, by, command, at } = one.mark;
  const { known } = found.cache;
  return {
    name: id.slice(0, 8),
    version: { serial, by: plainText(by, 100), command: plainText(command, 100), at: plainText(at, 40) },
    on: holdersOf(one, found),
    isForeign: known !== null && known.origin !== one.origin,
  };
}

async function setAsideIn(name: string, { ports }: Sharing, found: Asked): Promise<[VersionChoice, VaultVersion]> {
  const text = await readOptional(realFileSystem, join(name, 'version')).catch(() => null);
  const version = text === null ? 'damaged' : await ports.vaultCache.open(text);
  if (typeof version !== 'string') return [choiceOf(version, found), version];
  throw new KeelsonError('usage', `${JSON.stringify(name)} names no version of the vault that you can open`, {
    action: 'Run keelson vault choose without a name to see the versions.',
  });
}

/** Returns the highest serial of the versions that stand against the directory's, on any machine; 0 if there are none. */
async function highestRival({ subject, ports }: Sharing, found: Asked, signal: AbortSignal): Promise<number> {
  const { known, files, clusterUid = '' } = found.cache;
  const refs = [...ports.machines.keys()].map((on) => ({ on, fact: 'files' as const }));
  const marked = highestSerial(await readSome(subject, ports, refs, signal), clusterUid);
  const serials = found.copies.flatMap(({ mark }) => (mark.cluster === found.cluster ? mark.serial : []));
  const highest = Math.max(marked, ...serials);
  const newest = newestVersion(found);
  const isAgreed = files === 'stored' && newest.is === 'found' && newest.version === known;
  return isAgreed && highest <= (known?.mark.serial ?? 0) ? 0 : highest;
}
