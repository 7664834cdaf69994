import { randomBytes } from 'node:crypto';
import { open, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { replaceFile } from '../files/replace.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotWrite } from '../model/file-error.ts';
import { fileToReplace } from './open/paths.ts';

/** Every HTML report has this text in its first lines. */
const MARK = '<meta name="generator" content="keelson ';
const HEAD_BYTES = 1024;

/** Rejects if an HTML report cannot be written to `file`, and leaves the file as it is. `savedPlan` is the file of `plan --out`. */
export async function checkPageFile(file: string, savedPlan?: string): Promise<void> {
  if (file === '' || file === '-') throw refused(file, '--html needs the name of a file');
  if (file.endsWith('/')) throw refused(file, `${file} names a directory, and --html needs a file`);
  if (savedPlan !== undefined && resolve(savedPlan) === resolve(file))
    throw refused(file, `--out and --html both name ${file}`);
  await atTarget(file, async (target) => {
    const trial = join(dirname(target), `.keelson-${randomBytes(6).toString('hex')}.tmp`);
    try {
      await writeFile(trial, MARK, { flag: 'wx' });
    } finally {
      await rm(trial, { force: true });
    }
  });
}

/** Writes an HTML report atomically. A new file is readable only by its owner, because the report shows how machines are configured. */
export async function writePageFile(file: string, page: string): Promise<void> {
  await atTarget(file, (target) => replaceFile(target, page));
}

/** Calls `write` with the path after resolving links. An existing file must be empty or an HTML report, so that a typo cannot overwrite cluster.yaml. */
async function atTarget(file: string, write: (target: string) => Promise<void>): Promise<void> {
  try {
    const target = await fileToReplace(file);
    const head = await headOf(target);
    if (head.trim() !== '' && !head.includes(MARK))
      throw refused(file, `${file} already exists, and is not a report of keelson`);
    await write(target);
  } catch (error) {
    if (error instanceof KeelsonError) throw refused(file, error.message);
    throw new KeelsonError('output.page', `the page ${cannotWrite(file, error)}`, { where: file, cause: error });
  }
}

/** Returns the beginning of a file; nothing if the file does not exist. */
async function headOf(path: string): Promise<string> {
  const handle = await open(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
  if (handle === null) return '';
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEAD_BYTES));
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await handle.close();
  }
}

function refused(file: string, message: string): KeelsonError {
  return new KeelsonError('output.page', message, file === '' ? {} : { where: file });
}
