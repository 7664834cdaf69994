import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';

/**
 * Prints `TYPE|MODE|OWNER|GROUP|SIZE|INODE|MTIME|PATH` for each path that exists, then `sha256sum` lines for the regular files. It follows no symbolic links.
 */
export function inspectFiles(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './inspect-files.sh');
  return readCommand('inspect-files', script(text, paths), { timeoutMs: 30_000 });
}

/** Prints `refused|PATH|WHY` where a write of these files would be refused. The owner of a file itself does not count, because steps correct it first. */
export function refusedPaths(files: readonly string[]): ReadCommand {
  return readCommand('refused-paths', script(shellFile(import.meta.url, './refused-paths.sh'), files.toSorted()));
}

/**
 * The file `stamps` lists the large files that keelson has placed on the machine. The command prints two kinds of line:
 * - First `stamp|PATH|SHA256|SIZE|INODE|MTIME|CTIME` for each listed file, with the values from when keelson placed it.
 * - Then `now|PATH|SIZE|INODE|MTIME|CTIME` with the current values, for the listed files and for `paths`. Missing files are skipped.
 *
 * If both lines of a file have the same numbers, the file is unchanged and need not be read, because no program can set a ctime.
 */
export function inspectArtefacts(stamps: string, paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './inspect-artefacts.sh');
  return readCommand('inspect-artefacts', script(text, [stamps, ...paths]));
}

/** Prints `PATH|BASE64` for each regular file that exists, cut at 256 KiB. For files with secrets, use {@link readSecretFiles}. */
export function readFiles(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './read-files.sh');
  return readCommand('read-files', script(text, paths), { outputLimit: 8 * 1024 * 1024 });
}

/** Prints the same as {@link readFiles}, but the output never appears in an error. The caller must put the content into a `Secret` at once. */
export function readSecretFiles(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './read-files.sh');
  return readCommand('read-files', script(text, paths), { secret: true });
}

/**
 * Prints one line for each file:
 * - `file|PATH|MODE|OWNER:GROUP|SIZE|LINK|CONTENT` for a regular file.
 * - `unread|PATH|WHY` for a file that is unreadable or larger than 4 MiB.
 * PATH, LINK and CONTENT are in base64. Symbolic links are followed. LINK is the target if PATH is a symbolic link, and otherwise empty. A path with a trailing
 * slash stands for the files in that directory. The output never appears in an error.
 */
export function wholeFiles(paths: readonly string[]): ReadCommand {
  const argv = script(shellFile(import.meta.url, './whole-files.sh'), [String(4 * 2 ** 20), ...paths]);
  return readCommand('whole-files', argv, { secret: true, outputLimit: 32 * 2 ** 20, timeoutMs: 60_000 });
}

/**
 * Prints `file|PATH`, then `text|LINE` for each line, for each regular file that is not empty. A single process reads all files. Only for text, because the
 * output does not show whether the last line ends with a newline. A path that ends with a slash stands for the files in that directory.
 */
export function readTexts(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './read-texts.sh');
  return readCommand('read-texts', script(text, paths), { outputLimit: 4 * 1024 * 1024 });
}

/** Prints `TYPE|MODE|OWNER|PATH` for everything in the directories, two levels deep, up to 2000 entries. Prints nothing for a missing directory. */
export function listDirectories(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './list-directories.sh');
  return readCommand('list-directories', script(text, paths));
}

/** Prints `PATH|BASE64` with the public key (SubjectPublicKeyInfo) of each private key that can be read. The private key never leaves the machine. */
export function publicKeys(paths: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './public-keys.sh');
  return readCommand('public-keys', script(text, paths));
}

/**
 * Creates a directory with the owner root and the given mode. Missing parent directories are created with mode 0755. If the directory already exists, it gets
 * the given mode.
 */
export function makeDirectory(path: string, mode: string): WriteCommand {
  return writeCommand('make-directory', ['install', '-d', '-o', 'root', '-g', 'root', '-m', mode, '--', path]);
}

/** Makes root the owner of the files. A symbolic link is not followed. */
export function ownByRoot(paths: readonly string[]): WriteCommand {
  return writeCommand('own-by-root', ['chown', '-h', 'root:root', '--', ...paths]);
}

/**
 * Makes a file accessible only to its owner. `chmod` does not change the modification time. This matters because keelson compares that time with a service's
 * start time, to tell whether the service has read the file.
 */
export function closeFile(path: string): WriteCommand {
  return writeCommand('close-file', ['chmod', '600', '--', path]);
}

/** Removes files and directories with their content. Callers may pass only paths that keelson created. */
export function removePaths(paths: readonly string[]): WriteCommand {
  return writeCommand('remove-paths', script(shellFile(import.meta.url, './remove-paths.sh'), paths), {
    timeoutMs: 60_000,
  });
}
