import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { apply, planOf } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

// Tests machines that somebody has joined with kubeadm, and that cluster.yaml lists later.

/** Makes keelson forget the machine, and removes keelson's files from the machine. */
function forget(sim: SimCluster, name: string): void {
  const { inventory } = sim.vault;
  if (inventory === null) throw new Error('there is no inventory');
  sim.vault.inventory = { ...inventory, hosts: inventory.hosts.filter((host) => host.name !== name) };
  const machine = sim.machines.get(hostId(name));
  for (const path of ['/etc/keelson', '/etc/modules-load.d/keelson.conf', '/etc/sysctl.d/99-keelson.conf'])
    machine?.remove(path);
}

async function joinedByHand(shape: Shape, name: string): Promise<SimCluster> {
  const sim = await runningCluster(shape, 1);
  forget(sim, name);
  return sim;
}

async function refusals(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  const shown = await planOf(sim, shape);
  return 'plan' in shown ? [] : shown.refusals.map(({ code, message }) => `${code}: ${message}`);
}

it('a worker is taken over as it is, and does not join again', async () => {
  const shape = shapeOf('stacked-1+2', 'preinstalled');
  const sim = await joinedByHand(shape, 'worker-1');
  const shown = await planOf(sim, shape);
  const kinds = 'plan' in shown ? shown.plan.steps.map(({ kind }) => kind) : shown.refusals;
  expect(kinds).toContain('host-record');
  expect(kinds).not.toContain('worker-join');
  expect(await sim.clock.drive(apply(sim.process(), shape))).toEqual({ is: 'done' });
  expect(checkMade(sim)).toEqual([]);
  expect(await sim.clock.drive(apply(sim.process(), shape))).toEqual({ is: 'nothing-to-do' });
});

it('a worker whose node has another name is not, and the refusal says how it can be', async () => {
  const shape = shapeOf('stacked-1+2', 'preinstalled');
  const sim = await joinedByHand(shape, 'worker-1');
  const [store] = sim.kube.stores();
  const node = store?.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' });
  if (store === undefined || node === undefined) throw new Error('there is no node');
  store.remove({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' });
  store.put({ ...node, metadata: { ...node.metadata, name: 'ip-10-77-0-31' } }, 'kubelet');
  expect(await applyOnce(sim, shape)).toBe(
    'safety.foreign-control-plane: somebody has joined worker-1 to this cluster by hand, as a worker and as the node ip-10-77-0-31',
  );
});

it('a control plane is not', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await joinedByHand(shape, 'cp-2');
  expect(await refusals(sim, shape)).toContain(
    'safety.foreign-control-plane: somebody has joined cp-2 to this cluster by hand, as a control plane and as the node cp-2',
  );
});
