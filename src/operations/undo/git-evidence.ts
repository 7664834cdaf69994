import { createHash } from 'node:crypto';
import { gitAgrees, gitSays, isInCheckout } from '../../files/git-ignore.ts';
import type { GitState } from '../../ports/applies.ts';
import { resolvePath } from '../open/paths.ts';
import { type Checkout, CLUSTER_FILE, HOSTS_FILE } from './checkout.ts';

/** Returns the state of git for these sources; undefined without a repository. */
export async function gitStateOf(checkout: Checkout, keys: Iterable<string>): Promise<GitState | undefined> {
  if (!isInCheckout(checkout.folder)) return undefined;
  const commit = await gitSays(checkout.folder, 'rev-parse', '--verify', '--quiet', 'HEAD');
  if (commit === null) return undefined;
  const files: Record<string, string | null> = {};
  for (const key of keys) {
    const path = pathOf(checkout, key);
    if (path === undefined) continue;
    const blob = blobOf(checkout.sources.get(key)?.bytes, commit);
    files[key] = blob === ((await blobIn(checkout, commit, path)) ?? blobOf(undefined, commit)) ? null : blob;
  }
  return { commit, files };
}

function pathOf({ sources, folder }: Checkout, key: string): string | undefined {
  return sources.get(key)?.path ?? (key === CLUSTER_FILE || key === HOSTS_FILE ? undefined : resolvePath(key, folder));
}

/** Returns git's id for a content, in the hash of `commit`. git writes zeros for a deleted file. */
function blobOf(bytes: Uint8Array | undefined, commit: string): string {
  if (bytes === undefined) return '0'.repeat(commit.length);
  const hash = createHash(commit.length === 40 ? 'sha1' : 'sha256');
  return hash.update(`blob ${bytes.length}\0`).update(bytes).digest('hex');
}

async function blobIn({ folder }: Checkout, commit: string, path: string): Promise<string | undefined> {
  const line = await gitSays(folder, '--literal-pathspecs', 'ls-tree', commit, '--', path);
  return /^\d+ blob (\w+)/.exec(line ?? '')?.[1];
}

export interface GitEvidence {
  isShallow: () => Promise<boolean>;
  /** Whether HEAD is this commit, or comes after it. */
  has: (commit: string) => Promise<boolean>;
  /** Whether the history of HEAD has the text that was applied at `later`, and has it after that of `former`. */
  shows: (key: string, later: GitState, former: GitState | undefined) => Promise<boolean>;
}

/** Returns the questions to git. None is asked twice, because thousands of fields may share one answer. */
export function gitEvidence(checkout: Checkout): GitEvidence {
  const { folder } = checkout;
  const says = once((...args) => gitSays(folder, ...args));
  const precedes = once((older, newer) => gitAgrees(folder, 'merge-base', '--is-ancestor', older, newer));
  const isTracked = once(async (path) => (await blobIn(checkout, 'HEAD', path)) !== undefined);
  /** Returns the commits of HEAD's history that bring the applied text, the newest first. */
  const commitsWith = async ({ commit, files }: GitState, key: string, path: string): Promise<readonly string[]> => {
    const blob = files[key];
    if (blob === undefined || !(await precedes(commit, 'HEAD'))) return [];
    if (blob === null) return [commit];
    const format = ['--format=%H', '--raw', '--no-abbrev', '--no-renames', '--no-show-signature', '--no-color'];
    const range = ['--full-history', '--topo-order', '--no-follow', `${commit}..HEAD`];
    const log = (await says('--literal-pathspecs', 'log', ...format, ...range, '--', path)) ?? '';
    return [...log.matchAll(/^(\w+)\n+:\d+ \d+ \w+ (\w+) /gm)].flatMap(([, id = '', to]) => (to === blob ? [id] : []));
  };
  return {
    isShallow: async () => (await says('rev-parse', '--is-shallow-repository')) === 'true',
    has: (commit) => precedes(commit, 'HEAD'),
    shows: async (key, later, former) => {
      const path = pathOf(checkout, key);
      if (path === undefined || (await says('rev-parse', '--is-shallow-repository')) !== 'false') return false;
      if (checkout.sources.has(key) && !(await isTracked(path))) return false;
      const [newest] = await commitsWith(later, key, path);
      if (newest === undefined || former === undefined) return newest !== undefined;
      // A text can return to an earlier one. A checkout from between the two has that text in its history too, but before the former value.
      const since = (await commitsWith(former, key, path)).at(-1) ?? former.commit;
      return since !== newest && precedes(since, newest);
    },
  };
}

function once<T>(ask: (...args: string[]) => Promise<T>): typeof ask {
  const answers = new Map<string, Promise<T>>();
  return (...args) => {
    const key = args.join('\0');
    const answer = answers.get(key) ?? ask(...args);
    answers.set(key, answer);
    return answer;
  };
}
