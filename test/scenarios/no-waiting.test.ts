import { describe, expect, it } from 'vitest';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from './sim/apply.ts';
import { runningCluster } from './sim/founded.ts';
import { backUp, backups, restore } from './sim/restore.ts';
import { newCluster, shapeOf } from './sim/world.ts';

// A cluster that serves nobody needs no caution about availability. apply-modes.long.test.ts shows that changes of a serving cluster stay one at a time.

/** Returns when the last step with this title began and ended, and when it wrote each note. */
function timesOf(sim: SimCluster, title: string) {
  const events = [...sim.journals.values()].flat();
  const steps = events.flatMap((event) => (event.type === 'run.started' ? event.plan.steps : []));
  const { id } = steps.findLast((step) => step.title === title) ?? expect.fail(`no plan has the step “${title}”`);
  const own = events.filter((event) => 'step' in event && event.step === id);
  const at = (fits: (event: (typeof own)[number]) => boolean) => Date.parse(own.findLast(fits)?.at ?? '');
  return {
    began: at(({ type }) => type === 'step.started'),
    ended: at(({ type }) => type === 'step.finished'),
    noted: (text: string) => at((event) => event.type === 'step.note' && event.text.includes(text)),
  };
}

async function bootstrapped(text: string, prepare = (_sim: SimCluster) => {}): Promise<SimCluster> {
  const shape = shapeOf(text, 'preinstalled');
  const sim = newCluster(shape, 1);
  prepare(sim);
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect(sim.violations).toEqual([]);
  return sim;
}

const joinsIn = (sim: SimCluster, ...hosts: string[]) =>
  hosts
    .map((host) => timesOf(sim, `join the control plane ${host}`))
    .toSorted((a, b) => a.noted('preparing') - b.noted('preparing'));

describe('the control planes of a new cluster', () => {
  it('hand their members over in turn, and start their API servers side by side', async () => {
    const [first, second] = joinsIn(await bootstrapped('stacked-3+1'), 'cp-1', 'cp-2');
    expect(second?.noted('preparing')).toBeGreaterThanOrEqual(first?.noted('starting the API server') ?? Number.NaN);
    expect(second?.noted('preparing')).toBeLessThan(first?.ended ?? Number.NaN);
  });

  it('join at once with an external etcd', async () => {
    const [first, second] = joinsIn(await bootstrapped('external-3+3+1'), 'cp-1', 'cp-2');
    expect(second?.noted('preparing')).toBeLessThan(first?.noted('starting the API server') ?? Number.NaN);
  });
});

it('installs the pod network only when kube-proxy serves, and lets nodes join meanwhile', async () => {
  let servesAt = Number.NaN;
  const sim = await bootstrapped('stacked-1+1', ({ kube, clock }) => {
    kube.areServicesBroken = true;
    void (async () => {
      while (!kube.stores().some((store) => store.all('Node').length === 2)) await clock.sleep(100);
      kube.areServicesBroken = false;
      servesAt = clock.now().getTime();
    })();
  });
  const { began, ended } = timesOf(sim, 'install the pod network');
  expect(began).toBeLessThan(servesAt);
  expect(ended).toBeGreaterThan(servesAt);
  expect(ended - servesAt).toBeLessThan(5_000);
});

it.each([
  ['stacked-3+1', 'cp-2'],
  ['external-3+2+1', 'etcd-2'],
])('a restore of %s starts an API server while the members rejoin', async (text, last) => {
  const shape = shapeOf(text, 'preinstalled');
  await using own = await backups();
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  sim.ending = true;
  sim.stopClients();
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  const server = timesOf(sim, 'run kube-apiserver on cp-0 as configured');
  const member = timesOf(sim, `let etcd on ${last} rejoin, with the data of the others`);
  expect(server.began).toBeLessThan(member.began);
  expect(sim.violations).toEqual([]);
});
