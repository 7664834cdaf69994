import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { WITH_OLD_CAS } from './old-cas.ts';

const DAY_MS = 86_400_000;

it.each([
  ['kubernetes', 400],
  ['front-proxy-ca', 400],
  ['etcd-ca', 400],
  ['kubernetes-20261121t101500z', 0],
])('in the environment of lab tests, the new CA %s is %i days old', (commonName, days) => {
  const program = `
    import { createIssuer } from '${new URL('../../src/pki/issuer.ts', import.meta.url).href}';
    const spec = { commonName: '${commonName}', algorithm: 'ecdsa-p256', validitySeconds: 86400 };
    console.log((await createIssuer({ clock: { now: () => new Date() } }).createCa(spec)).certificate);`;
  const pem = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { env: WITH_OLD_CAS });
  const ca = new X509Certificate(pem);
  expect(ca.verify(ca.publicKey)).toBe(true);
  expect(Math.round((Date.now() - ca.validFromDate.getTime()) / DAY_MS)).toBe(days);
  expect(Math.round((ca.validToDate.getTime() - Date.now()) / DAY_MS)).toBe(1);
});
