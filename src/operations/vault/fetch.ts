import { majorityHosts } from '../../engine/lock.ts';
import { advise, run } from '../../model/advice.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { describeVersion, type VaultVersion, type VersionMark } from '../../ports/vault-versions.ts';
import { newestVersion } from '../../state/vault/newest-version.ts';
import { type Asked, readCopies, type VaultPorts } from './copies.ts';

export interface Fetched {
  /** Whether the directory now has other files. */
  isChanged: boolean;
  /** Why the directory may lack the newest version. Every plan is then refused. */
  problem?: Finding;
  /** The newest version, if it is sealed for other people. */
  closed?: VersionMark;
}

export function keepersOf({ machines }: Pick<VaultPorts, 'machines'>): readonly HostId[] {
  return majorityHosts([...machines.values()].map(({ lock }) => lock)).map(({ id }) => id);
}

/** Brings the vault's directory up to date from the machines that answer. Writes to no machine. Without any, the directory stays the last copy. */
export async function fetchVault(
  ports: VaultPorts,
  cluster: string,
  note: ((text: string) => void) | undefined,
  signal: AbortSignal,
): Promise<Fetched> {
  try {
    const found = await readCopies(ports, { cluster, asked: keepersOf(ports), waits: 'majority' }, signal);
    return await takeNewest(ports, found, note ?? (() => {}));
  } catch (error) {
    signal.throwIfAborted();
    // `status` and backups still work with the directory as it is.
    const { code, message, advice } = asKeelsonError(error);
    return { isChanged: false, problem: { ...refusal(code, message), ...advice } };
  }
}

export async function takeNewest(ports: VaultPorts, found: Asked, note: (text: string) => void): Promise<Fetched> {
  const { cache } = found;
  const newest = newestVersion(found);
  // Damaged files are repaired from the directory's own version, also if the machines offer no better one.
  const version = newest.is === 'found' ? newest.version : cache.known;
  const spent = newest.is === 'found' ? newest.spent : [];
  const isChanged = version !== null && (version !== cache.known || cache.files === 'damaged');
  if (isChanged) {
    const keeps = cache.known !== null && (spent.includes(cache.known) || version.overruled.has(cache.known.mark.id));
    const aside = await ports.vaultCache.take(version, cache, keeps);
    const again = cache.files === 'changed' && cache.known !== null ? ' Repeat the last command that wrote them.' : '';
    if (aside !== null)
      note(
        `keelson uses ${describeVersion(version.mark)} of the vault. Files that differed from it are in ${aside}.${again}`,
      );
  }
  for (const other of spent.filter(({ origin }) => origin !== version?.origin))
    note(`Warning: keelson ignores a copy of the vault that the majority does not share: ${placed(other, found)}.`);
  if (newest.is === 'found') return { isChanged };
  if (newest.is === 'closed') {
    const message = `your identity cannot open the newest vault, ${describeVersion(newest.mark)}`;
    return { isChanged, closed: newest.mark, problem: refusal('vault.identity-wrong', message) };
  }
  const own = cache.known === null && cache.files !== 'absent' ? ['the vault in this directory'] : [];
  const message = `the vault has diverged: neither of ${joinWords([...own, ...newest.tips.map((tip) => placed(tip, found))])} comes after the other`;
  const advice = advise`To compare them and go on with one, ${run('vault', 'choose')}. The other is kept.`;
  return { isChanged, problem: { ...refusal('vault.diverged', message), ...advice } };
}

/** Returns the machines that have exactly this version. */
export function holdersOf({ mark }: VaultVersion, { copies }: Asked): readonly HostId[] {
  return copies.filter((copy) => copy.mark.id === mark.id).map(({ host }) => host);
}

function placed(version: VaultVersion, found: Asked): string {
  const hosts = holdersOf(version, found);
  return `${describeVersion(version.mark)} ${hosts.length === 0 ? 'in this directory' : `on ${joinWords(hosts)}`}`;
}
