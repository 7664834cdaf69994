import { parseDocument } from 'yaml';
import * as z from 'zod';
import { type Fields, isMap, parseJson } from '../model/fields.ts';
import { yaml11 } from '../model/yaml-words.ts';
import { operatorPath } from './fields/grammar.ts';
import { type ConfigDocument, type DocumentProblem, readDocument } from './yaml/document.ts';
import { type Path, quote } from './yaml/path.ts';
import type { Place } from './yaml/place.ts';
import type { ConfigCode } from './yaml/problem.ts';
import { withAdvice } from './yaml/problem-text.ts';
import { checkText, withLines } from './yaml/text.ts';

// `spec.hosts` may name a file. The parser replaces that reference with the file's machines, so the schema, the rules and the digests see only a list.

export const HostsReference = z.strictObject({
  file: operatorPath.meta({
    description: 'YAML or JSON file with the machines, as a list or as a map by name; relative to this file.',
    examples: ['./hosts.json'],
  }),
  output: z
    .string()
    .optional()
    .meta({
      description: 'The output of Terraform, or the top-level key, that has the machines. By default `hosts`.',
      examples: ['machines'],
    }),
});

/** The content of the file that `spec.hosts` names. `file` is its name for messages. */
export interface HostsFile {
  file: string;
  text: string;
}

export const HOSTS: Path = ['spec', 'hosts'];

/** Returns `spec.hosts` if it refers to a separate hosts file (it has the key `file` or `output`); otherwise null. The fields are not validated here. */
export function referenceIn(value: unknown): Fields | null {
  const hosts = isMap(value) && isMap(value.spec) ? value.spec.hosts : undefined;
  return isMap(hosts) && ('file' in hosts || 'output' in hosts) ? hosts : null;
}

/**
 * Returns the document with `spec.hosts` replaced by the machines from the hosts file, `hostsText`. Offsets into that file are shifted by `base`, so that they
 * cannot be confused with offsets into cluster.yaml. If `hostsText` is unusable, the result's `value` is undefined.
 */
export function withHosts(document: ConfigDocument, hostsText: string, base: number): ConfigDocument {
  const hosts = readHosts(hostsText, referenceIn(document.value)?.output);
  const problems = [...document.problems, ...hosts.problems.map((one) => ({ ...one, offset: one.offset + base }))];
  if (hosts.value === undefined) return { ...document, value: undefined, problems };
  const root = document.value as { spec: Fields };
  const value = { ...root, spec: { ...root.spec, hosts: hosts.value } };
  return { value, place: grafted(document.place, HOSTS, shifted(hosts.place, base)), problems };
}

/**
 * Returns a valid cluster.yaml with the machines of the hosts file written into it. Backups contain this text, so a restore needs no second file. The hosts
 * file itself never leaves this computer: it may be Terraform's output, with secrets next to the list of machines.
 */
export function withHostsInline(text: string, hostsText: string): string {
  const { file, output } = HostsReference.parse(referenceIn(readDocument(withLines(text)).value));
  const hosts = readHosts(hostsText, output).value as readonly unknown[];
  const document = parseDocument(withLines(text), { intAsBigInt: true });
  const list = document.createNode(hosts.map((host) => document.createNode(host, { flow: true })));
  list.commentBefore = ` These machines were read from ${file}.`;
  document.setIn(HOSTS, list);
  return document.toString({ ...yaml11.write, lineWidth: 0 });
}

interface Part {
  value: unknown;
  place: Place;
  path: Path;
}

const AGAIN = 'write the file again; keelson never takes it for a cluster without machines';

