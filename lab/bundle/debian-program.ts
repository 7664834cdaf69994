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

/** Takes one file out of a Debian package and returns the package's version. The package is downloaded and unpacked, but not installed. */
export async function takeFromDebian(debianPackage: string, file: string, workDir: string, output: string) {
  const archive = await downloadDebian(debianPackage, workDir);
  const unpacked = join(workDir, 'unpacked');
  await run(['dpkg-deb', '--extract', archive, unpacked]);
  await copyFile(join(unpacked, file), output);
  return (await run(['dpkg-deb', '--field', archive, 'Version'])).trim();
}
