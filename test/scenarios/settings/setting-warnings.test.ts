import { expect, it } from 'vitest';
import { makePlan } from '../../../src/operations/run/run.ts';
import { newCluster, policy, type Shape, subjectOf } from '../sim/world.ts';

it('a plan warns about an evictionHard that leaves out signals', async () => {
  const shape: Shape = { members: 1, source: 'bundle' };
  const { config, ...subject } = subjectOf(shape);
  const spec = { ...config.spec, kubelet: { evictionHard: { 'memory.available': '500Mi' } } };
  const sim = newCluster(shape, 1);
  const { signal } = new AbortController();
  const { result } = await sim.clock.drive(
    makePlan({ ...subject, config: { ...config, spec } }, sim.process().ports, { kind: 'apply' }, signal, policy),
  );
  expect(result).toMatchObject({
    ok: true,
    warnings: [{ code: 'check.setting', message: expect.stringContaining('nodefs.available') }],
  });
});
