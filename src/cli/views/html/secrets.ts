import { withoutPasswords, withoutPrivateKeys } from '../../../model/text.ts';

// Reports never contain keelson's own secrets. But they can contain secrets that users put into a file or an argument, and HTML reports get shared.

const HIDDEN = '[redacted]';

/** The endings of names whose values are secrets. */
const NAME = '(?:password|passwd|secret|token|(?:secret|access|api)[-_]?key|key-data)';
const VALUE = String.raw`(?!(?:true|false)\b)(?:"[^"\n]*"|'[^'\n]*'|[^\s"']+)`;
/** `password=x` and `--token x`. */
const ARGUMENT = new RegExp(`(${NAME}=|--(?:password|token) +)${VALUE}`, 'gi');
/** `password = x` and `"token": "x"`. */
const SETTING = new RegExp(`(${NAME}["']?(?: +=|:) *)${VALUE}`, 'gi');
/** A name and its value on separate lines, as in `env` and `extraArgs`. In a diff the name is followed by the old value and the new one. */
const PAIR = new RegExp(String.raw`name: \S*${NAME}["']?(?:\n[-+ ]*value: .*)+`, 'gi');

/** Hides private keys, passwords in URLs, and arguments that are named like secrets. */
export function withoutSecrets(text: string): string {
  return withoutPrivateKeys(withoutPasswords(text)).replace(ARGUMENT, `$1${HIDDEN}`);
}

/**
 * Hides everything that `withoutSecrets` hides, and also the values of settings such as `password: x`. Use it only for files and program output, because in
 * prose it would hide ordinary words.
 */
export function withoutSecretValues(text: string): string {
  return withoutSecrets(text)
    .replace(PAIR, (pair) => pair.replace(/value: .*/g, `value: ${HIDDEN}`))
    .replace(SETTING, `$1${HIDDEN}`);
}

const SECRET_FIELD = new RegExp(`${NAME}\\]?$`, 'i');

/** Returns the value of a field of cluster.yaml, without secrets. */
export function valueToShow(field: string, value: string): string {
  return SECRET_FIELD.test(field) && !/^(?:true|false)$/.test(value) ? HIDDEN : withoutSecretValues(value);
}
