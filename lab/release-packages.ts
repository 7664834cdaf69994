import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianMirror } from './apt-sources.ts';
import { type DebianRelease, ensureBase, suites } from './base-image.ts';
import { run } from './command.ts';

/** Downloads a package of a Debian release into a directory and returns its path. */
export async function downloadFromRelease(release: DebianRelease, name: string, folder: string): Promise<string> {
  const apt = await aptOf(release, folder);
  await apt('download', name);
  const archive = archivesIn(folder)[0];
  if (archive === undefined) throw new Error(`apt-get download ${name} left no package behind`);
  return archive;
}

/** Downloads the newest source of Linux among a release's backports into an empty directory, and returns the package's path. */
export async function downloadLinuxSource(release: DebianRelease, folder: string): Promise<string> {
  const apt = await aptOf(release, folder, `${suites[release]}-backports`);
  const fetch = async (name: string): Promise<string> => {
    await apt('download', name);
    return join(folder, readdirSync(folder).find((file) => file.startsWith(`${name}_`)) ?? name);
  };
  const needs = await run(['dpkg-deb', '--field', await fetch('linux-source'), 'Depends']);
  return fetch(needs.replace(/\s.*/s, ''));
}

/** Downloads packages, and all that they need and a machine does not have, into a directory. Returns their paths. `root` is that machine's, by default a new one's. */
export async function downloadWithNeeds(
  release: DebianRelease,
  names: readonly string[],
  folder: string,
  root?: string,
): Promise<string[]> {
  const apt = await aptOf(release, folder);
  copyFileSync(
    join(root ?? (await ensureBase(() => undefined, release)), 'var/lib/dpkg/status'),
    join(folder, '.apt/status'),
  );
  await apt('install', '--download-only', '--yes', '--no-install-recommends', ...names);
  return archivesIn(join(folder, '.apt/cache/archives'));
}

function archivesIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith('.deb'))
    .map((file) => join(folder, file));
}

/** Returns this computer's apt with its mirror. It gets lists and settings of its own in the directory, because the computer itself may be another release. */
async function aptOf(
  release: DebianRelease,
  folder: string,
  suite: string = suites[release],
): Promise<(...args: string[]) => Promise<string>> {
  const { uri } = await debianMirror(suites[release]);
  const base = await ensureBase(() => undefined, release);
  const at = (name: string): string => join(folder, '.apt', name);
  for (const name of ['state/lists/partial', 'cache/archives/partial']) mkdirSync(at(name), { recursive: true });
  const key = join(base, 'usr/share/keyrings/debian-archive-keyring.gpg');
  writeFileSync(at('sources.list'), `deb [signed-by=${key}] ${uri} ${suite} main\n`);
  writeFileSync(at('status'), '');
  const settings = [
    `Dir::State=${at('state')}`,
    `Dir::State::status=${at('status')}`,
    `Dir::Cache=${at('cache')}`,
    `Dir::Etc::SourceList=${at('sources.list')}`,
    'Dir::Etc::SourceParts=-',
    'Acquire::Languages=none',
    'APT::Sandbox::User=root', // apt's own user may not read the cache
    'Debug::NoLocking=true',
  ].flatMap((setting) => ['-o', setting]);
  const apt = (...args: string[]) => run(['apt-get', ...settings, ...args], { cwd: folder });
  await apt('update');
  return apt;
}
