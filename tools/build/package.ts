import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { COMMIT_FILE, commitOf } from '../../src/cli/commit.ts';

/**
 * The fields of package.json that the published package takes over. All packages are bundled, so there are no dependencies. The optional ones are a Node for
 * computers whose own is older; npm goes on without it where it reaches no registry.
 */
const published = [
  'name',
  'version',
  'description',
  'license',
  'type',
  'engines',
  'bin',
  'exports',
  'optionalDependencies',
] as const;

const contents = ['bin/keelson', 'docs', 'schema', 'CHANGELOG.md', 'LICENSE', 'README.md'];
const built = ['bin.js', 'chunks', 'lib', 'THIRD-PARTY-NOTICES.txt'];

/** Makes the directory that is published, from the checkout and the built files. */
export function assemblePackage(root: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  mkdirSync(join(to, 'dist'), { recursive: true });
  for (const name of contents) copy(join(root, name), join(to, name));
  for (const name of built) copy(join(root, 'dist', name), join(to, 'dist', name));
  writeFileSync(join(to, COMMIT_FILE), `${commitOf(root) ?? ''}\n`);
  const own = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Record<string, unknown>;
  const manifest = Object.fromEntries(published.map((key) => [key, own[key]]));
  writeFileSync(
    join(to, 'package.json'),
    `${JSON.stringify({ ...manifest, files: [...contents, COMMIT_FILE, 'dist'] }, null, 2)}\n`,
  );
}

function copy(from: string, to: string): void {
  if (existsSync(from)) cpSync(from, to, { recursive: true });
}
