import { LineCounter, parseAllDocuments } from 'yaml';
import { KeelsonError } from '../../model/errors.ts';
import { isMap } from '../../model/fields.ts';
import { readGoYaml } from '../yaml/go-yaml.ts';
import { formatPath, type Path } from '../yaml/path.ts';
import { withLines } from '../yaml/text.ts';
import { documentProblems } from '../yaml/yaml-problems.ts';

/** A value in another tool's file. Messages show its place and its path, but not the value, which may be a secret. */
export interface Setting {
  file: string;
  line: number;
  path: Path;
  value: unknown;
  /** The fields of a mapping, or the items of a list. */
  parts: readonly Setting[];
}

export interface SourceFile {
  file: string;
  text: string;
}

export function settingOf(value: unknown, file: string, lineOf: (path: Path) => number, path: Path = []): Setting {
  const entries = Array.isArray(value) ? [...value.entries()] : isMap(value) ? Object.entries(value) : [];
  const parts = entries.map(([key, one]) => settingOf(one, file, lineOf, [...path, key]));
  return { file, line: lineOf(path), path, value, parts };
}

/** Returns the documents of a YAML file, read as Ansible and Go programs read them. Throws if the file is not valid YAML. */
export function readSettings({ file, text: given }: SourceFile): Setting[] {
  const [text, lineCounter] = [withLines(given), new LineCounter()];
  // Ansible accepts a key twice, and uses the last one.
  const options = { version: '1.1', uniqueKeys: false, logLevel: 'silent', lineCounter } as const;
  const [problem] = parseAllDocuments(text, options).flatMap(documentProblems);
  // The parser's own message is left out, because it may quote a secret.
  if (problem !== undefined) throw unreadable(file, lineCounter.linePos(problem.offset).line || 1, 'is not valid YAML');
  return readGoYaml(text).map(({ value, lineOf }) => settingOf(value, file, lineOf));
}

export function unreadable(file: string, line: number, wrong: string): KeelsonError {
  const action = 'Correct that line. If the file is a template, give the file that is made from it.';
  return new KeelsonError('config.syntax', `${file}:${line}: ${wrong}`, { where: file, action });
}

/** Returns the setting at a path with dots, such as `ssh.address`; undefined if it is missing or has no value. */
export function at(setting: Setting | undefined, path: string): Setting | undefined {
  const found = path.split('.').reduce((one, key) => one?.parts.find((part) => keyOf(part) === key), setting);
  return found?.value === null || found?.value === '' ? undefined : found;
}

/** Returns a value as a text; `missing` if there is none. */
export function wordOf(value: unknown, missing = ''): string {
  return typeof value === 'string' ? value : value === undefined || value === null ? missing : JSON.stringify(value);
}

export function keyOf({ path }: Setting): string {
  return String(path.at(-1) ?? '');
}

export function placeOf({ file, line, path }: Setting): string {
  return `${file}:${line}: ${formatPath(path)}`;
}

/** Returns the items of a list. A string such as `a, b` is split at its commas. */
export function itemsOf(setting: Setting): readonly Setting[] {
  if (typeof setting.value !== 'string') return setting.parts;
  return setting.value
    .split(',')
    .map((word, n) => ({ ...setting, path: [...setting.path, n], value: word.trim() }))
    .filter(({ value }) => value !== '');
}

/** Whether a boolean setting is true, in any of Ansible's spellings: `true`, `yes`, `on` or `1`. */
export function isOn(setting: Setting | undefined): boolean {
  return /^(?:true|yes|on|1)$/i.test(String(setting?.value));
}

export function isEmpty({ value, parts }: Setting): boolean {
  return value === null || value === '' || (typeof value === 'object' && parts.length === 0);
}

/** Matches the name of a setting or a flag whose value may be a secret. */
export const SECRET_NAME = /passw|_pass$|secret|token|credential|(?:api|access|certificate|private)[-_]?key$|header$/i;
/** Matches values that are never secret, whatever the setting's name: a boolean, a duration, or a path in /etc, /var or /run. */
const HARMLESS = /^(?:true|false|(?:\d+[hms])+|\/(?:etc|var|run)\/[\w./-]+)$/;
const SECRET_TEXT = /PRIVATE KEY|\$ANSIBLE_VAULT|:\/\/[^/\s]*@|(?:passw(?:or)?d|secret|token)=/i;

/**
 * Whether an imported setting may hold a secret, judging by its value and its name. `names` is the value's future path in cluster.yaml; its parts are checked
 * as names too.
 */
export function isSecret({ path, value }: Setting, names: Path = []): boolean {
  const key = path.findLast((part) => typeof part === 'string') ?? '';
  // For a host in an Ansible inventory, both the key and the value are the host's name, which is no secret.
  if (typeof value === 'object' || value === key) return false;
  const isNamed = [key, ...names].some((name) => SECRET_NAME.test(String(name)));
  return SECRET_TEXT.test(wordOf(value)) || (isNamed && !HARMLESS.test(wordOf(value)));
}
