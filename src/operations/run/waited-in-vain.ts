import { generalRemedy, offersRebuild } from '../../checks/status/general-remedy.ts';
import type { Ports } from '../../engine/types.ts';
import { type Advice, adviceOf, advise, runAgain } from '../../model/advice.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import { readStatus } from '../status/status.ts';
import type { Subject } from './run.ts';

/** The errors with which a command gives up on a program that does not come to work. */
const GIVES_UP: ReadonlySet<ErrorCode> = new Set([
  'step.not-settled',
  'reboot.not-back',
  'node.not-ready',
  'node.network',
  'upgrade.not-ready',
  'upgrade.kubeadm',
  'upgrade.services',
  'kubeadm.component',
  'kubelet.ends',
  'service.ends',
  'check.runtime',
  'etcd.not-healthy',
  'kube.component-down',
  'kube.unreachable',
  'kube.not-listening',
  'endpoint.no-api-server',
  'safety.quorum',
  'safety.others-unhealthy',
  'safety.others-down',
]);

/** Adds the reason and the repair that `status` knows to the error of a command that has waited in vain. Other errors stay as they are. */
export async function withKnownReason(
  opened: { subject: Subject; ports: Ports },
  error: KeelsonError,
  signal: AbortSignal,
): Promise<KeelsonError> {
  if (!GIVES_UP.has(error.code) || signal.aborted) return error;
  // The command's own error must not be lost to a failure of this second look.
  const status = await readStatus(opened, signal).catch(() => null);
  const reason = reasonFor(error, status?.findings ?? []);
  if (reason === undefined) return error;
  const isQuoted = error.message.includes(reason.message.slice(-QUOTE_END));
  const message = isQuoted ? error.message : `${error.message}. keelson status finds: ${reason.message}`;
  if (!isRefusal(error))
    return new KeelsonError(error.code, message, { ...error.details, ...adviceFor(error, reason) });
  // A refusal keeps its advice, which protects the quorum. Several refusals are shown as a list, without the message.
  const { findings = [] } = error.details;
  const list = findings.length > 1 && !isQuoted ? { findings: [...findings, reason] } : {};
  return new KeelsonError(error.code, message, { ...error.details, ...list });
}

/** Two messages that share an end of this length quote the same words of a program. */
const QUOTE_END = 40;

/** Returns the deepest cause of what fails on the error's machine. A fault of another machine explains only a refusal, or an error that names no machine. */
function reasonFor(error: KeelsonError, findings: readonly Finding[]): Finding | undefined {
  const { host } = error.details;
  const errors = findings.filter(({ severity }) => severity === 'error');
  const isAnywhere = host === undefined || isRefusal(error);
  const first = errors.find((one) => isAnywhere || one.host === host);
  const { cause } = first ?? {};
  const root = cause && findings.find((one) => one.code === cause.code && one.host === cause.host);
  // The error has already said that a machine does not answer, or what to do without it.
  return (root ?? first)?.code.startsWith('host.') ? undefined : (root ?? first);
}

function isRefusal({ code }: KeelsonError): boolean {
  return code.startsWith('safety.');
}

function adviceFor(error: KeelsonError, reason: Finding): Advice {
  const sick = offersRebuild(reason) ? reason.host : undefined;
  if (error.details.action !== undefined) return sick === undefined ? error.advice : generalRemedy(sick, error.advice);
  // The steps that have just failed are those with which `apply` would repair the machine.
  const hasFailed = sick !== undefined && ['kubelet.ends', 'service.ends'].includes(error.code);
  const advice = hasFailed ? generalRemedy(sick, error.advice) : adviceOf(reason);
  return hasFailed || !advice.action.endsWith('.') ? advice : advise`${advice} Afterwards ${runAgain}.`;
}
