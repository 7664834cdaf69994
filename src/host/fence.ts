import { randomBytes } from 'node:crypto';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { shellFile } from '../model/shell-file.ts';
import { plainText } from '../model/text.ts';
import { parseLockState } from '../ports/commands/lock/lock.ts';
import type { CommandResult, LockHolder } from '../ports/host.ts';
import type { WriteBinding } from '../ports/machine.ts';
import { diskFull } from './disk-full.ts';

export interface Fenced {
  argv: readonly [string, ...string[]];
  /** Returns the result of the wrapped command. Throws when the fencing wrapper has refused the command, for example because this run has lost the lock. */
  readonly resultOf: (result: CommandResult) => CommandResult;
}

export function fenced(
  host: HostId,
  binding: WriteBinding,
  directory: string,
  argv: readonly [string, ...string[]],
): Fenced {
  const word = `keelson-fence-${randomBytes(8).toString('hex')}`;
  const { fence, run, step, vaultMark = '' } = binding;
  return {
    argv: [
      'sh',
      '-c',
      shellFile(import.meta.url, './fence.sh'),
      'sh',
      directory,
      String(fence),
      run,
      step,
      word,
      vaultMark,
      ...argv,
    ],
    resultOf: (result) => {
      const at = result.stderr.indexOf(`${word} `);
      if (at < 0) return result;
      const [said = '', ...rest] = result.stderr.slice(at).split('\n');
      throw refusal(host, said.slice(word.length + 1), rest.join('\n'), result, directory);
    },
  };
}

function refusal(host: HostId, said: string, state: string, result: CommandResult, directory: string): KeelsonError {
  if (said === 'lost') return lockLost(host, parseLockState(state).holder);
  if (said === 'leaving') return new KeelsonError('host.unreachable', `${host} is shutting down`, { host });
  if (said === 'busy') {
    return new KeelsonError(
      'host.timeout',
      `keelson waited 15 s for one of its earlier commands or scheduled jobs on ${host} to end`,
      {
        host,
        action:
          'Wait until that command or job has ended, then run keelson again. If it does not end, check the load and the disks of the machine.',
      },
    );
  }
  const output = plainText(result.stderr);
  if (said.startsWith('full'))
    return diskFull(host, `${host} cannot write the state of keelson’s lock to ${directory}`, {
      mount: said.slice('full '.length),
      output,
    });
  return new KeelsonError('host.command-failed', `${host} cannot write the state of keelson’s lock to ${directory}`, {
    host,
    action: `Check that ${directory} on ${host} can be created and written to (-v shows the error). Then run keelson again.`,
    output,
  });
}

function lockLost(host: HostId, holder: LockHolder | null): KeelsonError {
  const who =
    holder === null
      ? 'it was released by keelson unlock, or another run took it'
      : plainText(`${holder.user}@${holder.operator} runs ${holder.command} (${holder.run}) since ${holder.since}`);
  return new KeelsonError('lock.lost', `this run has lost the cluster’s lock on ${host}: ${who}`, { host });
}
