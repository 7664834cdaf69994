// All quoting for shells is here: `quote` for the scripts that keelson runs, and `word` for the commands that people copy from its output.

/** Quotes an argument for a POSIX shell. Within single quotes every character is literal. */
export function quote(argument: string): string {
  if (argument.includes('\0')) throw new TypeError('an argument of a command holds a NUL character');
  return `'${argument.replaceAll("'", `'\\''`)}'`;
}

/** zsh expands a word that begins with `=`. */
const PLAIN = /^(?!=)[\w./:@%+=,-]+$/;

/** These characters may not reach the screen as they are: keelson replaces controls, and typographic quotes become ASCII quotes without UTF-8. */
const UNPRINTABLE = /[^ -~\p{L}\p{M}\p{N}]/u;

/** Returns the text as one word of a printed command, on one line. It is quoted only if a shell would change it. */
export function word(text: string): string {
  if (PLAIN.test(text)) return text;
  if (!UNPRINTABLE.test(text)) return quote(text);
  // $'…' is shorter, but dash lacks it. It is needed only for newlines at the end, which a command substitution drops.
  const body = text.replace(/(?<!\n)\n+$/, '');
  const end = "$'\\n'".repeat(text.length - body.length);
  return `"$(printf %b '${body.replace(/[^ -~\p{L}\p{M}\p{N}]|['\\!]/gu, escaped)}')"${end}`;
}

function escaped(character: string): string {
  if (character === '\n') return '\\n';
  return Array.from(new TextEncoder().encode(character), (byte) => `\\0${byte.toString(8).padStart(3, '0')}`).join('');
}

/** Returns a path as one word that no program takes for a flag. A leading `~/` still means the home directory. */
export function pathWord(path: string): string {
  if (/^~\/./s.test(path)) return `~/${word(path.slice(2))}`;
  return word(pathArgument(path));
}

/** Returns the path with `./` before a leading dash. A dash alone stands for standard input or output. */
export function pathArgument(path: string): string {
  return /^-./s.test(path) ? `./${path}` : path;
}

/** Returns a name as the last word of a command. The names of RBAC objects and of kubeconfig entries may begin with a dash. */
export function lastWord(name: string): string {
  return name.startsWith('-') ? `-- ${word(name)}` : word(name);
}

export function commandText(...words: readonly string[]): string {
  return words.map(word).join(' ');
}

/** Matches the quoted words that {@link word} returns. A line break within one would change the command. */
export const QUOTED_WORD = /'[^']*'(?:\\''[^']*')*|"\$\(printf %b '[^']*'\)"/;
