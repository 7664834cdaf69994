// Matches terminal escape sequences: CSI sequences, OSC and other string sequences with their content, and two-character escapes.
const ESCAPES =
  /(?:\u001b\[|\u009b)[0-?]*[ -/]*[@-~]|(?:\u001b[\]PX^_]|[\u009d\u0090\u0098\u009e\u009f])[^\u0007\u001b\u009c]*(?:\u0007|\u001b\\|\u009c)?|\u001b[ -/]*[0-~]/gu;
// Matches control characters other than tab and newline. Also matches line and paragraph separators, and characters that change the text direction.
export const CONTROLS = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\p{Bidi_Control}\u2028\u2029]/gu;

/**
 * Returns a machine's output in a form that is safe to show: without escape sequences, and without control characters except tab and newline. If the text is
 * longer than `limit` characters, its beginning is cut off, because the cause is usually at the end.
 */
export function plainText(text: string, limit = 4000): string {
  const plain = text.replace(/\r\n?/g, '\n').replace(ESCAPES, '').replace(CONTROLS, '').trim();
  return plain.length <= limit ? plain : `…${plain.slice(plain.length - limit + 1)}`;
}

/** Returns an ISO 8601 time in a form for people: `2026-11-21 10:15:00Z`. */
export function moment(iso: string): string {
  return iso.replace('T', ' ').replace(/\.\d+Z$/, 'Z');
}

/**
 * The user and the password in a URL. Many programs print the whole URL of a server or a proxy. A user alone may be a token, except with SSH. A password in
 * base64 has slashes, but digits before the first one are a port.
 */
const PASSWORD = /(\w:\/\/)(?:[^\s/"']*:[^\s/"]*|[^\s/"':[]*:(?!\d+\/)[\w+/=%.~-]*|(?<!ssh:\/\/)[^\s/"']*)@/g;

export function withoutPasswords(text: string): string {
  return text.replaceAll(PASSWORD, '$1[redacted]@');
}

/** Matches PEM private keys (also with encryption headers) and age identities. Without an END line, the match ends at the first non-key character. */
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:(?:[\s\w+/=\\#-]|Proc-Type: 4,|DEK-Info: [\w-]+,)*?-----END [A-Z ]*PRIVATE KEY-----|[\s\w+/=\\-]*)|AGE-SECRET-KEY-[A-Z0-9-]+/g;

/** Hides private keys in PEM, and age identities. */
export function withoutPrivateKeys(text: string, masked: (key: string) => string = () => '[redacted]'): string {
  return text.replace(PRIVATE_KEY, masked);
}

/** Returns a size as text: `1.5 GiB`, `300 MiB`. */
export function size(bytes: number): string {
  const mebibytes = bytes / 2 ** 20;
  if (mebibytes >= 1024) return `${round(mebibytes / 1024)} GiB`;
  return `${mebibytes >= 10 ? Math.floor(mebibytes) : round(mebibytes)} MiB`;
}

function round(value: number): number {
  return Math.floor(value * 10) / 10;
}

const LONGEST = 160;

/** Makes another program's message fit into a sentence of keelson: one line of limited length, without control characters and without a full stop. */
export function sanitizedLine(text: string): string {
  return shortened(oneLine(text), LONGEST);
}

/** Does the same for an error that is the cause of a failure. More of it is kept, and only its beginning is cut off. */
export function quoted(text: string): string {
  return plainText(oneLine(text), 2 * LONGEST);
}

function oneLine(text: string): string {
  return text
    .replace(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim()
    .replace(/\.$/, '');
}

/** Cuts the middle out of a long text. Programs wrap their errors, so the beginning says what failed, and the end says why. */
export function shortened(text: string, limit: number): string {
  const head = Math.floor(limit / 2);
  return text.length <= limit ? text : `${text.slice(0, head)}…${text.slice(head + 1 - limit)}`;
}

/** Returns `a`, `a and b` or `a, b and c`; a long list is cut. */
export function joinWords(words: readonly string[], most = 5): string {
  const shown = words.length > most ? [...words.slice(0, most - 1), `${words.length - most + 1} more`] : words;
  if (shown.length < 2) return shown.join('');
  return `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}
