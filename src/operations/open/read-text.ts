import { readFile } from 'node:fs/promises';
import { readTextFile } from '../../files/read-text.ts';

/** Reads the configuration, or a file that it names. */
export function readText(file: string): Promise<string> {
  return readTextFile(file, 'config.unreadable');
}

/** Reads a file that another program has written. It may be UTF-16, as after `>` in Windows PowerShell, and may begin with a byte order mark. */
export async function readForeignText(file: string): Promise<string> {
  const bytes = await readFile(file);
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  return new TextDecoder(isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8').decode(bytes);
}
