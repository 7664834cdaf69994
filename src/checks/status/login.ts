import { finding } from '../../model/finding.ts';
import { plainText } from '../../model/text.ts';
import type { StatusCheck } from './types.ts';

/** Finds API servers that refuse every OIDC token, because they cannot read the issuer's keys. */
export const login: StatusCheck = ({ loginErrors }) =>
  [...loginErrors].map(([host, error]) => {
    // `plainText` shortens a long error from the front, because the cause is at the end.
    const message = `the API server on ${host} answers “Unauthorized” to all OIDC users (access.login): ${plainText(error, 300)}`;
    return finding('status.login', 'warning', message, { host });
  });
