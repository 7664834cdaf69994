import type { RunId } from './ids.ts';
import { FIELD_MANAGER } from './managed-fields.ts';

/** The user name in keelson's client certificate for the API servers. */
export const OWN_USER = 'keelson';

/** The sender of a request to an API server. */
export interface Sender {
  /** The user and the computer that run keelson: `dora@laptop`. */
  operator?: string | undefined;
  run?: RunId | undefined;
}

/**
 * Returns the User-Agent that the audit log records: `keelson/ (operator dora@laptop; run ID)`. If a request names no field manager, the API server uses the
 * text before the slash, so that text must never change. A header may contain only ASCII, so `operator` is percent-encoded.
 */
export function userAgentOf({ operator, run }: Sender): string {
  if (operator === undefined) return FIELD_MANAGER;
  const encoded = operator.replace(/[^\w.@-]/gu, (one) => Buffer.from(one).toString('hex').replace(/../g, '%$&'));
  return `${FIELD_MANAGER}/ (operator ${encoded}${run === undefined ? '' : `; run ${run}`})`;
}

const SENDER = new RegExp(String.raw`^${FIELD_MANAGER}/\S* \(operator ([\w.@%-]+)(?:; run ([\w-]+))?\)$`);

/** Parses the user and the run ID from a User-Agent that {@link userAgentOf} has built. Returns an empty object for any other User-Agent. */
export function senderIn(userAgent: string): Sender {
  const [, encoded, run] = SENDER.exec(userAgent) ?? [];
  if (encoded === undefined) return {};
  const operator = encoded.replace(/(?:%[0-9a-f]{2})+/g, (hex) =>
    Buffer.from(hex.replaceAll('%', ''), 'hex').toString(),
  );
  return { operator, ...(run === undefined ? {} : { run: run as RunId }) };
}
