import { expect, it } from 'vitest';
import type { EtcdAdmin } from '../../ports/etcd-admin.ts';
import { type Candidate, snapshotOfBest } from './best-member.ts';

it('takes a snapshot without a quorum if etcd has lost it since it was read', async () => {
  const etcd = {
    get: async (_endpoint: unknown, _key: string, _signal: AbortSignal, { linearizable }: { linearizable: boolean }) =>
      linearizable
        ? { is: 'failed', reason: 'no-leader', message: 'etcdserver: no leader' }
        : { is: 'ok', value: { revision: '7' } },
    snapshot: async () => ({ is: 'ok', value: { sizeBytes: 4096 } }),
  } as unknown as EtcdAdmin;
  const member = { name: 'etcd-0', status: { isLearner: false } } as Candidate;
  expect(await snapshotOfBest(etcd, [member], '', new AbortController().signal, true)).toMatchObject({
    name: 'etcd-0',
    revision: '7',
    partial: true,
  });
});
