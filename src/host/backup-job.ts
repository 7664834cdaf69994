import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { shellFile } from '../model/shell-file.ts';

export interface JobResult {
  done: boolean;
  lines: readonly string[];
  /** The whole content of the job's known_hosts file if the job has added a host key to it; otherwise null. */
  hostKeys: Secret | null;
}

/** The file in the job's directory in which the job records the host keys of SSH servers. */
export const KNOWN_HOSTS = 'known_hosts';
const PREFIX = 'keelson-backups-';
/** The timeout of a job, longer than any real one takes. */
const MOST_MS = 6 * 3_600_000;
/**
 * Waits for a line on standard input, then starts the backup job. keelson sends that line after it has given the job's process group to the clean-up script
 * (guard-job.sh). If keelson is killed before that, the job never starts.
 */
const WHEN_GUARDED = 'read -r _ && exec sh "$@" </dev/null';

/**
 * Runs the backup job on this computer. (Normally the job runs on the cluster's machines.) The job gets a directory that only this user can read. When keelson
 * exits, the job's processes are stopped and the directory is deleted.
 */
export async function runBackupJob(
  /** The content of the files. The keys are paths below the job's directory. */
  files: Readonly<Record<string, string | Secret>>,
  args: readonly string[],
  signal: AbortSignal,
): Promise<JobResult> {
  const folder = await makeFolder();
  const guard = spawn('sh', ['-c', shellFile(import.meta.url, './guard-job.sh'), 'sh', folder], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const guarded = once(guard, 'close');
  try {
    await chmod(folder, 0o700);
    for (const [path, content] of Object.entries(files)) {
      const file = join(folder, path);
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, content instanceof Secret ? reveal(content) : content, { mode: 0o600 });
    }
    const result = await run(folder, args, signal, guard);
    const hostKeys = await readFile(join(folder, KNOWN_HOSTS), 'utf8').catch(() => '');
    const before = files[KNOWN_HOSTS] ?? '';
    const isNew = hostKeys !== (before instanceof Secret ? reveal(before) : before);
    return { ...result, hostKeys: isNew ? new Secret(hostKeys) : null };
  } finally {
    guard.stdin.end();
    await guarded;
  }
}

/** Creates the job's directory, preferably in XDG_RUNTIME_DIR, which is in memory. Also deletes old directories that a crash has left. */
async function makeFolder(): Promise<string> {
  const places = [process.env.XDG_RUNTIME_DIR ?? '', tmpdir()].filter((place) => place !== '');
  for (const place of places)
    for (const name of await readdir(place).catch(() => []))
      if (name.startsWith(PREFIX)) await clearOld(join(place, name));
  for (const place of places) {
    const folder = await mkdtemp(join(place, PREFIX)).catch(() => null);
    if (folder !== null) return folder;
  }
  return mkdtemp(join(tmpdir(), PREFIX));
}

async function clearOld(folder: string): Promise<void> {
  const found = await stat(folder).catch(() => null);
  if (found === null || found.uid !== process.getuid?.() || Date.now() - found.mtimeMs < MOST_MS) return;
  await rm(folder, { recursive: true, force: true });
}

function run(
  folder: string,
  args: readonly string[],
  signal: AbortSignal,
  guard: ChildProcess,
): Promise<Omit<JobResult, 'hostKeys'>> {
  return new Promise((resolve, reject) => {
    const child = spawn('sh', ['-c', WHEN_GUARDED, 'sh', join(folder, 'job'), ...args], {
      env: { ...process.env, KEELSON_BACKUP: folder },
      // The job gets its own process group, so that the guard script can stop all of the job's processes.
      detached: true,
      signal,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    guard.stdin?.write(`${child.pid ?? ''}\n`);
    child.stdin.on('error', () => undefined).end('\n');
    let text = '';
    child.stdout.on('data', (chunk) => {
      text += chunk;
    });
    child.on('error', reject);
    child.on('close', (code) => resolve({ done: code === 0, lines: text.split('\n').filter((line) => line !== '') }));
  });
}
