import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';

// The commit is looked up when somebody asks for it. One in the bundle would be stale after each commit that changes no source.

/** `git archive` and `npm run pack` write the commit into this file. In a checkout it has only git's placeholder. */
export const COMMIT_FILE = '.commit';

/** Returns the commit of the keelson that runs. */
export function ownCommit(): string | null {
  // Sources and bundle lie at different depths, but both can resolve what their package exports.
  const schema = createRequire(import.meta.url).resolve('keelson/schema/cluster.schema.json');
  return commitOf(join(schema, '../..'));
}

/** Returns the commit of a checkout or package, with `-dirty` if git reports changes of tracked files. Returns null if nothing records the commit. */
export function commitOf(root: string): string | null {
  return asCommit(textOf(root, COMMIT_FILE)) ?? fromGit(root) ?? fromGitFiles(root) ?? fromNpm(root);
}

function fromGit(root: string): string | null {
  if (!existsSync(join(root, '.git'))) return null;
  // In a git hook, these variables name the hook's repository. The ceiling hides a repository around `root`.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_'));
  const env = { ...Object.fromEntries(inherited), GIT_CEILING_DIRECTORIES: resolve(root, '..') };
  const args = ['--no-optional-locks', 'status', '--porcelain=v2', '--branch', '--untracked-files=no'];
  const { status, stdout } = spawnSync('git', args, { cwd: root, env, encoding: 'utf8' });
  const commit = status === 0 ? asCommit(/^# branch\.oid (.*)/m.exec(stdout)?.[1]) : null;
  return commit !== null && /^[^#]/m.test(stdout) ? `${commit}-dirty` : commit;
}

/** Serves where git is missing, or refuses another user's checkout. See gitrepository-layout(5). */
function fromGitFiles(root: string): string | null {
  const own = resolve(root, /^gitdir: (.*)/.exec(textOf(root, '.git'))?.[1] ?? '.git');
  const head = textOf(own, 'HEAD');
  const branch = /^ref: (.*)/.exec(head)?.[1];
  if (branch === undefined) return asCommit(head);
  const common = resolve(own, textOf(own, 'commondir'));
  const packed = textOf(common, 'packed-refs').split('\n');
  return asCommit(textOf(common, branch) || packed.find((line) => line.endsWith(` ${branch}`))?.split(' ')[0]);
}

/** npm records the commit of a package from a git address, except in a global installation. */
function fromNpm(root: string): string | null {
  try {
    const lock = JSON.parse(textOf(root, '../.package-lock.json')) as {
      packages: Record<string, { resolved?: string }>;
    };
    return asCommit(/^git.*#(.*)/.exec(lock.packages[`node_modules/${basename(root)}`]?.resolved ?? '')?.[1]);
  } catch {
    return null;
  }
}

function asCommit(text = ''): string | null {
  return /^[0-9a-f]{40}(?:-dirty)?$/.test(text) ? text : null;
}

function textOf(directory: string, name: string): string {
  try {
    return readFileSync(join(directory, name), 'utf8').trim();
  } catch {
    return '';
  }
}
