import { withoutSecretFields, withoutSecrets } from '../../model/redact.ts';

/** The path of a value in the configuration: the keys and indexes, starting at the root. */
export type Path = readonly (string | number)[];

/** Returns a path as text: `spec.hosts[1].address`. A key with special characters is written in brackets and quotes. */
export function formatPath(path: Path): string {
  if (path.length === 0) return 'document';
  return path.map((part, index) => formatPart(part, index === 0)).join('');
}

function formatPart(part: string | number, first: boolean): string {
  if (typeof part === 'number') return `[${part}]`;
  if (!/^[A-Za-z_][A-Za-z0-9_-]{0,63}$/.test(part)) return `[${quote(part)}]`;
  return first ? part : `.${part}`;
}

const SHOWN = 60;

/** Returns a value as text for a terminal: on one line, of limited length, and without control sequences or invisible characters. */
export function quote(value: unknown): string {
  // Users may paste a private key instead of a public one. It must not appear in terminals and logs.
  if (typeof value === 'string' && /SECRET|PRIVATE KEY/i.test(value) && !/^secrets?$/i.test(value)) return '[redacted]';
  if (typeof value !== 'string') return JSON.stringify(withoutSecretFields(value)) ?? String(value);
  const characters = Array.from(withoutSecrets(value).slice(0, SHOWN + 1));
  const shown = JSON.stringify(characters.slice(0, SHOWN).join('')).replace(
    /[^\x20-\x7e\p{L}\p{M}\p{N}\p{P}\p{S}]/gu,
    escapeCharacter,
  );
  return characters.length > SHOWN || value.length > SHOWN + 1 ? `${shown}...` : shown;
}

function escapeCharacter(character: string): string {
  return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
}
