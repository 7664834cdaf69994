import { createHash, randomBytes } from 'node:crypto';
import * as z from 'zod';
import { KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { markIn, markLine, type NextVersion, proofOf, type VaultVersion } from '../ports/vault-versions.ts';
import type { AgeIdentity } from './identity.ts';
import { decode, encode } from './records.ts';
import { seal, unseal } from './seal.ts';

// The format of a version of the vault: its mark in the first line, and then an age file with the mark, the secrets and all files.

/** A version lists the secrets of this many ancestors, and of as many overruled versions. */
const MOST_LISTED = 5_000;

const schema = z.strictObject({
  mark: z.string(),
  secret: z.string(),
  origin: z.string(),
  /** The secrets of earlier versions. That of the parent comes last. */
  ancestors: z.array(z.string()),
  overruled: z.array(z.string()),
  files: z.record(z.string(), z.string()),
});
type Content = z.infer<typeof schema>;

/** The text of each file of the vault, by its name. */
export type VaultFiles = Readonly<Record<string, string>>;

/** The secrets stay here, so that no other module can print them with a version. */
const contents = new WeakMap<VaultVersion, Content>();

function contentOf(version: VaultVersion): Content {
  const content = contents.get(version);
  if (content === undefined) throw new KeelsonError('internal', 'a version of the vault was not opened here');
  return content;
}

export function filesOf(version: VaultVersion): VaultFiles {
  return contentOf(version).files;
}

/** Returns a digest of the text that only somebody who can open the version can make. */
export function digestBy(version: VaultVersion | null, text: string): string {
  return sha256(`${version === null ? '' : contentOf(version).secret} ${text}`);
}

export interface Sealing {
  next: NextVersion & { cluster: string; clusterUid: string };
  parent: VaultVersion | null;
  overruled: readonly VaultVersion[];
  files: VaultFiles;
  recipients: readonly string[];
}

export async function sealVersion({ next, parent, overruled, files, recipients }: Sealing): Promise<VaultVersion> {
  const secret = randomBytes(16).toString('base64url');
  const before = parent === null ? undefined : contentOf(parent);
  const ancestors = parent === null ? [] : lineOf(parent);
  const others = overruled.flatMap((one) => [...contentOf(one).overruled, ...lineOf(one)]);
  const lost = new Set([...(before?.overruled ?? []), ...others]).difference(new Set(ancestors));
  const origin = before?.origin ?? secret;
  const unproven = { ...next, id: idOf(secret) };
  const mark = markLine({ ...unproven, proof: proofOf(unproven, markKeyOf(origin)) });
  const content: Content = {
    mark,
    secret,
    origin,
    ancestors: ancestors.slice(-MOST_LISTED),
    overruled: [...lost].slice(-MOST_LISTED),
    files,
  };
  const sealed = await seal(new Secret(encode('version', content)), recipients);
  return versionOf(content, `${mark}\n${sealed}`) as VaultVersion;
}

function lineOf(version: VaultVersion): string[] {
  const { ancestors, secret } = contentOf(version);
  return [...ancestors, secret];
}

export async function openVersion(text: string, age: AgeIdentity): Promise<VaultVersion | 'not-for-us' | 'damaged'> {
  const opened = await unseal(text.slice(text.indexOf('\n') + 1), age);
  if (opened.is !== 'opened') return opened.is;
  try {
    const content = decode('version', schema, reveal(opened.plaintext), 'the machines’ copy of the vault');
    return (text.startsWith(`${content.mark}\n`) ? versionOf(content, text) : null) ?? 'damaged';
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'vault.unreadable') return 'damaged';
    throw error;
  }
}

function versionOf(content: Content, text: string): VaultVersion | null {
  const mark = markIn(content.mark);
  // Anybody can seal a file for the recipients, and copy an id from a machine. Only the secret shows that the id is the version's own.
  if (mark?.id !== idOf(content.secret)) return null;
  const version: VaultVersion = {
    mark,
    origin: idOf(content.origin),
    ancestors: new Set(content.ancestors.map(idOf)),
    overruled: new Set(content.overruled.map(idOf)),
    markKey: markKeyOf(content.origin),
    text,
  };
  contents.set(version, content);
  return version;
}

function idOf(secret: string): string {
  return sha256(`id ${secret}`).slice(0, 16);
}

function markKeyOf(origin: string): string {
  return sha256(`mark ${origin}`);
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
