import { expect, it } from 'vitest';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { deploy, readyOn, replicaSet, statefulSet } from '../busy/workloads.ts';
import { present } from '../sim/versions.ts';
import { adding, cluster, README } from './cluster.ts';

const NO_WORKER = README.replace(/.*worker-0.*\n/, '');
const TWO_WORKERS = README.replace(/.*worker-0.*\n/, (line) => line + line.replace('-0', '-1').replace('0.30', '0.31'));

/** Returns the arguments of the command that a refusal advises. */
const advised = (said: string): string => /, run keelson (.* --yes .*)$/m.exec(said)?.[1] ?? said;

function levelOf(sim: SimCluster, name: string): string | undefined {
  const namespace = present(sim)?.find({ apiVersion: 'v1', kind: 'Namespace', name });
  return namespace?.metadata.labels?.['pod-security.kubernetes.io/enforce'];
}

function editorsOf(sim: SimCluster, namespace: string): readonly string[] {
  const ref = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'RoleBinding', name: 'keelson:editors', namespace };
  return ((present(sim)?.find(ref)?.subjects ?? []) as { name: string }[]).map(({ name }) => name);
}

it('--yes removes no machine, also with a saved plan, and the advised command does', async () => {
  const { sim, edit, keelson, files } = await cluster();
  await deploy(sim, replicaSet('web', 2));
  edit(NO_WORKER);
  const refused = await keelson('apply --yes');
  expect([refused.code, advised(refused.said)]).toEqual([5, 'apply --yes --remove worker-0 --allow-downtime worker-0']);
  await keelson('plan --out change.plan');
  const saved = await keelson('apply change.plan --yes --remove worker-0');
  expect([saved.code, saved.said]).toEqual([5, expect.stringContaining('no node is left for the pods of default/web')]);
  expect(readyOn(sim, 'web')).toHaveLength(2);
  expect((await keelson(advised(saved.said))).code).toBe(0);
  expect(files('worker-0').has('/etc/kubernetes/kubelet.conf')).toBe(false);
});

it('a reboot of the only worker needs its name, once it has pods', async () => {
  const { sim, keelson } = await cluster();
  expect((await keelson('reboot worker-0 --yes')).code).toBe(0);
  await deploy(sim, replicaSet('web', 3));
  expect((await keelson('reboot worker-0 --dry-run')).said).toContain('no node is left for the pods of default/web');
  const { code, said } = await keelson('reboot --all --yes --allow-downtime cp-0');
  expect([code, said, readyOn(sim, 'web').length]).toEqual([5, expect.stringContaining('[drain.no-node]'), 3]);
  expect((await keelson(advised(said))).code).toBe(0);
  expect(readyOn(sim, 'web')).toHaveLength(3);
});

it('a drain is ordinary if the pods can move, or their workload stays up elsewhere', async () => {
  const { sim, keelson, put } = await cluster(TWO_WORKERS);
  await deploy(sim, replicaSet('web', 1), statefulSet('db', ['worker-0', 'worker-1']));
  const warned = async () => (await keelson('reboot --all --dry-run')).said.match(/no node is left.*drained/g);
  expect(await warned()).toBeNull();
  await deploy(sim, replicaSet('pinned', 1, { nodeSelector: { 'kubernetes.io/hostname': 'worker-1' } }));
  expect(await warned()).toEqual(['no node is left for the pods of default/pinned when worker-1 is drained']);
  const node = present(sim)?.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' });
  put({ ...node, spec: { ...Object(node?.spec), unschedulable: true } });
  await deploy(sim, replicaSet('late', 2));
  expect((await warned())?.[0]).toContain('default/late');
});

it('new editors get a namespace with the level baseline, also in a new cluster', async () => {
  const { sim, edit, keelson, put } = await cluster(adding('namespaces: [{ name: default, editors: [bob] }]'));
  expect([levelOf(sim, 'default'), editorsOf(sim, 'default')]).toEqual(['baseline', ['bob']]);
  put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } });
  edit(adding('namespaces: [{ name: default, editors: [bob] }, { name: shop, editors: [ann] }]'));
  expect((await keelson('apply --yes')).said).toContain('Pod Security none -> baseline');
  expect([levelOf(sim, 'shop'), editorsOf(sim, 'shop')]).toEqual(['baseline', ['ann']]);
  expect((await keelson('plan --detailed-exitcode')).code).toBe(0);
});

it('new editors wait for podSecurity if pods need more than baseline, and --yes shows the warning', async () => {
  const { sim, edit, keelson } = await cluster();
  await deploy(sim, replicaSet('agent', 1, { volumes: [{ name: 'logs', hostPath: { path: '/var/log' } }] }));
  edit(adding('namespaces: [{ name: default, editors: [bob] }]'));
  const refused = await keelson('apply --yes');
  expect([refused.code, refused.said]).toEqual([
    5,
    expect.stringMatching(/bob could become root .*: hostPath volumes/),
  ]);
  expect([levelOf(sim, 'default'), editorsOf(sim, 'default')]).toEqual([undefined, []]);
  edit(adding('namespaces: [{ name: default, editors: [bob], podSecurity: privileged }]'));
  const { code, said } = await keelson('apply --yes');
  expect([code, said, editorsOf(sim, 'default')]).toEqual([0, expect.stringContaining('can become root'), ['bob']]);
  // Editors that a namespace has already change nothing.
  edit(adding('namespaces: [{ name: default, editors: [bob] }]'));
  expect([(await keelson('apply --yes')).code, levelOf(sim, 'default')]).toEqual([0, undefined]);
});

it('a deleted line does not take the level from a namespace with editors', async () => {
  const { sim, edit, keelson } = await cluster(
    adding('namespaces: [{ name: shop, editors: [bob], podSecurity: restricted }]'),
  );
  edit(adding('namespaces: [{ name: shop, editors: [bob] }]'));
  expect([(await keelson('apply --yes')).code, levelOf(sim, 'shop')]).toEqual([5, 'restricted']);
});

it('a new editor of the whole cluster needs its name once', async () => {
  const { edit, keelson } = await cluster();
  edit(adding('access: { admins: [ann], editors: [ann, bob] }'));
  const refused = await keelson('apply --yes');
  expect([refused.code, advised(refused.said)]).toEqual([5, 'apply --yes --allow-root bob']);
  expect((await keelson(advised(refused.said))).code).toBe(0);
  edit(adding('access: { admins: [ann], editors: [ann, bob], viewers: [eve] }'));
  expect((await keelson('apply --yes')).code).toBe(0);
});
