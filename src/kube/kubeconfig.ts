import { Buffer } from 'node:buffer';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { keepOutOfGit } from '../files/git-ignore.ts';
import { reveal } from '../model/reveal.ts';
import type { Secret } from '../model/secret.ts';
import { yaml11 } from '../model/yaml-words.ts';
import {
  checkEntries,
  holderOf,
  type Kubeconfig,
  namesIn,
  parseKubeconfig,
  put,
  repairNames,
  taken,
  textIn,
} from './kubeconfig-document.ts';
import { makeFolderOf, readIfThere, withLockFiles, writeKubeconfigFile } from './kubeconfig-file.ts';

/** One user of one cluster. `cluster` and `context` are the names of the kubeconfig's entries. */
export interface KubeconfigEntry {
  cluster: string;
  /** The name of the context and of the user's entry. */
  context: string;
  /** The context's namespace. A merge keeps the namespace that the context already has. */
  namespace?: string;
  /** The API server's URL: `https://HOST:PORT`. */
  server: string;
  /** PEM. */
  ca: string;
  /** The SHA-256 of the public keys of the cluster's other CAs, past and present. An entry with one of them is the cluster's own. */
  otherCaKeys?: readonly string[];
  /** How the user authenticates: with a client certificate, or with a token that kubectl gets from an OpenID Connect provider. */
  user: { is: 'certificate'; certificate: string; key: Secret } | { is: 'login'; login: KubectlLogin };
}

/** The settings for kubectl's OpenID Connect plug-in. */
export interface KubectlLogin {
  issuer: string;
  client: string;
  scopes: readonly string[];
}

export interface KubeconfigFile {
  /** The path that the user has given. kubectl's lock file is beside this path. */
  path: string;
  /** The file that is replaced. It differs from `path` if `path` is a symbolic link. */
  target: string;
}

/** Passes a kubeconfig with only this entry to `write`. */
export function printKubeconfig(entry: KubeconfigEntry, write: (text: string) => void): void {
  write(textOf(entry));
}

/**
 * Writes a kubeconfig with only this entry to a file that only this user can read. Rejects with `kubeconfig.taken` when the existing file contains entries of
 * another cluster. With `keepsOthers`, a file of another user of this cluster is set aside as `USER@CLUSTER.kubeconfig`, and that path is returned.
 */
export function writeKubeconfig(
  { path, target }: KubeconfigFile,
  entry: KubeconfigEntry,
  { keepsOthers = false } = {},
): Promise<string | null> {
  return withLockFiles([path], async () => {
    const old = await readIfThere(path);
    let aside: string | null = null;
    if (old !== null && old.trim() !== '') {
      const document = parseKubeconfig(old, path);
      // Many files are YAML maps, but only a file with this kind is a kubeconfig.
      if (textIn(document, 'kind') !== 'Config')
        throw taken(path, 'it is not of kind Config', 'Choose another file, or use --merge.');
      const others = (['clusters', 'users', 'contexts'] as const).flatMap((list) => namesIn(document, list));
      const foreign = others.find((name) => name !== entry.cluster && !name.endsWith(`@${entry.cluster}`));
      if (foreign !== undefined) throw taken(path, `it also holds ${foreign}`, 'Choose another file, or use --merge.');
      checkEntries([{ path, document }], entry);
      const other = namesIn(document, 'users').find((name) => name !== entry.context && name !== entry.cluster);
      if (keepsOthers && other !== undefined) {
        aside = join(dirname(path), `${other.replaceAll(/[/\\]/g, '_')}.kubeconfig`);
        await keepOutOfGit(aside);
        await writeKubeconfigFile(aside, old, { forced: true });
      }
    }
    if (entry.user.is === 'certificate') await keepOutOfGit(target);
    await writeKubeconfigFile(target, textOf(entry), { forced: true });
    return aside;
  });
}

/**
 * Merges the entry into the kubeconfig files that kubectl reads. The first file has precedence. All other text in the files is kept as far as YAML allows.
 *
 * - An existing entry with the same name is replaced if it belongs to the same cluster (one of its present or earlier CAs). Otherwise nothing is written, and the call rejects with
 *   `kubeconfig.taken`.
 * - A new entry goes into the file that already has an entry of the cluster, or else into the file that kubectl would write to.
 * - The context becomes the current one when `use` is true, or when no file has a current context.
 *
 * Returns the file with the cluster's entry, and whether the context is now the current one.
 */
export async function mergeKubeconfig(
  files: readonly KubeconfigFile[],
  entry: KubeconfigEntry,
  use: boolean,
): Promise<{ file: string; isCurrent: boolean }> {
  for (;;) {
    const read = await Promise.all(files.map(readKubeconfig));
    checkEntries(read, entry);
    const merged = merge(read, entry, use);
    for (const { path } of merged.changed) await makeFolderOf(path);
    if (entry.user.is === 'certificate') await keepOutOfGit(merged.keyFile);
    // keelson locks the files in the same order as kubectl, so that the two programs cannot deadlock.
    const paths = merged.changed.map(({ path }) => path).sort();
    if (await withLockFiles(paths, () => replaceAll(merged.changed))) return merged;
  }
}

