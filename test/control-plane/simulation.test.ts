import { describe, expect, it } from 'vitest';
import { foreignManagers, otherApplier } from '../../src/facts/kube-owners.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { KubeApplied, KubePatched, KubeRef } from '../../src/ports/kube-api.ts';
import { KUBECTL, KubeStore } from '../../src/testing/sim/kube-store.ts';
import { evictPod } from '../../src/testing/sim/pods.ts';
import { runControllers } from '../../src/testing/sim/workloads.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { BUDGET, budget, NEVER_READY, POD, type Pod, replicaSet, UNREADY } from './objects.ts';
import { applyAs } from './requests.ts';

// Simulated lives rely on the simulation's API. Each case here holds for it and for a real API server.

const plane = await useControlPlane();
const { api, call } = plane;

interface Eviction {
  /** The specs of the budgets for a ReplicaSet with three pods. */
  budgets: readonly Readonly<Record<string, unknown>>[];
  /** The statuses of the first pods. The others are ready. */
  statuses?: readonly object[];
  /** The answers when the pods are evicted in turn. No replacement becomes ready. */
  answers: readonly string[];
}

const evictions: Readonly<Record<string, Eviction>> = {
  'no budget': { budgets: [], answers: ['ok', 'ok', 'ok'] },
  minAvailable: { budgets: [{ minAvailable: 1 }], answers: ['ok', 'ok', 'blocked'] },
  maxUnavailable: { budgets: [{ maxUnavailable: 1 }], answers: ['ok', 'blocked', 'blocked'] },
  'a budget that allows nothing': { budgets: [{ maxUnavailable: 0 }], answers: ['blocked'] },
  'minAvailable in percent, rounded up': { budgets: [{ minAvailable: '50%' }], answers: ['ok', 'blocked'] },
  'maxUnavailable in percent, rounded up': { budgets: [{ maxUnavailable: '50%' }], answers: ['ok', 'ok', 'blocked'] },
  'two budgets': { budgets: [{ minAvailable: 1 }, { minAvailable: 1 }], answers: ['refused'] },
  'an empty selector': { budgets: [{ minAvailable: 3, selector: {} }], answers: ['blocked'] },
  'no selector': { budgets: [{ minAvailable: 3, selector: undefined }], answers: ['ok'] },
  'an unready pod of a satisfied budget': {
    budgets: [{ minAvailable: 2 }],
    statuses: [UNREADY],
    answers: ['ok', 'blocked'],
  },
  'an unready pod of a broken budget': {
    budgets: [{ minAvailable: 2 }],
    statuses: [UNREADY, UNREADY],
    answers: ['blocked', 'blocked', 'blocked'],
  },
  'unready pods of a budget that needs none': {
    budgets: [{ minAvailable: 0 }],
    statuses: [UNREADY, UNREADY, UNREADY],
    answers: ['blocked'],
  },
  'unready pods with AlwaysAllow': {
    budgets: [{ minAvailable: 2, unhealthyPodEvictionPolicy: 'AlwaysAllow' }],
    statuses: [UNREADY, UNREADY],
    answers: ['ok', 'ok', 'blocked'],
  },
  'a pod that has ended': {
    budgets: [{ minAvailable: 3 }],
    statuses: [{ ...UNREADY, phase: 'Failed' }],
    answers: ['ok', 'blocked'],
  },
};

/** Stores a real object. The simulation gives it another uid, so its owner is looked up by name. */
function copy(store: KubeStore, object: KubeObject): void {
  const { namespace = 'default', ownerReferences: owners = [] } = object.metadata;
  const ownerReferences = owners.map((one) => ({ ...one, uid: store.find({ ...one, namespace })?.metadata.uid ?? '' }));
  store.put({ ...object, metadata: { ...object.metadata, ownerReferences } }, 'the server');
}

it.concurrent.for(Object.entries(evictions).map(([name, one], n) => ({ name, n, ...one })))(
  'evictions with $name',
  async ({ n, budgets, statuses = [], answers }, { expect }) => {
    const pool = await plane.pool(`eviction-${n}`, 1);
    const { namespace } = pool;
    await pool.create(replicaSet('web', 3));
    const pods = await pool.ready('web', 3);
    const sets = await plane.list({ apiVersion: 'apps/v1', kind: 'ReplicaSet' }, { namespace });
    for (const set of sets) await plane.patch(set, { spec: { template: NEVER_READY } });
    for (const [at, status] of statuses.entries()) await plane.patch(pods[at] as Pod, { status }, 'status');
    await pool.create(...budgets.map((spec, at) => budget('web', spec, `web-${at}`)));

    for (const [at, expected] of answers.entries()) {
      await pool.budgetsCounted();
      const store = new KubeStore();
      const uncounted = (await plane.list(BUDGET, { namespace })).map(({ status: _status, ...budget }) => budget);
      for (const object of [...sets, ...(await plane.list(POD, { namespace })), ...uncounted]) copy(store, object);
      runControllers(store, () => {});
      const pod = { namespace, name: pods[at]?.metadata.name ?? '' };
      const simulated = evictPod(store, pod, {}, Date.now()).is;
      const real = (await api.evict(call, pod)).is;
      expect({ at, real, simulated }).toEqual({ at, real: expected, simulated: expected });
    }
  },
);

