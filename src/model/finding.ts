import { type Advice, adviceOf } from './advice.ts';
import { type ErrorCode, errorCodes } from './codes.ts';
import type { Consent } from './consent.ts';
import type { HostId } from './ids.ts';
import { withoutSecrets } from './redact.ts';

export type Severity = 'error' | 'warning' | 'info';

/** A problem or a fact about a machine or the cluster that a person should know, with the next action. */
export interface Finding extends Advice {
  code: ErrorCode;
  severity: Severity;
  host?: HostId;
  message: string;
  /** The lines of a list that belongs below the message. */
  details?: readonly string[];
  /** Set if a file, a chart or the package repository cannot be used: the titles of the steps that wait for it. Empty if no step needs it now. */
  waiting?: readonly string[];
  /** Set by `status` and `inspect` if the finding follows from another one. */
  cause?: { code: ErrorCode; host?: HostId };
  /** Set by `status` and `inspect` on such a cause: what follows from it, as a clause for people. */
  effects?: string;
  /** Set on a warning of a plan that `--yes` does not cover: the user must accept it by this name. */
  consent?: Pick<Consent, 'risk' | 'name'>;
}

/** Makes a finding. If no `action` is given, the finding gets the default advice from `errorCodes`. */
export function finding(
  code: ErrorCode,
  severity: Severity,
  message: string,
  { host, action, ...rest }: { host?: HostId; action?: string | undefined } = {},
): Finding {
  const advice = adviceOf(action === undefined ? errorCodes[code] : { ...rest, action });
  return { code, severity, ...(host === undefined ? {} : { host }), message: withoutSecrets(message), ...advice };
}

/** Makes a finding with the reason why keelson refuses to do something. */
export function refusal(code: ErrorCode, message: string, host?: HostId): Finding {
  return finding(code, 'error', message, host === undefined ? {} : { host });
}

/** Whether steps wait for what the finding names. */
export function holdsSteps({ waiting = [] }: Finding): boolean {
  return waiting.length > 0;
}
