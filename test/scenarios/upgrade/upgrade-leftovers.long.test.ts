import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { reset } from '../sim/reset.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// The programs that wait on a machine for its upgrade are removed when nobody needs them any more, and never earlier.

const at = (version: string, source: Shape['source'] = 'bundle'): Shape => ({
  ...shapeOf('stacked-3+2', source),
  version,
});

function left(sim: SimCluster): readonly string[] {
  return [...sim.machines.values()].flatMap(({ id, files }) =>
    [...files.keys()].filter((path) => /\/upgrade\/(?!settled)/.test(path)).map((path) => `${id} ${path}`),
  );
}

it.each(['bundle', 'packages'] as const)(
  'nothing waits any more after an upgrade with software from %s',
  async (source) => {
    const sim = await runningCluster(at('v1.34.2', source), 1);
    for (const version of ['v1.35.4', 'v1.36.3']) {
      expect(await applyOnce(sim, at(version, source))).toBe('done');
      expect(left(sim)).toEqual([]);
    }
  },
);

it('an upgrade that is cut off keeps them until it has ended', async () => {
  const sim = await runningCluster(at('v1.35.4'), 1);
  const to = at('v1.36.3');
  const isHalf = () =>
    sim.kube.versionOn(hostId('cp-0')) === 'v1.36.3' || sim.kube.versionOn(hostId('cp-1')) === 'v1.36.3';
  expect(await applyUntil(sim, to, isHalf)).toBe(true);
  expect(left(sim)).not.toEqual([]);
  const isRecorded = () => sim.vault.inventory?.kubernetesVersion === 'v1.36.3';
  expect(await applyUntil(sim, to, isRecorded)).toBe(true);
  expect(left(sim)).not.toEqual([]);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(left(sim)).toEqual([]);
});

it('a way back leaves nothing of either version behind', async () => {
  const sim = await runningCluster(at('v1.35.4'), 1);
  expect(await applyUntil(sim, at('v1.36.3'), () => sim.kube.serverVersions().size === 2)).toBe(true);
  expect(await applyOnce(sim, at('v1.35.4'))).toBe('done');
  expect(left(sim)).toEqual([]);
});

it.each(['kubelet', 'prepared'])(
  'an upgrade that is given up when the last machine has its %s leaves nothing behind',
  async (last) => {
    const sim = await runningCluster(at('v1.35.4'), 1);
    expect(
      await applyUntil(sim, at('v1.36.3'), () => left(sim).filter((path) => path.endsWith(last)).length >= 5),
    ).toBe(true);
    expect(await applyOnce(sim, at('v1.35.4'))).toBe('done');
    expect(left(sim)).toEqual([]);
  },
);

it('a reset in the middle of an upgrade removes them, too', async () => {
  const sim = await runningCluster(at('v1.35.4'), 1);
  const to = at('v1.36.3');
  expect(await applyUntil(sim, to, () => sim.kube.serverVersions().size === 2)).toBe(true);
  expect(left(sim)).not.toEqual([]);
  sim.ending = true;
  await sim.clock.drive(reset(sim.process(), subjectOf(to)), 6 * 3_600_000);
  expect(left(sim)).toEqual([]);
});
