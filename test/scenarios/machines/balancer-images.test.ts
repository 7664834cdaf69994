import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { machineIn } from '../adoption/by-hand.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, having } from '../sim/having.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

it('keeps the load balancer’s pods as they are while a control plane lacks their images', async () => {
  const shape = shapeOf('stacked-1+1@pods', 'bundle');
  const sim = await runningCluster(shape, 1);
  const { controlPlane } = subjectOf(shape).config.spec;
  const loadBalancer = { ...controlPlane?.loadBalancer, keepalived: { fall: 3 } };
  const changed = having(shape, { controlPlane: { ...controlPlane, loadBalancer } });
  const machine = machineIn(sim, 'cp-0');
  const manifest = () => machine.files.get(paths.keepalivedManifest)?.content;
  const before = manifest();

  machine.images.delete('docker.io/osixia/keepalived:2.0.20');
  machine.fail('import-image', 'no-fork');
  expect(await applied(sim, shape, changed)).not.toBe('done');
  expect(manifest()).toBe(before);

  machine.fail('import-image', 'no-fork', 0);
  expect(await applied(sim, shape, changed)).toBe('done');
  expect(manifest()).not.toBe(before);
});
