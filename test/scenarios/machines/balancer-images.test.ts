import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { machineIn } from '../adoption/by-hand.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, having } from '../sim/having.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const KEEPALIVED = 'docker.io/osixia/keepalived:2.0.20';

const manifestOn = (machine: SimMachine) => machine.files.get(paths.keepalivedManifest)?.content;

/** Returns a cluster.yaml that changes keepalived's manifest. */
function changedIn(shape: Shape) {
  const { controlPlane } = subjectOf(shape).config.spec;
  const loadBalancer = { ...controlPlane?.loadBalancer, keepalived: { fall: 3 } };
  return having(shape, { controlPlane: { ...controlPlane, loadBalancer } });
}

it('keeps the load balancer’s pods as they are while a control plane lacks their images', async () => {
  const shape = shapeOf('stacked-1+1@pods', 'bundle');
  const sim = await runningCluster(shape, 1);
  const changed = changedIn(shape);
  const machine = machineIn(sim, 'cp-0');
  const before = manifestOn(machine);

  machine.images.delete(KEEPALIVED);
  machine.fail('import-image', 'no-fork');
  expect(await applied(sim, shape, changed)).not.toBe('done');
  expect(manifestOn(machine)).toBe(before);

  machine.fail('import-image', 'no-fork', 0);
  expect(await applied(sim, shape, changed)).toBe('done');
  expect(manifestOn(machine)).not.toBe(before);
});

it('keeps the pods of a control plane that an upgrade leaves out, and that lacks their images', async () => {
  const shape = shapeOf('stacked-3@pods', 'bundle');
  const sim = await runningCluster({ ...shape, version: 'v1.35.4' }, 1);
  const machine = machineIn(sim, 'cp-1');
  const before = manifestOn(machine);
  machine.images.delete(KEEPALIVED);
  expect(await applied(sim, shape, changedIn(shape), { request: { only: ['cp-0'] } })).toContain('load-balancer.image');
  expect(manifestOn(machine)).toBe(before);

  // The error advises a run without --only.
  expect(await applied(sim, shape, changedIn(shape))).toBe('done');
  expect(manifestOn(machine)).not.toBe(before);
});
