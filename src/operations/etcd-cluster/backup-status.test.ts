import { expect, it } from 'vitest';
import { parseEtcdCluster } from '../../config/parse.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { EtcdAdmin } from '../../ports/etcd-admin.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { portWith } from '../../testing/world.ts';
import { readBackupStatus } from './backup-status.ts';
import type { EtcdClusterContext } from './open.ts';

const text = `apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd }
spec:
  version: v3.6.8
  storage: { size: 8Gi }
  backup: { image: "tools:1", schedule: 6h, to: [{ kind: ssh, url: "backup@10.0.0.9:/srv" }] }
`;
const parsed = parseEtcdCluster(text, 'etcd.yaml');
if (!parsed.ok) throw new Error('the file is wrong');
const { config } = parsed;
const { signal } = new AbortController();

const named = (kind: string, name: string, more: object): KubeObject => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, uid: name, creationTimestamp: '2026-12-21T00:00:00Z' },
  ...more,
});
const ready = named('Pod', 'etcd-0', { status: { conditions: [{ type: 'Ready', status: 'True' }] } });
const failed = {
  ...named('Pod', 'etcd-backup-1-x', {
    status: { phase: 'Failed', containerStatuses: [{ name: 'send', state: { terminated: { exitCode: 1 } } }] },
  }),
};
const job = named('Job', 'etcd-backup-1', {});
const podOfJob = { ...failed, metadata: { ...failed.metadata, ownerReferences: [{ uid: 'etcd-backup-1' }] } };

const record = (at: string, ok = true) =>
  JSON.stringify({
    name: 'b',
    at,
    member: 'etcd-1',
    revision: '7',
    bytes: 9,
    targets: [{ target: 't', ok, why: 'full' }],
  });

/** Reads the status at noon, when a backup has just become due. */
async function statusWith(
  value: string | null,
  pods: readonly object[] = [],
  members: readonly KubeObject[] = [ready],
) {
  const kube = portWith<KubeApi>('kube', {
    list: async (_call, { kind }) => ({
      is: 'ok',
      objects: (kind === 'Job' ? [job] : pods) as KubeObject[],
      resourceVersion: '1',
      continue: null,
    }),
    podLog: async () => ({ is: 'ok', text: 'backup@10.0.0.9:/srv: Permission denied (publickey).\n' }),
  });
  const etcd = portWith<EtcdAdmin>('etcd', {
    get: async () => ({ is: 'ok', value: { value, revision: '9' }, tookMs: 1 }),
  });
  const clock = { now: () => new Date('2026-12-21T12:01:00Z') };
  const live = named('CronJob', 'etcd-backup', {});
  const objects = new Map([['CronJob etcd-backup', { is: 'known', live, would: live }]]);
  const facts = { kube: { is: 'known', at: '', value: { objects, pods: members } } };
  const view = { desired: { config }, facts } as unknown as EtcdClusterView;
  const context = { config, kube, etcd, clock } as unknown as EtcdClusterContext;
  const status = await readBackupStatus(context, view, signal);
  return { backup: status?.backup, found: (status?.findings ?? []).map(({ code }) => code), status };
}

it('the last backup is the one of which etcd has a record', async () => {
  const { backup, found } = await statusWith(record('2026-12-21T06:00:05Z'));
  expect(backup).toMatchObject({ name: 'b', member: 'etcd-1', revision: '7', sizeBytes: 9 });
  expect(found).toEqual([]);
});

it.each([
  ['one is older than the schedule allows', record('2026-12-21T00:00:05Z'), ['backup.late']],
  ['none was ever made', null, ['backup.late']],
  ['one did not reach its target', record('2026-12-21T06:00:05Z', false), ['backup.target']],
])('is found when %s', async (_what, value, codes) => {
  expect((await statusWith(value)).found).toEqual(codes);
});

it('says why the newest pod fails, and what the target has to know', async () => {
  const { status, found } = await statusWith(record('2026-12-21T06:00:05Z'), [podOfJob]);
  expect(found).toEqual(['backup.failed']);
  expect(status?.findings[0]).toMatchObject({
    message: expect.stringMatching(/^pod etcd-backup-1-x made no backup: .*Permission denied/),
    action: expect.stringContaining('keelson backup access'),
  });
});

it('does not call a backup late when no member tells', async () => {
  expect(await statusWith(null, [], [])).toMatchObject({ backup: null, found: [] });
});
