import { BY_ITSELF, type Expected, IMPLIED } from './expected-changes.ts';
import { CONTENT } from './fields.ts';
import type { Item } from './snapshot.ts';

/** A step as a plan's JSON has it. */
export interface ShownStep {
  readonly kind: string;
  readonly on: string;
  readonly changes: readonly ShownChange[];
}

interface ShownChange {
  readonly summary: string;
  readonly diff?: readonly string[];
}

interface Difference extends Pick<Item, 'on' | 'name'> {
  /** The path of a field, or `created` or `removed` for the whole item. */
  readonly field: string;
  readonly before?: string | undefined;
  readonly after?: string | undefined;
}

/** Returns one line for each difference between two snapshots that the steps of the plans have not shown. */
export function unshownChanges(before: readonly Item[], after: readonly Item[], steps: readonly ShownStep[]): string[] {
  return differences(before, after)
    .filter((one) => !BY_ITSELF.some((expected) => matches(expected, one)))
    .filter((one) => !steps.some((step) => shows(step, one)))
    .map(({ on, name, field, before: old, after: now }) => {
      const values = ['created', 'removed', CONTENT].includes(field)
        ? ''
        : `: ${old ?? '(absent)'} -> ${now ?? '(absent)'}`;
      return `${on === undefined ? '' : `${on} `}${name}: ${field}${values}`;
    })
    .sort();
}

function differences(before: readonly Item[], after: readonly Item[]): readonly Difference[] {
  const byKey = (items: readonly Item[]) => new Map(items.map((item) => [`${item.on} ${item.name}`, item]));
  const [olds, news] = [byKey(before), byKey(after)];
  return [...new Map([...olds, ...news])].flatMap(([key, { fields: _fields, ...item }]): Difference[] => {
    const [old, now] = [olds.get(key)?.fields, news.get(key)?.fields];
    if (old === undefined || now === undefined) return [{ ...item, field: old === undefined ? 'created' : 'removed' }];
    return [...new Set([...old.keys(), ...now.keys()])]
      .filter((field) => old.get(field) !== now.get(field))
      .map((field) => ({ ...item, field, before: old.get(field), after: now.get(field) }));
  });
}

function matches(expected: Expected, { name, field }: Difference): boolean {
  return expected.name.test(name) && (expected.field?.test(field) ?? true);
}

function shows({ kind, on, changes }: ShownStep, difference: Difference): boolean {
  if (difference.on !== undefined && difference.on !== on) return false;
  if (IMPLIED.some((expected) => expected.by.includes(kind) && matches(expected, difference))) return true;
  return changes.some((change) => names(change, difference) && details(change, difference));
}

function names({ summary }: ShownChange, { on, name }: Difference): boolean {
  if (on === undefined) return name.split(' ').every((word) => hasWord(summary, word));
  // A certificate stands for its key too.
  return [name, name.replace(/\.key$/, '.crt')].some((path) => hasWord(summary, path));
}

/**
 * Whether a change that names the item also says what happens to it. For a field, the summary must name it, or the diff
 * must have a line with its new value, or with the value that is lost. The diffs of add-ons may hide that value.
 */
function details({ summary, diff = [] }: ShownChange, { name, field, before, after }: Difference): boolean {
  const [, verb, from, to] = /^(rename|keep a copy of) (\S+) (?:to|as) (\S+)$/.exec(summary) ?? [];
  if (verb !== undefined)
    return field === 'created' ? name === to : field === 'removed' && verb === 'rename' && name === from;
  if (field === 'created') return /^(create|place|issue|apply|write)\b/.test(summary);
  if (field === 'removed') return /\b(remove|delete)\b/.test(summary);
  if (field === CONTENT) return true;
  const parts = field.split(' > ');
  // The removal of a volume, for example, stands for all its fields.
  if (after === undefined && summary.startsWith('remove ') && parts.some((part) => hasWord(summary, part))) return true;
  const key = parts.at(-1) ?? field;
  const [sign, value = ''] = after === undefined ? ['-', before] : ['+', after];
  // A hidden value stands for all that is within it, such as the settings of a file in a ConfigMap.
  const hides = (line: string): boolean =>
    line.endsWith(' (hidden)') && (/^ *- \(|^ *value: /.test(line) || parts.some((part) => hasWord(line, part)));
  const isIn = (line: string): boolean => (hasWord(line, key) && line.includes(value)) || hides(line);
  const changing = summary.replace(/;[^;]* stays?$/, '');
  return hasWord(changing, key) || diff.some((line) => line.startsWith(sign) && isIn(line.slice(1)));
}

function hasWord(text: string, word: string): boolean {
  const escaped = word.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`(?<![\\w-])${escaped}(?![\\w-]|[./]\\w)`).test(text);
}
