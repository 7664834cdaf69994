import { expect } from 'vitest';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type ApplyOptions, apply, describeApplied } from '../sim/apply.ts';
import { become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { present } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

export const [FROM, TO] = ['v1.35.4', 'v1.36.3'];
export const HOURS = 6 * 3_600_000;
export const at = (version: string, text: string, more: Partial<Shape> = {}): Shape => ({
  ...shapeOf(text, 'bundle'),
  version,
  ...more,
});
export const holding = (...names: readonly string[]) => ({ kind: 'apply', held: names.map(hostId) }) as const;

export async function applyWith(sim: SimCluster, shape: Shape, options: ApplyOptions): Promise<string> {
  become(sim, shape);
  const applied = await sim.clock.drive(apply(sim.process(), shape, options), HOURS);
  await sim.clock.advance(20_000);
  return describeApplied(applied);
}

/** Returns the nodes whose kubelet has this version. */
export function nodesAt(sim: SimCluster, version: string): readonly string[] {
  return (present(sim)?.all('Node') ?? [])
    .filter(({ status }) => Object(status).nodeInfo?.kubeletVersion === version)
    .map(({ metadata }) => metadata.name)
    .toSorted();
}

/** Returns a cluster in which all nodes but worker-0 have the new version. */
export async function withWorkerBehind(text: string, more: Partial<Shape> = {}, before = more): Promise<SimCluster> {
  const sim = await runningCluster(at(FROM, text, before), 1);
  expect(await applyWith(sim, at(TO, text, more), { intent: holding('worker-0') })).toBe('done');
  expect(nodesAt(sim, FROM)).toEqual(['worker-0']);
  return sim;
}

/** Returns a cluster in which one of three control planes has the new version, and that control plane. */
export async function withOneControlPlaneAhead(more: Partial<Shape> = {}): Promise<[SimCluster, HostId]> {
  const sim = await runningCluster(at(FROM, 'stacked-3+1', more), 1);
  const intent = holding('cp-1', 'cp-2');
  expect(await applyWith(sim, at(TO, 'stacked-3+1', more), { intent })).toBe('done');
  expect(nodesAt(sim, TO)).toEqual(['cp-0']);
  return [sim, hostId('cp-0')];
}

export function machineOf(sim: SimCluster, name: string) {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`there is no machine ${name}`);
  return machine;
}

export const isBound = (sim: SimCluster, user: string): boolean =>
  JSON.stringify(present(sim)?.all('ClusterRoleBinding')).includes(`"${user}"`);
