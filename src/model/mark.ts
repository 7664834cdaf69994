/** The first line of every file that keelson writes on a machine, except keys and certificates. In a script it follows the shebang. */
export const MARK = '# Written by keelson.';

/** Whether a file's text begins with {@link MARK}, which shows that keelson wrote the file. */
export function hasMark(text: string | undefined): boolean {
  return text?.startsWith(`${MARK}\n`, text.startsWith('#!') ? text.indexOf('\n') + 1 : 0) === true;
}

/** Removes the line `# Written by keelson.` from a file that `keelson release` hands over to the user. */
export function withoutMark(text: string): string {
  return hasMark(text) ? text.replace(`${MARK}\n`, '') : text;
}
