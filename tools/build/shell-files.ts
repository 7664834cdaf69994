import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Metafile, Plugin } from 'esbuild';
import { shellFile, wholeShellFile } from '../../src/model/shell-file.ts';

const READER = 'src/model/shell-file.ts';
const call = /\b(shellFile|wholeShellFile)\(\s*import\.meta\.url,\s*'([^']+)',?\s*\)/g;

/** Writes the text of each shell file into the bundle, in place of the call that reads it. */
export const shellFiles: Plugin = {
  name: 'shell-files',
  setup: (build) => {
    // An import that is no longer used must leave nothing of the reader in the bundle.
    build.onResolve({ filter: /\/shell-file\.ts$/ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path),
      sideEffects: false,
    }));
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const contents = readFileSync(path, 'utf8').replace(call, (_call, name: string, file: string) => {
        const read = name === 'shellFile' ? shellFile : wholeShellFile;
        return JSON.stringify(read(pathToFileURL(path).href, file));
      });
      return { contents, loader: 'ts' };
    });
  },
};

/** Throws when the built program would read a shell file itself, because there is none beside it. */
export function refuseReadingShell({ outputs }: Pick<Metafile, 'outputs'>): void {
  const reads = Object.values(outputs).some(({ inputs }) => (inputs[READER]?.bytesInOutput ?? 0) > 0);
  if (reads)
    throw new Error(
      "A module reads a shell file in a way that the build does not see: write shellFile(import.meta.url, './NAME.sh').",
    );
}