interface ReadKubeconfig extends KubeconfigFile, Kubeconfig {
  /** The text of the file when it was read; null when the file does not exist. */
  old: string | null;
}

const EMPTY = 'apiVersion: v1\nkind: Config\nclusters: []\ncontexts: []\ncurrent-context:\nusers: []\n';

async function readKubeconfig(file: KubeconfigFile): Promise<ReadKubeconfig> {
  const old = await readIfThere(file.path);
  return { ...file, old, document: parseKubeconfig(old === null || old.trim() === '' ? EMPTY : old, file.path) };
}

function merge(
  files: readonly ReadKubeconfig[],
  entry: KubeconfigEntry,
  use: boolean,
): { file: string; keyFile: string; isCurrent: boolean; changed: readonly ReadKubeconfig[] } {
  const { cluster, context } = entry;
  // Chooses the same file as client-go's GetDefaultFilename (k8s.io/client-go/tools/clientcmd/config.go).
  const usual = files.find(({ old }) => old !== null) ?? files.at(-1);
  if (usual === undefined) throw new Error('there is no kubeconfig to write to');
  const ofCluster = holderOf(files, 'clusters', cluster)?.file;
  const ofUser = holderOf(files, 'users', context)?.file;
  const { file: ofContext, item: oldContext } = holderOf(files, 'contexts', context) ?? {};
  const home = ofCluster ?? ofUser ?? ofContext ?? usual;
  const chosen = oldContext === undefined ? null : textIn(oldContext, 'context', 'namespace');
  const wanted = entriesOf(chosen === null ? entry : { ...entry, namespace: chosen });
  put((ofCluster ?? home).document, 'clusters', cluster, 'cluster', wanted.cluster);
  put((ofUser ?? home).document, 'users', context, 'user', wanted.user);
  put((ofContext ?? home).document, 'contexts', context, 'context', wanted.context);
  const changed = new Set([home, ofUser ?? home, ofContext ?? home]);
  const current = files.map(({ document }) => textIn(document, 'current-context')).find((name) => name !== null);
  if (current === undefined || (use && current !== context)) {
    const chooser = current === undefined ? home : usual;
    chooser.document.set('current-context', context);
    changed.add(chooser);
  }
  return {
    file: home.path,
    isCurrent: use || (current ?? context) === context,
    keyFile: (ofUser ?? home).target,
    changed: [...changed],
  };
}

/** Writes the files. Returns false, and writes nothing, when any file has changed since it was read. */
async function replaceAll(files: readonly ReadKubeconfig[]): Promise<boolean> {
  for (const { path, old } of files) if ((await readIfThere(path)) !== old) return false;
  for (const { target, document, old } of files) {
    repairNames(document);
    // An unset `current-context` is written as an empty string and not as null, because kubectl does the same.
    if (document.has('current-context') && textIn(document, 'current-context') === null)
      document.set('current-context', '');
    const indentSeq = /^[a-z]+:[ \t]*\n[ \t]+- /m.test(old ?? '');
    await writeKubeconfigFile(target, document.toString({ lineWidth: 0, indentSeq }));
  }
  return true;
}

function entriesOf({ cluster, context, namespace, server, ca, user }: KubeconfigEntry) {
  return {
    cluster: { 'certificate-authority-data': base64(ca), server },
    user:
      user.is === 'login'
        ? { exec: askingFor(user.login) }
        : { 'client-certificate-data': base64(user.certificate), 'client-key-data': base64(reveal(user.key)) },
    context: { cluster, ...(namespace !== undefined && { namespace }), user: context },
  };
}

function askingFor({ issuer, client, scopes }: KubectlLogin) {
  return {
    apiVersion: 'client.authentication.k8s.io/v1',
    command: 'kubectl',
    args: [
      'oidc-login',
      'get-token',
      `--oidc-issuer-url=${issuer}`,
      `--oidc-client-id=${client}`,
      ...scopes.map((scope) => `--oidc-extra-scope=${scope}`),
    ],
    installHint: 'kubectl needs its plug-in oidc-login for this cluster: https://github.com/int128/kubelogin',
    interactiveMode: 'IfAvailable',
  };
}

function textOf(entry: KubeconfigEntry): string {
  const { cluster, user, context } = entriesOf(entry);
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: entry.cluster, cluster }],
    contexts: [{ name: entry.context, context }],
    'current-context': entry.context,
    users: [{ name: entry.context, user }],
  };
  return stringify(config, { ...yaml11.write, indentSeq: false });
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
