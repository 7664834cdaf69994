import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The tolerance for file times. A file's modification time is that of the kernel's last tick, which may be some milliseconds before the moment. */
const TICK_MS = 20;

/** The file that the launcher compares with the sources. Its modification time is the start of the build. */
export const stampFile = '.built';

/** Returns the time that a build that starts now records as its start, so that every later change is younger. */
export function startOfBuild(): Date {
  return new Date(Date.now() - TICK_MS);
}

/** Returns whether no source has changed since the last build started. The launcher checks the same in shell. */
export function isBuilt(root: string): boolean {
  const stamp = join(root, 'dist', stampFile);
  if (!existsSync(stamp)) return false;
  const built = statSync(stamp).mtimeMs;
  return !sourcesOf(root).some((path) => statSync(path).mtimeMs > built);
}

// Folders count as well: a directory that lost a file is younger.
function sourcesOf(root: string): string[] {
  const source = join(root, 'src');
  const below = readdirSync(source, { recursive: true, encoding: 'utf8' }).map((path) => join(source, path));
  return [source, ...below, join(root, 'package.json'), join(root, 'package-lock.json')];
}
