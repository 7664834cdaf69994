import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { AWAITED } from '../../../src/state/nodes/awaited-pods.ts';
import { all, cordoned, named, watchBoots } from '../sim/reboot.ts';
import { present } from '../sim/versions.ts';
import { NEW, oldCluster } from './play.ts';
import { agent, budget, deploy, lonePod, readyOn, replicaSet, statefulSet, webhook } from './workloads.ts';

const EVERY_NODE = ['cp-0', 'worker-0', 'worker-1'];
const pod = (name: string) => ({ apiVersion: 'v1', kind: 'Pod', namespace: 'default', name });

describe('an agent that crashes beside the new kubelet', () => {
  async function stopped() {
    const cluster = await oldCluster('stacked-1+3');
    await deploy(cluster.sim, replicaSet('shop', 3));
    expect(await cluster.run({ request: { only: ['control-plane'] } })).toBe('done');
    await deploy(cluster.sim, agent('csi', NEW));
    expect(await cluster.run()).toBe(
      'drain.worse-off: pods that were ready before keelson began work on worker-0 are not ready after 5m: DaemonSet default/csi: csi-worker-0 on worker-0 is not ready (Running)',
    );
    return cluster;
  }

  it('stops this run and the next ones at the first worker, until it is repaired', async () => {
    const { sim, run, upgraded } = await stopped();
    expect(await run({ upgrade: { maxUnavailable: 3 } })).toMatch(/^drain\.worse-off: .* worker-0 /);
    expect([upgraded(), cordoned(sim), readyOn(sim, 'shop').length]).toEqual([['cp-0', 'worker-0'], ['worker-0'], 3]);
    await deploy(sim, agent('csi'));
    expect([await run(), upgraded().length, cordoned(sim)]).toEqual(['done', 4, []]);
  });

  it('keeps its node cordoned through other changes of that node', async () => {
    const { sim, run } = await stopped();
    for (const labels of [{ old: 'yes' }, {}])
      expect(await run({ host: () => ({ labels }) })).toMatch(/^drain\.worse-off: /);
    expect(cordoned(sim)).toEqual(['worker-0']);
  });

  it('on the last control plane also holds back a canary', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, agent('csi', NEW));
    expect(await run()).toMatch(/^drain\.worse-off: .* cp-0 /);
    await run({ request: { only: ['worker-0'] } });
    expect([upgraded(), cordoned(sim)]).toEqual([['cp-0'], ['cp-0']]);
  });

  it('can be accepted by the command in the advice', async () => {
    const { sim, run, upgraded } = await stopped();
    const accepted = { metadata: { annotations: { [AWAITED]: null } } };
    present(sim)?.mergePatch({ apiVersion: 'v1', kind: 'Node', name: 'worker-0' }, accepted);
    expect(await run()).toMatch(/^drain\.worse-off: .* worker-1 /);
    expect([upgraded(), cordoned(sim)]).toEqual([['cp-0', 'worker-0', 'worker-1'], ['worker-1']]);
  });
});

it('a replacement that does not start stops a reboot at the first worker, and the node takes pods again', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  await deploy(sim, replicaSet('shop', 4));
  await deploy(sim, replicaSet('shop', 4, { nodeSelector: { image: 'gone' } }));
  const boots = watchBoots(sim);
  expect(await run({ intent: all })).toMatch(
    /^drain\.worse-off: .* worker-0 .*: ReplicaSet default\/shop has 2 of 4 ready pods: shop-\d+ is not scheduled$/,
  );
  expect(await run({ intent: named('cp-0') })).toMatch(/^drain\.worse-off: .* worker-0 /);
  expect([boots(), cordoned(sim)]).toEqual([['cp-0', 'worker-0'], []]);
  for (const { metadata, spec } of present(sim)?.all('Pod') ?? [])
    if (Object(spec).nodeName === undefined) present(sim)?.remove(pod(metadata.name));
  await deploy(sim, replicaSet('shop', 4));
  expect([await run({ intent: named('worker-1') }), boots()]).toEqual(['done', EVERY_NODE]);
});

