import type * as z from 'zod';
import { nearest } from '../../model/nearest.ts';
import { type JsonSchema, parentsOf, schemaAt } from '../json-schema.ts';
import { flow } from './flow.ts';
import { type Path, quote } from './path.ts';
import type { ConfigCode } from './problem.ts';
import { unsay } from './problem-text.ts';

export interface FieldProblem {
  code: ConfigCode;
  path: Path;
  message: string;
  action: string;
  /** For an unknown key, the path of the field that the user probably meant; absent when the file also contains that field. */
  meant?: Path;
}

// The maximum number of unknown keys that are reported. A file with more of them is probably not a cluster.yaml at all.
const MAX_UNKNOWN_KEYS = 50;

/**
 * Converts an error of the schema into problems with a text that the user understands. `value` is the content of the file, and `schema` the JSON Schema for its
 * kind.
 */
export function fieldProblems(issue: z.core.$ZodIssue, value: unknown, schema: JsonSchema): FieldProblem[] {
  const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.slice(0, MAX_UNKNOWN_KEYS).map((key) => unknownKey([...path, key], value, schema));
  }
  if (issue.code === 'invalid_key') return [wrongKey(path, issue.issues[0]?.message ?? '')];
  const given = valueAt(value, path);
  if (given === undefined) return [missing(path, schema)];
  const own = unsay(issue.message);
  const code = customCode(issue);
  const shown = isScalar(given) && !aboutKeys.has(code) ? `${quote(given)} ` : '';
  if (own !== null) return [{ code, path, message: `${shown}${own.message}`, action: own.action }];
  if (issue.code === 'invalid_value') return [notOneOf(path, given, issue.values)];
  if (Array.isArray(given) && (issue.code === 'too_small' || issue.code === 'too_big'))
    return [wrongCount(path, given, issue, schemaAt(schema, path))];
  return [wrongType(path, given, issue, schemaAt(schema, path))];
}

/** The codes of problems that concern a field's name, not its value. They are reported at the position of the name. */
export const aboutKeys: ReadonlySet<ConfigCode> = new Set(['config.unknown-key', 'config.reserved-field']);

function customCode(issue: z.core.$ZodIssue): ConfigCode {
  const code = issue.code === 'custom' ? issue.params?.code : undefined;
  return typeof code === 'string' ? (code as ConfigCode) : 'config.invalid-value';
}

function unknownKey(path: Path, file: unknown, schema: JsonSchema): FieldProblem {
  const [parent, key] = [path.slice(0, -1), String(path.at(-1))];
  const known = Object.keys(schemaAt(schema, parent)?.properties ?? {});
  const near = nearest(key, known);
  const problem = { code: 'config.unknown-key', path, message: 'is not a field' } as const;
  if (near === undefined) return { ...problem, action: knownInstead(key, known, schema) };
  const meant = [...parent, near];
  const action = `did you mean ${near}?`;
  return { ...problem, action, ...(valueAt(file, meant) === undefined ? { meant } : {}) };
}

function wrongKey(path: Path, said: string): FieldProblem {
  const { message, action } = unsay(said) ?? { message: 'is not possible here', action: 'correct it' };
  return { code: 'config.invalid-value', path, message: `has a name that ${message}`, action };
}

function knownInstead(key: string, known: readonly string[], schema: JsonSchema): string {
  if (key === '<<') return 'write the fields out; merge keys are not supported';
  const elsewhere = commonWords.has(key) ? [] : parentsOf(schema, key);
  if (elsewhere.length > 0) return `it belongs to ${elsewhere.join(' or ')}`;
  return `the fields here are ${known.join(', ')}`;
}

// For a field in the wrong section, the error message normally lists the sections that have such a field. These names are exceptions, because they occur in too
// many sections for a list to help.
const commonWords = new Set(['key', 'name', 'value', 'url', 'certificate', 'hosts']);

function missing(path: Path, root: JsonSchema): FieldProblem {
  const schema = schemaAt(root, path);
  const example = schema?.const ?? schema?.examples?.[0];
  const key = String(path.at(-1) ?? '');
  const action = example === undefined ? `add ${key}` : `add it, for example ${key}: ${flow(example)}`;
  return { code: 'config.missing-field', path, message: 'is missing', action };
}

