import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { describeApplied } from '../sim/apply.ts';
import { strike } from '../sim/fault.ts';
import { runningCluster } from '../sim/founded.ts';
import { all, asked, cordoned, named, reboot, watchBoots } from '../sim/reboot.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-3+1', 'preinstalled');

describe('keelson reboot --all', () => {
  it.each([
    ['stacked-3+1', ['cp', 'cp', 'cp', 'worker']],
    ['external-3+2+1', ['etcd', 'etcd', 'etcd', 'cp', 'cp', 'worker']],
    ['stacked-1+1@hosts:2', ['cp', 'lb', 'lb', 'worker']],
    ['3', ['etcd', 'etcd', 'etcd']],
  ])('reboots each machine of %s once, workers last', async (text, order) => {
    const sim = await runningCluster(shapeOf(text, 'preinstalled'), 1);
    const boots = watchBoots(sim);
    const leader = [...sim.etcd.clusterIds].map((id) => sim.etcd.raft.leaderOf(id)).find((id) => id !== null);
    expect(describeApplied(await reboot(sim, shapeOf(text, 'preinstalled'), all))).toBe('done');
    expect(boots().map((host) => host.split('-')[0])).toEqual(order);
    expect(new Set(boots()).size).toBe(order.length);
    const members = boots().filter((host) => sim.etcd.data(host) !== undefined);
    expect(members.at(-1)).toBe(leader);
    expect([cordoned(sim), sim.check(), checkMade(sim), sim.vault.inventory?.reboot]).toEqual([[], [], [], undefined]);
  });

  it('keeps a cordon that is not its own', async () => {
    const sim = await runningCluster(shape, 1);
    for (const store of sim.kube.stores()) {
      const node = store.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-0' });
      if (node !== undefined)
        store.put({ ...node, spec: { ...(node.spec as object), unschedulable: true } }, 'kubectl');
    }
    expect(describeApplied(await reboot(sim, shape, all))).toBe('done');
    expect(cordoned(sim)).toEqual(['worker-0']);
  });
});

it('reboots only the machines whose distribution asks for it, and then none', async () => {
  const sim = await runningCluster(shape, 1);
  for (const name of ['cp-1', 'worker-0']) {
    const machine = sim.machines.get(hostId(name));
    if (machine !== undefined) machine.rebootFor = ['linux-image-6.1.0-32-amd64'];
  }
  const boots = watchBoots(sim);
  expect(describeApplied(await reboot(sim, shape, asked))).toBe('done');
  expect(boots()).toEqual(['cp-1', 'worker-0']);
  expect(describeApplied(await reboot(sim, shape, asked))).toBe('nothing-to-do');
});

describe('a flag that the running kubelet has not read yet', () => {
  const add = (sim: SimCluster) =>
    sim.machines
      .get(hostId('worker-0'))
      ?.putFile('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--pod-infra-container-image=pause\n', '644', 0);

  it('is refused before the drain', async () => {
    const sim = await runningCluster(shape, 1);
    const boots = watchBoots(sim);
    add(sim);
    expect(describeApplied(await reboot(sim, shape, named('worker-0')))).toMatch(
      /^check\.next-boot: the kubelet on worker-0 would not start after a reboot: unknown flag: --pod-infra-container-image$/,
    );
    expect([boots(), cordoned(sim)]).toEqual([[], []]);
    sim.machines.get(hostId('worker-0'))?.remove('/etc/default/kubelet');
    expect(describeApplied(await reboot(sim, shape, named('worker-0')))).toBe('done');
  });

  it('is quoted if it comes after that test', async () => {
    const sim = await runningCluster(shape, 1);
    const onCall = () => {
      if (cordoned(sim).length > 0) add(sim);
    };
    expect(describeApplied(await reboot(sim, shape, named('worker-0'), { onCall }))).toMatch(
      /^reboot\.not-back: .*its kubelet exits after each start: .*--pod-infra-container-image/,
    );
    const opened = { subject: subjectOf(shape), ports: sim.process().ports };
    const { findings } = await sim.clock.drive(readStatus(opened, new AbortController().signal));
    expect(findings[0]).toMatchObject({ host: 'worker-0', action: expect.stringContaining('/etc/default/kubelet') });
  });
});

it('touches no other machine when a member does not come back, and goes on when it is there', async () => {
  const sim = await runningCluster(shape, 1);
  const boots = watchBoots(sim);
  const onCall = (): void => {
    for (const host of boots()) sim.destroyed.add(host);
  };
  expect(describeApplied(await reboot(sim, shape, all, { onCall }))).toMatch(/^reboot\.not-back: /);
  const [first] = boots();
  expect(boots()).toEqual([first]);
  expect(describeApplied(await reboot(sim, shape, all))).toMatch(/^host\.unreachable: /);
  expect(boots()).toEqual([first]);
  sim.destroyed.clear();
  if (first !== undefined) sim.powerOn(first);
  expect(describeApplied(await reboot(sim, shape, all))).toBe('done');
  expect(boots().toSorted()).toEqual(['cp-0', 'cp-1', 'cp-2', 'worker-0']);
  expect([cordoned(sim), sim.check()]).toEqual([[], []]);
});

