/** An exact version of a Kubernetes release, as `v1.36.3`. */
export interface Version {
  major: number;
  minor: number;
  patch: number;
}

/** Reads `v1.36.3` or `1.36.3`, and ignores any text after the version; null when the text does not begin with a version. */
export function parseVersion(text: string): Version | null {
  const match = /^v?(\d+)\.(\d+)\.(\d+)/.exec(text);
  return match === null ? null : { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]) };
}

/** Returns the minor version; NaN when the text is no version. */
export function minorOf(text: string): number {
  return parseVersion(text)?.minor ?? Number.NaN;
}

/** Returns the release that a release candidate leads to: `v1.38.0` for `v1.38.0-rc.0`. A release stays as it is. */
export function withoutCandidate(version: string): string {
  return version.replace(/-.*/, '');
}

/** Returns a negative number when `a` is older than `b`, and 0 when they are the same. An unreadable version counts as the oldest. */
export function compareVersions(a: string, b: string): number {
  const [one, other] = [parseVersion(a), parseVersion(b)];
  if (one === null || other === null) return Number(one !== null) - Number(other !== null);
  return one.major - other.major || one.minor - other.minor || one.patch - other.patch;
}

export function isSameMinor(a: string, b: string): boolean {
  const [one, other] = [parseVersion(a), parseVersion(b)];
  return one !== null && one.major === other?.major && one.minor === other.minor;
}
