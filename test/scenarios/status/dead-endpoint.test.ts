import { expect, it } from 'vitest';
import { readStatus } from '../../../src/operations/status/status.ts';
import { runningCluster } from '../sim/founded.ts';
import { asked } from '../sim/having.ts';
import { storeOf } from '../sim/tuned.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const DEAD = '10.77.0.199';

it.each([
  ['DaemonSet', 'kube-flannel-ds', /kube-flannel-ds is ready on 0 of 2 nodes.*dial tcp 10\.77\.0\.199/],
  ['ConfigMap', 'kube-proxy', /none of the 2 pods of coredns is ready/],
])('status fails while %s %s names a dead endpoint', async (kind, name, error) => {
  const sim = await runningCluster(shape, 1);
  await sim.clock.advance(30_000);
  const store = storeOf(sim);
  const right = store.all(kind).filter(({ metadata }) => metadata.name === name);
  const statusWith = async (address: string) => {
    for (const one of right) store.put(JSON.parse(JSON.stringify(one).replaceAll('10.77.0.100', address)), 'kubectl');
    for (const machine of sim.machines.values()) sim.kube.networkPods.restartProxy(store, machine);
    await sim.clock.advance(10_000);
    const { findings } = await asked(sim, subjectOf(shape), readStatus);
    return findings.flatMap(({ severity, message }) => (severity === 'error' ? message : [])).join('\n');
  };
  sim.kube.deadBalancers.add(DEAD);
  expect(await statusWith(DEAD)).toMatch(error);
  expect(await statusWith('10.77.0.100')).toBe('');
});
