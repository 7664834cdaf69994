import { type Fields, isMap } from '../../model/fields.ts';
import { type PatchFile, parsePatchName } from '../fields/kubeadm-patches.ts';
import { type GoDocument, readGoYaml } from '../yaml/go-yaml.ts';
import type { Path } from '../yaml/path.ts';

/** The fields that one document or one operation of a kubelet patch sets, as a JSON merge patch (RFC 7386): null removes a field. */
export interface KubeletEdit {
  file: string;
  fields: Fields;
  lineOf: (path: Path) => number;
  /** Top-level fields whose patched value keelson cannot work out, for example because the patch changes a single list item. `*` means all fields. */
  unfollowed: readonly string[];
}

/** The fields of KubeletConfiguration that spec.kubelet and the patches set for one machine. */
export interface KubeletSettings {
  fields: Fields;
  /** Whether `fields` is reliable for this top-level field. False if a patch changes the field in a way that keelson cannot track. */
  isKnown: (name: string) => boolean;
  edits: readonly KubeletEdit[];
}

/** Applies a machine's patches, which must be sorted by name, to spec.kubelet. */
export function kubeletSettings(common: Fields, patches: readonly PatchFile[]): KubeletSettings {
  const edits = patches.flatMap(kubeletEdits);
  const unfollowed = new Set(edits.flatMap((edit) => edit.unfollowed));
  return {
    fields: edits.reduce((fields, edit) => patched(fields, edit.fields), common),
    isKnown: (name) => !unfollowed.has(name) && !unfollowed.has('*'),
    edits,
  };
}

/** Returns the edits that a kubeadm patch file makes to the KubeletConfiguration, in order. Returns none if the file patches something else. */
export function kubeletEdits({ name: file, content }: PatchFile): KubeletEdit[] {
  if (parsePatchName(file)?.target !== 'kubeletconfiguration') return [];
  return readGoYaml(content)
    .flatMap((document) => (Array.isArray(document.value) ? ofOperations(document.value, document) : ofMerge(document)))
    .map((edit) => ({ ...edit, file }));
}

type Edit = Omit<KubeletEdit, 'file'>;

function ofMerge({ value, lineOf }: GoDocument): Edit[] {
  if (!isMap(value)) return [];
  // The directives of a strategic merge patch, such as `$patch`, begin with a dollar sign.
  const directed = Object.keys(value).filter((name) => JSON.stringify([name, value[name]]).includes('"$'));
  const fields = Object.fromEntries(Object.entries(value).filter(([name]) => !directed.includes(name)));
  return [{ fields, lineOf, unfollowed: directed.map((name) => (name.startsWith('$') ? '*' : name)) }];
}

function ofOperations(operations: readonly unknown[], document: GoDocument): Edit[] {
  return operations.filter(isMap).flatMap(({ op, path, from, value }, index): Edit[] => {
    if (op === 'test') return [];
    const keys = keysOf(path);
    const lineOf = () => document.lineOf([index]);
    if (op === 'move' || op === 'copy' || keys.some((key) => /^(?:\d+|-)$/.test(key)))
      return [{ fields: {}, lineOf, unfollowed: [keys[0] ?? '*', ...keysOf(from).slice(0, 1)] }];
    // A JSON patch operation replaces a whole map, but these edits are merged. So a first edit deletes the old value with `null`, and a second sets the new
    // one, if any.
    return [null, ...(op === 'remove' ? [] : [value])].map((leaf) => {
      const fields = keys.reduceRight<unknown>((inner, key) => ({ [key]: inner }), leaf);
      return { fields: isMap(fields) ? fields : {}, lineOf, unfollowed: [] };
    });
  });
}

function keysOf(pointer: unknown): string[] {
  const parts = typeof pointer === 'string' ? pointer.split('/').slice(1) : [];
  return parts.map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Applies a JSON merge patch. */
export function patched(base: Fields, patch: Fields): Fields {
  const fields = new Map(Object.entries(base));
  for (const [name, value] of Object.entries(patch)) {
    const old = fields.get(name);
    if (value === null) fields.delete(name);
    else fields.set(name, isMap(value) ? patched(isMap(old) ? old : {}, value) : value);
  }
  return Object.fromEntries(fields);
}

/** Returns the map's entries that have a string value. Returns an empty list if `value` is not a map. */
export function textsOf(value: unknown): [string, string][] {
  return Object.entries(isMap(value) ? value : {}).filter(
    (entry): entry is [string, string] => typeof entry[1] === 'string',
  );
}
