import { readFile, stat } from 'node:fs/promises';
import { readTextFile } from '../../files/read-text.ts';
import { KeelsonError } from '../../model/errors.ts';

/** Reads the configuration. A pipe is empty the second time, so the command line reads it once and passes the text on. */
export async function readText(file: string): Promise<string> {
  const text = await readTextFile(file, 'config.unreadable');
  if (text === '' && (await stat(file)).isFIFO())
    throw new KeelsonError('config.unreadable', `${file} is a pipe, which this command cannot read by its name`, {
      where: file,
      action: 'Send the configuration to standard input, and give -f -.',
    });
  return text;
}

/** Reads a file that another program has written. It may be UTF-16, as after `>` in Windows PowerShell, and may begin with a byte order mark. */
export async function readForeignText(file: string): Promise<string> {
  const bytes = await readFile(file);
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  return new TextDecoder(isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8').decode(bytes);
}
