import type { LabelSelector } from './label-selector.ts';

const KEY = '[A-Za-z0-9][A-Za-z0-9._/-]*';
const VALUE = '[A-Za-z0-9._-]*';
const TERM = new RegExp(
  `^(?:!\\s*(${KEY})|(${KEY})(?:\\s*(==?|!=)\\s*(${VALUE})|\\s+(in|notin)\\s*\\(([A-Za-z0-9._,\\s-]+)\\))?)$`,
);

/** Parses a label selector as `kubectl -l` takes it, such as `pool=gpu,zone in (a,b),!spot`. Returns null for any other text. */
export function parseSelector(text: string): LabelSelector | null {
  const matchExpressions = [];
  for (const term of text.split(/,(?![^(]*\))/)) {
    const [all, absent, key = absent ?? '', sign, value = '', word, values = ''] = TERM.exec(term.trim()) ?? [];
    if (all === undefined) return null;
    if (sign !== undefined) matchExpressions.push({ key, operator: sign === '!=' ? 'NotIn' : 'In', values: [value] });
    else if (word === undefined)
      matchExpressions.push({ key, operator: absent === undefined ? 'Exists' : 'DoesNotExist' });
    else
      matchExpressions.push({
        key,
        operator: word === 'in' ? 'In' : 'NotIn',
        values: values.split(',').map((one) => one.trim()),
      });
  }
  return { matchExpressions };
}
