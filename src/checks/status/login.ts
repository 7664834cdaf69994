import { finding } from '../../model/finding.ts';
import { plainText } from '../../model/text.ts';
import type { StatusCheck } from './types.ts';

/** Finds API servers that refuse every OIDC token, because they cannot read the issuer's keys. */
export const login: StatusCheck = ({ loginErrors }) =>
  [...loginErrors].map(([host, error]) => {
    // The end of the error is kept, because it has the cause.
    const message = `the API server on ${host} answers “Unauthorized” to all OIDC users (access.login): ${plainText(error, 300)}`;
    return finding('status.login', 'warning', message, { host });
  });
