import { spawn } from 'node:child_process';
import { KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import type { Secret } from '../model/secret.ts';
import { plainText, withoutPrivateKeys } from '../model/text.ts';

/** The result of a helm command. `stdout` may hold the values of Secrets. `message` is for people. */
export type HelmResult = { is: 'ok'; stdout: string } | { is: 'failed'; message: string };

interface HelmOptions {
  /** The content of a values file, which helm reads from standard input. */
  values?: Secret;
  env?: Readonly<Record<string, string>>;
  signal?: AbortSignal;
  withinMs?: number;
}

/**
 * Matches the environment variables that helm does not inherit. They could point helm at another cluster, or change where it stores its releases. The variables
 * for registry logins and proxies are kept.
 */
const OF_ANOTHER_CLUSTER = /^(?:HELM_(?:KUBE|DRIVER|NAMESPACE|DEBUG)|KUBERNETES_SERVICE_)/;

/**
 * Runs the user's helm, without the user's kubeconfig. Rejects with `kube.chart` if helm is not installed. If `signal` is aborted, rejects with
 * `signal.reason`.
 */
export function runHelm(
  args: readonly string[],
  { values, env, signal, withinMs }: HelmOptions = {},
): Promise<HelmResult> {
  const own = Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_ANOTHER_CLUSTER.test(name)));
  // helm runs in its own process group, so the terminal does not send Ctrl-C to it. helm can therefore finish its work after the user's first Ctrl-C.
  const child = spawn('helm', values === undefined ? args : [...args, '--values=-'], {
    env: { ...own, KUBECONFIG: '/dev/null', ...env },
    detached: true,
    signal,
    timeout: withinMs,
    killSignal: 'SIGKILL',
  });
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => {
      said[name] += text;
    });
  child.stdin.on('error', () => undefined).end(values === undefined ? '' : reveal(values));
  return new Promise((resolve, reject) => {
    child.on('error', (error) =>
      reject(signal?.aborted ? signal.reason : noHelm('helm is not on the PATH of this computer', error)),
    );
    child.on('close', (code) => {
      if (code === 0) resolve({ is: 'ok', stdout: said.stdout });
      else resolve({ is: 'failed', message: child.killed ? 'helm has not finished in time' : messageIn(said.stderr) });
    });
  });
}

function messageIn(stderr: string): string {
  const error = stderr.slice(Math.max(0, stderr.search(/^Error: /m)));
  const text = error.replace(/^Error: (?:\w+ FAILED: )?/, '').replace(/\s*Use --debug flag.*$/s, '');
  // helm's error may quote a patch that the API server has refused, or a value that has failed schema validation. Both are masked, because they may contain
  // passwords.
  const masked = text
    .replaceAll(/Invalid value: "\{.*\}"/g, 'Invalid value')
    .replaceAll(/(- at '[^']*': )'.*?'(?= does not match| is not valid)/g, '$1the value');
  return plainText(withoutPrivateKeys(masked.trim())) || 'helm has ended without a message';
}

/**
 * Returns helm's version as a number: 318 for 3.18. Rejects with `kube.chart` before 3.13, which brought labels for releases and dry runs on the server. It
 * also rejects 4.0.0 to 4.0.4, whose `upgrade --install` ignores `--server-side=false` for a new release (corrected by helm's commit 2dc581dc1).
 */
export async function helmVersion(): Promise<number> {
  const result = await runHelm(['version', '--template={{.Version}}']);
  const version = result.is === 'ok' ? result.stdout.trim() : 'unknown';
  if (/^v?4\.0\.[0-4]\b/.test(version))
    throw noHelm(`helm ${version} would install it with server-side apply, although keelson turns that off`);
  const [major = 0, minor = 0] = version.match(/\d+/g)?.map(Number) ?? [];
  if (major * 100 + minor >= 313) return major * 100 + minor;
  throw noHelm(`the version of helm is ${version}`);
}

function noHelm(problem: string, cause?: unknown): KeelsonError {
  return new KeelsonError('kube.chart', `cluster.yaml lists a chart, and ${problem}`, {
    action: 'Install helm 4.0.5 or later, or a helm 3 from 3.13 on: https://helm.sh/docs/intro/install/',
    cause,
  });
}
