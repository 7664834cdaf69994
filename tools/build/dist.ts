import { existsSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from './bundle.ts';
import { writeDeclarations } from './declarations.ts';
import { notices } from './notices.ts';
import { isBuilt, stampFile, startOfBuild } from './sources.ts';

/** Builds the parts of dist/ that are stale: the bundle, and with `types` the library's declarations. */
export async function buildDist(root: string, { force, types }: { force: boolean; types: boolean }): Promise<void> {
  // This file exists while the declarations belong to the bundle.
  const declared = join(root, 'dist/.declared');
  if (force || !isBuilt(root)) {
    const started = startOfBuild();
    rmSync(declared, { force: true });
    const metafile = await bundle(root);
    writeFileSync(join(root, 'dist/THIRD-PARTY-NOTICES.txt'), notices(root, metafile));
    const stamp = join(root, 'dist', stampFile);
    rmSync(stamp, { force: true });
    writeFileSync(stamp, '');
    utimesSync(stamp, started, started);
  }
  if (!types || existsSync(declared) || !existsSync(join(root, 'src/index.ts'))) return;
  const { problem } = await writeDeclarations(root);
  if (problem !== undefined) throw new Error(problem.trimEnd());
  writeFileSync(declared, '');
}
