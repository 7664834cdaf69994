import { normalize, resolve } from 'node:path';
import type { NamedFiles } from '../../desired/operator-files.ts';
import type { Located } from '../open/context.ts';
import type { NamedBytes } from '../open/named-files.ts';

/** The keys of cluster.yaml and of the hosts file among the sources. Every other key is a path in cluster.yaml. */
export const CLUSTER_FILE = '<cluster>';
export const HOSTS_FILE = '<hosts>';

/** The files from which a configuration was read, with the content that they had then. */
export interface Checkout {
  /** The directory to which paths in cluster.yaml are relative. */
  folder: string;
  /** It lacks cluster.yaml if that came from standard input. */
  sources: ReadonlyMap<string, { path: string; bytes: Uint8Array }>;
  unread: NamedFiles['unread'];
}

/** The rollbacks that the user has confirmed. */
export interface Meant {
  /** The number of the newest logged change that cluster.yaml may undo, as the refusal `safety.file-old` names it. */
  revert?: number;
  /** The machines that may leave, whoever has added them. */
  remove?: readonly string[];
  /** The arguments of the running command. The advice of a refusal repeats them with `--revert`. */
  invocation?: readonly string[];
}

export function meantIn({ revert, invocation }: Meant): Meant {
  return { ...(revert !== undefined && { revert }), ...(invocation && { invocation }) };
}

export function checkoutOf(
  { folder, text, original }: Pick<Located, 'folder' | 'text' | 'original'>,
  file: string,
  { plain, secret, unread }: NamedBytes,
): Checkout {
  const sources = new Map([...plain, ...secret].map(([name, source]) => [normalize(name), source]));
  const add = (key: string, path: string, content: string) =>
    sources.set(key, { path: resolve(path), bytes: Buffer.from(content) });
  if (file !== '-') add(CLUSTER_FILE, file, original?.text ?? text);
  if (original !== undefined) add(HOSTS_FILE, original.hosts.file, original.hosts.text);
  return { folder, sources, unread: unread.map(normalize) };
}
