import { expect, it } from 'vitest';
import { ZONE } from '../../../src/desired/nodes.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { machineOf } from '../busy/behind.ts';
import { type Command, OLD, oldCluster } from '../busy/play.ts';
import { agent, budget, deploy, lonePod, readyOn, replicaSet } from '../busy/workloads.ts';
import { cordoned } from '../sim/reboot.ts';
import { runningKubelet, storeOf } from '../sim/tuned.ts';

const WORKERS = ['worker-0', 'worker-1', 'worker-2'];
const HOSTNAME = 'kubernetes.io/hostname';
const TAINT = { taints: [{ key: 'batch', value: '', effect: 'NoExecute' as const }] };
const WEB = { labels: { pool: 'web' } };
const RESERVED = { kubelet: { systemReserved: { cpu: '2' }, kubeReserved: { cpu: '1' } } };
const node = (name: string) => ({ apiVersion: 'v1', kind: 'Node', name });

/** Returns a cluster with a database on worker-0 and worker-1. Both its pods would fit on worker-2. */
async function inUse(...more: readonly KubeObject[]) {
  const { sim, run, shown } = await oldCluster('stacked-1+3');
  for (const name of WORKERS) {
    const status = { capacity: { cpu: '4' }, allocatable: { cpu: '4' } };
    storeOf(sim).mergePatch(node(name), { metadata: { labels: { pool: 'db' } }, status });
  }
  const pod = { nodeSelector: { pool: 'db' }, containers: [{ resources: { requests: { cpu: '1300m' } } }] };
  await deploy(sim, replicaSet('db', 2, pod), budget('db', 1));
  await deploy(sim, ...more);
  const seen = { fewestReady: 2, mostCordoned: 0 };
  const change = (fields: ReturnType<NonNullable<Command['host']>>, hosts = WORKERS.slice(0, 2), watch = () => {}) =>
    run({
      version: OLD,
      host: (name) => (hosts.includes(name) ? fields : {}),
      onCall: () => {
        seen.fewestReady = Math.min(seen.fewestReady, readyOn(sim, 'db').length);
        seen.mostCordoned = Math.max(seen.mostCordoned, cordoned(sim).length);
        watch();
      },
    });
  const steps = () => shown.flatMap(({ result }) => (result.ok ? result.plan.steps : []));
  const lines = () =>
    steps().flatMap(({ on, risk, changes }) => changes.map(({ summary }) => `${on} ${risk}: ${summary}`));
  return { sim, run, change, seen, lines };
}

it('the simulation deletes pods at a NoExecute taint, and at the start of a kubelet that no longer admits them', async () => {
  const { sim } = await inUse();
  storeOf(sim).mergePatch(node('worker-0'), { spec: TAINT });
  storeOf(sim).mergePatch(node('worker-1'), { metadata: WEB });
  await deploy(sim);
  expect(readyOn(sim, 'db')).toEqual(['worker-1', 'worker-2']);
  const machine = sim.machines.get(hostId('worker-1'));
  if (machine !== undefined) control(machine, 'restart', 'kubelet.service', sim.clock.now().getTime());
  await deploy(sim);
  expect(readyOn(sim, 'db')).toEqual(['worker-2', 'worker-2']);
});

it.each([
  ['do not tolerate batch:NoExecute', TAINT],
  ['do not match the new labels', { ...WEB, kubelet: { maxPods: 200 } }],
  ['exceed the node’s allocatable cpu', RESERVED],
])('pods that %s are named, and evicted from one node at a time', async (why, fields) => {
  const { sim, change, seen, lines } = await inUse();
  expect(await change(fields)).toBe('done');
  expect(lines()).toContainEqual(expect.stringContaining(`worker-0 disruptive: these pods ${why}: default/db-`));
  expect(lines().filter((line) => line.endsWith('drain the node, and uncordon it afterwards'))).toHaveLength(2);
  expect([seen, readyOn(sim, 'db'), cordoned(sim)]).toEqual([
    { fewestReady: 1, mostCordoned: 1 },
    ['worker-2', 'worker-2'],
    [],
  ]);
  expect(await change(fields)).toBe('nothing-to-do');
});

