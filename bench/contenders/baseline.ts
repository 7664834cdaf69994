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

/** With these two values, the release wants the same files on the machines as today's code. Otherwise its plan would have steps, and would run their checks. */
const ALIGNED = [
  ['src/render/haproxy.ts', '/run/haproxy/keelson.sock', '/var/lib/haproxy/keelson.sock'],
  ['src/desired/node-system.ts', '...ownModules(desired, on)]', "...ownModules(desired, on), 'nf_conntrack']"],
] as const;

/** Installs that release as its README says, and returns a function that makes its commands. */
export async function installBaseline(site: Site): Promise<(args: readonly string[]) => MeasuredCommand> {
  const folder = join(cacheDirectory(), `baseline-${COMMIT}`);
  mkdirSync(folder, { recursive: true });
  await run(['git', '-C', root, 'archive', '--output', `${folder}.tar`, COMMIT]);
  await run(['tar', '-xf', `${folder}.tar`, '-C', folder]);
  for (const [file, old, now] of ALIGNED)
    writeFileSync(join(folder, file), readFileSync(join(folder, file), 'utf8').replace(old, now));
  // npm needs the user's environment.
  const { code, output } = await runCommand(['make', 'install'], { cwd: folder });
  if (code !== 0) throw new Error(`make install of ${COMMIT} failed\n${output}`);
  // With a shared cache, each version would replace what the other has left.
  const env = { ...cleanEnvironment(site), XDG_CACHE_HOME: join(site.folder, 'baseline-cache') };
  return (args) => ({ argv: [join(folder, 'bin/keelson'), ...args], cwd: site.folder, env });
}
