import { expect, it } from 'vitest';
import type { ObjectFact } from '../facts/objects.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { notTaken } from './refusals.ts';

it('a cluster without cert-manager is one reason, whose first way out keeps TLS', () => {
  const missing = (kind: string): ObjectFact => ({
    is: 'refused',
    live: null,
    missingKind: true,
    message: `the API server does not serve ${kind}`,
  });
  const objects = new Map<string, ObjectFact>([
    ['Issuer etcd-ca', missing('Issuer')],
    ['Certificate etcd-server', missing('Certificate')],
    ['Service etcd', { is: 'refused', live: null, message: 'no', missingKind: false }],
  ]);
  const found = notTaken({
    facts: { kube: { is: 'known', at: '', value: { objects } } },
  } as unknown as EtcdClusterView);
  expect(found.map(({ code, message }) => `${code} ${message}`)).toEqual([
    'set.kind-missing Issuer etcd-ca: the API server does not serve Issuer, as for Certificate etcd-server',
    'set.refused Service etcd: no',
  ]);
  expect(found[0]?.action).toMatch(/^Set spec.tls.issuer to keelson,/);
});
