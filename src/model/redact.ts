import { isMap } from './fields.ts';
import { memoize } from './memoize.ts';
import { withoutPasswords, withoutPrivateKeys } from './text.ts';

// keelson's own secrets are of the type `Secret`. These functions find the secrets that users have put into a file or an argument, by their form or their
// name. Masking a text again does not change it.

export const REDACTED = '[redacted]';

/** All values in this field of the kubelet are secrets, whatever their names are. */
const HEADERS = 'staticPodURLHeader';
/** The endings of names whose values are secrets. etcd's cluster token is only an id. */
const NAME = String.raw`(?:pass(?:word|wd|phrase)|_pass|secret|(?<!initial[-_]cluster[-_])token|credentials|authorization|(?<![\w-])auth|(?:secret|access|api|private)[-_]?key|key-data|${HEADERS})`;
/** The beginnings of values that reveal nothing: empty values, switches, variables, and keelson's description of a stored password. */
const HARMLESS = String.raw`(?:""|''|\\?["']?(?:(?:true|false|null)(?![^\s"',}\\])|\$(?:[({]|\w+/)|\[redacted\]|\(hidden|Basic of ))`;
const QUOTED = String.raw`"(?:[^"\\\n]|\\.)*"|'(?:[^'\n]|'')*'|\\".*?\\"`;
const VALUE = String.raw`(?!${HARMLESS})(?:${QUOTED}|["']?(?:(?:Bearer|Basic) )?\S*[^\s"',}])`;
const COLON = String.raw`\\?["']?: *`;

/** Each pattern matches a secret, and captures the text before it. */
const IN_PROSE = [
  // `password=x`, `--token x`, `curl -u me:x`, and an HTTP header.
  String.raw`(${NAME}=|--[\w-]*${NAME} +(?!-)|(?:-u|--user|--proxy-user) ["']?[\w.@-]+:|authorization: (?:Bearer|Basic) )${VALUE}`,
  // JSON.
  String.raw`(${NAME}\\?": *)(?=\\?")${VALUE}`,
  // An entry of `env` or `extraArgs`, in either order.
  String.raw`(name${COLON}[\\"'\w.-]*${NAME}[\\"',\s]+value${COLON})(?![|>])${VALUE}`,
  String.raw`(value${COLON})${VALUE}(?=[\\"',\s]+name${COLON}[\\"'\w.-]*${NAME}(?![\w.-]))`,
  // An address without a scheme, as proxies and MySQL have it.
  String.raw`(\w:)[^\s/@",:]+(?=@(?!sha\d+:)(?:[\w.-]+:\d|tcp\())`,
].map((pattern) => new RegExp(pattern, 'gi'));

/** Masks private keys, passwords in URLs, and arguments that are named like secrets. */
export function withoutSecrets(text: string): string {
  const plain = withoutPrivateKeys(withoutPasswords(text));
  return IN_PROSE.reduce((rest, pattern) => rest.replace(pattern, `$1${REDACTED}`), plain);
}

const SECRET_NAME = new RegExp(`${NAME}["',\\]]*$`, 'i');
const ANY_NAME = new RegExp(NAME, 'i');
const IS_HARMLESS = new RegExp(`^${HARMLESS}`);
/** `password = x` and `token: x` within a line. */
const SETTING = new RegExp(`(${NAME}["']?(?: *=|:) +)(?!\\{)${VALUE}`, 'gi');
const FLAG = String.raw`--[\w-]*${NAME}\\?["']?`;
/** The next item of a list of arguments is the flag's value: in one line, or with a line for each item. */
const AFTER_FLAG = [
  String.raw`(${FLAG}, *)(?!\\?["']?-)(?!${HARMLESS})(?:${QUOTED}|[^\s,\]]+)`,
  String.raw`(${FLAG},?\r?\n[ +-]*)(?<=- |,\r?\n[ +-]*)(?![ -]|["']-|[\w-]+:(?: |$))(?!${HARMLESS}).+`,
].map((pattern) => new RegExp(pattern, 'gim'));
/** A line with one setting of YAML, JSON or TOML, or with one argument. The groups are the name and the value. */
const LINE = /^[\s+-]*["']?(\w[\w./-]*)["']?(?::(?!\S)| +=|(?<=- ["']?--[\w-]+)=)\s*(.*)$/s;

/**
 * Masks everything that `withoutSecrets` masks, and also the values of settings such as `password: x`. The result has the same number of lines. Use it only
 * for files and program output, because in prose it would hide ordinary words.
 */
export function withoutSecretValues(text: string): string {
  const plain = withoutPrivateKeys(text, (key) => key.replace(/\S.*/g, REDACTED));
  if (!ANY_NAME.test(plain)) return withoutSecrets(plain);
  let entry = '';
  /** The secret setting whose value may continue on the next lines. */
  let open: { depth: number; mayBeMap: boolean } | undefined;
  const listed = AFTER_FLAG.reduce((rest, pattern) => rest.replace(pattern, `$1${REDACTED}`), plain);
  const lines = listed.split('\n').map((line) => {
    const depth = line.search(/[^\s+-]/);
    if (depth === -1) return line;
    const [, key, value = ''] = LINE.exec(line) ?? [];
    if (open !== undefined && depth > open.depth && !(open.mayBeMap && key !== undefined))
      return line.slice(0, depth) + REDACTED;
    open = undefined;
    const name = key === 'value' ? entry : (key ?? '');
    if (key !== 'value') entry = key === 'name' ? value.trim() : '';
    const hasOwnNames = name !== HEADERS && key !== 'value';
    if (!SECRET_NAME.test(name) || IS_HARMLESS.test(value) || (hasOwnNames && value.startsWith('{')))
      return line.replace(SETTING, `$1${REDACTED}`);
    open = { depth, mayBeMap: hasOwnNames && value === '' };
    return value === '' ? line : line.slice(0, -value.length) + REDACTED;
  });
  return withoutSecrets(lines.join('\n'));
}

export const hasSecrets = memoize((text) => withoutSecretValues(text) !== text);

/** Whether the value at this path of keys is a secret. */
export function isSecretField(path: readonly string[]): boolean {
  return SECRET_NAME.test(path.at(-1) ?? '') || path.includes(HEADERS);
}

/** Returns a copy of parsed YAML or JSON with the same fields, and with its secrets masked. `path` has the keys above it. */
export function withoutSecretFields<T>(value: T, path: readonly string[] = []): T {
  if (Array.isArray(value)) return value.map((one) => withoutSecretFields(one, path)) as T;
  if (isMap(value)) {
    const below = (key: string) => [...path, key === 'value' ? String(value.name) : key];
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [key, withoutSecretFields(one, below(key))]),
    ) as T;
  }
  if (typeof value !== 'string' || value === '') return value;
  return (isSecretField(path) && !IS_HARMLESS.test(value) ? REDACTED : withoutSecretValues(value)) as T;
}
