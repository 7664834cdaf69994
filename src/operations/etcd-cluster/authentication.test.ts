import { expect, it } from 'vitest';
import { parseEtcdCluster } from '../../config/parse.ts';
import type { EtcdAdmin, EtcdValue, Reply } from '../../ports/etcd-admin.ts';
import { portWith } from '../../testing/world.ts';
import { authenticationFindings } from './authentication.ts';

const spec = '{ version: v3.6.8, storage: { size: 8Gi } }';
const parsed = parseEtcdCluster(
  `apiVersion: keelson.dev/v1alpha1\nkind: EtcdCluster\nmetadata: { name: db }\nspec: ${spec}\n`,
  'etcd.yaml',
);

it.each<[string, Reply<EtcdValue>, readonly string[]]>([
  ['lets keelson in', { is: 'ok', value: { value: null, revision: '1' }, tookMs: 1 }, []],
  ['does not answer', { is: 'failed', reason: 'timeout', message: 'late' }, []],
  [
    'has authentication, and no such user',
    { is: 'failed', reason: 'permission', message: 'etcdserver: permission denied' },
    ['authentication is on in etcd, and keelson connects as user db, which has no permissions'],
  ],
])('an etcd that %s is told as %j', async (_what, reply, messages) => {
  if (!parsed.ok) throw new Error('the file is wrong');
  const etcd = portWith<EtcdAdmin>('etcd', { get: async () => reply });
  const found = await authenticationFindings({ config: parsed.config, etcd }, ['db-0'], new AbortController().signal);
  expect(found.map(({ message }) => message)).toEqual(messages);
});