type Maybe<T> = T | Promise<T>;
interface Store {
  withManagedFields: (object: KubeObject) => Maybe<KubeObject>;
  apply: (object: KubeObject, options?: { force?: boolean; whole?: boolean }) => Maybe<KubeApplied>;
  mergePatch: (ref: KubeRef, patch: Readonly<Record<string, unknown>>) => Maybe<KubePatched>;
}

const simulated = new KubeStore();
const real: Store = {
  withManagedFields: async (object) => ok(await api.get(call, refOf(object))).object,
  apply: (object, options) => api.apply(call, object, options),
  mergePatch: (ref, patch) => api.mergePatch(call, ref, patch),
};

describe.each<[string, Store, (object: KubeObject) => unknown]>([
  ['the simulation', simulated, (object) => simulated.put(object, KUBECTL)],
  ['a real API server', real, (object) => applyAs(plane, 'kubectl', object)],
])('server-side apply in %s', (_, store, kubectl) => {
  const map = (name: string, data: object, namespace = 'default'): KubeObject => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace },
    data,
  });
  const applied = async (...given: Parameters<Store['apply']>) => ok(await store.apply(...given)).object;

  it('removes the fields that keelson no longer sets, unless another manager has set them too', async () => {
    await kubectl(map('shared', { theirs: '1', both: '1' }));
    await applied(map('shared', { both: '1', ours: '1' }));
    expect((await applied(map('shared', { next: '1' }))).data).toEqual({ theirs: '1', both: '1', next: '1' });
  });

  it("changes another manager's field only by force, and then owns it", async () => {
    await kubectl(map('forced', { a: '1', b: '1' }));
    expect(await store.apply(map('forced', { a: '2' }))).toMatchObject({
      is: 'conflict',
      message: expect.stringContaining('kubectl'),
    });
    expect((await applied(map('forced', { a: '2' }), { force: true })).data).toEqual({ a: '2', b: '1' });
    expect((await applied(map('forced', { c: '1' }))).data).toEqual({ b: '1', c: '1' });
  });

  it('says in managedFields who owns which field', async () => {
    const sent = map('owned', { a: '1' });
    await kubectl(sent);
    const theirs = await store.withManagedFields(sent);
    expect(foreignManagers({ sent, found: theirs })).toEqual(['kubectl']);
    expect(foreignManagers({ sent: map('owned', { b: '1' }), found: theirs })).toBeNull();
    const found = await store.withManagedFields(await applied(sent));
    expect([foreignManagers({ sent, found }), otherApplier({ sent, found })]).toEqual([null, 'kubectl']);
  });

  it("removes kubectl's fields when the whole object is applied", async () => {
    await kubectl(map('whole', { a: '1', b: '1' }));
    expect((await applied(map('whole', { a: '2' }), { force: true, whole: true })).data).toEqual({ a: '2' });
  });

  it('creates an object once, and keeps its resourceVersion when nothing changes', async () => {
    const first = ok(await store.apply(map('same', { a: '1' })));
    expect(first.made).toBe(true);
    expect(await store.apply(map('same', { a: '1' }))).toEqual({ ...first, made: false });
  });

  it('refuses another pod template for a Job', async () => {
    const job = (image: string): KubeObject => ({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'once', namespace: 'default' },
      spec: { template: { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image }] } } },
    });
    await applied(job('tool:1'));
    expect(await store.apply(job('tool:2'))).toMatchObject({ is: 'refused', status: 422 });
  });

  it('refuses a missing namespace and an unknown kind', async () => {
    expect(await store.apply(map('lost', {}, 'nowhere'))).toMatchObject({ is: 'refused', status: 404 });
    const route = { apiVersion: 'example.com/v1', kind: 'Route', metadata: { name: 'x' } };
    expect((await store.apply(route)).is).toBe('unknown-kind');
  });

  it('lets a merge patch remove a field, but only from the version that it names', async () => {
    const seen = await applied(map('patched', { a: '1' }));
    const present = await applied(map('patched', { a: '1', b: '1' }));
    const from = ({ metadata: { resourceVersion } }: KubeObject) =>
      store.mergePatch(refOf(seen), { metadata: { resourceVersion }, data: { a: null } });
    expect((await from(seen)).is).toBe('conflict');
    expect(ok(await from(present)).object.data).toEqual({ b: '1' });
    expect((await store.mergePatch(refOf(map('nobody', {})), {})).is).toBe('absent');
  });
});
