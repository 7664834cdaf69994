import { withAdvice } from './problem-text.ts';
import type { TextProblem } from './text.ts';

const MAX_SLIPS = 10;
/** Unicode characters that look like a space, but are not the ASCII space. */
const STRANGE_BLANK = /[\u00a0\u2000-\u200a\u202f\u3000]/u;

/**
 * Finds characters that come from copying a file out of a web page or a chat, such as Markdown fences and no-break spaces. YAML would read them as part of the
 * content.
 */
export function pastedProblems(text: string): TextProblem[] {
  const fence = /^\s*(?:```|~~~)/.exec(text);
  if (fence !== null) {
    const marks = withAdvice('begins with a Markdown fence', 'remove this line and the one at the end');
    return [{ code: 'config.syntax', offset: fence[0].length - 3, said: marks }];
  }
  const found: TextProblem[] = [];
  for (const line of text.matchAll(/^[^#"'\n]+/gm)) {
    const at = STRANGE_BLANK.exec(line[0])?.index;
    if (at === undefined) continue;
    const blank = withAdvice(
      'contains a no-break space, which looks like an ordinary space',
      'write an ordinary space',
    );
    found.push({ code: 'config.syntax', offset: line.index + at, said: blank });
    if (found.length === MAX_SLIPS) break;
  }
  return found;
}

/** Matches `key:value` with no space after the colon. Values with a further colon (addresses, times) or a leading slash (URLs) are excluded. */
const JOINED = /^ *(?:- +)?([A-Za-z]\w*):([^\s:/{}[\]][^\s:{}[\]]*) *$/gm;

/** Finds fields that YAML does not recognise, because the space after the colon is missing. The parser's own errors would point to the wrong lines. */
export function joinedFields(text: string): TextProblem[] {
  return [...text.matchAll(JOINED)].slice(0, MAX_SLIPS).map((found) => {
    const [line, field = '', value = ''] = found;
    const missing = withAdvice('has no space after the colon', `write ${field}: ${value}`);
    return { code: 'config.syntax', offset: found.index + line.indexOf(field), said: missing };
  });
}
