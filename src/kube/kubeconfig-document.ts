import { Buffer } from 'node:buffer';
import {
  type ErrorCode,
  isAlias,
  isMap,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLMap,
  type Document as YamlDocument,
} from 'yaml';
import { KeelsonError } from '../model/errors.ts';
import { lastWord } from '../model/shell-word.ts';
import { certificatesIn, isTrusted } from '../model/trusted.ts';
import { publicKeySha256, tryParseCertificate } from '../model/x509.ts';
import { yaml11 } from '../model/yaml-words.ts';
import type { KubeconfigEntry } from './kubeconfig.ts';

export interface Kubeconfig {
  path: string;
  document: YamlDocument;
}

export type KubeconfigList = 'clusters' | 'users' | 'contexts';

export function parseKubeconfig(text: string, path: string): YamlDocument {
  const lines = new LineCounter();
  const document = parseDocument(text, { ...yaml11.change, prettyErrors: false, lineCounter: lines });
  const broken = faultIn(document);
  const line = broken === null ? 0 : lines.linePos(Math.min(broken.offset, text.trimEnd().length)).line || 1;
  const why =
    broken !== null
      ? `${broken.why}, in line ${line}`
      : isMap(document.contents) && (textIn(document, 'kind') ?? 'Config') === 'Config'
        ? null
        : 'it is not of kind Config';
  if (why === null) return document;
  throw new KeelsonError('kubeconfig.unreadable', `${path} is not a kubeconfig: ${why}`, {
    where: line === 0 ? path : `${path}:${line}`,
  });
}

/** keelson's own texts for the YAML parser's errors. The parser's messages and alias names are not shown, because they may contain a private key. */
const FAULTS: Partial<Record<ErrorCode, string>> = {
  DUPLICATE_KEY: 'it gives a field twice',
  MULTIPLE_DOCS: 'it holds a second document',
  TAB_AS_INDENT: 'it has a tab where only spaces are allowed',
};

function faultIn(document: YamlDocument.Parsed): { why: string; offset: number } | null {
  const [error] = document.errors;
  if (error !== undefined) return { why: FAULTS[error.code] ?? 'it is not YAML', offset: error.pos[0] };
  const anchors = new Set<string>();
  let offset: number | undefined;
  visit(document, {
    Node: (_key, node) => {
      if (!isAlias(node) && node.anchor !== undefined) anchors.add(node.anchor);
      if (!isAlias(node) || anchors.has(node.source)) return undefined;
      offset = node.range?.[0] ?? 0;
      return visit.BREAK;
    },
  });
  return offset === undefined ? null : { why: 'it refers to an anchor that is not defined above', offset };
}

/** Throws when a kubeconfig already uses one of the names of `entry` for another cluster, or for a cluster that cannot be identified. */
export function checkEntries(files: readonly Kubeconfig[], entry: KubeconfigEntry): void {
  const remove = (what: string, name: string): string =>
    `Remove this entry if nobody needs it (kubectl config delete-${what} ${lastWord(name)}), or write to a separate file with --out FILE.`;
  const cluster = holderOf(files, 'clusters', entry.cluster);
  if (cluster !== undefined && !isOwnCa(decoded(cluster.item, 'cluster', 'certificate-authority-data'), entry))
    throw taken(
      cluster.file.path,
      `it already has a different cluster with the name ${entry.cluster}`,
      remove('cluster', entry.cluster),
    );
  const user = holderOf(files, 'users', entry.context);
  const certificate = user === undefined ? null : decoded(user.item, 'user', 'client-certificate-data');
  const context = holderOf(files, 'contexts', entry.context);
  // No certificate of a dropped CA is kept. So after a rotation, a user is the cluster's own if its context joins it to the cluster's entry.
  const isJoined =
    cluster !== undefined && context !== undefined && textIn(context.item, 'context', 'user') === entry.context;
  const wasRotated = (entry.otherCaKeys ?? []).length > 0;
  const isOurs = certificate !== null && (isTrusted(certificate, entry.ca) || (wasRotated && isJoined));
  const asks = JSON.stringify(user?.item.getIn(['user', 'exec', 'args']) ?? []);
  const same = isOurs || (entry.user.is === 'login' && asks.includes(`--oidc-issuer-url=${entry.user.login.issuer}"`));
  if (user !== undefined && !same)
    throw taken(user.file.path, `its user ${entry.context} belongs to another cluster`, remove('user', entry.context));
  if (context !== undefined && textIn(context.item, 'context', 'cluster') !== entry.cluster)
    throw taken(
      context.file.path,
      `its context ${entry.context} belongs to another cluster`,
      remove('context', entry.context),
    );
}

