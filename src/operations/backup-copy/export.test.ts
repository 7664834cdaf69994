import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { exportOf } from './export.ts';
import type { Stored } from './stored.ts';

type LiveVolume = Stored | 'absent' | 'unknown';

function object(kind: string, name: string, fields: object = {}, metadata: object = {}): Stored {
  return { apiVersion: 'v1', kind, metadata: { name, namespace: 'shop', ...metadata }, ...fields };
}

function volume(policy: string, phase: string, claimRef: object = { namespace: 'shop', name: 'data', uid: 'old' }) {
  return object(
    'PersistentVolume',
    'disk',
    {
      spec: { persistentVolumeReclaimPolicy: policy, claimRef },
      status: { phase },
    },
    { resourceVersion: '7' },
  );
}

function exported(objects: readonly Stored[], volumes: readonly Stored[] = [], live: LiveVolume = 'absent') {
  const { manifests, notes } = exportOf(
    { objects, volumes, aggregated: [], unread: [] },
    live === 'unknown' ? live : live === 'absent' ? [] : [live],
  );
  return { objects: manifests.map((text) => parse(text)), notes: notes.join('\n') };
}

const claim = object('PersistentVolumeClaim', 'data', { spec: { volumeName: 'disk' } });

it.each<[string, string, LiveVolume, number, string | undefined]>([
  ['is created again', 'Retain', 'absent', 1, 'disk'],
  ['was not retained', 'Delete', 'absent', 0, undefined],
  ['binds again', 'Delete', volume('Retain', 'Released'), 1, 'disk'],
  ['binds again', 'Retain', volume('Retain', 'Available', {}), 1, 'disk'],
  ['has the reclaim policy Delete', 'Delete', volume('Delete', 'Released'), 0, 'disk'],
  ['is still bound', 'Retain', volume('Retain', 'Bound'), 0, 'disk'],
  ['now belongs to blog/data', 'Retain', volume('Retain', 'Released', { namespace: 'blog', name: 'data' }), 0, 'disk'],
  ['is left out, because no live API server answers', 'Retain', 'unknown', 0, 'disk'],
])('a volume %s (%s in the backup)', (says, policy, live, count, volumeName) => {
  const { objects, notes } = exported([claim], [volume(policy, 'Bound')], live);
  expect(notes).toContain(`The volume disk of the claim data ${says}`);
  expect(objects).toHaveLength(count + 1);
  expect(objects.at(-1).spec.volumeName).toBe(volumeName);
  expect(JSON.stringify(objects)).not.toContain('"old"');
});

it('keeps what no controller would make the same again', () => {
  const of = (kind: string) => ({ ownerReferences: [{ kind, controller: true }] });
  const { objects, notes } = exported([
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

it.each([volume('Delete', 'Failed'), volume('Delete', 'Available', {})])(
  'a live volume is retained, and changes only if nobody else has changed it: $status.phase',
  (live) => {
    const { objects, notes } = exported([claim], [], live);
    expect(objects.slice(0, -1)).toMatchObject([
      { metadata: { resourceVersion: '7' }, spec: { persistentVolumeReclaimPolicy: 'Retain' } },
    ]);
    expect(notes).toContain('gets the reclaim policy Retain');
  },
);

it.each([
  (id: string) => ({ csi: { driver: 'disks', volumeHandle: id } }),
  (id: string) => ({ nfs: { server: 'files', path: `/${id}` } }),
  (id: string) => ({
    local: { path: '/srv' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchFields: [{ values: [id] }] }] } },
  }),
])('a disk gets no second volume: %#', (source) => {
  const on = (name: string, id: string) =>
    object('PersistentVolume', name, { spec: { persistentVolumeReclaimPolicy: 'Retain', ...source(id) } });
  const beside = (id: string) => exported([claim], [on('disk', 'a')], on('rescued', id));
  expect(beside('a')).toMatchObject({ objects: [claim], notes: expect.stringContaining('rescued has the same disk') });
  expect(beside('b').notes).toContain('is created again');
});

it('leaves out custom resources that would run again', () => {
  const custom = (kind: string, status: object) => object(kind, 'one', { apiVersion: 'example.com/v1', status });
  const { objects, notes } = exported([
    custom('DatabaseRestore', {}),
    custom('Backup', { state: 'Succeeded' }),
    custom('Import', { phase: 'completed' }),
    custom('Database', { state: 'ready' }),
  ]);
  expect(objects.map(({ kind }) => kind)).toEqual(['Database']);
  expect(notes).toMatch(
    /run again: backup\/one and import\/one.*left out: databaserestore\/one.*repeat work: Database\./s,
  );
});

function snapshot(name: string, source: object, status: object, metadata: object = {}): Stored {
  return object(
    'VolumeSnapshot',
    name,
    { apiVersion: 'snapshot.storage.k8s.io/v1', spec: { source }, status },
    metadata,
  );
}

it('asks for no new snapshot under an old name, and names the content of each', () => {
  const ofClaim = { persistentVolumeClaimName: 'data' };
  const scheduled = { ownerReferences: [{ kind: 'Schedule', controller: true }] };
  const days = Array.from({ length: 12 }, (_, n) => `day-${n}`);
  const { objects, notes } = exported([
    ...days.map((day) => snapshot(day, ofClaim, { boundVolumeSnapshotContentName: `snapcontent-${day}` }, scheduled)),
    snapshot('monday', ofClaim, { boundVolumeSnapshotContentName: 'snapcontent-72d9', readyToUse: true }),
    snapshot('imported', { volumeSnapshotContentName: 'from-the-array' }, {}),
    snapshot('begun', ofClaim, { readyToUse: false }),
    object('VolumeGroupSnapshot', 'all', {
      apiVersion: 'groupsnapshot.storage.k8s.io/v1beta2',
      spec: { source: { selector: { matchLabels: { app: 'shop' } } } },
      status: { boundVolumeGroupSnapshotContentName: 'groupsnapcontent-1' },
    }),
  ]);
  expect(objects).toEqual([]);
  for (const day of days) expect(notes).toContain(`VolumeSnapshotContent snapcontent-${day}`);
  expect(notes).toMatch(/VolumeSnapshot monday is left out.* VolumeSnapshotContent snapcontent-72d9/);
  expect(notes).toMatch(/VolumeSnapshot imported is left out.* VolumeSnapshotContent from-the-array/);
  expect(notes).toMatch(/VolumeSnapshot begun is left out.* had no data yet/);
  expect(notes).toMatch(/VolumeGroupSnapshot all is left out.* VolumeGroupSnapshotContent groupsnapcontent-1/);
});

it('a claim that gets a new volume does not wait for the snapshot that once filled it', () => {
  const source = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'monday' };
  const sources = { dataSource: source, dataSourceRef: source };
  const restored = object('PersistentVolumeClaim', 'data', { spec: { volumeName: 'disk', ...sources } });
  const lost = exported([restored], [volume('Delete', 'Bound')]);
  expect(lost.objects[0].spec).toEqual({});
  expect(lost.notes).toContain('It loses its data source, the VolumeSnapshot monday.');
  // The fields cannot change in a claim that still exists.
  expect(exported([restored], [], volume('Retain', 'Bound')).objects[0].spec).toMatchObject(sources);
  const pending = exported([object('PersistentVolumeClaim', 'copy', { spec: sources })]);
  expect(pending.notes).toContain('stay pending until their data source exists: persistentvolumeclaim/copy.');
});

