import { CST, Lexer } from 'yaml';

/**
 * Indents the continuation lines of flow collections and quoted strings. YAML 1.2 requires this, but kubectl's parser does not. Values and line
 * numbers stay the same.
 */
export function withFlowIndented(text: string): string {
  const parts: string[] = [];
  let done = 0;
  for (let found = nextMultiline(text, done); found !== null; found = nextMultiline(text, done)) {
    const { start, end } = found;
    const line = text.slice(text.lastIndexOf('\n', start) + 1, start);
    const indent = ' '.repeat(`${line}.`.search(/[^ ?:-]/) + 1);
    parts.push(text.slice(done, start), text.slice(start, end).replaceAll('\n', `\n${indent}`));
    done = end;
  }
  return parts.join('') + text.slice(done);
}

/** Finds the first flow collection or quoted string after `from` that spans several lines. Returns null on reaching an unclosed bracket or quote. */
function nextMultiline(text: string, from: number): { start: number; end: number } | null {
  let end = from;
  for (const { type, start } of tokens(text, from)) {
    if (start < end || !/^flow-.*-start$|-quoted-scalar$/.test(type)) continue;
    const closed = endOf(text, start);
    if (closed === null) return null;
    end = closed;
    if (text.slice(start, end).includes('\n')) return { start, end };
  }
  return null;
}

/**
 * Returns the end offset of the flow collection or quoted string that starts at `from`. The lexer gets only the text from that offset, as a separate YAML
 * document. The value is then at the top level, where YAML allows unindented continuation lines.
 */
function endOf(text: string, from: number): number | null {
  let depth = 0;
  for (const { type, end } of tokens(text, from)) {
    if (type === 'flow-error-end') return null;
    if (type === 'flow-seq-start' || type === 'flow-map-start') depth += 1;
    if (type === 'flow-seq-end' || type === 'flow-map-end') depth -= 1;
    if (depth === 0 && end > from) return end;
  }
  return null;
}

/** The lexer adds these tokens, which are not in the text. */
const MARKS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

function* tokens(text: string, from: number): Generator<{ type: string; start: number; end: number }> {
  let [start, before] = [from, ''];
  for (const token of new Lexer().lex(text.slice(from))) {
    const end = start + (MARKS.includes(token) ? 0 : token.length);
    yield { type: before === CST.SCALAR ? 'text' : (CST.tokenType(token) ?? ''), start, end };
    [start, before] = [end, token];
  }
}
