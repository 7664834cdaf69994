import { expect, it } from 'vitest';
import { parseEtcdCluster } from '../../config/parse.ts';
import type { OldTrust } from '../../etcd-cluster/facts/trust.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { wantedForm } from '../../etcd-cluster/render/tls-form.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { caFindings } from './ca-status.ts';

const DAY = 86_400;
const pki = createIssuer({ clock: manualClock('2026-01-01T00:00:00Z') });

async function foundAfter(
  days: number,
  { validFor = 90, issuer = '{ kind: Issuer, name: company }', old = [] as OldTrust[] },
) {
  const spec = `{ version: v3.6.8, storage: { size: 8Gi }, tls: { issuer: ${issuer} } }`;
  const text = `apiVersion: keelson.dev/v1alpha1\nkind: EtcdCluster\nmetadata: { name: etcd }\nspec: ${spec}\n`;
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  if (!parsed.ok) throw new Error('the file is wrong');
  const ca = await pki.createCa({ commonName: 'ca', algorithm: 'ecdsa-p256', validitySeconds: validFor * DAY });
  const secrets = new Map([['etcd-server-tls', { certificate: '', ca: ca.certificate, isOurs: true }]]);
  const view = {
    desired: { config: parsed.config, tls: wantedForm(parsed.config) },
    facts: { kube: { is: 'known', value: { oldTrust: old, secrets, rotation: null } } },
  } as unknown as EtcdClusterView;
  const now = new Date(Date.UTC(2026, 0, 1 + days));
  return caFindings(view, now).map(({ code, severity }) => `${severity} ${code}`);
}

it.each([
  ['long before its renewal', 40, {}, []],
  ['some days before its renewal', 55, {}, ['warning set.ca-ends']],
  ['that is valid for years', 2000, { validFor: 3650 }, []],
  ['that keelson has made, and that keeps its key', 55, { issuer: 'certManager' }, []],
  [
    'whose renewed certificate members do not know',
    61,
    { old: [{ pod: 'etcd-0', refuses: [] }] },
    ['warning set.ca-renewed'],
  ],
  [
    'whose new key members refuse',
    61,
    { old: [{ pod: 'etcd-0', refuses: ['clients' as const] }] },
    ['error set.ca-renewed'],
  ],
])('a CA %s is told after %i days', async (_what, days, more, codes) => {
  expect(await foundAfter(days, more)).toEqual(codes);
});