function notOneOf(path: Path, given: unknown, values: readonly unknown[]): FieldProblem {
  const known = values.map(String);
  const near = typeof given === 'string' ? nearest(given, known) : undefined;
  const among = known.length === 1 ? `use ${known[0]}` : `use one of ${known.join(', ')}`;
  const action = near === undefined || known.length === 1 ? among : `did you mean ${near}?`;
  const message = isScalar(given) ? `${quote(given)} is not possible here` : `is ${typeName(given)}`;
  return { code: 'config.invalid-value', path, message, action };
}

function wrongCount(
  path: Path,
  given: readonly unknown[],
  issue: z.core.$ZodIssueTooSmall | z.core.$ZodIssueTooBig,
  schema: JsonSchema | undefined,
): FieldProblem {
  const code = 'config.invalid-value';
  if (issue.code === 'too_big')
    return { code, path, message: `has ${given.length} entries`, action: `write ${issue.maximum} at most` };
  const [example] = schema?.examples ?? [];
  const shown = example === undefined ? '' : `, for example ${String(path.at(-1))}: ${flow(example)}`;
  return { code, path, message: 'is an empty list', action: `write at least one entry${shown}` };
}

function wrongType(path: Path, given: unknown, issue: z.core.$ZodIssue, schema: JsonSchema | undefined): FieldProblem {
  const expected = 'expected' in issue ? String(issue.expected) : 'string';
  const joined = expected === 'object' && typeof given === 'string' ? /^(\w+):(\S+)(?: \w+:\S+)*$/.exec(given) : null;
  if (joined !== null)
    return {
      code: 'config.wrong-type',
      path,
      message: `${quote(`${joined[1]}:${joined[2]}`)} has no space after the colon`,
      action: `write ${joined[1]}: ${joined[2]}`,
    };
  const wanted = expectedNames[expected] ?? 'another type';
  const shown = isScalar(given) ? `${quote(given)} is ${typeName(given)}` : `is ${typeName(given)}`;
  const [typical] = schema?.examples ?? [];
  // If a list is expected and the file has a single value, the value is probably correct, and only the brackets are missing.
  const example = Array.isArray(typical) && isScalar(typical[0]) && isScalar(given) ? [given] : typical;
  // A field takes free text, such as a reason, if its example has more than three words. A user who writes `true` or `false` there has mistaken it for a
  // boolean field. Quotes would not fix that, so the advice does not suggest them.
  const isSwitch = typeof given === 'boolean' && typeof typical === 'string' && typical.split(' ').length > 3;
  const needsQuotes = expected === 'string' && isScalar(given) && !isSwitch && fits(String(given), schema);
  const key = path.at(-1);
  const shownExample = example === undefined || typeof key !== 'string' ? '' : `, for example ${key}: ${flow(example)}`;
  const action = needsQuotes ? 'put it in quotes' : `write ${wanted}${shownExample}`;
  return { code: 'config.wrong-type', path, message: `${shown}, not ${wanted}`, action };
}

function fits(text: string, schema: JsonSchema | undefined): boolean {
  return schema?.pattern === undefined || new RegExp(schema.pattern, 'u').test(text);
}

const expectedNames: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a whole number',
  int: 'a whole number',
  boolean: 'a boolean',
  array: 'a list',
  object: 'a mapping of fields',
  record: 'a mapping of fields',
};

function typeName(value: unknown): string {
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'number') return Number.isInteger(value) ? 'a number' : 'a fraction';
  if (typeof value === 'boolean') return 'a boolean';
  return typeof value === 'string' ? 'text' : 'a mapping of fields';
}

function isScalar(value: unknown): boolean {
  return typeof value !== 'object' || value === null;
}

function valueAt(root: unknown, path: Path): unknown {
  return path.reduce<unknown>((value, part) => {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, part)) return undefined;
    return (value as Record<string | number, unknown>)[part];
  }, root);
}
