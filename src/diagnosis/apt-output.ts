import { plainText, withoutPasswords } from '../model/text.ts';
import type { CommandResult } from '../ports/host.ts';

/** A repository whose package lists apt could not read, or that does not have the wanted package. */
export interface BrokenRepository {
  url: string;
  /** The file on the machine that lists the repository; null when apt does not report it. */
  file: string | null;
  /** apt's own message. */
  why: string;
}

/** Returns apt's output, without the passwords that URLs of sources and proxies may contain. */
export function saidBy({ stdout, stderr }: CommandResult): string {
  return withoutPasswords(plainText(`${stdout}\n${stderr}`, Number.POSITIVE_INFINITY));
}

/**
 * Returns the repositories that failed, each only once. apt's `Err:` lines are preferred to the `E:` lines after them, which report an unreachable server as a
 * missing repository. The `E:` lines are needed for a Release file that was downloaded but is invalid, because only they contain the reason. The format of
 * `Err:` lines is the same from apt 2.4 to 3.1.
 */
export function brokenRepositories(said: string): BrokenRepository[] {
  const files = new Map(
    [...said.matchAll(/^source\|(.+)\|(.+):\d+$/gm)].map(([, site = '', file = '']) => [site, file]),
  );
  const found = new Map<string, BrokenRepository>();
  for (const form of FORMS) {
    for (const [, named = '', why = ''] of said.matchAll(form)) {
      const url = named.replace('[redacted]@', '').replace(/(?:\/dists\/.*)?\/(?:In)?Release$|\/$/, '');
      if (!found.has(url)) found.set(url, { url, file: files.get(url) ?? null, why: why.replace(/\s+/g, ' ') });
    }
  }
  return [...found.values()];
}

const FORMS = [
  /^Err:\d+ (\S+) .*\n {2}(\S.*)$/gm,
  /^E: Release file for (\S+) is ((?:expired|not valid yet) \(.+?\))/gm,
  /^E: Repository '(\S+) .*' (changed its .+)$/gm,
  /^E: The repository '(\S+) .*' ((?:is not|is no longer) signed|(?:does not have|no longer has) a Release file)/gm,
];

/**
 * Matches apt's message about a dependency that no repository has. The second alternative is the wording of apt 3. A package that exists but cannot be
 * installed, for example because of a conflict, does not match.
 */
const NEEDED =
  /Depends:? (\S+(?: \([^)]+\))?)\s+but (?:it is not installable|none of the choices are installable:\s+\[no choices\])/g;

/** Returns the packages that no repository offers in the wanted version, for example `kubelet 1.36.3-*`. */
export function absentPackages(said: string): string[] {
  const names = [
    ...said.matchAll(/^E: (?:Unable to locate package (\S+)|Package '(\S+)' has no installation candidate)$/gm),
  ];
  const versions = [...said.matchAll(/^E: Version '(\S+)' for '(\S+)' was not found$/gm)];
  const needed = [...said.matchAll(NEEDED)];
  return [
    ...new Set([
      ...names.map(([, located, candidate]) => located ?? candidate ?? ''),
      ...versions.map(([, version = '', name = '']) => `${name} ${version}`),
      ...needed.map(([, name = '']) => name),
    ]),
  ];
}

/** Whether apt or dpkg has failed because another process holds its lock. */
export function metLock(said: string): boolean {
  return /^E: Could not get lock |^dpkg: error: .* lock was locked by /m.test(said);
}

/**
 * Extracts the errors from apt's output. dpkg errors and dependency problems are preferred, because they name the cause. apt's own last lines name only the
 * consequence.
 */
export function errorsIn(said: string): string {
  const causes = said.match(
    /^dpkg: error.*(?:\n .*)?|^ \S+ : (?:Pre)?(?:Depends|Conflicts|Breaks): .*(?:\n {6,}.*)*/gm,
  );
  const lines = causes ?? said.match(/^E: .*(?:\n {3}.*)*/gm) ?? said.split('\n').slice(-1);
  return lines.join('; ').replace(/\s+/g, ' ').trim();
}
