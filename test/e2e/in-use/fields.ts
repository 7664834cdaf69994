import { createHash } from 'node:crypto';
import { parseAllDocuments } from 'yaml';

/** The values in a file or an object, by their paths. The parts of a path are joined by ` > `. */
export type Fields = ReadonlyMap<string, string>;

type Field = readonly [path: readonly string[], value: string];

/** The only field of a value that has no parts that a person could read, such as a certificate or a binary. */
export const CONTENT = 'content';

/** Splits a value into fields, so that neither order nor formatting counts as a change. */
export function fieldsOf(value: unknown): Fields {
  return new Map(split(value, []).map(([path, text]) => [path.join(' > ') || CONTENT, text]));
}

export function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}

function split(value: unknown, path: readonly string[]): readonly Field[] {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value.flatMap((item, n) => splitItem(item, n, path));
  if (typeof value === 'object') return Object.entries(value).flatMap(([key, inner]) => split(inner, [...path, key]));
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  // Keys must not appear in the output of a test. `LS0tLS1CRUdJT` is the beginning of PEM in base64.
  if (/^(-----BEGIN |LS0tLS1CRUdJT)/.test(text)) return [[path, digest(text)]];
  return text.includes('\n') ? splitText(text, path) : [[path, text]];
}

/** Identifies an item of a list by its flag or name, so that an insertion does not change the items after it. */
function splitItem(item: unknown, index: number, path: readonly string[]): readonly Field[] {
  if (typeof item !== 'object' || item === null) {
    const [, flag, value] = /^(--[^=]+)=(.*)$/s.exec(String(item)) ?? [];
    return [[[...path, flag ?? String(item)], value ?? '']];
  }
  return split(item, [...path, 'name' in item ? String(item.name) : String(index)]);
}

/** Splits YAML and JSON into fields, kubeadm-flags.env into flags, and any other text into lines. */
function splitText(text: string, path: readonly string[]): readonly Field[] {
  const flags = /^KUBELET_KUBEADM_ARGS="(.*)"\n$/.exec(text)?.[1];
  if (flags !== undefined) return split(flags.split(' ').filter(Boolean), path);
  const documents = [...parseAllDocuments(text)];
  const values: unknown[] = documents.map((one) => (one.errors.length === 0 ? one.toJS() : null));
  if (values.length > 0 && values.every((value) => typeof value === 'object' && value !== null))
    return split(values.length === 1 ? values[0] : values, path);
  const lines = text.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '').map((line) => [[...path, line], '']);
}
