import { expect, it } from 'vitest';
import { recentLoginError } from './login-errors.ts';

const error = 'Get "https://login.example.com/.well-known/openid-configuration": x509: unknown authority';
const log = `E1226 03:00:10.123456       1 oidc.go:433] oidc authenticator: initializing plugin: ${error}
I1226 03:00:12.000000       1 controller.go:1] something else
`;

it('returns the reason while the API server keeps failing', () => {
  expect(recentLoginError(log, Date.parse('2026-12-26T03:00:19Z'))).toBe(error);
});

it('returns none once the server has stopped complaining, or has never complained', () => {
  expect(recentLoginError(log, Date.parse('2026-12-26T03:02:00Z'))).toBeNull();
  expect(recentLoginError('', Date.parse('2026-12-26T03:00:19Z'))).toBeNull();
});
