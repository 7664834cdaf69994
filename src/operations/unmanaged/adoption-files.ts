import { existsSync } from 'node:fs';
import { readFile, rm, rmdir } from 'node:fs/promises';
import { dirname, relative, resolve } from 'node:path';
import * as z from 'zod';
import { makeFolder } from '../../files/owner.ts';
import { replaceFile } from '../../files/replace.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import { cannotWrite } from '../../model/file-error.ts';

/**
 * The list of files that an adoption writes on this computer. The list is saved beside cluster.yaml before any of these files is written. It stays until the
 * adoption is finished or undone.
 */
const AdoptionFiles = z.object({
  /**
   * The adoption's progress. The state is `writing` until all `paths` are written, so a later run can recognise an interrupted write. In the state `finishing`,
   * the machines may already have keelson's records.
   */
  state: z.enum(['writing', 'written', 'finishing']),
  /** Files and directories, relative to cluster.yaml. None of them existed before. */
  paths: z.array(z.string()),
});
export type AdoptionFiles = z.output<typeof AdoptionFiles>;

const listOf = (file: string): string => `${file}.adopting`;

/** Reads the list of files that an adoption writes, from `<file>.adopting`, and makes its paths absolute. Returns null if there is no list. */
export async function readAdoptionFiles(file: string): Promise<AdoptionFiles | null> {
  if (!existsSync(listOf(file))) return null;
  const { data } = AdoptionFiles.safeParse(parseJson(await readFile(listOf(file), 'utf8')));
  if (data !== undefined) return { ...data, paths: data.paths.map((path) => resolve(dirname(file), path)) };
  throw new KeelsonError('config.unreadable', `${listOf(file)} is damaged`, {
    where: listOf(file),
    action: 'It only lists the files for keelson adopt --undo. Remove it.',
  });
}

export function noteAdoptionFiles(file: string, { state, paths }: AdoptionFiles): Promise<void> {
  const listed = { state, paths: paths.map((path) => relative(dirname(resolve(file)), path)) };
  return writeNew(listOf(file), `${JSON.stringify(listed, null, 2)}\n`, 0o644);
}

export async function writeNew(path: string, content: string, mode: number): Promise<void> {
  try {
    await makeFolder(dirname(path));
    await replaceFile(path, content, { mode });
  } catch (error) {
    throw new KeelsonError('vault.write-failed', cannotWrite(path, error), { where: path, cause: error });
  }
}

/** Removes `paths`, which an adoption has written, and then the file that lists them (`<file>.adopting`). `paths` may be empty. */
export async function removeAdoptionFiles(file: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) await rm(path, { recursive: true, force: true });
  await rm(listOf(file), { force: true });
  // The directory of the vaults stays if another cluster uses it.
  if (paths.length > 0) await rmdir(resolve(dirname(file), '.keelson')).catch(() => undefined);
}
