import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { access, constants as modes, rm } from 'node:fs/promises';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import { makePrivateFolder, writePrivately } from '../../files/private-folder.ts';
import { createWatcher } from '../../host/watcher.ts';
import { KeelsonError } from '../../model/errors.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** With these flags kubectl would talk to another server, perhaps the live one, while the user believes it to be the backup. */
const ELSEWHERE = /^(?:--(?:kubeconfig|server|context|cluster)(?==|$)|-[ARw]*s)/;

/** Rejects if kubectl could not run with these arguments, so that no backup is copied in vain. */
export async function checkKubectl(args: readonly string[], env: Environment): Promise<void> {
  const [flag] = args.flatMap((word) => ELSEWHERE.exec(word) ?? []);
  if (flag !== undefined)
    throw new KeelsonError('usage', `${flag} would lead kubectl away from the backup`, {
      action: `Leave out ${flag}.`,
    });
  const folders = (env.PATH ?? '').split(delimiter);
  await Promise.any(folders.map((folder) => access(join(folder, 'kubectl'), modes.X_OK))).catch(() => {
    throw new KeelsonError('usage', 'this computer has no kubectl in its PATH', {
      action: 'Install kubectl: https://kubernetes.io/docs/tasks/tools/. keelson backup export works without it.',
    });
  });
}

/** Runs the user's kubectl on this process's own streams, so that output of any size passes unchanged. Returns its exit code. */
export async function runKubectl(
  kubeconfig: string,
  args: readonly string[],
  env: Environment,
  signal: AbortSignal,
): Promise<number> {
  const folder = await makePrivateFolder();
  const watcher = createWatcher(folder);
  try {
    const own = { KUBECONFIG: join(folder, 'kubeconfig'), KUBECACHEDIR: join(folder, 'cache') };
    await writePrivately(own.KUBECONFIG, kubeconfig);
    const child = spawn('kubectl', args, { env: { ...env, ...own }, stdio: 'inherit', signal });
    if (child.pid !== undefined) child.once('exit', watcher.watch(child.pid));
    const [code, killedBy] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[killedBy];
  } finally {
    watcher.close();
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
