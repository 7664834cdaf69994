import { spawn } from 'node:child_process';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { KeelsonError } from '../model/errors.ts';
import { plainText } from '../model/text.ts';
import type { KubectlAccess } from './kubectl.ts';

export interface PodFile {
  namespace: string;
  pod: string;
  container: string;
  path: string;
  sizeBytes: number;
}

/**
 * The script that receives the file in the container. It checks the size before the rename, because a broken connection looks like the end of the file. `head`
 * stops at the announced size, because some versions of kubectl do not pass on the end of the input.
 */
const RECEIVE = 'umask 077; head -c "$2" >"$1.part" && [ "$(wc -c <"$1.part")" -eq "$2" ] && mv "$1.part" "$1"';

/** Writes a file into a container, through the user's own kubectl. The container must have a shell. */
export async function sendToPod(
  access: KubectlAccess,
  { namespace, pod, container, path, sizeBytes }: PodFile,
  content: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const { kubeconfig, context } = access;
  const reach = [
    ...(kubeconfig === undefined ? [] : ['--kubeconfig', kubeconfig]),
    ...(context === undefined ? [] : ['--context', context]),
  ];
  const where = [...reach, 'exec', '--stdin', '--namespace', namespace, pod, '--container', container];
  const command = ['sh', '-c', RECEIVE, 'sh', path, String(sizeBytes)];
  // kubectl runs in a separate process group, so that the first Ctrl-C does not kill it: a running step is allowed to finish.
  const child = spawn('kubectl', [...where, '--', ...command], {
    stdio: ['pipe', 'ignore', 'pipe'],
    detached: true,
    signal,
  });
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => {
    said = `${said}${chunk.toString('utf8')}`.slice(-4000);
  });
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  // Waits for kubectl's exit even if the pipe has broken, because the reason is known only after the exit.
  const [code, piped] = await Promise.all([
    ended,
    pipeline(Readable.from(content), child.stdin, { signal }).then(
      () => null,
      (error: unknown) => error,
    ),
  ]);
  signal.throwIfAborted();
  if (code === 0 && piped === null) return;
  const words = plainText(said.trim().split('\n').at(-1) ?? '', 500);
  throw new KeelsonError(
    'kube.refused',
    `kubectl exec could not copy the whole file ${path} into pod ${pod}: ${words === '' ? `exit code ${code}` : words}`,
    {
      action: `Check that pod ${pod} runs and has free disk space, and that your kubeconfig may use kubectl exec in namespace ${namespace}. Then run the same command again.`,
      output: said,
      cause: piped,
    },
  );
}
