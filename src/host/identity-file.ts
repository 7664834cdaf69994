import { constants } from 'node:fs';
import { access, readFile, stat } from 'node:fs/promises';
import { cannotRead } from '../model/file-error.ts';
import { pathWord } from '../model/shell-word.ts';
import { runProgram } from './run-program.ts';

const PUBLIC_KEY = /^(?:sk-)?(?:ssh|ecdsa)-\S+ +(\S+)/;

/**
 * Returns why ssh cannot use the configured key file; null when the file is not the problem. ssh silently ignores an unusable key file, so the user sees only a
 * refused login.
 */
export async function identityFileProblem(path: string): Promise<string | null> {
  let text: string;
  try {
    const found = await stat(path);
    if (found.isDirectory()) return `its identityFile ${path} is a directory`;
    await access(path, constants.R_OK);
    text = await readFile(path, 'latin1');
    const key = PUBLIC_KEY.exec(text)?.[1];
    // The file contains a public key, which selects one key of the SSH agent.
    if (key !== undefined)
      return (await isInAgent(key))
        ? null
        : `its identityFile ${path} is a public key, and no agent here has the private one`;
    // ssh ignores a private key that belongs to the user when others may read it (authfile.c).
    if (found.uid === process.getuid?.() && (found.mode & 0o077) !== 0)
      return `others may read its identityFile ${path} (mode ${(found.mode & 0o777).toString(8)}), and ssh does not use such a key`;
  } catch (error) {
    return `its identityFile ${cannotRead(path, error)}`;
  }
  return unreadableKey(path, text);
}

async function unreadableKey(path: string, text: string): Promise<string | null> {
  const { code, said } = await runProgram('ssh-keygen', ['-y', '-P', '', '-f', path]);
  if (code === 0 || code === null) return null;
  if (/incorrect passphrase/.test(said)) {
    const beside = PUBLIC_KEY.exec(await readFile(`${path}.pub`, 'latin1').catch(() => ''))?.[1];
    if (beside !== undefined && (await isInAgent(beside))) return null;
    return `its identityFile ${path} has a passphrase, and no agent here has the key: ssh-add ${pathWord(path)}`;
  }
  // Keys from CI variables often lack the final newline, or have Windows line endings.
  if (text.includes('\r')) return `its identityFile ${path} has the line ends of Windows, which ssh does not read`;
  if (!text.endsWith('\n'))
    return `the last line of its identityFile ${path} has no line end, and ssh does not read such a key`;
  return `ssh does not read its identityFile ${path}: ${said.split(': ').at(-1)}`;
}

async function isInAgent(key: string): Promise<boolean> {
  return (await runProgram('ssh-add', ['-L'])).printed.split(/\s+/).includes(key);
}