it('goes on with the control plane that an interrupted run has cordoned', async () => {
  const sim = await runningCluster(shape, 1);
  const interrupted = (): void => {
    if (cordoned(sim).length > 0) sim.killOperators();
  };
  const leader = [...sim.etcd.clusterIds].map((id) => sim.etcd.raft.leaderOf(id)).find((id) => id !== null) ?? '';
  await reboot(sim, shape, named(leader), { onCall: interrupted });
  expect(cordoned(sim)).toEqual([leader]);
  let most = 0;
  const onCall = (): void => {
    most = Math.max(most, cordoned(sim).length);
  };
  expect(describeApplied(await reboot(sim, shape, all, { onCall }))).toBe('done');
  expect([most, cordoned(sim), sim.check()]).toEqual([1, [], []]);
});

/** Gives the cluster three pods of a ReplicaSet, of which this many have to run. */
async function withPods(sim: SimCluster, minAvailable: number): Promise<void> {
  const [store] = sim.kube.stores();
  const labels = { app: 'web' };
  const metadata = { name: 'web', namespace: 'default' };
  const replicas = { replicas: 3, template: { metadata: { labels } } };
  store?.put({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata, spec: replicas }, 'a user');
  const budget = { minAvailable, selector: { matchLabels: labels } };
  store?.put({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: budget }, 'a user');
  await sim.clock.advance(30_000);
}

function podsOn(sim: SimCluster, node: string): readonly string[] {
  const [store] = sim.kube.stores();
  return (store?.all('Pod') ?? [])
    .filter(
      ({ spec, metadata }) => (spec as { nodeName?: string }).nodeName === node && metadata.name.startsWith('web'),
    )
    .map(({ metadata }) => metadata.name);
}

describe('the pods of a worker', () => {
  const workers = shapeOf('stacked-1+2', 'preinstalled');

  it('have left it before it goes down', async () => {
    const sim = await runningCluster(workers, 1);
    await withPods(sim, 2);
    expect(podsOn(sim, 'worker-0').length).toBeGreaterThan(0);
    const seen: string[] = [];
    const onCall = (): void => {
      if (sim.machines.get(hostId('worker-0'))?.reboots === true) seen.push(...podsOn(sim, 'worker-0'));
    };
    expect(describeApplied(await reboot(sim, workers, named('worker-0'), { onCall }))).toBe('done');
    expect(seen).toEqual([]);
  });

  it('keep it up when a budget does not let them go, and it takes pods again', async () => {
    const sim = await runningCluster(workers, 1);
    await withPods(sim, 3);
    const boots = watchBoots(sim);
    expect(describeApplied(await reboot(sim, workers, named('worker-0')))).toMatch(/^drain\.budget: /);
    expect([boots(), cordoned(sim)]).toEqual([[], []]);
  });
});

describe('nothing reboots', () => {
  const cases: [string, RegExp, (sim: SimCluster) => void][] = [
    ['with the vault of no cluster', /^safety\.vault-lost: /, (sim) => strike(sim, { is: 'vault', to: 'lost' })],
    [
      'while two machines are one',
      /^safety\.twin: /,
      (sim) => {
        const [one, other] = ['cp-0', 'cp-1'].map((name) => sim.machines.get(hostId(name)));
        if (one !== undefined && other !== undefined) other.machineId = one.machineId;
      },
    ],
    ['while a control plane is away', /^host\.unreachable: /, (sim) => sim.powerOff(hostId('cp-2'))],
    [
      'that would not run its kubelet afterwards',
      /^check\.next-boot: kubelet runs on worker-0/,
      (sim) => {
        const units = sim.machines.get(hostId('worker-0'))?.units;
        const kubelet = units?.get('kubelet.service');
        if (kubelet !== undefined) units?.set('kubelet.service', { ...kubelet, enabled: false });
      },
    ],
  ];
  it.each(cases)('%s', async (_name, refusal, happens) => {
    const sim = await runningCluster(shape, 1);
    happens(sim);
    const boots = watchBoots(sim);
    expect(describeApplied(await reboot(sim, shape, all))).toMatch(refusal);
    expect(boots()).toEqual([]);
  });
});

it('reboots as many workers at once as spec.upgrade.maxUnavailable allows', async () => {
  const batches: Shape = { ...shapeOf('stacked-1+3', 'preinstalled'), changed: ['five workers at a time'] };
  const sim = await runningCluster(batches, 1);
  let most = 0;
  const onCall = (): void => {
    most = Math.max(most, [...sim.machines.values()].filter(({ up }) => !up).length);
  };
  expect(describeApplied(await reboot(sim, batches, all, { onCall }))).toBe('done');
  expect([most, cordoned(sim), sim.check()]).toEqual([3, [], []]);
});

it('reboots a worker that was named, and refuses a machine that is not part of the cluster', async () => {
  const sim = await runningCluster(shape, 1);
  const boots = watchBoots(sim);
  expect(describeApplied(await reboot(sim, shape, named('worker-0')))).toBe('done');
  expect(describeApplied(await reboot(sim, shape, named('worker-7')))).toMatch(/^host\.unknown: worker-7 /);
  expect(boots()).toEqual(['worker-0']);
});
