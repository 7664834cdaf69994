import { LineCounter, parseAllDocuments } from 'yaml';
import { type Fields, isMap } from '../../model/fields.ts';
import { documentProblems } from '../yaml/yaml-problems.ts';
import { reservedKubeletFields } from './reserved-fields.ts';

/** A file in the directory that kubeadm gets as `patches.directory`. */
export interface PatchFile {
  /** The name of the file: `kube-apiserver0+merge.yaml`. */
  name: string;
  content: string;
}

export const patchTargets = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubeletconfiguration',
  'corednsdeployment',
  'kubeproxydaemonset',
] as const;
export type PatchTarget = (typeof patchTargets)[number];
type PatchType = 'strategic' | 'merge' | 'json';

interface PatchName {
  target: PatchTarget;
  type: PatchType;
}

/** `target[suffix][+patchtype].extension`. Source: parseFilename in cmd/kubeadm/app/util/patches/patches.go of Kubernetes. */
const NAME = new RegExp(`^(${patchTargets.join('|')})([A-Za-z0-9_-]*)(?:\\+(strategic|merge|json))?\\.(?:yaml|json)$`);

/** Parses the file name of a patch; null when kubeadm would ignore or refuse the file. */
export function parsePatchName(name: string): PatchName | null {
  const [, target, , type = 'strategic'] = NAME.exec(name) ?? [];
  return target === undefined ? null : { target: target as PatchTarget, type: type as PatchType };
}

/** Returns the YAML or JSON problems of a patch, each with its line. */
export function syntaxProblems({ content }: PatchFile): { line: number; text: string }[] {
  const lines = new LineCounter();
  // The parser may report a problem at the end of the text. It is then shown at the last line that is not empty.
  const end = content.trimEnd().length;
  const documents = parseAllDocuments(content, { logLevel: 'silent', prettyErrors: false, lineCounter: lines });
  const found = documents.flatMap((document) => documentProblems(document));
  return found.map(({ offset, text }) => ({ line: lines.linePos(Math.min(offset, end)).line || 1, text }));
}

/** Returns the problems of a patch, one line for each. kubeadm itself would find them only after it has partly set up the machine. */
export function patchProblems({ name, content }: PatchFile): string[] {
  const parsed = parsePatchName(name);
  if (parsed === null)
    return [
      `is not a valid name for a patch: target[suffix][+patchtype].yaml or .json, with a target of ${patchTargets.join(', ')} and a type of strategic, merge, json`,
    ];
  const broken = syntaxProblems({ name, content });
  if (broken.length > 0) return broken.map(({ text }) => text);
  const patches = parseAllDocuments(content, { logLevel: 'silent' })
    .map((document) => document.toJS() as unknown)
    .filter((patch) => patch !== null);
  if (patches.length === 0) return ['holds no patch'];
  return patches.flatMap((patch) =>
    parsed.type === 'json' ? jsonProblems(parsed, patch) : mergeProblems(parsed, patch),
  );
}

/** Returns the top-level fields of KubeletConfiguration that the patches set. A machine's patches override all other settings for that machine. */
export function patchedKubeletFields(patches: readonly PatchFile[]): ReadonlySet<string> {
  const own = patches.filter(({ name }) => parsePatchName(name)?.target === 'kubeletconfiguration');
  const documents = own.flatMap(({ content }) => parseAllDocuments(content, { logLevel: 'silent' }));
  return new Set(
    documents
      .map((document) => document.toJS() as unknown)
      .flatMap((patch): string[] => {
        if (isMap(patch)) return Object.keys(patch);
        if (!Array.isArray(patch)) return [];
        return patch.flatMap((operation: unknown) => {
          const { path } = isMap(operation) ? operation : {};
          return typeof path === 'string' ? (pointed(path)[0] ?? []) : [];
        });
      }),
  );
}

/** Returns the documents of a machine's kubelet patches, in kubeadm's order. Empty if any of them is a JSON patch, which may undo the others. */
export function mergedKubeletPatches(patches: readonly PatchFile[]): readonly Fields[] {
  const own = patches.filter(({ name }) => parsePatchName(name)?.target === 'kubeletconfiguration');
  const documents = own
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ content }) => parseAllDocuments(content, { logLevel: 'silent' }))
    .map((document) => document.toJS() as unknown);
  return documents.some(Array.isArray) ? [] : documents.filter(isMap);
}

function mergeProblems({ target, type }: PatchName, patch: unknown): string[] {
  if (!isMap(patch)) return [`is not a ${type} patch: its document must be an object`];
  return fieldsOf(patch, type === 'strategic')
    .map((path) => reserved(target, path))
    .filter((problem) => problem !== null);
}

const OPERATIONS = new Set(['add', 'remove', 'replace', 'move', 'copy', 'test']);

function jsonProblems({ target }: PatchName, patch: unknown): string[] {
  if (!Array.isArray(patch)) return ['is not a JSON patch: its document must be a list of operations'];
  return patch.flatMap((operation: unknown, n): string[] => {
    const { op, path, from, ...rest } = isMap(operation) ? operation : {};
    if (typeof op !== 'string' || !OPERATIONS.has(op)) return [`[${n}].op is not one of ${[...OPERATIONS].join(', ')}`];
    if (typeof path !== 'string' || !/^(?:\/|$)/.test(path))
      return [`[${n}].path is not a path such as /metadata/labels`];
    if (['add', 'replace', 'test'].includes(op) && !('value' in rest)) return [`[${n}] has no value`];
    if (['move', 'copy'].includes(op) && typeof from !== 'string') return [`[${n}] has no from`];
    const changed = op === 'test' ? [] : [path, ...(op === 'move' && typeof from === 'string' ? [from] : [])];
    return changed
      .map((pointer) => reserved(target, pointed(pointer)))
      .filter((problem) => problem !== null)
      .map((problem) => `[${n}]: ${problem}`);
  });
}

