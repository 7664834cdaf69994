import { createHash } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { makeFolder } from '../files/owner.ts';
import { writePrivately } from '../files/private-folder.ts';
import { replaceFile } from '../files/replace.ts';
import { syncFolder } from '../files/sync-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead, cannotWrite } from '../model/file-error.ts';
import { vaultText } from '../model/vault-text.ts';
import { fitsSshConfig } from './ssh-target.ts';

export interface HostKey {
  /** `ssh-ed25519` and the like. */
  type: string;
  /** `SHA256:...` as OpenSSH prints it. */
  fingerprint: string;
  knownHostsLine: string;
}

/** Returns the keys in a known_hosts file. The key of the map is the host name in ssh's notation. Leaves out hashed names and markers (`@cert-authority`). */
export function parseKnownHosts(text: string): Map<string, HostKey[]> {
  const found = new Map<string, HostKey[]>();
  for (const line of text.split('\n')) {
    const [names = '', type = '', key = ''] = line.trim().split(/\s+/);
    if (names === '' || key === '' || /^[#@|]/.test(names)) continue;
    for (const name of names.split(',')) {
      const entry = { type, fingerprint: fingerprintOf(key), knownHostsLine: `${name} ${type} ${key}` };
      found.set(name, [...(found.get(name) ?? []), entry]);
    }
  }
  return found;
}

function fingerprintOf(base64: string): string {
  return `SHA256:${createHash('sha256').update(Buffer.from(base64, 'base64')).digest('base64').replace(/=+$/, '')}`;
}

/** Reads a known_hosts file. Returns an empty string when the file does not exist. */
export async function readKnownHosts(file: string): Promise<string> {
  return vaultText((await readRaw(file)).toString(), file);
}

/**
 * Returns a function that reads the known_hosts file again for each login. The function decodes the file only if it has changed, because the file has almost a
 * megabyte in a cluster of a thousand machines.
 */
export function knownHostsReader(file: string): () => Promise<string> {
  let last: { bytes: Buffer; text: string } | undefined;
  return async () => {
    const bytes = await readRaw(file);
    if (last?.bytes.equals(bytes) !== true) last = { bytes, text: vaultText(bytes.toString(), file) };
    return last.text;
  };
}

/**
 * Returns the path of the known_hosts file for ssh, usually the cluster's own file. If that file starts with a byte-order mark, returns a copy in `folder`
 * without the mark, because ssh would read the mark as part of the first name. If ssh's configuration cannot name the file, returns a link to it.
 */
export async function knownHostsForSsh(file: string, folder: string): Promise<string> {
  const other = `${folder}/known_hosts`;
  if ((await readRaw(file)).toString().startsWith('\ufeff')) await writePrivately(other, await readKnownHosts(file));
  else if (fitsSshConfig(file)) return file;
  else await fs.symlink(resolve(file), other);
  return other;
}

async function readRaw(file: string): Promise<Buffer> {
  try {
    return await fs.readFile(file);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return Buffer.alloc(0);
    throw new KeelsonError('vault.unreadable', cannotRead(file, error), { where: file, cause: error });
  }
}

function unwritable(file: string, error: unknown): KeelsonError {
  return new KeelsonError('vault.write-failed', cannotWrite(file, error), { where: file, cause: error });
}

/** Adds lines to the known_hosts file, and replaces existing lines with the same host names. After a crash, the file has either the old or the new content. */
export async function recordHostKeys(file: string, lines: readonly string[], { open } = fs): Promise<void> {
  const names = new Set(parseKnownHosts(lines.join('\n')).keys());
  const kept = (await readKnownHosts(file)).split('\n').filter((line) => {
    if (line.trim() === '') return false;
    return ![...parseKnownHosts(line).keys()].some((name) => names.has(name));
  });
  const folder = dirname(file);
  await makeFolder(folder).catch((error: unknown) => {
    throw unwritable(file, error);
  });
  await replaceFile(file, `${[...kept, ...lines].join('\n')}\n`, { mode: 0o644 }).catch((error: unknown) => {
    throw unwritable(file, error);
  });
  await syncFolder({ open }, folder).catch((error: unknown) => {
    throw unwritable(file, error);
  });
}