it('labels and taints that displace no pod are safe', async () => {
  const { change, seen, lines } = await inUse();
  expect(await change({ labels: { rack: '7' }, taints: [{ key: 'batch', value: '', effect: 'NoSchedule' }] })).toBe(
    'done',
  );
  expect([seen, lines().filter((line) => !line.includes(' safe: '))]).toEqual([
    { fewestReady: 2, mostCordoned: 0 },
    [],
  ]);
});

it.each([
  [/^drain\.stranded: .*no other node would take them: default\/db-/, WEB, WORKERS, []],
  [
    /^drain\.stranded: .*a drain does not move them: default\/debug/,
    TAINT,
    ['worker-0'],
    [lonePod('debug', 'worker-0', 'Always')],
  ],
  [/^drain\.budget: .*allows no eviction/, TAINT, ['worker-0'], [budget('db', 0)]],
  [/^drain\.budget: .*allows no eviction/, RESERVED, ['worker-0'], [budget('db', 0)]],
])('%s is said before any pod stops', async (refusal, fields, hosts, objects) => {
  const { change, seen } = await inUse(...objects);
  expect(await change(fields, hosts)).toMatch(refusal);
  expect(seen).toEqual({ fewestReady: 2, mostCordoned: 0 });
});

/** Returns a workload whose volume needs a node with this label. */
function withVolume(key: string, value: string): readonly KubeObject[] {
  const required = { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  return [
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'disk' }, spec: { nodeAffinity: { required } } },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'data', namespace: 'default' },
      spec: { volumeName: 'disk' },
    },
    replicaSet('store', 1, { volumes }),
  ];
}

it('a node keeps the zone that the volume of one of its pods needs', async () => {
  const { sim, change } = await inUse(...withVolume(ZONE, 'room-1'));
  expect(await change({ zone: 'room-1' }, ['worker-2'])).toBe('done');
  expect(readyOn(sim, 'store')).toEqual(['worker-2']);
  expect(await change({ zone: 'room-2' }, ['worker-2'])).toMatch(
    /^drain\.stranded: .*have a volume that does not match the new labels, and no other node would take them: default\/store-/,
  );
  expect(storeOf(sim).find(node('worker-2'))?.metadata.labels?.[ZONE]).toBe('room-1');
});

it('a pod whose volume allows only its own node is not evicted for a taint', async () => {
  const { sim, change } = await inUse(...withVolume(HOSTNAME, 'worker-2'));
  expect(await change(TAINT, ['worker-2'])).toMatch(
    /^drain\.stranded: .*no other node would take them: default\/store-/,
  );
  expect([readyOn(sim, 'store'), cordoned(sim)]).toEqual([['worker-2'], []]);
});

it('a threshold above the free disk space is refused before any kubelet restarts', async () => {
  const { sim, change } = await inUse();
  Object.assign(sim.machines.get(hostId('worker-1')) ?? {}, { freeBytes: 0.24 * 25_000_000 * 4096 });
  const demanding = (share: string) => ({ kubelet: { evictionHard: { 'nodefs.available': share } } });
  expect(await change(demanding('30%'))).toMatch(/^check\.disk-space: .*worker-1 would evict its pods: .*\(24 %\)/);
  expect(runningKubelet(sim, 'worker-0')?.evictionHard).toBeUndefined();
  expect(await change(demanding('20%'))).toBe('done');
});

it('a threshold that puts the first node under pressure is rolled back, and reaches no other node', async () => {
  const { sim, change } = await inUse();
  const report = (): void => {
    const status = runningKubelet(sim, 'worker-0')?.evictionHard === undefined ? 'False' : 'True';
    const conditions = [
      { type: 'Ready', status: 'True' },
      { type: 'MemoryPressure', status, message: 'kubelet has insufficient memory available' },
    ];
    storeOf(sim).mergePatch(node('worker-0'), { status: { conditions } });
  };
  expect(await change({ kubelet: { evictionHard: { 'memory.available': '7Gi' } } }, WORKERS, report)).toMatch(
    /^kubelet\.ends: .*worker-0 evicts pods .*insufficient memory.* runs again with its previous configuration/,
  );
  expect(WORKERS.map((name) => runningKubelet(sim, name)?.evictionHard)).toEqual([undefined, undefined, undefined]);
});