function readHosts(given: string, output: unknown): ConfigDocument {
  const isJson = parseJson(given) !== null;
  // JSON may be indented with tabs, which YAML forbids.
  const text = withLines(isJson ? given.replaceAll('\t', ' ') : given);
  if (/^[\s-]*(?:null\s*)?$/.test(text.replaceAll(/#.*/g, '')))
    return refused('config.no-members', 0, 'is empty', AGAIN);
  const [unreadable] = checkText(text);
  if (unreadable !== undefined)
    return { value: undefined, place: { value: 0 }, problems: [{ ...unreadable, path: HOSTS }] };
  const { value, place, problems } = readDocument(text);
  // The parser's own message is left out, because it may quote a secret: the file may also contain other Terraform outputs.
  if (value === undefined) {
    const { code, offset } = problems[0] ?? { code: 'config.syntax', offset: 0 };
    if (code !== 'config.syntax') return { value, place, problems: problems.map((one) => ({ ...one, path: HOSTS })) };
    return refused(code, offset, 'is cut off, or is neither JSON nor one YAML document', 'write the file again');
  }
  const part = chosen({ value, place, path: [] }, output);
  if (!('path' in part)) return part;
  const keys = [...(part.place.children?.keys() ?? [])];
  if (part.place.children === undefined)
    return refused('config.wrong-type', part.place.value, 'is neither a list nor a map of machines', 'write a list');
  if (keys.length === 0) return refused('config.no-members', part.place.value, 'lists no machine', AGAIN);
  const entries = keys.map((key) => child(part, key));
  const other = entries.find((entry) => !isMap(entry.value));
  if (other !== undefined) {
    const action = 'give each machine an address and roles, or name the key of the machines in spec.hosts.output';
    return refused(
      'config.wrong-type',
      other.place.key ?? other.place.value,
      'has an entry that is no machine',
      action,
    );
  }
  const hosts = entries.map(named);
  const own = problems.flatMap((problem): DocumentProblem[] => {
    // Two kinds of problem are ignored. The first lies outside the list of machines, such as in another Terraform output. The second is a wrong type in JSON:
    // Terraform writes null for an unset optional attribute.
    if (!part.path.every((key, n) => problem.path[n] === key) && problem.path.length > 0) return [];
    if (isJson && problem.code === 'config.wrong-type') return [];
    const [key, ...inside] = problem.path.slice(part.path.length);
    return [{ ...problem, path: key === undefined ? HOSTS : [...HOSTS, keys.indexOf(key), ...inside] }];
  });
  return {
    value: hosts.map((host) => (isJson ? withoutNulls(host.value) : host.value)),
    place: { ...part.place, children: new Map(hosts.map((host, n) => [n, host.place])) },
    problems: own,
  };
}

/**
 * Returns the part of the file that lists the machines. This is the key named in `spec.hosts.output`, the key `hosts`, Terraform's only output, or the whole
 * file.
 */
function chosen(root: Part, output: unknown): Part | ConfigDocument {
  const top = isOutput(root.value) ? child(root, 'value') : root;
  const fields = isMap(top.value) ? top.value : {};
  const names = Object.keys(fields);
  const areOutputs = names.length > 0 && Object.values(fields).every(isOutput);
  // If `hosts` has a field `roles`, it is one machine named "hosts", not the list.
  const hasHosts = 'hosts' in fields && !(isMap(fields.hosts) && 'roles' in fields.hosts);
  if (output === undefined && !areOutputs && !hasHosts) return top;
  const name = typeof output === 'string' ? output : names.length === 1 ? String(names[0]) : 'hosts';
  if (names.includes(name)) return isOutput(fields[name]) ? child(child(top, name), 'value') : child(top, name);
  const action =
    names.length > 0
      ? `set spec.hosts.output to one of ${names.slice(0, 20).map(quote).join(', ')}`
      : Array.isArray(top.value)
        ? 'remove spec.hosts.output, because the file is one list'
        : AGAIN;
  return refused('config.missing-field', top.place.value, `has no output ${quote(name)}`, action);
}

function isOutput(value: unknown): boolean {
  return isMap(value) && 'value' in value && ('type' in value || 'sensitive' in value);
}

function child({ value, place, path }: Part, key: string | number): Part {
  return { value: (value as Fields)[key], place: place.children?.get(key) ?? place, path: [...path, key] };
}

/** If the machines are given as a map, uses a machine's key as its name. A machine with a `name` field keeps that name. */
function named(entry: Part): Part {
  const [name, host] = [entry.path.at(-1), entry.value as Fields];
  if (typeof name !== 'string' || (host.name ?? null) !== null) return entry;
  const { name: _unset, ...fields } = host;
  return {
    ...entry,
    value: { name, ...fields },
    place: grafted(entry.place, ['name'], { value: entry.place.key ?? 0 }),
  };
}

function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, one]) => (one === null ? [] : [[key, withoutNulls(one)]])),
  );
}

function refused(code: ConfigCode, offset: number, wrong: string, action: string): ConfigDocument {
  return {
    value: undefined,
    place: { value: 0 },
    problems: [{ code, path: HOSTS, offset, said: withAdvice(wrong, action) }],
  };
}

function grafted(place: Place, [key, ...rest]: Path, graft: Place): Place {
  if (key === undefined) return graft;
  return {
    ...place,
    children: new Map(place.children).set(key, grafted(place.children?.get(key) ?? place, rest, graft)),
  };
}

function shifted({ key, value, children }: Place, by: number): Place {
  return {
    value: value + by,
    ...(key === undefined ? {} : { key: key + by }),
    ...(children === undefined ? {} : { children: new Map([...children].map(([at, one]) => [at, shifted(one, by)])) }),
  };
}
