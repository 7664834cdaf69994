import type { RotationState } from '../../ports/rotation.ts';

/** The names of a rotation's passes, as they appear in the params of steps. */
export const passWords = ['trust', 'issue', 'drop', 'issue-back', 'drop-back'] as const;
export type Word = (typeof passWords)[number];

export function wordOf({ pass, back }: RotationState): Word {
  return back === true && pass !== 'trust' ? `${pass}-back` : pass;
}

export function stateOf(word: Word): RotationState {
  if (word === 'issue-back') return { pass: 'issue', back: true };
  return word === 'drop-back' ? { pass: 'drop', back: true } : { pass: word };
}

/** Returns a time as it appears in the name of a CA: `20261121t101500z`. */
export function stampOf(now: Date): string {
  return `${now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase()}z`;
}
