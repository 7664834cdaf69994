import manifest from '../../package.json' with { type: 'json' };
import { compareVersions } from './version.ts';

/** The version of this keelson. A build from git has that of the last release before it. */
export const KEELSON_VERSION: string = manifest.version;

const SEMVER = /^\d+\.\d+\.\d+(?:-([\w.-]+))?(?:\+[\w.-]+)?$/;

export function isKeelsonVersion(text: string): boolean {
  return SEMVER.test(text);
}

/** Whether `version` comes after `other`, by https://semver.org/#spec-item-11: a pre-release comes before its release, and build metadata does not count. */
export function isNewerKeelson(version: string, other = KEELSON_VERSION): boolean {
  const [one, two] = [version, other].map((text) => SEMVER.exec(text)?.[1]?.split('.'));
  const order = compareVersions(version, other);
  if (order !== 0) return order > 0;
  if (one === undefined || two === undefined) return two !== undefined;
  const n = one.findIndex((part, i) => part !== two[i]);
  const [a, b] = [one[n], two[n]];
  if (a === undefined || b === undefined) return a !== undefined;
  const [isNumberA, isNumberB] = [a, b].map((part) => /^\d+$/.test(part));
  if (isNumberA !== isNumberB) return !isNumberA;
  return isNumberA ? Number(a) > Number(b) : a > b;
}
