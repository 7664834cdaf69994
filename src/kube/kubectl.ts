import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Stream, Writable } from 'node:stream';
import { KeelsonError } from '../model/errors.ts';
import { plainText } from '../model/text.ts';

/** How the user's own kubectl connects to the cluster. */
export interface KubectlAccess {
  /** By default the files in KUBECONFIG, or ~/.kube/config. */
  kubeconfig?: string;
  context?: string;
}

export interface Running {
  /** The beginning of the line that kubectl prints when it is ready. */
  readonly ready: string;
  readonly isRunning: () => boolean;
  readonly end: () => void;
}

const START_MS = 20_000;

/**
 * A script that runs a command, and stops it when stdin is closed. stdin also closes when keelson's process is killed. Afterwards the script deletes the directory
 * that its first argument names, unless that argument is empty.
 */
const WHILE_ASKED = `folder=$1; shift; exec 3<&0; "$@" </dev/null 3<&- & child=$!
{ read -r _ <&3; kill "$child"; } >/dev/null 2>&1 &
exec 3<&- 2>/dev/null; wait "$child"; code=$?
[ -z "$folder" ] || rm -rf -- "$folder"; exit "$code"`;
const SHELL = '/bin/sh';
/** The exit code of a shell that does not find a program. */
const NOT_FOUND = 127;

/** Starts a long-running kubectl, and waits until it is ready. When keelson's process exits, kubectl is stopped and `folder` is deleted. */
export async function startKubectl(
  args: readonly string[],
  access: KubectlAccess,
  folder = '',
  shell = SHELL,
): Promise<Running> {
  const { kubeconfig, context } = access;
  const options = [
    ...(kubeconfig === undefined ? [] : ['--kubeconfig', kubeconfig]),
    ...(context === undefined ? [] : ['--context', context]),
  ];
  // kubectl runs in a separate process group, because after Ctrl-C the run still needs it for its last requests.
  const command = ['-c', WHILE_ASKED, 'sh', folder, 'kubectl', ...args, ...options];
  const child = spawn(shell, command, { stdio: ['pipe', 'pipe', 'pipe'], detached: true });
  const kill = (): void => void child.stdin.destroy();
  try {
    const ready = await firstOutput(child);
    // Neither the process nor its pipes keep keelson's process alive.
    child.unref();
    for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Stream & { unref?: () => void }).unref?.();
    child.stdout.resume();
    return { ready, isRunning: () => child.exitCode === null && child.signalCode === null, end: kill };
  } catch (error) {
    kill();
    throw error;
  }
}

function firstOutput(child: ChildProcessByStdio<Writable, Readable, Readable>): Promise<string> {
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => {
    said = `${said}${chunk.toString('utf8')}`.slice(-4000);
  });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(notStarted(said, 'it did not start in time')), START_MS);
    const settled = (): void => clearTimeout(timer);
    child.stdout.once('data', (chunk: Buffer) => {
      settled();
      resolve(chunk.toString('utf8'));
    });
    child.once('error', (error: NodeJS.ErrnoException) => {
      settled();
      reject(error.code === 'ENOENT' ? noShell() : notStarted(said, error.message));
    });
    child.once('close', (code) => {
      settled();
      reject(code === NOT_FOUND ? noKubectl() : notStarted(said, `it ended with exit code ${code}`));
    });
  });
}

function noKubectl(): KeelsonError {
  return new KeelsonError('kube.unreachable', 'kubectl is not on the PATH of this computer', {
    action: 'Install kubectl: keelson uses it to reach an etcd on Kubernetes.',
  });
}

function noShell(): KeelsonError {
  return new KeelsonError(
    'kube.unreachable',
    `there is no ${SHELL} on this computer, but keelson needs it to start kubectl`,
    {
      action: 'If you run keelson in a container, use a container image that has a shell, such as keelson’s own image.',
    },
  );
}

function notStarted(said: string, why: string): KeelsonError {
  const words = plainText(said.trim().split('\n').at(-1) ?? '', 500);
  return new KeelsonError('kube.unreachable', `kubectl does not reach the cluster: ${words === '' ? why : words}`, {
    output: said,
    action: 'Run kubectl version to see the error. For another cluster, give --kubeconfig or --context.',
  });
}
