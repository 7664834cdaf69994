import { memoize } from '../../model/memoize.ts';
import { withoutSecretValues } from '../../model/redact.ts';
import { withHiddenPatches } from '../../render/patches.ts';

/** Unchanged lines shown around a difference. */
const CONTEXT = 2;
/**
 * The maximum number of lines, in both texts together, for which a diff is shown. For longer texts the plan shows only their line counts, because nobody would
 * read the diff.
 */
const LIMIT = 4000;

/**
 * Returns the lines of a unified diff: `-old`, `+new`, ` same`, and `...` for omitted lines. The diff is based on the longest common subsequence. It compares
 * the real lines and shows them without secrets, so a changed password is still a changed line.
 */
export function diffLines(before: string, after: string): string[] {
  const a = split(before);
  const b = split(after);
  if (a.length + b.length > LIMIT) return [`(${a.length} lines become ${b.length} lines)`];
  const [old, now] = [shown(before), shown(after)];
  if (a.length === 0) return now.map((line) => `+${line}`);
  const same = commonStart(a, b);
  const common = table(a, b, same);
  // A line may be a secret in only one of the texts, because the name above it has changed.
  const kept = (i: number, j: number): string => ` ${old[i] === a[i] ? now[j] : old[i]}`;
  const full = a.slice(0, same).map((_line, n) => kept(n, n));
  let i = same;
  let j = same;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      full.push(kept(i, j));
      i += 1;
      j += 1;
    } else if (j >= b.length || (i < a.length && at(common, i + 1, j) >= at(common, i, j + 1))) {
      full.push(`-${old[i]}`);
      i += 1;
    } else {
      full.push(`+${now[j]}`);
      j += 1;
    }
  }
  return shorten(full);
}

const shown = memoize((text) => split(withoutSecretValues(withHiddenPatches(text))));

function split(text: string): string[] {
  if (text === '') return [];
  return text.replace(/\n$/, '').split('\n');
}

function commonStart(a: readonly string[], b: readonly string[]): number {
  let n = 0;
  while (n < a.length && n < b.length && a[n] === b[n]) n += 1;
  return n;
}

function at(common: readonly Uint16Array[], i: number, j: number): number {
  return common[i]?.[j] ?? 0;
}

/**
 * Returns a table whose cell [i][j] is the length of the longest common subsequence of `a.slice(i)` and `b.slice(j)`. Cells before line `from` are not
 * computed.
 */
function table(a: readonly string[], b: readonly string[], from: number): Uint16Array[] {
  const rows = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= from; i -= 1) {
    const [row, below] = [rows[i], rows[i + 1]];
    if (row === undefined || below === undefined) continue;
    for (let j = b.length - 1; j >= from; j -= 1) {
      row[j] = a[i] === b[j] ? (below[j + 1] ?? 0) + 1 : Math.max(below[j] ?? 0, row[j + 1] ?? 0);
    }
  }
  return rows;
}

function shorten(full: readonly string[]): string[] {
  const keep = full.map((_, n) =>
    full.slice(Math.max(0, n - CONTEXT), n + CONTEXT + 1).some((line) => !line.startsWith(' ')),
  );
  const short: string[] = [];
  full.forEach((line, n) => {
    if (keep[n]) short.push(line);
    else if (short.at(-1) !== '...') short.push('...');
  });
  return short;
}
