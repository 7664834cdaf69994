import { createHash, randomBytes } from 'node:crypto';
import { KeelsonError } from '../model/errors.ts';
import type { FileSpec } from '../model/file.ts';
import type { HostId } from '../model/ids.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { shellFile } from '../model/shell-file.ts';
import type { CommandResult } from '../ports/host.ts';
import { checkMode, checkPath, parentsOf } from './path.ts';
import { checkPlaced } from './placed.ts';
import type { ShellRequest } from './remote-shell.ts';

export interface PutFiles {
  request: ShellRequest;
  readonly outcomeOf: (result: CommandResult) => readonly ('unchanged' | 'written')[];
}

export function putFilesRequest(host: HostId, files: readonly FileSpec[]): PutFiles {
  const contents: Buffer[] = [];
  const words: string[] = [];
  for (const { path, mode, content } of files) {
    checkPath(path);
    checkMode(mode);
    const bytes = Buffer.from(content instanceof Secret ? reveal(content) : content);
    contents.push(bytes);
    words.push(path, mode, String(bytes.length), createHash('sha256').update(bytes).digest('hex'));
  }
  const folders = [...new Set(files.flatMap((file) => parentsOf(file.path)))];
  return {
    request: {
      argv: [
        'sh',
        '-c',
        shellFile(import.meta.url, './put-files.sh'),
        'sh',
        randomBytes(8).toString('hex'),
        folders.join('\n'),
        ...words,
      ],
      stdin: Buffer.concat(contents),
      timeoutMs: 60_000,
      outputLimit: 256 * 1024,
    },
    outcomeOf: (result) => {
      checkPlaced(host, result);
      const states = /^done\|([uw]*)$/m.exec(result.stdout)?.[1] ?? '';
      if (states.length !== files.length) {
        throw new KeelsonError(
          'host.command-failed',
          `keelson cannot tell whether its files were written on ${host}: the command that writes them did not report a result for each file`,
          { host },
        );
      }
      return states.split('').map((state) => (state === 'u' ? 'unchanged' : 'written'));
    },
  };
}
