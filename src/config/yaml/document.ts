import {
  Composer,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  type Node,
  Parser,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { largeInteger } from '../../model/large-integers.ts';
import { joinedFields } from './pasted-text.ts';
import { type Path, quote } from './path.ts';
import type { Place } from './place.ts';
import type { ConfigCode } from './problem.ts';
import { withAdvice } from './problem-text.ts';

export interface DocumentProblem {
  code: ConfigCode;
  path: Path;
  offset: number;
  said: string;
}

/** The only YAML document of a file, as plain values, with the offsets of all values. */
export interface ConfigDocument {
  value: unknown;
  place: Place;
  problems: readonly DocumentProblem[];
}

// The limit for the number of values. The largest supported cluster has about 50,000: 5,000 nodes with ten fields each. A value counts again each time an
// alias repeats it.
const MAX_VALUES = 100_000;
const MAX_DEPTH = 32;
// The limit for the number of YAML tokens. It bounds the parser's work, because even a one-character syntax error can be costly to parse. A real file with
// 5,000 machines has up to 400,000 tokens.
const MAX_TOKENS = 500_000;
const MAX_SCALAR = 8192;
const MAX_KEY = 256;
const MAX_SYNTAX_PROBLEMS = 10;

/** Reads the only YAML document of a file. If the text contains no valid document, `value` is undefined, and `problems` contains the reasons. */
export function readDocument(text: string): ConfigDocument {
  const composed = compose(text);
  if (composed.problems.length > 0 || composed.document === null) {
    return { value: undefined, place: { value: 0 }, problems: composed.problems };
  }
  const { contents } = composed.document;
  if (contents === null || (isScalar(contents) && contents.value === null)) {
    const empty = withAdvice('is empty', 'write one with keelson init');
    return { value: undefined, place: { value: 0 }, problems: [problem('config.syntax', 0, empty)] };
  }
  const walk = new Walk();
  const { value, place } = walk.read(contents, [], 0);
  // No value is returned if reading stopped early, because all later fields would be reported as missing.
  return { value: walk.stoppedEarly() ? undefined : value, place, problems: walk.problems };
}

function compose(text: string): { document: Document | null; problems: DocumentProblem[] } {
  if (hasTooManyTokens(text)) {
    const large = withAdvice(
      `has more than ${MAX_TOKENS} YAML tokens, which is keelson’s limit`,
      'check that this is the right file',
    );
    return { document: null, problems: [problem('config.too-large', 0, large)] };
  }
  // The parser's check for duplicate keys is off, because it compares every pair of keys, which takes minutes with a hostile file. keelson checks for
  // duplicates later.
  const composer = new Composer({
    uniqueKeys: false,
    prettyErrors: false,
    version: '1.2',
    schema: 'core',
    logLevel: 'silent',
  });
  let document: Document | null = null;
  try {
    for (const next of composer.compose(new Parser().parse(text), true, text.length)) {
      if (document !== null) {
        const several = withAdvice('a second document begins here', 'keep one cluster in one file');
        return { document, problems: [problem('config.syntax', next.range[0], several)] };
      }
      document = next;
    }
  } catch (error) {
    // A stack overflow from deep nesting is the only exception that an input text can cause in the parser.
    if (!(error instanceof RangeError)) throw error;
    return { document, problems: [problem('config.syntax', 0, tooDeep)] };
  }
  return { document, problems: document === null ? [] : syntaxProblems(document, text) };
}

const tooDeep = withAdvice('is nested too deeply', 'check that this is the right file');

function hasTooManyTokens(text: string): boolean {
  let count = 0;
  for (const _token of new Lexer().lex(text)) if (++count > MAX_TOKENS) return true;
  return false;
}

/** Matches the parser's message for a cron schedule without quotes, because in YAML a star begins an alias. */
const BARE_STAR = /^(?:Unexpected alias at node end|Alias cannot be an empty string)/;

const DEEPER = /^Nested mappings are not allowed in compact mappings/;
/** The parser's message for a line with wrong indentation. */
const UNEVEN = /^All (?:mapping|sequence|collection) items must start at the same column/;

function syntaxProblems(document: Document, text: string): DocumentProblem[] {
  const found = [...document.errors, ...document.warnings].slice(0, MAX_SYNTAX_PROBLEMS);
  // In some places the parser catches a stack overflow itself, and reports it like a syntax error.
  if (found.some(({ message }) => /call stack|stack overflow/i.test(message)))
    return [problem('config.syntax', 0, tooDeep)];
  const joined = found.length === 0 ? [] : joinedFields(text);
  if (joined.length > 0) return joined.map((one) => ({ ...one, path: [] }));
  // A cron schedule without quotes causes one error for each star. Only the first one is reported.
  const stars = found.filter(({ message }) => BARE_STAR.test(message));
  const problems = found.flatMap((error) => {
    if (stars.includes(error)) {
      const text = withAdvice('text that begins with * has no quotes', 'write it in quotes');
      return error === stars[0] ? [problem('config.syntax', error.pos[0], text)] : [];
    }
    if (UNEVEN.test(error.message)) {
      const uneven = withAdvice(
        'is not indented like the lines next to it',
        'indent it with as many spaces as they have',
      );
      return [problem('config.syntax', error.pos[0], uneven)];
    }
    if (DEEPER.test(error.message)) {
      const deeper = withAdvice(
        'is followed by a line that is indented further',
        'indent both with the same number of spaces',
      );
      return [problem('config.syntax', error.pos[0], deeper)];
    }
    // This error is dropped if the parser has reported a more precise one at the same position.
    if (found.some((other) => DEEPER.test(other.message) && other.pos[0] === error.pos[0])) return [];
    const wrong = /^[\x20-\x7e]{1,200}$/.test(error.message) ? lowerFirst(error.message) : 'is not valid YAML';
    return [problem('config.syntax', error.pos[0], withAdvice(wrong, 'correct the YAML here'))];
  });
  if (document.directives?.yaml.explicit === true && document.directives.yaml.version !== '1.2') {
    problems.push(problem('config.syntax', 0, withAdvice('asks for an old version of YAML', 'remove the line %YAML')));
  }
  return problems;
}

function problem(code: ConfigCode, offset: number, text: string): DocumentProblem {
  return { code, path: [], offset, said: text };
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}

interface Read {
  value: unknown;
  place: Place;
}

const coreTags = new Set(
  ['str', 'int', 'float', 'bool', 'null', 'map', 'seq'].map((name) => `tag:yaml.org,2002:${name}`),
);

class Walk {
  readonly problems: DocumentProblem[] = [];
  readonly #anchors = new Map<string, Node>();
  readonly #open = new Set<Node>();
  #values = 0;

  stoppedEarly(): boolean {
    return this.#values > MAX_VALUES;
  }

  read(node: unknown, path: Path, depth: number): Read {
    const start = startOf(node);
    if (++this.#values > MAX_VALUES) {
      if (this.#values === MAX_VALUES + 1) {
        this.#add(
          'config.too-large',
          path,
          start,
          withAdvice(`holds more than ${MAX_VALUES} values`, 'use fewer aliases'),
        );
      }
      return nothing(start);
    }
    if (depth > MAX_DEPTH) {
      this.#add(
        'config.too-large',
        path,
        start,
        withAdvice(`is nested more than ${MAX_DEPTH} deep`, 'use fewer levels'),
      );
      return nothing(start);
    }
    if (isAlias(node)) return this.#readAlias(node.source, start, path, depth);
    if (!isMap(node) && !isSeq(node) && !isScalar(node)) return this.#empty(path, start);
    if (node.tag !== undefined && !coreTags.has(node.tag)) {
      this.#add('config.syntax', path, start, withAdvice(`has the tag ${quote(node.tag)}`, 'write the plain value'));
      return nothing(start);
    }
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, node);
    // An integer that is too large for a number becomes text, which sysctls and flags accept.
    const digits = isScalar(node) && typeof node.value === 'number' ? largeInteger(node.source ?? '') : null;
    if (isScalar(node)) return this.#readScalar(digits ?? node.value, path, start);
    this.#open.add(node);
    const read = isMap(node) ? this.#readMap(node, path, depth) : this.#readList(node, path, depth);
    this.#open.delete(node);
    return read;
  }

  #readAlias(name: string, start: number, path: Path, depth: number): Read {
    const target = this.#anchors.get(name);
    if (target !== undefined && !this.#open.has(target)) return this.read(target, path, depth);
    const wrong = target === undefined ? `refers to ${quote(name)}, which is not defined above` : 'refers to itself';
    this.#add('config.alias', path, start, withAdvice(wrong, 'write the value itself'));
    return nothing(start);
  }

  #readScalar(value: unknown, path: Path, start: number): Read {
    const place = { value: start };
    if (value === null || value === undefined) return this.#empty(path, start);
    if (typeof value === 'string' && value.length > MAX_SCALAR) {
      this.#add(
        'config.invalid-value',
        path,
        start,
        withAdvice(`is longer than ${MAX_SCALAR} characters`, 'shorten it'),
      );
      return nothing(start);
    }
    if (typeof value === 'number' && !Number.isFinite(value)) {
      this.#add('config.invalid-value', path, start, withAdvice('is not a finite number', 'write a number'));
      return nothing(start);
    }
    return { value, place };
  }

  #readList(node: YAMLSeq, path: Path, depth: number): Read {
    const children = new Map<number, Place>();
    const value: unknown[] = [];
    for (const [index, item] of node.items.entries()) {
      const read = this.read(item, [...path, index], depth + 1);
      children.set(index, read.place);
      value.push(read.value);
      if (this.stoppedEarly()) break;
    }
    return { value, place: { value: startOf(node), children } };
  }

  #readMap(node: YAMLMap, path: Path, depth: number): Read {
    const children = new Map<string, Place>();
    const value: Record<string, unknown> = {};
    for (const pair of node.items) {
      const at = startOf(pair.key) || startOf(pair.value);
      const key = this.#readKey(pair.key, path, at);
      if (key === null) continue;
      const here = [...path, key];
      const read = pair.value === null ? this.#empty(here, at) : this.read(pair.value, here, depth + 1);
      if (children.has(key))
        this.#add('config.duplicate-key', here, at, withAdvice('is given twice', 'keep one of them'));
      children.set(key, { ...read.place, key: at });
      value[key] = read.value;
      if (this.stoppedEarly()) break;
    }
    return { value, place: { value: startOf(node), children } };
  }

  #readKey(node: unknown, path: Path, at: number): string | null {
    if (!isScalar(node)) {
      this.#add('config.syntax', path, at, withAdvice('has a key that is not a word', 'write keys as plain words'));
      return null;
    }
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, node);
    const key = typeof node.value === 'string' ? node.value : (node.source ?? '');
    // The key `__proto__` is refused, because copying an object with this key would change the copy's prototype.
    if (key.length <= MAX_KEY && key !== '__proto__') return key;
    this.#add('config.unknown-key', path, at, withAdvice(`has the key ${quote(key)}`, 'remove it'));
    return null;
  }

  #empty(path: Path, start: number): Read {
    this.#add('config.wrong-type', path, start, withAdvice('is empty', 'give a value, or remove the line'));
    return nothing(start);
  }

  #add(code: ConfigCode, path: Path, offset: number, text: string): void {
    this.problems.push({ code, path, offset, said: text });
  }
}

/** Returns null as a placeholder for an unusable value whose problem is already reported. No field of the schema accepts null. */
function nothing(start: number): Read {
  return { value: null, place: { value: start } };
}

function startOf(node: unknown): number {
  const range = (node as { range?: readonly number[] | null } | null | undefined)?.range;
  return range?.[0] ?? 0;
}
