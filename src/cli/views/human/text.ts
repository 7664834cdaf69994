import { stripVTControlCharacters } from 'node:util';
import { QUOTED_WORD } from '../../../model/shell-word.ts';
import { CONTROLS } from '../../../model/text.ts';

export { moment } from '../../../model/text.ts';

export function width(text: string): number {
  // Counting code points is enough, because keelson's texts have no combining or double-width characters.
  return Array.from(stripVTControlCharacters(text)).length;
}

export function padEnd(text: string, columns: number): string {
  return text + ' '.repeat(Math.max(0, columns - width(text)));
}

export function padStart(text: string, columns: number): string {
  return ' '.repeat(Math.max(0, columns - width(text))) + text;
}

/** Truncates a text to this number of columns. Keeps colour codes whole, and resets the colour at the end. */
export function truncate(text: string, columns: number): string {
  if (width(text) <= columns) return text;
  let kept = '';
  let used = 0;
  let coloured = false;
  for (const [piece] of text.matchAll(/\u001b\[[0-9;]*m|[\s\S]/gu)) {
    if (piece.startsWith('\u001b')) {
      kept += piece;
      coloured = true;
    } else if (used < columns - 1) {
      kept += piece;
      used += 1;
    }
  }
  // The code that ends a colour may have been cut off, so a reset code is appended.
  return `${kept}…${coloured ? '\u001b[0m' : ''}`;
}

const WORD = new RegExp(`(?<=^| )(?:(?:~/|[\\w.-]+=)?(?:${QUOTED_WORD.source}))?[^ ]*`, 'g');

/** Breaks a text at spaces into lines of at most this number of columns. A longer word gets its own line. A quoted word of a command stays whole. */
export function wrap(text: string, columns: number, indent = ''): string[] {
  const lines: string[] = [];
  let line = '';
  for (const [word] of joinLines(text).matchAll(WORD)) {
    if (line !== '' && width(line) + 1 + width(word) > columns - indent.length) {
      lines.push(indent + line);
      line = word;
    } else {
      line = line === '' ? word : `${line} ${word}`;
    }
  }
  lines.push(indent + line);
  return lines;
}

/** Wraps a line, and gives every resulting line the same indent. Ids contain no spaces, so they stay in one piece and can be copied. */
export function wrapped(line: string, columns: number): string[] {
  const indent = /^ */.exec(line)?.[0] ?? '';
  return wrap(line.slice(indent.length), columns, indent);
}

/** Removes control sequences, and makes other control characters visible. Foreign text must not move the cursor, or change colours or the text direction. */
export function escapeControls(text: string): string {
  return stripVTControlCharacters(text).replace(CONTROLS, '�');
}

/** Does the same for a part of one line. With a newline, a name could forge a line of keelson's. */
export function harmlessLine(text: string): string {
  return escapeControls(joinLines(text));
}

export function joinLines(text: string): string {
  return text.replace(/\n\s*/g, ' ');
}

/** Applies {@link harmlessLine} to all strings in a report, because they may come from machines, backups, journals and clusters. Only a program's `output` keeps its lines. */
export function harmlessReport<T>(report: T, key = ''): T {
  if (typeof report === 'string') return (key === 'output' ? escapeControls : harmlessLine)(report) as T;
  if (Array.isArray(report)) return report.map((one) => harmlessReport(one)) as T;
  // An instance of a class, such as an error, is returned unchanged.
  if (typeof report !== 'object' || report === null || Object.getPrototypeOf(report) !== Object.prototype)
    return report;
  return Object.fromEntries(Object.entries(report).map(([name, value]) => [name, harmlessReport(value, name)])) as T;
}

/** Removes all control codes except keelson's own colours. */
export function onlyColours(text: string): string {
  const pieces = text.split(/(\u001b\[(?:0|1|2|22|31|32|33|36|39)m)/);
  return pieces.map((piece, n) => (n % 2 === 1 ? piece : escapeControls(piece))).join('');
}

/** Joins words into an English list: `a`, `a and b`, `a, b and c`. */
export function joinAllWords(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

export function pluralize(n: number, one: string, many = `${one}s`): string {
  return `${n} ${n === 1 ? one : many}`;
}

/** Formats a duration, for example `0.4 s`, `12 s`, `3 min 20 s` or `2 h 5 min`. */
export function duration(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 9.95) return `${seconds.toFixed(1)} s`;
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
}

/** Formats an elapsed time like a stopwatch, for example `0:07`, `12:31` or `1:02:09`. */
export function stopwatch(ms: number): string {
  const whole = Math.max(0, Math.floor(ms / 1000));
  const two = (n: number): string => String(n).padStart(2, '0');
  const hours = Math.floor(whole / 3600);
  const minutes = Math.floor((whole % 3600) / 60);
  return hours > 0 ? `${hours}:${two(minutes)}:${two(whole % 60)}` : `${minutes}:${two(whole % 60)}`;
}

/** Formats a size in binary units (KiB, MiB), as etcd's own tools do for database sizes. */
export function bytes(n: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let value = n;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`;
}

/** Formats an estimated duration without false precision, for example `about 4 min` or `about 2 h 10 min`. */
export function roughly(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / 60_000));
  if (minutes < 58) return `about ${minutes < 20 ? minutes : Math.round(minutes / 5) * 5} min`;
  const tens = Math.round(minutes / 10);
  return `about ${Math.floor(tens / 6)} h${tens % 6 === 0 ? '' : ` ${(tens % 6) * 10} min`}`;
}