it('a pod that its operator does not create again stops the run', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'kafka' };
  const { uid = '' } =
    present(sim)?.put({ ...owner, metadata: { name: 'kafka', namespace: 'default' } }, 'a user').metadata ?? {};
  for (const node of ['worker-0', 'worker-1']) {
    const broker = lonePod(`kafka-${node}`, node, 'Always');
    await deploy(sim, {
      ...broker,
      metadata: { ...broker.metadata, ownerReferences: [{ ...owner, uid, controller: true }] },
    });
  }
  expect(await run()).toMatch(/^drain\.worse-off: .* worker-0 .* has 1 of 2 ready pods: no new pod was created$/);
});

it('the run that continues a failed drain awaits the pods that this drain has evicted', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  await deploy(sim, statefulSet('db', ['worker-0']), budget('db', 0), replicaSet('shop', 2));
  await deploy(sim, replicaSet('shop', 2, { nodeSelector: { image: 'gone' } }));
  expect(await run({ upgrade: { accept: ['default/db'] } })).toMatch(
    /^drain\.budget: .* worker-0 .* not back yet: ReplicaSet default\/shop/,
  );
  await deploy(sim, budget('db', 1));
  expect(await run({ request: { only: ['worker-0'] } })).toMatch(/^drain\.worse-off: .*default\/shop has 1 of 2/);
});

it('a pod gets its whole grace period, although that is longer than timeouts.drain', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  await deploy(sim, statefulSet('db', ['worker-0']));
  const deletionTimestamp = new Date(sim.clock.wallMs() + 1_200_000).toISOString();
  present(sim)?.mergePatch(pod('db-0'), { metadata: { deletionTimestamp } });
  expect(await run({ intent: named('worker-0') })).toBe('done');
  expect(sim.clock.wallMs()).toBeGreaterThan(Date.parse(deletionTimestamp));
});

it('a pod that tolerates the cordon is evicted once from each node', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  await deploy(sim, replicaSet('operator', 1, { tolerations: [{ operator: 'Exists' }] }));
  const names = new Set<string>();
  const onCall = (): void => {
    for (const { metadata } of present(sim)?.all('Pod') ?? []) if (metadata.labels?.app) names.add(metadata.name);
  };
  expect([await run({ onCall }), cordoned(sim), readyOn(sim, 'operator').length]).toEqual(['done', [], 1]);
  expect(names.size).toBeGreaterThan(1);
  expect(names.size).toBeLessThanOrEqual(1 + EVERY_NODE.length);
});

it('workers with local volumes of the same StatefulSets take turns, and others go beside them', async () => {
  const { sim, run } = await oldCluster('stacked-1+3');
  const both = ['worker-0', 'worker-1'];
  await deploy(sim, ...['kafka', 'search'].flatMap((app) => [statefulSet(app, both), budget(app, 1)]));
  const together = new Set<string>();
  const onCall = () => together.add(cordoned(sim).toSorted().join());
  expect(await run({ upgrade: { maxUnavailable: 3 }, onCall })).toBe('done');
  expect([...together].filter((nodes) => nodes.startsWith('worker-0,worker-1'))).toEqual([]);
  expect([...together].some((nodes) => nodes.endsWith(',worker-2'))).toBe(true);
  expect([readyOn(sim, 'kafka'), readyOn(sim, 'search')]).toEqual([both, both]);
});