it('an upgrade stops at the first node that comes under pressure', async () => {
  const { sim, run } = await inUse();
  const store = storeOf(sim);
  const versionOf = (name: string): string => Object(store.find(node(name))?.status).nodeInfo.kubeletVersion;
  const onCall = (): void => {
    const conditions = [
      { type: 'Ready', status: 'True' },
      { type: 'DiskPressure', status: 'True', message: 'kubelet has disk pressure' },
    ];
    if (versionOf('worker-0') !== OLD) store.mergePatch(node('worker-0'), { status: { conditions } });
  };
  expect(await run({ onCall })).toMatch(/^drain\.worse-off: .*worker-0 evicts pods .*disk pressure/);
  expect([WORKERS.slice(1).map(versionOf), cordoned(sim)]).toEqual([[OLD, OLD], []]);
});

it('a write that a later node would refuse is found before any kubelet restarts', async () => {
  const { sim, change } = await inUse();
  const last = machineOf(sim, 'worker-1');
  last.alter('/var/lib/kubelet', { type: 'symlink', owner: 'admin' });
  expect(await change({ kubelet: { maxPods: 200 } })).toMatch(
    /^host\.file-refused: .*\/var\/lib\/kubelet on worker-1, because it is a symbolic link that does not belong to root/,
  );
  expect(runningKubelet(sim, 'worker-0')?.maxPods).toBeUndefined();
  last.alter('/var/lib/kubelet', { owner: 'root' });
  expect(await change({ kubelet: { maxPods: 200 } })).toBe('done');
});

it('a label that moves to a node with a drain of its own evicts nothing before it has arrived', async () => {
  const { sim, run, lines } = await inUse();
  storeOf(sim).mergePatch(node('worker-2'), { metadata: WEB });
  await deploy(sim, replicaSet('batch', 1, { nodeSelector: { pool: 'web' } }));
  const host = (name: string) =>
    name === 'worker-2' ? { labels: { pool: 'db' } } : WORKERS.includes(name) ? WEB : { labels: { rack: '7' } };
  expect(await run({ version: OLD, host })).toMatch(/^drain\.stranded/);
  expect([readyOn(sim, 'db'), readyOn(sim, 'batch')]).toEqual([['worker-0', 'worker-1'], ['worker-2']]);
  expect(lines()).toContainEqual(expect.stringMatching(/^cp-0 safe: .*rack/));
});

it('a node to which pods have moved during the run is drained too', async () => {
  const { sim, change, lines } = await inUse();
  const closed = new Set<string>();
  expect(await change(RESERVED, ['worker-0', 'worker-2'], () => void closed.add(cordoned(sim).join()))).toBe('done');
  expect(lines()).toContain('worker-2 disruptive: drain the node only if it has pods by then that cannot stay');
  expect([...closed]).toEqual(['', 'worker-0', 'worker-2']);
});

it('no run takes the next node while an evicted pod has no replacement', async () => {
  const { sim, change, seen } = await inUse();
  const allow = (cpu: string) => {
    for (const name of WORKERS) storeOf(sim).mergePatch(node(name), { status: { allocatable: { cpu } } });
  };
  allow('1');
  for (const _run of [1, 2]) expect(await change(TAINT)).toMatch(/^drain\.worse-off: .* worker-0 /);
  allow('4');
  expect([await change(TAINT), seen.fewestReady, cordoned(sim)]).toEqual(['done', 1, []]);
});

it('a kubelet that loses a pod for a reason that keelson could not foresee stops the run', async () => {
  const { sim, change } = await inUse(agent('devices'));
  const fail = () => {
    if (runningKubelet(sim, 'worker-0')?.maxPods === 200) storeOf(sim).put(agent('devices', OLD), 'a user');
  };
  expect(await change({ kubelet: { maxPods: 200 } }, WORKERS, fail)).toMatch(/^drain\.worse-off: .* worker-0 /);
  expect(runningKubelet(sim, 'worker-1')?.maxPods).toBeUndefined();
});

it('a rotation does not begin if the restart of a kubelet would terminate pods', async () => {
  const { sim, run } = await inUse();
  storeOf(sim).mergePatch(node('worker-1'), { metadata: WEB });
  expect(await run({ intent: { kind: 'rotate', keys: ['kubernetes-ca'] } })).toMatch(
    /^drain\.stranded: the kubelet of worker-1 must restart.*default\/db-/,
  );
  expect([sim.vault.keyRotation?.pass, readyOn(sim, 'db')]).toEqual([undefined, ['worker-0', 'worker-1']]);
});
