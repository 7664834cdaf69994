import { execFile } from 'node:child_process';
import { existsSync, fstatSync } from 'node:fs';
import { appendFile, chmod, lstat, mkdir, readdir, readFile, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { KeelsonError } from '../model/errors.ts';
import { cannotWrite } from '../model/file-error.ts';
import { pathWord } from '../model/shell-word.ts';
import { setMode } from './owner.ts';
import { replaceFile } from './replace.ts';

/** Users commit the vault's host keys, so its directory counts as a checkout even before `git init`. */
const MARKS = ['.git', '.keelson'];

/**
 * Makes git ignore a file or directory that holds secrets, by a line in the `.gitignore` beside it. The parent directory must exist. Does nothing outside a
 * checkout. No line helps against a path that git tracks already, so such a path is refused, unless `tracked` is `leave`.
 */
export async function keepOutOfGit(path: string, tracked: 'refuse' | 'leave' = 'refuse'): Promise<void> {
  const [folder, name] = [dirname(resolve(path)), basename(resolve(path))];
  if (!isInCheckout(folder)) return;
  if (await isTracked(path)) {
    if (tracked === 'leave') return;
    throw new KeelsonError('usage', `git tracks ${path}, so the next commit would publish its secrets`, {
      where: path,
      action: `Run git -C ${pathWord(folder)} rm --cached ${pathWord(name)}, and then this command again. Treat the keys in earlier commits as leaked.`,
    });
  }
  if (await gitAgrees(folder, 'check-ignore', '--quiet', '--', `./${name}`)) return;
  const list = join(folder, '.gitignore');
  await addLine(list, `/${patternFor(name)}`).catch((error: unknown) => {
    throw new KeelsonError('usage', `${path} holds secrets, and git must ignore it, but ${cannotWrite(list, error)}`, {
      where: list,
      action: 'Make that file writable, or choose a place outside the checkout.',
      cause: error,
    });
  });
}

export async function isTracked(path: string): Promise<boolean> {
  const [folder, name] = [dirname(resolve(path)), basename(resolve(path))];
  return isInCheckout(folder) && gitAgrees(folder, '--literal-pathspecs', 'ls-files', '--error-unmatch', '--', name);
}

/**
 * Makes git ignore an encrypted backup, with one pattern for all `*.backup` of its directory. Never rejects, because the backup matters more.
 *
 * In a repository the pattern goes to `info/exclude`. A changed `.gitignore` would fail a pipeline's `git pull --rebase`.
 */
export async function keepBackupOutOfGit(path: string): Promise<void> {
  try {
    const [folder, name] = [await realpath(dirname(path)), basename(path)];
    if (!isInCheckout(folder) || (await gitAgrees(folder, 'check-ignore', '--quiet', '--', `./${name}`))) return;
    const exclude = await gitSays(folder, 'rev-parse', '--git-path', 'info/exclude');
    const prefix = (await gitSays(folder, 'rev-parse', '--show-prefix')) ?? '';
    const list = resolve(folder, exclude ?? '.gitignore');
    await mkdir(dirname(list), { recursive: true });
    await addLine(list, `/${patternFor(prefix)}${name.endsWith('.backup') ? '*.backup' : patternFor(name)}`);
  } catch {}
}

/** If the shell has redirected this descriptor to a file in the working directory, makes git ignore that file, and lets only its owner read it. */
export async function keepOutputOutOfGit(descriptor: number): Promise<void> {
  const output = fstatSync(descriptor, { bigint: true });
  if (!output.isFile()) return;
  for (const name of await readdir('.').catch(() => [])) {
    const found = await lstat(name, { bigint: true }).catch(() => null);
    if (found?.ino !== output.ino || found.dev !== output.dev) continue;
    await keepOutOfGit(name);
    await setMode(() => chmod(name, 0o600));
  }
}

export function isInCheckout(folder: string): boolean {
  const parent = dirname(folder);
  return MARKS.some((mark) => existsSync(join(folder, mark))) || (parent !== folder && isInCheckout(parent));
}

/** A pattern cannot hold a line break, but a question mark matches one. */
function patternFor(path: string): string {
  return path.replace(/[\\*?[ ]/g, '\\$&').replace(/[\r\n]/g, '?');
}

/** Returns git's output if it exits with 0. Null also if git is not installed, or the directory is no repository yet. */
export function gitSays(folder: string, ...args: readonly string[]): Promise<string | null> {
  return promisify(execFile)('git', args, { cwd: folder }).then(
    ({ stdout }) => stdout.replace(/\n$/, ''),
    () => null,
  );
}

export async function gitAgrees(folder: string, ...args: readonly string[]): Promise<boolean> {
  return (await gitSays(folder, ...args)) !== null;
}

async function addLine(file: string, line: string): Promise<void> {
  if (!existsSync(file)) return replaceFile(file, `${line}\n`, { mode: 0o644 });
  const text = await readFile(file, 'utf8');
  // git obeys the last line that matches, so an exception below an earlier copy of the line would win.
  const lines = text.split('\n');
  if (lines.lastIndexOf(line) > lines.findLastIndex((one) => one.startsWith('!'))) return;
  await appendFile(file, `${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`);
}
