import type { OwnSource } from '../state/software/package-source.ts';
import type { BrokenRepository } from './apt-output.ts';

/**
 * Returns the repositories that failed, each only once. `own` is keelson's package source, or null if no package was needed from it.
 *
 * Download errors begin with `-` in dnf 4, and with `>>>` in dnf 5. Other errors contain no URL: a metadata error names only the repository, and a package
 * error names only the package.
 */
export function brokenRepositories(said: string, own: OwnSource | null): BrokenRepository[] {
  const found = new Map<string, BrokenRepository>();
  const add = (url: string, why: string): void => {
    const file = own !== null && url === own.url.replace(/\/$/, '') ? own.file : null;
    if (!found.has(url)) found.set(url, { url, file, why });
  };
  for (const [, why = '', code, address = ''] of said.matchAll(DOWNLOADS))
    add(address.replace(/\/repodata\/.*$|\/$/, ''), code === undefined ? why : `${code} (HTTP)`);
  for (const [, id = '', why = ''] of said.matchAll(LISTS))
    add(id === own?.id ? own.url.replace(/\/$/, '') : `the repository ${id}`, why);
  for (const [, damaged, why = '', unsigned] of said.matchAll(PACKAGES)) {
    const name = damaged ?? unsigned ?? '';
    const source = own !== null && name.startsWith('kube') ? own.url.replace(/\/$/, '') : `the repository of ${name}`;
    add(source, unsigned === undefined ? why : 'its signature is by another key');
  }
  return [...found.values()];
}

const DOWNLOADS = /^(?: {2}- |>>> )((?:Curl error \(\d+\):.*?|Status code: (\d+)) for (\S+).*)$/gm;
const LISTS = /^Error: Failed to download metadata for repo '([^']+)': (repomd\.xml .*)$/gm;
const PACKAGES = /^\[MIRROR\] (\S+): (.*checksum doesn't match)|^Public key for (\S+) is not installed/gm;

/** Returns the packages that no repository offers in the wanted version, for example `kubelet-1.36.3-*`. */
export function absentPackages(said: string): string[] {
  const names = [...said.matchAll(/^No match for argument: (\S+)$|nothing provides (\S+)/gm)];
  return [...new Set(names.map(([, absent, needed]) => absent ?? needed ?? ''))];
}

/**
 * Returns the process that holds dnf's lock: a description in the form `NAME (process PID)`, and the PID. Returns null when dnf was not locked. dnf 5 does not
 * report the name of the process.
 */
export function lockedBy(said: string): { who: string; pid: string } | null {
  const [, pid = ''] = /already locked by (\d+)/.exec(said) ?? [];
  if (pid === '')
    return said.includes('Failed to obtain rpm transaction lock') ? { who: 'another program', pid } : null;
  const [, name = ''] = /The application with PID \d+ is: (\S+)/.exec(said) ?? [];
  return { who: `${name === '' ? 'a program' : name} (process ${pid})`, pid };
}

export function errorsIn(said: string): string {
  const lines = said.match(/^Error: .*(?:\n .*)*/gm) ?? said.trim().split('\n').slice(-1);
  return lines.join('; ').replace(/\s+/g, ' ').trim();
}
