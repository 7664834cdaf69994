import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { readDocument } from '../../config/yaml/document.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { backupTexts, CONFIGURATION, FILES, isLaterFormat } from '../../vault/backup.ts';
import { mustBeFree, openWithKeys } from './open-with-keys.ts';

/**
 * Extracts cluster.yaml and the files that it refers to from a backup into a directory, and returns their paths. Never replaces an existing file. Other files in
 * the backup are ignored, because the backup may come from an untrusted source. A backup of `backup create --host` has no cluster.yaml, and is extracted whole.
 */
export async function openBackup(file: string, folder: string, identityFile: string): Promise<readonly string[]> {
  const parts = await backupTexts(file, identityFile);
  if (isLaterFormat(parts)) return openWithKeys(file, folder, identityFile);
  const texts = new Map([[CONFIGURATION, parts.get(CONFIGURATION) ?? '']]);
  const files = JSON.parse(parts.get(FILES) ?? '{}') as Record<string, string>;
  const { value } = readDocument(texts.get(CONFIGURATION) ?? '');
  const named = new Set(stringsIn(value).map((path) => normalize(path)));
  for (const [path, text] of Object.entries(files)) {
    const plain = normalize(path);
    // cluster.yaml names either the file itself or the directory that contains it.
    if (named.has(plain) || named.has(dirname(plain))) texts.set(path, text);
  }
  const places = [...texts].map(([path, text]) => ({ place: join(folder, inside(path)), text }));
  for (const { place } of places) await mustBeFree(place);
  for (const { place, text } of places) {
    try {
      await mkdir(dirname(place), { recursive: true });
      await writeFile(place, text, { flag: 'wx' });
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
