import { expect, it } from 'vitest';
import { signingKeys } from '../testing/signing-keys.ts';
import { keyExpiry } from './openpgp.ts';

const { expired, extended, signedByAnother } = signingKeys;

it.each([
  ['a key', expired, '2024-11-02T12:00:00.000Z'],
  ['a key with headers', expired.replace('-----\n', '-----\nVersion: GnuPG v1.4.5\n'), '2024-11-02T12:00:00.000Z'],
  ['a key that another key has signed', signedByAnother, '2024-11-02T12:00:00.000Z'],
  ['a file with several keys', `${extended}${expired}`, '2099-12-29T12:00:00.000Z'],
  ['a key that is cut short', expired.slice(0, 150), undefined],
  ['a text that is no key', '<html>Please log in</html>', undefined],
])('tells the expiry of %s', (_what, text, expected) => {
  expect(keyExpiry(text)?.toISOString()).toBe(expected);
});
