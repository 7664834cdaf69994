/** The first line of every file that keelson writes on a machine, except keys and certificates. In a script it follows the shebang. */
export const MARK = '# Written by keelson.';

/** Whether keelson has written a file with this text. */
export function hasMark(text: string | undefined): boolean {
  return text?.startsWith(`${MARK}\n`, text.startsWith('#!') ? text.indexOf('\n') + 1 : 0) === true;
}

/** Returns the text of a file that keelson gives to the user. */
export function withoutMark(text: string): string {
  return hasMark(text) ? text.replace(`${MARK}\n`, '') : text;
}
