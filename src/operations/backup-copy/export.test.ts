import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { exportOf } from './export.ts';
import type { Stored } from './stored.ts';
import type { LiveVolume } from './volumes.ts';

function object(kind: string, name: string, fields: object = {}, metadata: object = {}): Stored {
  return { apiVersion: 'v1', kind, metadata: { name, namespace: 'shop', ...metadata }, ...fields };
}

function volume(policy: string, phase: string, claimRef: object = { namespace: 'shop', name: 'data', uid: 'old' }) {
  return object('PersistentVolume', 'disk', {
    spec: { persistentVolumeReclaimPolicy: policy, claimRef },
    status: { phase },
  });
}

async function exported(objects: readonly Stored[], volumes: readonly Stored[] = [], live: LiveVolume = 'absent') {
  const { manifests, notes } = await exportOf({ objects, volumes, aggregated: [], unread: [] }, async () => live);
  return { objects: manifests.map((text) => parse(text)), notes: notes.join('\n') };
}

it.each<[string, string, LiveVolume, number, string | undefined]>([
  ['is created again', 'Retain', 'absent', 1, 'disk'],
  ['was not retained', 'Delete', 'absent', 0, undefined],
  ['binds again', 'Delete', volume('Retain', 'Released'), 2, 'disk'],
  ['binds again', 'Retain', volume('Retain', 'Available', {}), 1, 'disk'],
  ['has the reclaim policy Delete', 'Delete', volume('Delete', 'Released'), 0, 'disk'],
  ['is still bound', 'Retain', volume('Retain', 'Bound'), 0, 'disk'],
  ['now belongs to blog/data', 'Retain', volume('Retain', 'Released', { namespace: 'blog', name: 'data' }), 0, 'disk'],
  ['is left out, because no live API server answers', 'Retain', 'unknown', 0, 'disk'],
])('a volume %s (%s in the backup)', async (says, policy, live, count, volumeName) => {
  const claim = object('PersistentVolumeClaim', 'data', { spec: { volumeName: 'disk' } });
  const { objects, notes } = await exported([claim], [volume(policy, 'Bound')], live);
  expect(notes).toContain(`The volume disk of the claim data ${says}`);
  expect(objects).toHaveLength(count + 1);
  expect(objects.at(-1).spec.volumeName).toBe(volumeName);
  expect(JSON.stringify(objects)).not.toContain('"old"');
});

it('keeps what no controller would make the same again', async () => {
  const of = (kind: string) => ({ ownerReferences: [{ kind, controller: true }] });
  const { objects, notes } = await exported([
    object('ServiceAccount', 'default', { imagePullSecrets: [{ name: 'registry' }] }),
    object('Secret', 'password', {}, of('Database')),
    object('ConfigMap', 'generated', {}, of('Database')),
    object('PersistentVolumeClaim', 'ephemeral', {}, of('Pod')),
    object('Endpoints', 'outside'),
    object('ConfigMap', 'large', { data: { text: 'x'.repeat(300_000) } }),
  ]);
  expect(objects.map(({ metadata }) => metadata.name)).toEqual(['default', 'password', 'outside', 'large']);
  expect(notes).toContain('These lose their owner references: secret/password.');
  expect(notes).toContain('--server-side --force-conflicts: configmap/large.');
});
