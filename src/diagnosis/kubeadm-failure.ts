import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { type Cause, causeIn } from './component-cause.ts';
import { preflightFailure } from './kubeadm-preflight.ts';
import { type NodeLogs, nodeLogsText } from './node-logs.ts';

/** A kubeadm command that has failed. */
export interface FailedKubeadm {
  /** The kubeadm subcommand, for example `join` or `init phase certs apiserver`. */
  verb: string;
  host: HostId;
  exitCode: number;
  /** kubeadm's output, without secrets. */
  output: string;
}

/** Known kubeadm messages that explain a failure without further logs. `cause` receives the text that the pattern's group has captured. */
const KNOWN: readonly { form: RegExp; cause: (host: HostId, found: string) => Cause }[] = [
  {
    // The pattern also matches `Unauthorized`. kubeadm gets that error when the bootstrap token has expired, but the cluster-info ConfigMap still has the
    // token's signature.
    form: /could not find a JWS signature in the cluster-info ConfigMap for token ID "(\w+)"|token id "\w+" is invalid for this cluster or it has expired|^(?:error: )?error execution phase .*: Unauthorized$/m,
    cause: (host) => ({
      message: `the cluster does not know the bootstrap token of ${host}, or has already removed it`,
      action:
        'Run the same command again: each join gets a token of its own. If that fails too, check that a kube-controller-manager is running (it signs tokens and removes expired ones), and compare the control planes’ clocks with this computer’s.',
    }),
  },
  {
    form: /failed to verify JWS signature/,
    cause: (host) => ({
      message: `the server that ${host} reaches at the cluster’s endpoint does not know the bootstrap token`,
      action:
        'Check that spec.controlPlane.endpoint leads to the API servers of this cluster, then run the same command again.',
    }),
  },
  {
    form: /Secret "kubeadm-certs" was not found/,
    cause: (host) => ({
      message: `the keys that were uploaded for ${host} are gone: their certificate key has expired`,
      action:
        'Run the same command again: keelson uploads the keys again for each join. If that fails too, compare the clocks of the control planes: a control plane whose clock is ahead removes the keys at once.',
    }),
  },
  {
    form: /secrets "kubeadm-certs" is forbidden/,
    cause: (host) => ({
      message: `the bootstrap token of ${host} may not fetch the uploaded keys`,
      action:
        'Run the same command again: each join uploads the keys again, with the RBAC rules to fetch them. If that fails too, check that nobody removes the Role kubeadm:kubeadm-certs of kube-system.',
    }),
  },
  {
    form: /error decoding secret data with provided key/,
    cause: (host) => ({
      message: `the keys in the cluster are encrypted with another certificate key than the one given to ${host}`,
      action:
        'Check that nobody else uploads certificates (kubeadm init phase upload-certs), then run the same command again.',
    }),
  },
  {
    form: /cluster CA found in cluster-info ConfigMap is invalid/,
    cause: (host) => ({
      message: `the server that ${host} reaches at the cluster’s endpoint has a different Kubernetes CA from the vault: it belongs to another cluster`,
      action: 'Check where spec.controlPlane.endpoint and its virtual IP lead, then run the same command again.',
    }),
  },
  {
    form: /x509: certificate has expired or is not yet valid: (.+)/,
    cause: (host, found) => ({
      message: `a certificate is not valid by the clock of ${host}: ${found}`,
      action: `Compare the clock of ${host} with those of the control planes, and see keelson status for certificates that have expired.`,
    }),
  },
  {
    form: /failed to request the cluster-info ConfigMap: (.+)/,
    cause: (host, found) => ({
      message: `${host} does not reach the API server at the cluster’s endpoint: ${found}`,
      action: `Check that ${host} reaches spec.controlPlane.endpoint: load balancer, virtual IP, firewall; then run the same command again.`,
    }),
  },
];

/** Matches the message that keelson's own script writes when it has stopped kubeadm. */
const WAITED_IN_VAIN = /^keelson: /m;

/**
 * Whether the container and kubelet logs may explain the failure better than kubeadm's output does. False if a signal killed kubeadm (exit code above 128),
 * because the logs never show why. The exception is a kubeadm that keelson's own script has stopped.
 */
export function mayBeExplained({ output, exitCode }: FailedKubeadm): boolean {
  if (exitCode > 128 && !WAITED_IN_VAIN.test(output)) return false;
  return preflightFailure(output) === null && knownCause(output) === null;
}

/** Returns the error to show to the user, with advice. The error quotes the failed preflight check, kubeadm's own error, or a container's last log lines. */
export function kubeadmFailure(failed: FailedKubeadm, words: NodeLogs | null): KeelsonError {
  const { verb, host, exitCode, output } = failed;
  const checks = preflightFailure(output, host);
  if (checks !== null)
    return new KeelsonError(checks.code, `kubeadm ${verb} on ${host}: ${checks.message}`, {
      host,
      output,
      action: checks.action,
    });
  const phase = /^(?:error: )?error execution phase ([\w/-]+): /m.exec(output)?.[1];
  const where = `kubeadm ${verb} on ${host} failed${phase === undefined ? '' : ` at ${phase}`}`;
  const known = knownCause(output, host);
  if (known !== null)
    return new KeelsonError('kubeadm.failed', `${where}: ${known.message}`, { host, output, action: known.action });
  const all = words === null ? output : `${output}\n${nodeLogsText(words)}`.trim();
  const cause = words === null ? null : causeIn(words, host, output);
  if (cause !== null)
    return new KeelsonError('kubeadm.component', `${where}: ${cause.message}`, {
      host,
      output: all,
      action: cause.action,
    });
  const signal = exitCode > 128 ? `was ended by signal ${exitCode - 128}` : `ended with exit code ${exitCode}`;
  const said = errorIn(output);
  return new KeelsonError('kubeadm.failed', `kubeadm ${verb} on ${host} ${signal}${said === '' ? '' : `: ${said}`}`, {
    host,
    output: all,
  });
}

/** Returns the error line from kubeadm's output. Before kubeadm 1.34, that line has no `error: ` prefix. */
export function errorIn(output: string): string {
  const lines = output.trim().split('\n');
  const last = lines.findLast((line) => !line.startsWith('To see the stack trace'));
  const error = (lines.find((line) => line.startsWith('error: ')) ?? last ?? '').replace(/^error: /, '');
  // Since v1.34, kubeadm lists the failed checks above its error.
  const checks = lines.flatMap((line) => /^\s*\[ERROR [\w-]+\]: (.+)$/.exec(line)?.[1] ?? []);
  return error.endsWith('preflight checks failed') && checks.length > 0 ? `${error}: ${checks.join('; ')}` : error;
}

function knownCause(output: string, host: HostId = '' as HostId): Cause | null {
  for (const { form, cause } of KNOWN) {
    const match = form.exec(output);
    if (match !== null) return cause(host, match[1] ?? '');
  }
  return null;
}
