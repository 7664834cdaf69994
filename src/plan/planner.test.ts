import { describe, expect, it } from 'vitest';
import { spoil } from '../../test/scenarios/sim/drift.ts';
import { runningCluster } from '../../test/scenarios/sim/founded.ts';
import { configOf, newCluster, policy, type Shape, shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';
import type { View } from '../facts/types.ts';
import { digestOf } from '../model/canonical-json.ts';
import { type Digest, hostId } from '../model/ids.ts';
import { makePlan } from '../operations/run/run.ts';
import type { SimCluster } from '../testing/sim/cluster.ts';
import { plan } from './planner.ts';
import type { Plan, PlanResult } from './types.ts';

const shape: Shape = { members: 3, source: 'preinstalled' };
const now = '2026-01-01T00:00:00.000Z';
const etcd1 = hostId('etcd-1');

async function viewOf(sim: SimCluster, of = shape): Promise<View> {
  const { ports } = sim.process();
  return (
    await sim.clock.drive(makePlan(subjectOf(of), ports, { kind: 'apply' }, new AbortController().signal, policy))
  ).view;
}

const planned = (view: View, config = 'sha256:a' as Digest): PlanResult =>
  plan(view, { kind: 'apply' }, policy, config, now).result;

function made(result: PlanResult): Plan {
  if (!result.ok) throw new Error(result.refusals.map((f) => f.code).join());
  return result.plan;
}

describe('a plan', () => {
  it('is the same for the same facts, whenever it is made, and another for another configuration', async () => {
    const view = await viewOf(newCluster(shape, 1));
    const [first, again] = [
      made(planned(view)),
      made(plan(view, { kind: 'apply' }, policy, 'sha256:a' as Digest, '2027-01-01').result),
    ];
    expect(again.digest).toBe(first.digest);
    expect(made(planned(view, 'sha256:b' as Digest)).digest).not.toBe(first.digest);
    expect(first.steps.map((s) => s.id)).toEqual(again.steps.map((s) => s.id));
  });

  it('names a need only among its own steps, and never a later one', async () => {
    const { steps } = made(planned(await viewOf(newCluster(shape, 1))));
    const earlier = new Set<string>();
    for (const step of steps) {
      for (const need of step.needs) expect(earlier.has(need), step.title).toBe(true);
      earlier.add(step.id);
    }
    expect(steps.filter((s) => s.kind === 'etcd-founded').map((s) => s.needs.length)).toEqual([3]);
  });

  it('passes the needs of steps that are already right on to what they needed', async () => {
    const sim = await runningCluster(shape, 1);
    spoil(sim, etcd1, 'edit kubelet.yaml');
    spoil(sim, etcd1, 'edit manifest');
    const { steps } = made(planned(await viewOf(sim)));
    expect(steps.map((s) => s.kind)).toEqual(['kubelet-service', 'etcd-member-run']);
    expect(steps[1]?.needs).toEqual([steps[0]?.id]);
  });

  it('disturbs one machine at a time: careful steps are one chain, with the margin of each', async () => {
    const sim = await runningCluster(shape, 1);
    for (const host of sim.machines.keys()) spoil(sim, host, 'edit manifest');
    const { steps } = made(planned(await viewOf(sim)));
    expect(steps.map((s) => [s.risk, s.quorum])).toEqual(
      steps.map(() => ['disruptive', expect.objectContaining({ stay: 2, need: 2 })]),
    );
    expect(steps.map((s) => s.needs)).toEqual(steps.map((_, n) => (n === 0 ? [] : [steps[n - 1]?.id])));
  });

  it('brings back who is down before it disturbs the others, and touches the leader last', async () => {
    const sim = await runningCluster(shape, 1);
    const [clusterId = ''] = sim.etcd.clusterIds;
    const leader = sim.etcd.raft.leaderOf(clusterId);
    const others = [...sim.machines.keys()].filter((id) => id !== leader);
    for (const host of sim.machines.keys()) spoil(sim, host, host === others[1] ? 'remove manifest' : 'edit manifest');
    await sim.clock.advance(5_000);
    expect(made(planned(await viewOf(sim))).steps.map((s) => s.on)).toEqual([others[1], others[0], leader]);
  });

  it('is refused while a machine does not answer, and names it', async () => {
    const sim = await runningCluster(shape, 1);
    sim.powerOff(etcd1);
    const result = planned(await viewOf(sim));
    expect(result.ok ? [] : result.refusals.filter((f) => f.code === 'host.unreachable').map((f) => f.host)).toContain(
      'etcd-1',
    );
  });

  it('says that another one follows while no API server answers, and which machines wait for it', async () => {
    const sim = await runningCluster(shapeOf('stacked-1+1', 'preinstalled'), 1);
    spoil(sim, hostId('cp-0'), 'remove kube-apiserver manifest');
    const larger = shapeOf('stacked-1+2', 'preinstalled');
    sim.reconfigure(configOf(larger));
    const down = made(planned(await viewOf(sim, larger)));
    expect(down.later).toEqual({ when: 'an API server is ready', hosts: ['worker-1'] });
    const { digest, intent, basis, steps } = down;
    expect(digest).toBe(digestOf({ intent, config: basis.config, steps }));
    const whole = made(planned(await viewOf(newCluster(larger, 1), larger)));
    expect(whole).not.toHaveProperty('later');
  });

  it('gives one reason for a worker that is not drained: its node would be cordoned by the same step', async () => {
    const sim = await runningCluster(shapeOf('stacked-3+1', 'preinstalled'), 1);
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'alone', namespace: 'default' } };
    const [store] = sim.kube.stores();
    store?.put({ ...pod, spec: { nodeName: 'worker-0' }, status: { phase: 'Running' } }, 'somebody');
    const without = shapeOf('stacked-3+1-worker-0', 'preinstalled');
    sim.reconfigure(configOf(without));
    const result = planned(await viewOf(sim, without));
    expect(result.ok ? [] : result.refusals.map(({ code }) => code)).toEqual(['drain.alone']);
  });

  it('holds a budget for the workers that get another version, outside of its digest', async () => {
    const { steps, digest, intent, basis } = made(upgradeOf(await thousandWorkers()));
    const workers = steps.filter(({ kind }) => kind === 'worker-upgraded');
    expect(workers).toHaveLength(1_000);
    expect(new Set(workers.map(({ budget }) => JSON.stringify(budget)))).toEqual(
      new Set(['{"name":"workers","atOnce":5}']),
    );
    expect(digest).toBe(
      digestOf({ intent, config: basis.config, steps: steps.map(({ budget: _budget, ...step }) => step) }),
    );
    // A plan whose steps needed each other would grow with the square of the workers.
    expect(steps.flatMap(({ needs }) => needs).length).toBeLessThan(5 * steps.length);
  });
});

