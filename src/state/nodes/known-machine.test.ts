import { expect, it } from 'vitest';
import { planOf } from '../../../test/scenarios/sim/apply.ts';
import { applyOnce } from '../../../test/scenarios/sim/changing.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { shapeOf } from '../../../test/scenarios/sim/world.ts';
import { hostId } from '../../model/ids.ts';
import type { SimCluster } from '../../testing/sim/cluster.ts';

const PKI = '/etc/kubernetes/pki';

const refusals = async (sim: SimCluster): Promise<string[]> => {
  const made = await planOf(sim, shape);
  return 'refusals' in made ? made.refusals.map(({ code, message }) => `${code}: ${message}`) : [];
};
const shape = shapeOf('stacked-3+1', 'preinstalled');

it('a machine without its record is ours as long as it trusts our cluster, and nobody else’s is written to', async () => {
  const sim = await runningCluster(shape, 1);
  const machine = sim.machines.get(hostId('cp-1'));
  machine?.remove('/etc/keelson/host.json');
  expect(await refusals(sim)).toEqual([]);
  machine?.alter(`${PKI}/ca.crt`, { content: 'damaged' });
  expect(await refusals(sim)).toEqual([]);
  machine?.alter(`${PKI}/ca.crt`, { content: machine.files.get(`${PKI}/etcd/ca.crt`)?.content ?? '' });
  expect(await refusals(sim)).toContainEqual(expect.stringContaining('foreign-control-plane: cp-1 already has'));
});

it('a machine that was ours, and has joined another cluster since, is not written to', async () => {
  const sim = await runningCluster(shape, 1);
  const other = sim.machines.get(hostId('cp-0'))?.files.get(`${PKI}/etcd/ca.crt`)?.content ?? '';
  sim.machines.get(hostId('worker-0'))?.alter(`${PKI}/ca.crt`, { content: other });
  const before = [...(sim.machines.get(hostId('worker-0'))?.files ?? [])];
  expect(await applyOnce(sim, shape)).toBe(
    `safety.foreign-control-plane: worker-0 has joined another cluster: its ${PKI}/ca.crt is not from this cluster`,
  );
  expect([...(sim.machines.get(hostId('worker-0'))?.files ?? [])]).toEqual(before);
});
