import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { plainText } from '../model/text.ts';
import type { CommandResult } from '../ports/host.ts';
import { diskFull } from './disk-full.ts';

/** Throws the error that a script has reported through `lib/placing.sh`. Returns normally if the script has put all its files in place. */
export function checkPlaced(host: HostId, result: CommandResult): void {
  if (result.exitCode === 0) return;
  const [word = '', path = '', why = ''] = (result.stdout.trimEnd().split('\n').at(-1) ?? '').split('|');
  const output = plainText(result.stderr);
  const details = { host, ...(output === '' ? {} : { output }) };
  const shown = plainText(path);
  if (word === 'refused')
    throw new KeelsonError('host.file-refused', `${shown} on ${host} ${why}: nothing is written`, details);
  if (word === 'full') throw diskFull(host, `there is no space for ${shown} on ${host}`, { mount: why, output });
  if (word === 'cut')
    throw new KeelsonError(
      'host.command-failed',
      `${shown} did not arrive intact on ${host}: the copy has the wrong SHA-256 checksum`,
      {
        ...details,
        action:
          'Run the same command again. If the error returns, check the SSH connection and the disk of the machine.',
      },
    );
  if (word === 'failed')
    throw new KeelsonError('host.command-failed', `${shown} could not be written on ${host}`, details);
  throw new KeelsonError(
    'host.command-failed',
    `placing files on ${host} ended with exit code ${result.exitCode}`,
    details,
  );
}