describe('a webhook that must admit its own pods', () => {
  it.each([
    ['an upgrade', {}],
    ['a reboot', { intent: all }],
  ])('with one pod forbids %s before anything stops', async (_name, command) => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, replicaSet('policies', 1));
    await deploy(sim, ...webhook('policies'));
    const boots = watchBoots(sim);
    expect(await run(command)).toMatch(/^upgrade\.webhook: webhook policies\.example\.com .* worker-0/);
    expect([boots(), upgraded(), readyOn(sim, 'policies')]).toEqual([[], [], ['worker-0']]);
  });

  it.each([1, 2])('with two pods always keeps one, with %i workers at a time', async (maxUnavailable) => {
    const { sim, run } = await oldCluster('stacked-1+2');
    await deploy(sim, replicaSet('policies', 2), replicaSet('shop', 4));
    await deploy(sim, ...webhook('policies'));
    expect(await run({ upgrade: { maxUnavailable } })).toBe('done');
    expect(await run({ intent: all, version: NEW, upgrade: { maxUnavailable } })).toBe('done');
    expect([readyOn(sim, 'policies').length, readyOn(sim, 'shop').length]).toEqual([2, 4]);
  });
});

describe('a budget that allows no eviction', () => {
  it('forbids the upgrade, unless cluster.yaml accepts it: then the drain waits until it opens', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, replicaSet('primary', 1), budget('primary', 0));
    expect(await run()).toMatch(/^drain\.budget: .* allows no eviction/);
    const onCall = (): void => {
      if (cordoned(sim).includes('worker-0')) present(sim)?.put(budget('primary', 1), 'an operator');
    };
    expect([await run({ upgrade: { accept: ['default/prim*'] }, onCall }), upgraded()]).toEqual(['done', EVERY_NODE]);
  });

  it('leaves its node uncordoned and unchanged when it never opens', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, replicaSet('primary', 1), budget('primary', 0));
    expect(await run({ upgrade: { accept: ['*/*'] } })).toMatch(/^drain\.budget: .*; worker-0 is uncordoned again$/);
    expect([upgraded(), cordoned(sim)]).toEqual([['cp-0'], []]);
  });
});

describe('a pod without a controller', () => {
  it('that is accepted stays if it runs for ever, and is awaited if it completes', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, lonePod('shell', 'worker-0', 'Always'), lonePod('job', 'worker-1', 'Never'));
    expect(await run()).toMatch(/^drain\.alone: /);
    let since: number | null = null;
    let seen: readonly string[] = [];
    const onCall = (): void => {
      if (cordoned(sim).includes('worker-1')) since ??= sim.clock.monotonicMs();
      if (since === null || sim.clock.monotonicMs() < since + 120_000 || seen.length > 0) return;
      seen = upgraded();
      present(sim)?.remove(pod('job'));
    };
    expect(await run({ upgrade: { accept: ['default/shell', 'default/job'] }, onCall })).toBe('done');
    expect([seen, readyOn(sim, 'shell')]).toEqual([['cp-0', 'worker-0'], ['worker-0']]);
  });

  it('that comes after the checks is awaited, and no other pod is evicted for nothing', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    await deploy(sim, statefulSet('db', ['worker-1']));
    const uid = () => present(sim)?.find(pod('db-0'))?.metadata.uid;
    const before = uid();
    const onCall = (): void => {
      if (upgraded().includes('worker-0')) present(sim)?.put(lonePod('job', 'worker-1', 'Never'), 'a runner');
    };
    expect(await run({ onCall })).toMatch(/^drain\.alone: 1 pod is still on worker-1 after 10m: default\/job: /);
    expect([cordoned(sim), uid()]).toEqual([[], before]);
  });
});

it('a worker reboots only when its volumes are detached', async () => {
  const { sim, run } = await oldCluster('stacked-1+2');
  const ref = { apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment', name: 'csi-1' };
  await deploy(sim, { ...ref, metadata: { name: ref.name }, spec: { nodeName: 'worker-0' } });
  let since: number | null = null;
  let wasAttached = false;
  const onCall = (): void => {
    if (cordoned(sim).length > 0) since ??= sim.clock.monotonicMs();
    if (since !== null && sim.clock.monotonicMs() > since + 30_000) present(sim)?.remove(ref);
    wasAttached ||= sim.machines.get(hostId('worker-0'))?.reboots === true && present(sim)?.find(ref) !== undefined;
  };
  expect([await run({ intent: named('worker-0'), onCall }), wasAttached]).toEqual(['done', false]);
});
