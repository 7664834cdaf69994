import { expect, it } from 'vitest';
import { KUBELET_SERVING } from '../../../src/desired/kubelet-serving.ts';
import { KUBELET } from '../../../src/desired/units.ts';
import { readAll } from '../../../src/operations/run/run.ts';
import { factOf, newerThan } from '../../../src/state/fact.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked } from '../sim/having.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

it.each([
  ['v1.35.3', true],
  ['v1.36.3', false],
])('a kubelet %s is restarted to serve its signed certificate: %s', async (version, restarts) => {
  const shape: Shape = { ...shapeOf('stacked-1+1', 'bundle'), version, hardened: true };
  const [sim, subject] = [await runningCluster(shape, 1), subjectOf(shape)];
  const view = await asked(sim, subject, ({ ports }, signal) => readAll(subject, ports, signal));
  for (const { host } of view.desired.nodes) {
    const startedAt = factOf(view, host, 'units').get(KUBELET)?.startedAt ?? 0;
    expect(newerThan(factOf(view, host, 'files'), KUBELET_SERVING.certPath, startedAt)).toBe(!restarts);
  }
  expect([await applied(sim, shape, subject), sim.check()]).toEqual(['nothing-to-do', []]);
});
