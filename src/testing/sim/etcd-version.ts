import { compareVersions, minorOf } from '../../model/version.ts';

/** The patch version that etcd's upgrade guides demand of all members before the next minor version. */
const STOPS: Readonly<Record<number, string>> = { 5: '3.5.32', 6: '3.6.11' };

/** Simulates etcd's cluster version: the minor version that all members agree on. It rises once the last member has been upgraded. */
export class SimEtcdVersion {
  minor: number | null = null;
  /** The times that the first member got the next minor version while another one was not ready for it. */
  readonly skews = new Set<string>();
  /** The minor version of a downgrade in progress. It is reset to null when all members run that version. */
  #target: number | null = null;

  /** The newest minor version that a member has ever had. */
  #newest = 0;

  adopt(other: SimEtcdVersion): void {
    this.minor = other.minor;
  }

  /** Allows a downgrade by one minor version, as `etcdctl downgrade enable` does. */
  letGoBack(): void {
    this.#target = (this.minor ?? 0) - 1;
    this.minor = this.#target;
  }

  /** Raises the cluster version to the lowest version of the running members. Does nothing unless all voters are running. */
  raise(versions: readonly string[], voters: number): void {
    this.#watch(versions);
    if (versions.length < voters || voters === 0) return;
    const lowest = Math.min(...versions.map(minorOf));
    if (this.#target !== null && versions.some((version) => minorOf(version) !== this.#target)) return;
    this.#target = null;
    this.minor = Math.max(this.minor ?? lowest, lowest);
  }

  #watch(versions: readonly string[]): void {
    const newest = Math.max(0, ...versions.map(minorOf));
    if (newest > this.#newest)
      for (const version of versions.filter((one) => minorOf(one) < newest))
        if (compareVersions(version, STOPS[minorOf(version)] ?? '') < 0)
          this.skews.add(`etcd 3.${newest} has started beside ${version}`);
    this.#newest = Math.max(newest, this.#newest);
  }

  /** Whether an etcd of this version can start with the cluster's data. */
  takes(version: string): boolean {
    return this.minor === null || minorOf(version) >= this.minor;
  }

  /** Returns the version fields of a member's status. Only etcd 3.6 and later report a storage version. */
  of(version: string): { version: string; storageVersion?: string } {
    const minor = Math.min(minorOf(version), this.minor ?? minorOf(version));
    return { version, ...(minorOf(version) < 6 ? {} : { storageVersion: `3.${minor}.0` }) };
  }
}

/** Returns the version of etcd in an image. */
export function etcdVersionOf(image: string | null): string {
  return /:v?(\d+\.\d+\.\d+)/.exec(image ?? '')?.[1] ?? '3.6.8';
}
