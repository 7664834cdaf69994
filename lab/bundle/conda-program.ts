import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from './command.ts';

/** The old releases of Kubernetes that come from conda-forge. Only one test needs them, and each would take a quarter of an hour to build. */
export const condaReleases: readonly string[] = ['v1.31.4', 'v1.32.2', 'v1.33.4'];

/** Takes one program out of conda-forge's packages, each given as `NAME=VERSION`. Needs `micromamba`. */
export async function takeFromConda(packages: readonly string[], name: string, workDir: string, output: string) {
  const prefix = join(workDir, 'environment');
  await run(['micromamba', 'create', '--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge', ...packages]);
  await copyFile(join(prefix, 'bin', name), output);
}
