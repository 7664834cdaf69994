import { expect, it } from 'vitest';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { newCluster, shapeOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const FOLDER = '/etc/cni/net.d';

/** Two machines; on the worker another program has left the settings of its own network. */
function after(file: string): { sim: SimCluster; files: () => readonly string[] } {
  const sim = newCluster(shape, 1);
  const [, worker] = [...sim.machines.values()];
  worker?.putFile(`${FOLDER}/${file}`, '{ "name": "other" }', '644', 0);
  return { sim, files: () => (worker?.children(FOLDER) ?? []).toSorted() };
}

it('pods never get the network that podman has left on a machine', async () => {
  const { sim, files } = after('87-podman-bridge.conflist');
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect(files()).toEqual([`${FOLDER}/10-flannel.conflist`, `${FOLDER}/87-podman-bridge.conflist`]);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
});

it('a file that would count before the cluster’s own is named before anything is installed', async () => {
  const { sim, files } = after('10-containerd-net.conflist');
  expect(codeOf(await sim.clock.drive(apply(sim.process(), shape)))).toBe('check.cni');
  expect(files()).toEqual([`${FOLDER}/10-containerd-net.conflist`]);
});
