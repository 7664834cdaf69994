import { freeTextIn } from '../model/free-text.ts';
import { withDigits } from '../model/large-integers.ts';
import { REDACTED } from '../model/redact.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';

export type Mask = (answer: string) => string;

export interface Body {
  type: string;
  text: string;
  /** Removes the body's secrets and free text from the server's answer, which plans and journals store. */
  mask: Mask;
}

/**
 * Returns a request body with `value` as JSON. Each instance of keelson's `Secret` class is written as its plain text. `kind` is the Kubernetes kind of the
 * object in the body.
 */
export function bodyOf(type: string, value: object, kind: string): Body {
  const secrets = new Set<string>();
  const text = JSON.stringify(value, function (this: Record<string, unknown>, key, said: unknown) {
    // `JSON.stringify` calls `toJSON` first, and that masks a `Secret`. So the original value is read from `this[key]`, not from `said`.
    const held = this[key];
    if (!(held instanceof Secret)) return withDigits(this, key, said);
    secrets.add(reveal(held));
    return reveal(held);
  });
  const mask: Mask = (answer) => {
    const sent: { data?: unknown; stringData?: unknown } = JSON.parse(text, asWritten);
    const ofSecret = kind === 'Secret' ? freeTextIn({ data: [sent.data, sent.stringData] }) : [];
    return withoutQuotations(withoutSecrets(answer, [...secrets, ...ofSecret]), freeTextIn(sent));
  };
  return { type, text, mask };
}

/** A password of digits that lacks its quotes is a number, and may be too large for JavaScript. */
function asWritten(_key: string, value: unknown, { source }: { source?: string } = {}): unknown {
  return typeof value === 'number' ? source : value;
}

// The minimum length of a secret that is replaced. Shorter secrets may be ordinary words in a message.
const SHORTEST = 4;

/** Replaces secrets in the server's message in all their forms: as plain text, escaped as Go quotes them, and encoded or decoded as base64. */
function withoutSecrets(text: string, secrets: readonly string[]): string {
  const forms = secrets.flatMap((secret) => [
    secret,
    escaped(secret),
    Buffer.from(secret).toString('base64'),
    Buffer.from(secret, 'base64').toString('utf8'),
  ]);
  return longestFirst(forms).reduce((rest, form) => rest.replaceAll(form, REDACTED), text);
}

/**
 * Replaces values where the server quotes them: as a string, as a string within a quoted object, or as a field of a Go value. Elsewhere they stay, because an
 * argument such as `webhook` is also a word of the message.
 */
function withoutQuotations(text: string, values: readonly string[]): string {
  const forms = values
    .filter((value) => value !== 'true' && value !== 'false')
    .flatMap((value) => [value, escaped(value), escapedByGo(value), escaped(escaped(value))]);
  const marks = [`""`, `''`, `"\\`, ':}'];
  return longestFirst(forms)
    .filter((form) => text.includes(form))
    .flatMap((form) => marks.map(([open, close]) => [`${open}${form}${close}`, `${open}${REDACTED}${close}`] as const))
    .reduce((rest, [quoted, masked]) => rest.replaceAll(quoted, masked), text);
}

function longestFirst(forms: readonly string[]): readonly string[] {
  return forms.filter((form) => form.length >= SHORTEST).sort((a, b) => b.length - a.length);
}

function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

/** Go's JSON also escapes the characters of HTML. */
function escapedByGo(text: string): string {
  return escaped(text).replace(/[<>&]/g, (one) => `\\u00${one.charCodeAt(0).toString(16)}`);
}
