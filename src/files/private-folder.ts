import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { KeelsonError } from '../model/errors.ts';
import { cannotWrite } from '../model/file-error.ts';
import { isRunning, pidNamespace } from './local-process.ts';

/**
 * The maximum length, in bytes, of the path in which the private directory is created. The whole path of a Unix socket is limited to 107 bytes. The private
 * directory's name takes 30 bytes, and ssh appends a temporary suffix of 17 bytes. Some bytes must remain for slashes and the socket's own name. On a Mac the
 * limit is 103 bytes, but the private directory's name is shorter too.
 */
const LONGEST_BASE = 52;

/** Creates a private directory for sockets, with the pid in its name. Also removes such directories that killed processes have left. */
export async function makePrivateFolder(shared = '/tmp'): Promise<string> {
  const owner = ownerName();
  const refused: string[] = [];
  for (const base of await baseFolders(shared)) {
    await sweep(base, owner);
    try {
      // mkdtemp gives the directory mode 0700.
      return await mkdtemp(join(base, `keelson-${owner}${process.pid}-`));
    } catch (error) {
      refused.push(cannotWrite(base, error));
    }
  }
  throw new KeelsonError(
    'host.no-folder',
    `keelson cannot create a temporary directory on this computer, which it needs for Unix sockets such as those of ssh: ${refused.join('; ')}`,
    {
      action: `Make /tmp writable, or set TMPDIR to a writable directory whose path has at most ${LONGEST_BASE} bytes.`,
    },
  );
}

/**
 * Returns an id of this process's pid namespace, for use in the private directory's name. The pid alone does not identify the directory's owner: containers may
 * share the parent directory, but cannot see each other's processes.
 * Older versions of keelson delete a private directory if its pid does not run in their own namespace. They ignore names with this id, so they cannot delete
 * such a directory by mistake.
 */
function ownerName(): string {
  const number = /\d+/.exec(pidNamespace())?.[0];
  return number === undefined ? '' : `${Number(number).toString(36)}-`;
}

async function baseFolders(shared: string): Promise<readonly string[]> {
  const { XDG_RUNTIME_DIR: own = '', TMPDIR: temporary = '' } = process.env;
  const found = isShort(own) ? await stat(own).catch(() => null) : null;
  const isOwn = found?.isDirectory() === true && found.uid === process.getuid?.();
  return [...(isOwn ? [own] : []), shared, ...(isShort(temporary) ? [temporary] : [])];
}

function isShort(path: string): boolean {
  return path.startsWith('/') && Buffer.byteLength(path) <= LONGEST_BASE;
}

async function sweep(base: string, owner: string): Promise<void> {
  const names = await readdir(base).catch(() => []);
  for (const name of names) {
    const pid = name.startsWith(`keelson-${owner}`) && /^(\d+)-\w{6}$/.exec(name.slice(8 + owner.length))?.[1];
    if (pid === false || pid === undefined || isRunning(Number(pid))) continue;
    const path = join(base, name);
    const found = await stat(path).catch(() => null);
    if (found?.isDirectory() === true && found.uid === process.getuid?.())
      await rm(path, { recursive: true, force: true });
  }
}

export async function writePrivately(path: string, text: string): Promise<void> {
  await writeFile(path, text, { mode: 0o600 });
}