it('counts kinds as custom that the Kubernetes project defines outside of its API server', () => {
  const { objects, notes } = exported([
    object('HTTPRoute', 'web', { apiVersion: 'gateway.networking.k8s.io/v1' }),
    object('Deployment', 'web', { apiVersion: 'apps/v1' }),
    object('NetworkPolicy', 'web', { apiVersion: 'networking.k8s.io/v1' }),
  ]);
  expect(objects.map(({ kind }) => kind)).toEqual(['NetworkPolicy', 'Deployment', 'HTTPRoute']);
  expect(notes).toContain('may repeat work: HTTPRoute.');
});

it('names the addresses that a load balancer has assigned', () => {
  const ingress = [{ ip: '192.0.2.80', ipMode: 'VIP' }, { ip: '2001:db8::80' }];
  const { notes } = exported([
    object('Service', 'web', { spec: { type: 'LoadBalancer' }, status: { loadBalancer: { ingress } } }),
    object('Service', 'db', { spec: { type: 'ClusterIP' }, status: { loadBalancer: {} } }),
    object('Ingress', 'web', {
      apiVersion: 'networking.k8s.io/v1',
      status: { loadBalancer: { ingress: [{ hostname: 'lb-1.example.com' }] } },
    }),
    object('Gateway', 'web', {
      apiVersion: 'gateway.networking.k8s.io/v1',
      status: { addresses: [{ type: 'IPAddress', value: '192.0.2.81' }] },
    }),
  ]);
  expect(notes.match(/^.* had the address.*?(?=, and may)/gm)).toEqual([
    'The Service web had the addresses 192.0.2.80 and 2001:db8::80',
    'The Ingress web had the address lb-1.example.com',
    'The Gateway web had the address 192.0.2.81',
  ]);
});

it('gives nobody back a role that cluster.yaml has revoked, and names who gets another one', () => {
  const binding = (name: string, ...subjects: object[]) =>
    object('RoleBinding', name, {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      roleRef: { kind: 'ClusterRole', name: 'edit' },
      subjects,
    });
  const account = (namespace: string) => ({ kind: 'ServiceAccount', name: 'robot', namespace });
  const { objects, notes } = exported([
    binding('keelson:editors', { kind: 'User', name: 'user:revoked' }),
    binding('by-hand', { kind: 'Group', name: 'contractors' }, account('ci'), account('shop')),
    binding('own', account('shop')),
  ]);
  expect(objects.map(({ metadata }) => metadata.name)).toEqual(['by-hand', 'own']);
  expect(notes).toContain('from today’s cluster.yaml, so they are left out: rolebinding/keelson:editors.');
  expect(notes.match(/^The RoleBinding .*?\./gm)).toEqual([
    'The RoleBinding by-hand gives the ClusterRole edit to Group contractors and ServiceAccount ci/robot.',
  ]);
});

it('names the workloads that stay without pods', () => {
  const of = (apiVersion: string, kind: string, name: string, spec: object) => object(kind, name, { apiVersion, spec });
  const { notes } = exported([
    of('apps/v1', 'Deployment', 'canary', { paused: true, replicas: 1 }),
    of('apps/v1', 'Deployment', 'web', { replicas: 2 }),
    of('apps/v1', 'StatefulSet', 'db', { replicas: 0 }),
    of('batch/v1', 'CronJob', 'report', { suspend: true }),
    of('batch/v1', 'Job', 'import', { suspend: true }),
  ]);
  expect(notes).toContain('get no pods until you run kubectl rollout resume: deployment/canary.');
  expect(notes).toContain('scaled to zero, and get no pods: statefulset/db.');
  expect(notes).toContain('suspended, and start no pods: cronjob/report and job/import.');
  expect(notes).not.toMatch(/web|start again/);
});
