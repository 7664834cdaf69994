import { plainStyle, type Style } from '../human/style.ts';

/** How a state is highlighted. Each tone has a symbol as well as a colour, for printouts and for colour-blind readers. */
export type Tone = 'good' | 'warn' | 'bad' | 'plain';

export interface Toned {
  text: string;
  tone: Tone;
}

const WORST_FIRST = ['bad', 'warn', 'good'] as const;

/** Converts coloured terminal text to plain text and a `Tone`. The most serious colour decides the tone, so the HTML report and the terminal always agree. */
export function toned(draw: (style: Style) => string): Toned {
  const used = new Set<Tone>();
  const paint = (tone: Tone) => (text: string) => {
    used.add(tone);
    return text;
  };
  const text = draw({ ...plainStyle, red: paint('bad'), yellow: paint('warn'), green: paint('good') });
  return { text, tone: WORST_FIRST.find((tone) => used.has(tone)) ?? 'plain' };
}