/** Finds the cluster, user or context that kubectl uses: the one in the first kubeconfig file that has an item with this name. */
export function holderOf<File extends Kubeconfig>(
  files: readonly File[],
  list: KubeconfigList,
  name: string,
): { file: File; item: YAMLMap } | undefined {
  for (const file of files) {
    const item = find(file.document, list, name);
    if (item !== null) return { file, item };
  }
  return undefined;
}

/** Compares keys, because a renewed CA has another certificate. */
function isOwnCa(pem: string | null, { ca, otherCaKeys = [] }: KubeconfigEntry): boolean {
  const key = tryParseCertificate(pem ?? '')?.publicKeySpkiSha256;
  return key !== undefined && [...certificatesIn(ca).map(publicKeySha256), ...otherCaKeys].includes(key);
}

function decoded(item: YAMLMap, key: string, field: string): string | null {
  const value = item.getIn([key, field]);
  return typeof value === 'string' ? Buffer.from(value, 'base64').toString('utf8') : null;
}

function listIn(document: YamlDocument, list: string): unknown {
  const found = document.get(list);
  return isAlias(found) ? found.resolve(document) : found;
}

function itemsOf(document: YamlDocument, list: string): YAMLMap[] {
  const found = listIn(document, list);
  return isSeq(found) ? found.items.filter((item) => isMap(item)) : [];
}

/** Returns a field as a string, even if YAML 1.1 reads it as another type, such as an unquoted `no`. Returns null when the field is missing or empty. */
export function textIn(from: YamlDocument | YAMLMap, ...path: readonly string[]): string | null {
  const text = String((from.getIn(path) as string | null | undefined) ?? '');
  return /^(?:~|null)?$/i.test(text) ? null : text;
}

/** Makes all names strings. kubectl cannot read a file with the unquoted `name: no`, which older versions of keelson wrote. */
export function repairNames(document: YamlDocument): void {
  for (const item of ['clusters', 'contexts'].flatMap((list) => itemsOf(document, list))) {
    for (const path of [['name'], ['context', 'cluster']]) {
      const name = textIn(item, ...path);
      if (name !== null) item.setIn(path, name);
    }
  }
}

export function namesIn(document: YamlDocument, list: string): string[] {
  return itemsOf(document, list).map((item) => textIn(item, 'name') ?? '');
}

function find(document: YamlDocument, list: string, name: string): YAMLMap | null {
  return itemsOf(document, list).find((item) => textIn(item, 'name') === name) ?? null;
}

/** Sets the given fields of an entry, and adds the entry if it is missing. Other fields of the entry stay, such as a proxy or a namespace. */
export function put(
  document: YamlDocument,
  list: KubeconfigList,
  name: string,
  key: string,
  fields: Readonly<Record<string, unknown>>,
): void {
  const there = find(document, list, name);
  if (there !== null && isMap(there.get(key))) {
    for (const [field, value] of Object.entries(fields)) there.setIn([key, field], document.createNode(value));
    return;
  }
  if (there !== null) {
    there.set(key, document.createNode(fields));
    return;
  }
  const sequence = listIn(document, list);
  const item = document.createNode({ name, [key]: fields });
  if (!isSeq(sequence)) {
    document.set(list, document.createNode([{ name, [key]: fields }]));
    return;
  }
  // An empty list is written as `clusters: []`. A new item must be on its own lines, not between the brackets.
  if (sequence.items.length === 0) sequence.flow = false;
  sequence.add(item);
}

export function taken(path: string, why: string, action: string): KeelsonError {
  return new KeelsonError('kubeconfig.taken', `keelson does not change ${path}: ${why}`, { where: path, action });
}
