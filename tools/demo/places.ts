import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { DEFAULT_VERSION } from '../../src/model/kubernetes/minors.ts';
import { word } from '../../src/model/shell-word.ts';
import { factCacheFile } from '../../src/operations/open/fact-cache.ts';
import type { Demo } from './demos.ts';

export interface Places {
  folder: string;
  /** The demo's own copies of its examples, which may be edited. */
  config: string;
  etcdConfig: string;
  /** Links to the bundle's directory and to the lab's key. */
  bundle: string;
  sshKey: string;
  vault: string;
  /** The age identity of the demo's vault, which does not belong among the user's own. */
  identity: string;
  /** Shell code that makes `keelson` mean the demo's cluster. */
  shell: string;
}

/**
 * Returns the places of a demo's own files. They are outside of the checkout, where the demo's configuration expects them, even when KEELSON_CACHE puts
 * machines and bundle elsewhere.
 */
export function placesOf(demo: Pick<Demo, 'name'>, home = homedir()): Places {
  const folder = join(home, '.cache/keelson', demo.name);
  return {
    folder,
    config: join(folder, 'cluster.yaml'),
    etcdConfig: join(folder, 'etcd.yaml'),
    bundle: join(folder, 'bundle'),
    sshKey: join(folder, 'id_ed25519'),
    // Where keelson looks for the vault of cluster lab without being told.
    vault: join(folder, '.keelson/lab'),
    identity: join(folder, 'identity.txt'),
    shell: join(folder, 'env'),
  };
}

/** Removes a demo's files, and what keelson remembers of the demo's machines in the user's cache. */
export function removePlaces(demo: Pick<Demo, 'name'>, from = { env: process.env, home: homedir() }): void {
  const { folder, vault } = placesOf(demo, from.home);
  rmSync(factCacheFile(vault, from), { force: true });
  rmSync(folder, { recursive: true, force: true });
}

export function linkTo(target: string, link: string): void {
  mkdirSync(dirname(link), { recursive: true, mode: 0o700 });
  // `force` alone follows no link, so a target is never removed.
  if (lstatSync(link, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`${link} is a directory, not a link`);
  rmSync(link, { force: true });
  symlinkSync(target, link);
}

/** Copies the demo's examples into its directory, where a person may edit them. Copies that are there stay: they say how the demo is now. */
export function copyExamples(
  root: string,
  demo: Pick<Demo, 'name' | 'configFile' | 'etcdFile'>,
  version: string,
  home?: string,
): void {
  const { folder, config, etcdConfig, vault } = placesOf(demo, home);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const [example, copy] of [
    [demo.configFile, config],
    [demo.etcdFile, etcdConfig],
  ] as const)
    if (example !== undefined && !existsSync(copy))
      writeFileSync(copy, withVersion(readFileSync(join(root, example), 'utf8'), version));
  // Demos of earlier versions had their vaults elsewhere.
  for (const [former, now] of [
    ['vault', vault],
    ['etcd', join(folder, '.keelson/default.etcd')],
  ] as const)
    if (existsSync(join(folder, former)) && !existsSync(now)) {
      mkdirSync(dirname(now), { recursive: true, mode: 0o700 });
      renameSync(join(folder, former), now);
    }
}

/** The examples name the default version of Kubernetes, and its etcd. */
function withVersion(example: string, version: string): string {
  return example.replaceAll(DEFAULT_VERSION, version).replaceAll(ownEtcd(DEFAULT_VERSION), ownEtcd(version));
}

/** Returns the variables by which keelson finds a demo's cluster, so that no command needs flags. */
export function variablesOf(demo: Pick<Demo, 'name'>, which: 'config' | 'etcdConfig' = 'config', home?: string) {
  const places = placesOf(demo, home);
  return { KEELSON_FILE: places[which], KEELSON_IDENTITY_FILE: places.identity };
}

/** `before` are further lines of the shell's code. */
export function writeShell(root: string, file: string, variables: Record<string, string>, before = ''): void {
  const set = Object.entries(variables).map(([name, value]) => `${name}=${word(value)} `);
  writeFileSync(file, `${before}keelson() { ${set.join('')}${word(join(root, 'bin/keelson'))} "$@"; }\n`);
}
