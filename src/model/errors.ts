import { type Advice, adviceOf } from './advice.ts';
import { type ErrorCode, errorCodes } from './codes.ts';
import type { Finding } from './finding.ts';
import type { HostId } from './ids.ts';
import { withoutSecrets, withoutSecretValues } from './redact.ts';

export interface ErrorDetails {
  /** The place in a file: `cluster.yaml:12:5`. */
  where?: string;
  host?: HostId;
  /** The title of the step that failed. */
  step?: string;
  /** The next action for the user, when the general advice in `errorCodes` is not precise enough. */
  action?: string | undefined;
  /** Output that explains the failure: limited in length, without secrets. `-v` shows it, and the journal stores it. */
  output?: string;
  findings?: readonly Finding[];
  cause?: unknown;
}

export interface ErrorJson {
  code: ErrorCode;
  message: string;
  action: string;
  where?: string;
  host?: HostId;
  step?: string;
  output?: string;
  findings?: readonly Finding[];
}

/** The one error type of keelson. `code` is stable. No program may depend on the text of `message`. */
export class KeelsonError extends Error {
  override readonly name = 'KeelsonError';
  readonly code: ErrorCode;
  readonly details: ErrorDetails;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.details = details;
  }

  get exitCode(): number {
    // `errorCodes` gives exit code 0 to codes that should never end a command, such as warnings. If such a code is thrown anyway, the command has failed, so it
    // exits with 1.
    return errorCodes[this.code].exit || 1;
  }

  get action(): string {
    return this.details.action ?? errorCodes[this.code].action;
  }

  get advice(): Advice {
    const { action } = this.details;
    return adviceOf(action === undefined ? errorCodes[this.code] : { ...this.details, action });
  }

  /** Returns the error as the terminal, JSON and the journal have it: without the secrets that another program has quoted. */
  toJSON(): ErrorJson {
    const { where, host, step, output, findings } = this.details;
    return {
      code: this.code,
      message: withoutSecrets(this.message),
      action: this.action,
      ...(where === undefined ? {} : { where }),
      ...(host === undefined ? {} : { host }),
      ...(step === undefined ? {} : { step }),
      ...(output === undefined ? {} : { output: withoutSecretValues(output) }),
      ...(findings === undefined ? {} : { findings }),
    };
  }
}

export function asKeelsonError(error: unknown): KeelsonError {
  if (error instanceof KeelsonError) return error;
  // An aborted operation should fail with the reason of its AbortSignal. Node's timers and streams wrap that reason in `cause`, so it is unwrapped here.
  if (error instanceof Error && error.name === 'AbortError' && error.cause instanceof KeelsonError) return error.cause;
  const message = error instanceof Error ? error.message : String(error);
  return new KeelsonError('internal', message, {
    cause: error,
    ...(error instanceof Error && error.stack ? { output: error.stack } : {}),
  });
}
