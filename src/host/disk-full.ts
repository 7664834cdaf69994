import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { pathWord } from '../model/shell-word.ts';
import { plainText, withoutPasswords } from '../model/text.ts';
import type { CommandResult } from '../ports/host.ts';

export interface FullDisk {
  /** The mount point of the full file system, if the machine has reported it. */
  mount?: string;
  output?: string;
}

/** Returns the error for a write to a full disk. It names the machine, the file system, and the next action. */
export function diskFull(host: HostId, what: string, { mount = '', output = '' }: FullDisk): KeelsonError {
  const where = plainText(mount);
  return new KeelsonError('host.disk-full', where === '' ? what : `${what}: the file system at ${where} is full`, {
    host,
    action:
      where === ''
        ? `Free space on ${host} (df -h and df -i show where), then run the same command again.`
        : `Free space on ${where} of ${host}, or inodes (df -i ${pathWord(where)}), then run the same command again.`,
    ...(output === '' ? {} : { output }),
  });
}

/** Matches the messages of libc, Go and apt for a full disk. */
const NO_ROOM = /no space left on device|have enough free space in|disk quota exceeded/i;

/** If a command failed because of a full disk, returns an error with the command's own message, which contains the path. null for any other result. */
export function metFullDisk(host: HostId, command: string, result: CommandResult): KeelsonError | null {
  if (result.exitCode === 0) return null;
  const line = result.stderr.split('\n').findLast((text) => NO_ROOM.test(text));
  if (line === undefined) return null;
  return diskFull(host, `${command} on ${host} ran out of disk space: ${plainText(line.trim()).slice(0, 300)}`, {
    output: plainText(withoutPasswords(`${result.stdout}\n${result.stderr}`)),
  });
}
