import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { run } from './command.ts';
import type { Recipe } from './recipe.ts';

/** The old releases of Kubernetes that come from conda-forge. Each would take a quarter of an hour to build. */
export const condaReleases: readonly string[] = ['v1.31.4', 'v1.32.2', 'v1.33.4'];

/** Adds the dynamic loader to the images of Kubernetes' components, because some of conda-forge's builds need it. It comes with any program of Debian. */
export function withLoader(recipe: Recipe): Recipe {
  const base = { programs: [], librariesOf: ['/usr/bin/true'], plugins: [], links: {} };
  return { ...recipe, images: recipe.images.map((one) => (one.name.startsWith('kube-') ? { base, ...one } : one)) };
}

/** Several programs come from one package, which only the first call must download. */
const oneAtATime = pLimit(1);

/** Takes one program out of conda-forge's packages, each given as `NAME=VERSION`. Needs `micromamba`. */
export async function takeFromConda(packages: readonly string[], name: string, workDir: string, output: string) {
  const prefix = join(workDir, 'environment');
  await oneAtATime(() =>
    run([
      'micromamba',
      'create',
      '--yes',
      '--quiet',
      '--prefix',
      prefix,
      '--override-channels',
      '--channel',
      'conda-forge',
      ...packages,
    ]),
  );
  await copyFile(join(prefix, 'bin', name), output);
}
