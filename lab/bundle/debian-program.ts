import { copyFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from './command.ts';

/** Downloads a Debian package with this computer's own apt into an empty directory, and returns its path. */
export async function downloadDebian(debianPackage: string, directory: string): Promise<string> {
  try {
    await run(['apt-get', 'download', debianPackage], { cwd: directory });
  } catch (error) {
    const advice = `the Debian package ${debianPackage} could not be fetched; run \`apt-get update\` and try again`;
    throw new Error(`${advice}\n${(error as Error).message}`);
  }
  const archive = (await readdir(directory)).find((name) => name.endsWith('.deb'));
  if (archive === undefined) {
    throw new Error(`apt-get download ${debianPackage} left no package behind`);
  }
  return join(directory, archive);
}

/** Takes one file out of a Debian file system, and returns the version of its package. This computer's own package might need a newer libc than machines have. */
export async function takeFromDebian(root: string, debianPackage: string, file: string, output: string) {
  await copyFile(join(root, file), output);
  const row = await run(['dpkg-query', `--admindir=${join(root, 'var/lib/dpkg')}`, '--show', debianPackage]);
  return row.slice(row.indexOf('\t')).trim();
}
