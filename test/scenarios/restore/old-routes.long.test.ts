import { expect, it } from 'vitest';
import { FLANNEL_DAEMON_SET } from '../../../src/render/flannel.ts';
import { flannelAnnotation } from '../../../src/state/network/flannel-address.ts';
import { operatorOf } from '../keys/operator.ts';
import { applyUntil, become } from '../sim/changing.ts';
import { storeOf } from '../sim/tuned.ts';
import { present } from '../sim/versions.ts';
import { policy, type Shape } from '../sim/world.ts';

it('restored Nodes announce their present addresses before any flannel pod is replaced', async () => {
  const { sim, ...own } = await operatorOf('stacked-1+1@services');
  const backup = await own.backUp();
  const shape: Shape = { ...own.shape, changed: ['the network of all machines'] };
  for (const id of sim.machines.keys()) sim.powerOff(id, 5_000);
  become(sim, shape);
  await sim.clock.advance(30_000);
  expect(await own.apply(shape)).toBe('done');
  expect((await sim.clock.drive(backup.run(sim.process(), shape, policy), 3_600_000)).is).toBe('done');

  const isAnnounced = () =>
    present(sim)?.find(FLANNEL_DAEMON_SET) !== undefined &&
    storeOf(sim)
      .all('Node')
      .every(({ metadata }) => metadata.annotations?.[flannelAnnotation('')]?.startsWith('10.77.1.'));
  expect(await applyUntil(sim, shape, isAnnounced)).toBe(true);
  expect(JSON.stringify(present(sim)?.find(FLANNEL_DAEMON_SET)?.spec)).toContain('10.77.0.100');
  expect([await own.apply(shape), await own.apply(shape), sim.violations]).toEqual(['done', 'nothing-to-do', []]);
});