/** Splits a JSON pointer such as `/spec/containers/0/command` into its fields. Every list index is replaced with the placeholder `ITEM`. */
function pointed(pointer: string): string[] {
  const parts = pointer.split('/').slice(1);
  return parts.map((part) => (/^(?:\d+|-)$/.test(part) ? ITEM : part.replaceAll('~1', '/').replaceAll('~0', '~')));
}

const ITEM = '[]';
/** A patch uses these fields to name its target: etcd's pod, or the container in it. A field with the value given here does not count as a change. */
const NAMES: ReadonlyMap<string, unknown> = new Map([
  ['apiVersion', 'v1'],
  ['kind', 'Pod'],
  ['metadata.name', 'etcd'],
  ['metadata.namespace', 'kube-system'],
  [`spec.containers.${ITEM}.name`, 'etcd'],
]);

/**
 * Returns every field that a patch sets, each with its full path. A strategic patch merges containers by their names, and replaces all other lists completely.
 */
function fieldsOf(patch: Fields, strategic: boolean, above: readonly string[] = []): string[][] {
  return Object.entries(patch).flatMap(([key, value]): string[][] => {
    const path = [...above, key];
    if (NAMES.get(path.join('.')) === value) return [];
    if (strategic && addsSystemFiles(path.join('.'), value)) return [];
    if (isMap(value) && Object.keys(value).length > 0) return fieldsOf(value, strategic, path);
    if (!strategic || key !== 'containers' || !Array.isArray(value)) return [path];
    return value.flatMap((item) => (isMap(item) ? fieldsOf(item, strategic, [...path, ITEM]) : [path]));
  });
}

/** Matches paths that can hide neither etcd's data nor its certificates, such as /etc/localtime. */
const SYSTEM_FILE = /^\/(?:etc|usr\/share)\/(?!kubernetes)[\w-][\w.-]*(?:\/[\w-][\w.-]*)*\/?$/;

/** Whether a list of a strategic patch only adds volumes, or mounts them at the system's paths. kubeadm's own two volumes of etcd stay as they are. */
function addsSystemFiles(field: string, list: unknown): boolean {
  const isMount = field === `spec.containers.${ITEM}.volumeMounts`;
  if ((!isMount && field !== 'spec.volumes') || !Array.isArray(list) || list.length === 0) return false;
  return list.every(
    (item: unknown) =>
      isMap(item) &&
      typeof item.name === 'string' &&
      !/^etcd-(?:data|certs)$/.test(item.name) &&
      !Object.keys(item).some((key) => key.startsWith('$')) &&
      (!isMount || SYSTEM_FILE.test(String(item.mountPath))),
  );
}

/** Returns why a field may not be patched; null when it may. */
function reserved(target: PatchTarget, path: readonly string[]): string | null {
  const [first = '', second = ''] = path;
  const field = path.join('.').replaceAll(`.${ITEM}`, ITEM);
  if (target === 'kubeletconfiguration') {
    const action = path.length === 0 ? 'name the fields' : reservedKubeletFields.get(first);
    return action === undefined || KUBELET_HEAD.has(field) ? null : `${field} cannot be patched: ${action}`;
  }
  if (target !== 'etcd' || ofEtcdFree(path)) return null;
  const flags = path[3] === 'command' || path[3] === 'args';
  const action = flags
    ? 'etcd’s flags are in spec.etcd, and its extraArgs'
    : 'keelson needs this value to create and check etcd';
  return `${field === '' ? 'the manifest' : field} cannot be patched${second === '' ? ' as a whole' : ''}: ${action}`;
}

const KUBELET_HEAD = new Set(['apiVersion', 'kind']);
const KEPT_OF_POD = new Set(['containers', 'volumes', 'hostNetwork']);
const KEPT_OF_CONTAINER = new Set(['command', 'args', 'volumeMounts', 'name']);

/**
 * Whether a patch may set this field of etcd's pod. A patch may set labels, annotations, and any field that affects neither the member's identity nor its data.
 */
function ofEtcdFree([first, second, third, fourth, ...rest]: readonly string[]): boolean {
  // Directives such as `$patch` are refused, because they can delete or replace fields that the patch does not name.
  if ([first, second, third, fourth, ...rest].some((part) => part?.startsWith('$'))) return false;
  if (first === 'metadata') return second === 'labels' || second === 'annotations';
  if (first !== 'spec' || second === undefined) return false;
  if (second !== 'containers') return !KEPT_OF_POD.has(second);
  return third === ITEM && fourth !== undefined && !KEPT_OF_CONTAINER.has(fourth);
}

/** Whether a patch is for an object of the cluster, and not for a file of a machine. */
export function isOfCluster(file: Pick<PatchFile, 'name'>): boolean {
  const target = parsePatchName(file.name)?.target;
  return target === 'corednsdeployment' || target === 'kubeproxydaemonset';
}
