import { existsSync } from 'node:fs';
import type { RunSignals } from '../../engine/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Asks } from '../apply.ts';
import { locate, type OpenOptions } from '../open/context.ts';
import { openVault } from '../open/ports.ts';
import type { RunReport } from '../reports/run-report.ts';
import { type Command, runCommand } from '../run/command.ts';
import type { Tells } from '../run/run-and-report.ts';
import type { Target } from '../target.ts';
import { noteAdoptionFiles, readAdoptionFiles, removeAdoptionFiles } from './adoption-files.ts';

export interface FinishRequest extends Pick<Asks, 'confirm'>, Tells {
  /** The path of cluster.yaml. */
  file: string;
  signals: RunSignals;
}

/** Writes keelson's records to the machines of an adopted cluster, and restarts nothing. Returns null if the user did not confirm. */
export async function finishAdoption(target: Target, request: FinishRequest): Promise<RunReport | null> {
  const { file } = request;
  const files = await readAdoptionFiles(file);
  const command: Command = {
    name: 'adopt',
    plan: ({ signal }) => target.plan({ kind: 'adopt' }, { signal }),
    next: 'plan',
    begin: async () => {
      if (files !== null) await noteAdoptionFiles(file, { ...files, state: 'finishing' });
    },
  };
  const report = await runCommand(target, command, request);
  if (report !== null) await removeAdoptionFiles(file, []);
  return report;
}

/**
 * Removes the local files of an unfinished `keelson adopt`, without connecting to any machine. Returns the paths of the removed files, or null if the user did
 * not confirm.
 */
export async function undoAdoption(
  options: OpenOptions,
  confirm: (paths: readonly string[]) => Promise<boolean>,
): Promise<readonly string[] | null> {
  const files = await readAdoptionFiles(options.file);
  // The vault is checked as well as the local files, because a colleague may have finished the adoption with a shared copy of the vault.
  const vault = await locate(options)
    .then((located) => openVault(located).read())
    .catch(() => null);
  const isManaged = vault?.is === 'open' && vault.identity.adopted?.unfinished === undefined;
  if (isManaged || files?.state === 'finishing')
    throw new KeelsonError('usage', 'the machines have keelson’s records already, so the adoption cannot be undone', {
      action: `Run ${isManaged ? '' : 'keelson adopt --finish, and then '}keelson release, which hands the cluster back to plain kubeadm.`,
    });
  if (files === null)
    throw new KeelsonError(
      'usage',
      `there is no adoption to undo here: the file ${options.file}.adopting, which marks an unfinished adoption, does not exist`,
      {
        action: 'Run the command in the directory where keelson adopt has written its files.',
      },
    );
  const paths = files.paths.filter((path) => existsSync(path));
  if (!(await confirm(paths))) return null;
  await removeAdoptionFiles(options.file, files.paths);
  return paths;
}
