import { createWriteStream, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { type TarEntry, tarBytes } from '../../src/files/tar.ts';

/** The library is for programs that install the package with npm. */
const leftOut = ['dist/lib'];

/** Writes the program and its Node as one archive, which needs nothing else where it is unpacked. Equal content gives equal bytes. */
export async function writeArchive(path: string, name: string, entries: readonly TarEntry[]): Promise<void> {
  const below = entries.map((entry) => ({ ...entry, path: `${name}/${entry.path}` }));
  await pipeline(Readable.from(tarBytes(below)), createGzip(), createWriteStream(path));
}

/** Returns the files of the package's directory, in the order of their names. */
export function programEntries(folder: string): readonly TarEntry[] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return paths
    .filter((path) => !leftOut.some((out) => `${path}/`.startsWith(`${out}/`)))
    .filter((path) => statSync(join(folder, path)).isFile())
    .map((path) => ({
      type: 'file',
      path,
      mode: path.startsWith('bin/') ? 0o755 : 0o644,
      from: join(folder, path),
    }));
}
