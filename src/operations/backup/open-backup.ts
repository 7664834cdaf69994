import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { readDocument } from '../../config/yaml/document.ts';
import { SEALED_FILES } from '../../desired/operator-files.ts';
import { keepOutOfGit } from '../../files/git-ignore.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { backupTexts, CONFIGURATION, FILES, isLaterFormat, NOTE, unsealFiles } from '../../vault/backup.ts';
import type { Located } from '../open/context.ts';
import { namedPaths } from '../open/named-files.ts';
import { mustBeFree, openWithKeys } from './open-with-keys.ts';
import { parseBackupNote } from './verify.ts';

/**
 * Extracts cluster.yaml and the files that it refers to from a backup into a directory, and returns their paths. Never replaces an existing file. Other files in
 * the backup are ignored, because the backup may come from an untrusted source. A backup of `backup create --host` has no cluster.yaml, and is extracted whole.
 */
export async function openBackup(file: string, folder: string, identityFile: string): Promise<readonly string[]> {
  const parts = await backupTexts(file, identityFile);
  if (isLaterFormat(parts)) return openWithKeys(file, folder, identityFile);
  const text = parts.get(CONFIGURATION) ?? '';
  const files = await filesIn(parts, stringsIn(readDocument(text).value), identityFile);
  return writeAll([{ path: CONFIGURATION, text, mode: 0o666 }, ...files], folder);
}

/** Extracts the files and directories that an existing cluster.yaml names in its own directory, if they do not exist. Returns the paths of the new files. */
export async function takeMissingFiles(
  file: string,
  { config, folder, identityFile }: Located,
): Promise<readonly string[]> {
  const missing = Object.values(namedPaths(config))
    .flat()
    .filter((path) => inside(path) === normalize(path) && !existsSync(join(folder, path)));
  if (missing.length === 0) return [];
  // The restore reports a backup that is unreadable, or that belongs to another cluster.
  const parts = await backupTexts(file, identityFile).catch(() => null);
  if (parts === null || parseBackupNote(parts.get(NOTE) ?? '{}').cluster !== config.metadata.name) return [];
  return writeAll(await filesIn(parts, missing, identityFile), folder);
}

interface Carried {
  path: string;
  text: string | Uint8Array;
  mode: number;
}

/** Returns the backup's files that have one of the `named` paths, or lie in such a directory. */
async function filesIn(
  parts: ReadonlyMap<string, string>,
  named: readonly string[],
  identityFile: string,
): Promise<readonly Carried[]> {
  const { [SEALED_FILES]: sealed, ...plain } = JSON.parse(parts.get(FILES) ?? '{}') as Record<string, string>;
  const secret = sealed === undefined ? [] : await unsealFiles(sealed, identityFile);
  const roots = named.map((path) => join(path, '/'));
  const all = [
    ...Object.entries(plain).map(([path, text]) => ({ path, text, mode: 0o666 })),
    ...secret.map(([path, text]) => ({ path, text, mode: 0o600 })),
  ].filter(({ path }) => roots.some((root) => join(path, '/').startsWith(root)));
  // A values file may also be part of its chart's directory.
  return [...new Map(all.map((one) => [inside(one.path), one])).values()];
}

async function writeAll(files: readonly Carried[], folder: string): Promise<readonly string[]> {
  const places = files.map(({ path, ...file }) => ({ place: join(folder, inside(path)), ...file }));
  for (const { place } of places) await mustBeFree(place);
  for (const { place, text, mode } of places) {
    try {
      await mkdir(dirname(place), { recursive: true });
      if (mode === 0o600) await keepOutOfGit(place, 'leave');
      await writeFile(place, text, { flag: 'wx', mode });
    } catch (error) {
      throw new KeelsonError('backup.unwritten', cannotWrite(place, error), { where: place, cause: error });
    }
  }
  return places.map(({ place }) => place);
}

/** Returns all strings in a YAML value. It does not use the schema, so it also works with a cluster.yaml that this version of keelson rejects. */
function stringsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return value === '' ? [] : [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(stringsIn) : [];
}

/**
 * Maps a path from cluster.yaml to a path inside the output directory. For example, `../cni/calico.yaml` becomes `outside/cni/calico.yaml`. Paths that begin with
 * a dot are also moved to `outside/`: the output directory may be a home directory, where a shell could run such a file.
 */
function inside(path: string): string {
  const plain = normalize(path);
  const isOutside = isAbsolute(plain) || /^(?:\.|~(?:\/|$))/.test(plain);
  return isOutside ? join('outside', plain.replace(/^(?:~?\/+|(?:\.\.\/)+)/, '')) : plain;
}
