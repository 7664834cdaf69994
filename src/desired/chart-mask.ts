import { isMap } from '../model/fields.ts';
import { isSecretField, REDACTED } from '../model/redact.ts';

/** Masks what a text has from a chart's values. */
export type Mask = (text: string) => string;

/** The values that a reviewer must see, and that hold no secrets: images, resources and sizes. */
const PUBLIC = /(?:^|\.)(?:\w*image(?:\.(?:registry|repository|digest|pullPolicy))?|tag|cpu|memory|storage|size)$/i;
/** A template may take a value apart at these places. */
const SEPARATOR = /\w+:\/\/|[\s"'{},:@=]/;
/** A checksum or a password hash lets its reader test guesses. */
const HASH = /(?<!sha256:)\b[\da-f]{32}|\$2[aby]\$/;
/** A shorter part of a value counts only as a whole word. */
const SHORTEST = 4;

/**
 * Returns the mask for a release's values. Any value may be a password, whatever its name is. Templates quote, escape, wrap and encode values, so the mask
 * compares only the letters and digits of each word. Text that comes from the chart itself stays readable.
 */
export function maskOf(values: unknown): Mask {
  const parts = new Set(textsIn(values, []).flatMap((text) => text.split(SEPARATOR).map(letters)));
  parts.delete('');
  if (parts.size === 0) return (text) => text;
  const long = [...parts].filter(({ length }) => length >= SHORTEST);
  const hasPart = (text: string): boolean => {
    const all = letters(text);
    return long.some((part) => all.includes(part)) || text.split(SEPARATOR).some((one) => parts.has(letters(one)));
  };
  const masked = (word: string): string => {
    if (!HASH.test(word) && !decoded(word).some(hasPart)) return word;
    const flag = /^["']?--[\w.-]+=/.exec(word)?.[0] ?? '';
    return (hasPart(flag) ? '' : flag) + REDACTED;
  };
  return (text) =>
    text.replace(/^([ +-]*[\w./-]+:(?= |$)|[+-])?(.*)/gm, (line, key = '', rest: string) =>
      /^[ +-]*image:$/.test(key) ? line : key + rest.replace(/\S+/g, masked),
    );
}

/** Returns the values that may be secrets. Switches and numbers as small as a port count only if they are named like secrets. */
function textsIn(value: unknown, path: readonly string[]): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((one) => textsIn(one, path));
  if (isMap(value)) return Object.entries(value).flatMap(([key, one]) => textsIn(one, [...path, key]));
  const text = ['string', 'number', 'bigint'].includes(typeof value) ? String(value) : '';
  const isSmall = /^\d{1,5}$/.test(text) && !isSecretField(path);
  return isSmall || /^(?:true|false)$/i.test(text) || PUBLIC.test(path.join('.')) ? [] : [text];
}

function letters(text: string): string {
  return text.toLowerCase().replace(/[^\p{L}\p{N}]/gu, '');
}

/** Returns the word, and what it was before `quote`, `toJson`, `html`, `urlquery` or `b64enc`. */
function decoded(word: string): readonly string[] {
  const encoded = word.match(/[A-Za-z\d+/]{6,}/g) ?? [];
  return [
    word,
    word.replace(/\\u[\da-f]{4}|\\[nrt]|&#?\w+;/g, ' '),
    word.replace(/(?:%[\dA-F]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll('%', ''), 'hex').toString()),
    ...encoded.map((one) => Buffer.from(one, 'base64').toString()).filter((one) => !one.includes('\ufffd')),
  ];
}
