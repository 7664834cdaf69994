import { plainStyle, type Style } from '../human/style.ts';

/** How a state is marked. Each tone has a sign besides its colour, for paper and for people who see colours differently. */
export type Tone = 'good' | 'warn' | 'bad' | 'plain';

export interface Toned {
  text: string;
  tone: Tone;
}

const WORST_FIRST = ['bad', 'warn', 'good'] as const;

/** Returns a text of the terminal's views with the tone of its most serious colour, so that a page and a terminal always judge alike. */
export function toned(draw: (style: Style) => string): Toned {
  const used = new Set<Tone>();
  const paint = (tone: Tone) => (text: string) => {
    used.add(tone);
    return text;
  };
  const text = draw({ ...plainStyle, red: paint('bad'), yellow: paint('warn'), green: paint('good') });
  return { text, tone: WORST_FIRST.find((tone) => used.has(tone)) ?? 'plain' };
}
