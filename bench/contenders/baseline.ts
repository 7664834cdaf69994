import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { cacheDirectory } from '../../lab/paths.ts';
import { runCommand } from '../../tools/lib/run-command.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { cleanEnvironment } from './types.ts';

/** The last release of keelson 0.1.0. */
const COMMIT = 'caff0fb0';
const root = join(import.meta.dirname, '../..');

/** The release against which bootstrap and restore are measured. */
export const PREVIOUS = { version: '0.2.0', commit: '063c5bb1' } as const;

type Edit = readonly [file: string, old: string, now: string];

/** With these two values, the release wants the same files on the machines as today's code. Otherwise its plan would have steps, and would run their checks. */
const ALIGNED: readonly Edit[] = [
  ['src/render/haproxy.ts', '/run/haproxy/keelson.sock', '/var/lib/haproxy/keelson.sock'],
  ['src/desired/node-system.ts', '...ownModules(desired, on)]', "...ownModules(desired, on), 'nf_conntrack']"],
];

/** Installs the last release of 0.1.0, and returns a function that makes its commands. */
export async function installBaseline(site: Site): Promise<(args: readonly string[]) => MeasuredCommand> {
  const program = await installCommit(COMMIT, ALIGNED);
  // With a shared cache, each version would replace what the other has left.
  const env = { ...cleanEnvironment(site), XDG_CACHE_HOME: join(site.folder, 'baseline-cache') };
  return (args) => ({ argv: [program, ...args], cwd: site.folder, env });
}

/** Returns the path of the program that {@link installCommit} installs. */
export function programOf(commit: string): string {
  return join(folderOf(commit), 'bin/keelson');
}

/** Installs a commit of this repository as its README says, and returns the path of its program. */
export async function installCommit(commit: string, edits: readonly Edit[] = []): Promise<string> {
  const folder = folderOf(commit);
  mkdirSync(folder, { recursive: true });
  await run(['git', '-C', root, 'archive', '--output', `${folder}.tar`, commit]);
  await run(['tar', '-xf', `${folder}.tar`, '-C', folder]);
  for (const [file, old, now] of edits)
    writeFileSync(join(folder, file), readFileSync(join(folder, file), 'utf8').replace(old, now));
  // npm needs the user's environment.
  const { code, output } = await runCommand(['make', 'install'], { cwd: folder });
  if (code !== 0) throw new Error(`make install of ${commit} failed\n${output}`);
  return programOf(commit);
}

function folderOf(commit: string): string {
  return join(cacheDirectory(), `baseline-${commit}`);
}