/** Returns the view of a cluster that gets another version: the workers are copies of one. */
async function thousandWorkers(): Promise<View> {
  const small: Shape = { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' };
  const sim = await runningCluster(small, 1);
  const to: Shape = { ...shapeOf('stacked-1+1000', 'bundle'), changed: ['five workers at a time'] };
  const [old, next] = [await viewOf(sim, small), subjectOf(to)];
  const { vault, kube, hosts } = old.facts;
  const like = hosts.get(hostId('worker-0'));
  if (vault.is !== 'known' || kube.is !== 'known' || kube.value.cluster === null || like === undefined)
    throw new Error('there is no cluster');
  const { cluster } = kube.value;
  const desired = policy.desire(next.config, vault.value, next.software, null, next.files);
  const ids = desired.nodes.filter(({ role }) => role === 'worker').map(({ host }) => host);
  const [node] = [...cluster.nodes].flatMap(([name, fact]) => (name === 'worker-0' ? [fact] : []));
  if (node === undefined) throw new Error('there is no worker');
  const nodes = new Map([...cluster.nodes, ...ids.map((id) => [String(id), node] as const)]);
  if (vault.value.is !== 'open' || vault.value.inventory === undefined) throw new Error('there is no inventory');
  const { inventory } = vault.value;
  const { record } = like;
  const recordOf = (host: string) =>
    record.is === 'known' && record.value.is === 'record'
      ? { ...record, value: { ...record.value, record: { ...record.value.record, host } } }
      : record;
  const recorded = inventory.hosts.flatMap((host) =>
    host.name === 'worker-0' ? ids.map((name) => ({ ...host, name })) : host,
  );
  return {
    desired,
    facts: {
      ...old.facts,
      vault: { ...vault, value: { ...vault.value, inventory: { ...inventory, hosts: recorded } } },
      hosts: new Map([...hosts, ...ids.map((id) => [id, { ...like, record: recordOf(id) }] as const)]),
      kube: { ...kube, value: { ...kube.value, cluster: { ...cluster, nodes } } },
    },
  };
}

/** The refusals are left out, because these workers are copies of one machine. */
function upgradeOf(view: View): PlanResult {
  return plan(view, { kind: 'apply' }, { ...policy, refusals: () => [] }, 'sha256:a' as Digest, now).result;
}
