import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { type CacheState, follows, isProven, type VaultVersion, type VersionMark } from '../../ports/vault-versions.ts';

/** The copy of the vault on one machine. */
export interface Copy {
  host: HostId;
  /** Whether the machine has a host record. */
  isClaimed: boolean;
  /** The mark is only the machine's claim, unless `version` is open. */
  mark: VersionMark;
  version: VaultVersion | 'not-for-us' | 'damaged';
}

export interface Found {
  cluster: string;
  cache: CacheState;
  /** The machines that count for the lock, whether they answer or not. */
  asked: readonly HostId[];
  copies: readonly Copy[];
}

export type Newest =
  /** `version` is null if there is none yet. Nobody has used the versions in `spent`, or they are of another origin than the majority's. */
  | { is: 'found'; version: VaultVersion | null; spent: readonly VaultVersion[] }
  | { is: 'diverged'; tips: readonly VaultVersion[] }
  /** The newest version is sealed for other people. */
  | { is: 'closed'; mark: VersionMark };

/** Decides which version of the vault is the newest. */
export function newestVersion(found: Found): Newest {
  const { cache, asked } = found;
  const { clusterUid } = cache;
  const copies = copiesOfCluster(found).filter(({ mark }) => mark.serial > cache.overrules);
  const tips = tipsOf([cache.known, ...copies.map(({ version }) => version)]);
  // Machines cannot outvote the origin that this directory trusts.
  const isSpent = (tip: VaultVersion): boolean =>
    isOutvoted(tip, copies, asked) &&
    (tip.origin !== cache.known?.origin || tips.some((other) => other !== tip && other.origin === tip.origin));
  const standing = tips.filter((tip) => !isSpent(tip));
  const [version = null] = standing;
  const isOfOtherCluster = standing.some(({ mark }) => clusterUid !== undefined && mark.clusterUid !== clusterUid);
  if (standing.length > 1 || isOfOtherCluster) return { is: 'diverged', tips: standing };
  if (version === null && tips.length > 0) return { is: 'diverged', tips };
  const later = copies.filter((one) => one.version === 'not-for-us' && one.mark.serial > (version?.mark.serial ?? 0));
  // A single machine could lock everybody out with a file that it has made up.
  const closed = later.find(
    ({ mark }) => version === null || isProven(mark, version) || later.length >= quorumOf(asked.length),
  );
  if (closed !== undefined) return { is: 'closed', mark: closed.mark };
  return { is: 'found', version, spent: tips.filter((tip) => tip !== version) };
}

/**
 * Leaves out the copies of other clusters, which a machine has if cluster.yaml lists it by mistake. A cluster of the same name counts if the directory has no
 * vault, or if a majority belongs to it: then somebody has made the cluster anew.
 */
export function copiesOfCluster({ cluster, cache, asked, copies }: Found): readonly Copy[] {
  const { clusterUid } = cache;
  // A run that was killed may have left a copy on a machine that no longer belongs to any cluster.
  const counted = copies.filter(({ isClaimed }) => isClaimed || cache.known !== null);
  const isOfMajority = ({ mark }: Copy): boolean =>
    counted.filter((one) => one.isClaimed && one.mark.clusterUid === mark.clusterUid).length >= quorumOf(asked.length);
  return counted.filter(
    (copy) =>
      copy.mark.clusterUid === clusterUid ||
      (copy.mark.cluster === cluster && (clusterUid === undefined || isOfMajority(copy))),
  );
}

/** Returns each version that no other one follows, the highest serial first. */
export function tipsOf(given: readonly (VaultVersion | string | null)[]): readonly VaultVersion[] {
  const versions = given.filter((one) => one !== null && typeof one !== 'string');
  const distinct = versions.filter((one, n) => versions.findIndex(({ mark }) => mark.id === one.mark.id) === n);
  return distinct
    .filter((one) => !distinct.some((other) => other !== one && follows(other, one)))
    .toSorted((a, b) => b.mark.serial - a.mark.serial);
}

/**
 * Whether a version cannot have reached a majority, so that no run has used it. A run replaces a machine's copy only with a descendant, so a machine on another
 * line has never had this version. A version of another origin than these machines' may lie about its keepers, and is judged by all machines.
 */
function isOutvoted(tip: VaultVersion, copies: readonly Copy[], asked: readonly HostId[]): boolean {
  const against = copies.flatMap(({ host, version }) =>
    typeof version === 'string' || follows(tip, version) || follows(version, tip) ? [] : [{ host, version }],
  );
  const isForeign = against.every(({ version }) => version.origin !== tip.origin);
  const voters = isForeign ? asked : tip.mark.keepers.map(({ name }) => name);
  const lacking = against.filter(({ host }) => voters.includes(host)).length;
  return isForeign ? lacking >= quorumOf(voters.length) : voters.length - lacking < quorumOf(voters.length);
}
