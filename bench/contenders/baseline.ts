import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { runCommand } from '../../tools/lib/run-command.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { cleanEnvironment } from './types.ts';

/** The last release of keelson 0.1.0. */
const COMMIT = 'caff0fb0';
const root = join(import.meta.dirname, '../..');

/** Installs that release as its README says, and returns a function that makes its commands. */
export async function installBaseline(site: Site): Promise<(args: readonly string[]) => MeasuredCommand> {
  const folder = join(site.folder, 'baseline');
  mkdirSync(folder);
  await run(['git', '-C', root, 'archive', '--output', `${folder}.tar`, COMMIT]);
  await run(['tar', '-xf', `${folder}.tar`, '-C', folder]);
  // npm needs the user's environment.
  const { code, output } = await runCommand(['make', 'install'], { cwd: folder });
  if (code !== 0) throw new Error(`make install of ${COMMIT} failed\n${output}`);
  // With a shared cache, each version would replace what the other has left.
  const env = { ...cleanEnvironment(site), XDG_CACHE_HOME: join(folder, 'cache') };
  return (args) => ({ argv: [join(folder, 'bin/keelson'), ...args], cwd: site.folder, env });
}
