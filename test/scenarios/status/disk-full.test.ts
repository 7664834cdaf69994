import { describe, expect, it } from 'vitest';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { shapeOf } from '../sim/world.ts';

describe.each(['1', '3', 'stacked-3+1'])('the full disk of a member (%s)', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it('is what the plan names, when etcd has ended and when it still runs', async () => {
    const sim = await runningCluster(shape, 1);
    const [machine] = [...sim.machines.values()] as [SimMachine];
    machine.freeBytes = 4096;
    expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });

    // A power cut ends etcd, which cannot start again.
    sim.powerOff(machine.id, 5_000);
    await sim.clock.advance(30_000);
    const found = await planOf(sim, shape);
    const finding = { code: 'host.disk-full', host: machine.id, message: expect.stringContaining('0 MiB free') };
    expect(found).toMatchObject({ refusals: expect.arrayContaining([expect.objectContaining(finding)]) });

    machine.freeBytes = 80_000_000_000;
    expect(await planOf(sim, shape)).toMatchObject({ plan: {} });
  });
});
