import { pastedProblems } from './pasted-text.ts';
import type { ConfigCode } from './problem.ts';
import { withAdvice } from './problem-text.ts';

const MAX_BYTES = 1024 * 1024;
const MAX_TABS = 10;

export interface TextProblem {
  code: ConfigCode;
  offset: number;
  said: string;
}

/**
 * Finds problems that prevent any YAML parser from reading the text correctly. A file with such a problem is not parsed, because the parser's errors would only
 * confuse.
 */
export function checkText(text: string): TextProblem[] {
  // `text.length` is checked first, so that an enormous text need not be encoded. The length in UTF-8 is never smaller than `text.length`.
  if (text.length > MAX_BYTES || utf8Length(text) > MAX_BYTES) {
    return [
      {
        code: 'config.too-large',
        offset: 0,
        said: withAdvice('is larger than 1 MiB', 'check that this is the right file'),
      },
    ];
  }
  const found = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffd\ufffe\uffff]|\p{Surrogate}/u.exec(text);
  if (found !== null) return [{ code: 'config.encoding', offset: found.index, said: encodingProblem(found[0]) }];
  return [...tabProblems(text), ...pastedProblems(text)];
}

function tabProblems(text: string): TextProblem[] {
  const found: TextProblem[] = [];
  for (const tab of text.matchAll(/^ *\t/gm)) {
    const offset = tab.index + tab[0].length - 1;
    found.push({ code: 'config.syntax', offset, said: withAdvice('a tab in the indentation', 'indent with spaces') });
    if (found.length === MAX_TABS) break;
  }
  return found;
}

function encodingProblem(character: string): string {
  if (character === '\ufffd' || /\p{Surrogate}/u.test(character)) {
    return withAdvice('is not UTF-8 text', 'save the file as UTF-8');
  }
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return withAdvice(`holds the control character U+${code}`, 'remove it');
}

function utf8Length(text: string): number {
  return new TextEncoder().encode(text).length;
}

/**
 * Replaces each lone carriage return with a newline; no offset changes. Some old editors end lines in this way. YAML allows it, but the parser does not support
 * it.
 */
export function withLines(text: string): string {
  return text.replaceAll(/\r(?!\n)/g, '\n');
}
