import { expect, it } from 'vitest';
import type { Get } from '../backup-copy/resources.ts';
import { readAll } from './read-all.ts';

// test/control-plane/backup-export.release.test.ts reads a real API server. The errors here are those of 1.33.4 and of the source of 1.37.3.

type Stored = Record<string, 'whole' | 'keyless' | 'garbage' | 'other-version'>;

const definition = (plural: string, spec: object, status = {}) => ({
  metadata: { name: `${plural}.example.com` },
  spec: {
    group: 'example.com',
    scope: 'Cluster',
    names: { plural },
    versions: [{ name: 'v1', served: true, storage: true }],
    ...spec,
  },
  status,
});
const FIXED: Record<string, object> = {
  '/apis': { groups: [] },
  '/api/v1': {
    resources: ['secrets', 'componentstatuses'].map((name) => ({ name, namespaced: true, verbs: ['list'] })),
  },
};

function failure(key: string, state: string, isNew: boolean): object {
  const cause = {
    keyless: `Internal error occurred: unable to transform key "${key}": no matching prefix found`,
    garbage: 'illegal base64 data at input byte 4',
  }[state];
  const message = cause ?? 'conversion webhook for example.com/v1, Kind=Cart failed: network is unreachable';
  if (!isNew) return { message };
  const kind = state === 'keyless' ? 'data from the storage is not transformable' : 'object not decodable';
  return { message: `failed to read one or more: Key: ${key}, ${kind}`, details: { causes: [{ field: key }] } };
}

/** Lists as an API server does: in the order of the keys, and with one unreadable object failing its whole page. */
function server(
  stored: Record<string, Stored>,
  { isNew = false, definitions = [] as object[], services = [] as object[] } = {},
): Get {
  return async (path) => {
    const { pathname, searchParams } = new URL(path, 'https://copy.invalid');
    const resource = pathname.split('/').at(-1) ?? '';
    const items = { apiservices: services, customresourcedefinitions: definitions }[resource];
    const fixed = FIXED[pathname] ?? (items && { items, metadata: {} });
    if (fixed !== undefined) return { status: 200, body: JSON.stringify(fixed) };
    const { start = '' } = JSON.parse(Buffer.from(searchParams.get('continue') ?? '', 'base64url').toString() || '{}');
    const rest = Object.entries(stored[resource] ?? expect.fail(`${resource} is not stored`)).filter(
      ([name]) => name >= start,
    );
    const rows = rest.slice(0, Number(searchParams.get('limit')));
    const [name, state] = rows.find(([, one]) => one !== 'whole') ?? [];
    if (state !== undefined)
      return { status: 500, body: JSON.stringify(failure(`/registry/${resource}/${name}`, state, isNew)) };
    const token = Buffer.from(JSON.stringify({ start: `${rows.at(-1)?.[0]}\0` })).toString('base64url');
    return {
      status: 200,
      body: JSON.stringify({ rows, metadata: rows.length < rest.length ? { continue: token } : {} }),
    };
  };
}

function secrets(count: number, odd: Record<number, Stored[string]> = {}, others: Stored[string] = 'whole'): Stored {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`shop/s${1000 + n}`, odd[n] ?? others]));
}

it.each([false, true])('names each Secret without a key, and counts all others (errors of 1.37: %s)', async (isNew) => {
  const get = server(
    { secrets: secrets(180, { 0: 'keyless', 70: 'keyless', 71: 'keyless', 179: 'keyless' }) },
    { isNew },
  );
  const { counts, unread, notTested } = await readAll({ get, kms: [] });
  expect([counts, notTested]).toEqual([{ secrets: 176 }, []]);
  expect(unread.map(({ name, cause }) => `${name} ${cause}`)).toEqual(
    [1000, 1070, 1071, 1179].map((n) => `shop/s${n} key`),
  );
});

it('says where an object does not decode, and goes on if the server names it', async () => {
  const stored = { secrets: secrets(9, { 4: 'garbage' }) };
  expect(await readAll({ get: server(stored), kms: ['secrets'] })).toMatchObject({
    objects: 4,
    unread: [
      { resource: 'secrets', why: expect.stringMatching(/after shop\/s1003 .* rest was not tried: illegal base64/) },
    ],
  });
  expect(await readAll({ get: server(stored, { isNew: true }), kms: [] })).toMatchObject({
    objects: 8,
    unread: [{ name: 'shop/s1004', cause: 'other' }],
  });
});

it('gives up on a resource whose key is lost altogether', async () => {
  const { unread } = await readAll({ get: server({ secrets: secrets(900, {}, 'keyless') }), kms: [] });
  expect(unread).toHaveLength(201);
  expect(unread.at(-1)?.why).toContain('the rest was not tried');
});

it.each([
  ['secrets', 0],
  ['*.', 0],
  ['configmaps', 1],
])('with a KMS provider for %s, an encrypted Secret counts as %i unreadable', async (resource, failures) => {
  const { unread, notTested } = await readAll({
    get: server({ secrets: secrets(3, { 1: 'keyless' }) }),
    kms: [resource],
  });
  expect(unread).toHaveLength(failures);
  expect(notTested).toMatchObject(failures === 0 ? [{ what: 'secrets', because: 'kms' }] : []);
});

it('names what cannot answer in the copy, and does not fail for it', async () => {
  const conversion = { strategy: 'Webhook' };
  const definitions = [
    definition('carts', { conversion }),
    definition('orders', { conversion }),
    definition('relics', { versions: [{ name: 'v1', served: false, storage: true }] }),
    definition('twins', {}, { conditions: [{ type: 'Established', status: 'False' }] }),
  ];
  const services = [{ spec: { group: 'metrics.k8s.io', version: 'v1', service: {} } }];
  const get = server(
    { secrets: {}, carts: { a: 'whole', b: 'other-version' }, orders: { a: 'whole' } },
    { definitions, services },
  );
  const { counts, unread, notTested } = await readAll({ get, kms: [] });
  expect([counts, unread]).toEqual([{ 'carts.example.com': 1, 'orders.example.com': 1 }, []]);
  expect(notTested.map(({ what, because }) => `${what} ${because}`)).toEqual([
    'metrics.k8s.io aggregated',
    'relics.example.com unserved',
    'twins.example.com unserved',
    'carts.example.com conversion-webhook',
    'orders.example.com conversion-webhook',
  ]);
});
