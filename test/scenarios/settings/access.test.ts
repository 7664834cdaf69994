import { expect, it } from 'vitest';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const plain = shapeOf('stacked-1+1', 'preinstalled');
const many: Shape = { ...plain, changed: ['people and namespaces'] };
const few: Shape = { ...plain, changed: ['fewer people and namespaces'] };

/** Returns who is bound to which role, as `ROLE [NAMESPACE]: NAMES`. */
function bindings(sim: SimCluster): readonly string[] {
  const [store] = sim.kube.stores();
  const all = ['ClusterRoleBinding', 'RoleBinding'].flatMap((kind) => [...(store?.all(kind) ?? [])]);
  return all
    .filter(({ metadata }) => metadata.name.startsWith('keelson:'))
    .map((binding) => {
      const { metadata, roleRef, subjects } = binding as KubeObject & {
        roleRef: { name: string };
        subjects: readonly { name: string }[];
      };
      const where = metadata.namespace === undefined ? '' : ` ${metadata.namespace}`;
      return `${roleRef.name}${where}: ${subjects.map(({ name }) => name).join(' ')}`;
    })
    .sort();
}

const has = (sim: SimCluster, kind: string, name: string): boolean =>
  sim.kube
    .stores()[0]
    ?.all(kind)
    .some(({ metadata }) => metadata.name === name) === true;

async function changes(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  become(sim, shape);
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error(JSON.stringify(shown.refusals));
  const step = shown.plan.steps.find(({ kind }) => kind === 'rights-given');
  return step?.changes.map(({ summary }) => summary) ?? [];
}

it('people get their permissions and namespaces their limits, and lose them when cluster.yaml no longer names them', async () => {
  const sim = await runningCluster(plain, 1);
  expect(await changes(sim, many)).toEqual([
    'create namespace shop with Pod Security baseline',
    'create namespace payments with Pod Security restricted',
    'admins everywhere: add oncall',
    'viewers everywhere: add auditor, ci',
    'editors in shop: add ci',
    'default requests of containers in shop: cpu 100m, memory 128Mi',
    'quota in shop: cpu 4, memory 8Gi',
    'admins in payments: add payments-lead',
  ]);
  expect(await applyOnce(sim, many)).toBe('done');
  expect(bindings(sim)).toEqual([
    'admin payments: payments-lead',
    'cluster-admin: oncall',
    'edit shop: ci',
    'view: auditor ci',
  ]);
  expect(await changes(sim, many)).toEqual([]);

  expect(await changes(sim, few)).toEqual([
    'viewers everywhere: remove auditor',
    'default requests of containers in shop: none',
    'quota in shop: none',
    'admins everywhere: remove oncall',
    'admins in payments: remove payments-lead',
  ]);
  expect(await applyOnce(sim, few)).toBe('done');
  expect(bindings(sim)).toEqual(['edit shop: ci', 'view: ci']);
  expect([has(sim, 'Namespace', 'payments'), has(sim, 'ResourceQuota', 'keelson')]).toEqual([true, false]);

  expect(await applyOnce(sim, plain)).toBe('done');
  expect(bindings(sim)).toEqual([]);
  expect(await changes(sim, plain)).toEqual([]);
});

it('a name that somebody has added by hand goes again, and objects of others stay', async () => {
  const sim = await runningCluster(plain, 1);
  expect(await applyOnce(sim, many)).toBe('done');
  const store = sim.kube.stores()[0];
  const ours = store?.all('ClusterRoleBinding').find(({ metadata }) => metadata.name === 'keelson:admins');
  if (store === undefined || ours === undefined) throw new Error('there is no binding');
  const subjects = [...(ours.subjects as readonly object[]), { kind: 'User', name: 'intruder' }];
  store.put({ ...ours, subjects }, 'kubectl');
  store.put({ ...ours, metadata: { ...ours.metadata, name: 'own' } }, 'kubectl');
  expect(await changes(sim, many)).toEqual(['admins everywhere: remove intruder']);
  expect(await applyOnce(sim, many)).toBe('done');
  expect([bindings(sim)[1], has(sim, 'ClusterRoleBinding', 'own')]).toEqual(['cluster-admin: oncall', true]);
});

it('rights end although somebody has changed the labels or the role of a binding, and copies in other namespaces stay', async () => {
  const sim = await runningCluster(plain, 1);
  expect(await applyOnce(sim, many)).toBe('done');
  const store = sim.kube.stores()[0];
  const find = (kind: string, name: string) => {
    const object = store?.all(kind).find(({ metadata }) => metadata.name === name);
    if (store === undefined || object === undefined) throw new Error(`there is no ${name}`);
    return { store, object, metadata: { ...object.metadata } };
  };
  const admins = find('ClusterRoleBinding', 'keelson:admins');
  admins.store.put({ ...admins.object, metadata: { name: 'keelson:admins' } }, 'kubectl');
  const viewers = find('ClusterRoleBinding', 'keelson:viewers');
  viewers.store.put(
    { ...viewers.object, roleRef: { ...Object(viewers.object.roleRef), name: 'cluster-admin' } },
    'kubectl',
  );
  const quota = find('ResourceQuota', 'keelson');
  quota.store.put({ ...quota.object, metadata: { ...quota.metadata, namespace: 'own' } }, 'kubectl');
  expect(await applyOnce(sim, few)).toBe('done');
  expect(bindings(sim)).toEqual(['edit shop: ci', 'view: ci']);
  expect(store?.all('ResourceQuota').map(({ metadata }) => metadata.namespace)).toEqual(['own']);
});

it('a namespace of the pod network keeps the labels that its manifests want', async () => {
  const changed: Shape = { ...plain, changed: ['a quota for the pod network'] };
  const sim = await runningCluster(plain, 1);
  expect(await applyOnce(sim, changed)).toBe('done');
  expect(await applyOnce(sim, changed)).toBe('nothing-to-do');
});
