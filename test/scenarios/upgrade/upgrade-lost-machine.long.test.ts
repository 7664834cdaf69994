import { describe, expect, it } from 'vitest';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

// A machine dies for good before, during or after the exchange of the first control plane. Another one takes its place in cluster.yaml, and the upgrade goes on.

const FROM = 'v1.35.4';
const TO = 'v1.36.3';
const from = (text: string): Shape => ({ ...shapeOf(text, 'bundle'), version: FROM });
/** The new bundle also has the one of the present version, with its kube-proxy. */
const to = (text: string): Shape => ({ ...from(text), version: TO, through: [FROM] });

const controlPlanes = ['cp-0', 'cp-1', 'cp-2'].map(hostId);

function wrongIn(sim: SimCluster): readonly string[] {
  return [...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim), ...checkMade(sim)];
}

const oldOnes = (sim: SimCluster): readonly HostId[] => controlPlanes.filter((id) => sim.kube.versionOn(id) === FROM);

/** Puts a bare machine in the place of a dead one, under its name or under another one. Returns cluster.yaml. */
async function replace(sim: SimCluster, text: string, dead: HostId, named: 'the same' | 'another'): Promise<Shape> {
  sim.powerOff(dead);
  await sim.clock.advance(60_000);
  if (named === 'the same') {
    sim.replace(dead);
    return to(text);
  }
  sim.destroy(dead);
  return to(text.replace(/3(\+\d)(?=$|@)/, `4$1-${dead}`));
}

async function stepsOf(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  become(sim, shape);
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error(JSON.stringify(shown.refusals));
  return shown.plan.steps.map(({ kind }) => kind);
}

const cases = ['stacked-3+1', 'external-3+3+1'].flatMap((text) =>
  (['the same', 'another'] as const).flatMap((named) => [0, 1, 2].map((done) => ({ text, named, done }))),
);

describe.each(cases)('$text, with the new version on $done control planes', ({ text, named, done }) => {
  it(`a machine with ${named} name joins in place of a dead one, and the upgrade goes on`, async () => {
    const sim = await runningCluster(from(text), 1);
    if (done > 0) expect(await applyUntil(sim, to(text), () => oldOnes(sim).length === 3 - done)).toBe(true);
    const changed = await replace(sim, text, oldOnes(sim)[0] ?? hostId('none'), named);
    const steps = await stepsOf(sim, changed);
    const upgraded = steps.indexOf('control-plane-upgraded');
    expect(steps).toContain('control-plane-join');
    if (done < 2) expect(steps.indexOf('control-plane-join')).toBeLessThan(upgraded);
    expect(await applyOnce(sim, changed)).toBe('done');
    expect(wrongIn(sim)).toEqual([]);
    expect(await stepsOf(sim, changed)).toEqual([]);
  });
});

it.each(['the same', 'another'] as const)(
  'a control plane dies while it is exchanged, and one with %s name joins',
  async (named) => {
    const sim = await runningCluster(from('stacked-3+1'), 1);
    const stopped = () => controlPlanes.find((id) => sim.kube.server(id).is !== 'ready');
    expect(await applyUntil(sim, to('stacked-3+1'), () => stopped() !== undefined)).toBe(true);
    const dead = stopped() ?? controlPlanes.find((id) => !oldOnes(sim).includes(id)) ?? hostId('none');
    const changed = await replace(sim, 'stacked-3+1', dead, named);
    expect(await applyOnce(sim, changed)).toBe('done');
    expect(wrongIn(sim)).toEqual([]);
  },
);

it('the join may be cut off anywhere: the same command goes on', async () => {
  const sim = await runningCluster(from('stacked-3+1'), 1);
  const text = 'stacked-3+1';
  expect(await applyUntil(sim, to(text), () => oldOnes(sim).length === 2)).toBe(true);
  const changed = await replace(sim, text, oldOnes(sim)[0] ?? hostId('none'), 'another');
  for (const call of [40, 60, 80, 100, 120, 140]) await applyUntil(sim, changed, (at) => at === call);
  expect(await applyOnce(sim, changed)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a member of an external etcd dies in the middle, and another one takes its place', async () => {
  const text = 'external-3+3+1';
  const sim = await runningCluster(from(text), 1);
  expect(await applyUntil(sim, to(text), () => oldOnes(sim).length === 2)).toBe(true);
  sim.destroy(hostId('etcd-1'));
  await sim.clock.advance(60_000);
  const changed = to('external-4+3+1-etcd-1');
  expect(await applyOnce(sim, changed)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a machine that cannot get the image of the present kube-proxy is found before anything ends', async () => {
  const sim = await runningCluster(from('stacked-3+1'), 1);
  const changed = { ...(await replace(sim, 'stacked-3+1', hostId('cp-2'), 'another')), through: [] };
  expect(await applyOnce(sim, changed)).toMatch(
    /^upgrade\.image: cp-3 cannot pull registry\.k8s\.io\/kube-proxy:v1\.35\.4, which the cluster/,
  );
  expect(oldOnes(sim)).toEqual(['cp-0', 'cp-1']);
  expect(await applyOnce(sim, { ...changed, through: [FROM] })).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

/** cluster.yaml with software from packages. */
const packaged = ({ through: _, ...shape }: Shape): Shape => ({ ...shape, source: 'packages' });

it.each(['stacked-3+1', 'stacked-3+1@services', 'stacked-3+1@pods', 'stacked-3+1@kube-vip'])(
  'with packages, %s',
  async (text) => {
    const sim = await runningCluster(packaged(from(text)), 1);
    expect(await applyUntil(sim, packaged(to(text)), () => oldOnes(sim).length === 2)).toBe(true);
    const changed = packaged(await replace(sim, text, oldOnes(sim)[0] ?? hostId('none'), 'another'));
    expect(await applyOnce(sim, changed)).toBe('done');
    expect(wrongIn(sim)).toEqual([]);
  },
);

it('with preinstalled software', async () => {
  const own = ({ through: _, ...shape }: Shape): Shape => ({ ...shape, source: 'preinstalled' });
  const sim = await runningCluster(own(from('stacked-3+1')), 1);
  const changed = own(await replace(sim, 'stacked-3+1', hostId('cp-2'), 'another'));
  become(sim, changed);
  const install = (program: string): void => {
    for (const machine of sim.machines.values()) installPackage(machine, program, TO.slice(1), Date.now());
  };
  install('kubeadm');
  expect(await applyOnce(sim, changed)).toMatch(
    /^upgrade\.programs-awaited: the kubelet v1\.36\.3 must be installed next on cp-/,
  );
  install('kubelet');
  expect(await applyOnce(sim, changed)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('the version may be put back after the join', async () => {
  const sim = await runningCluster(from('stacked-3+1'), 1);
  const changed = await replace(sim, 'stacked-3+1', hostId('cp-2'), 'another');
  expect(await applyUntil(sim, changed, () => sim.kube.server(hostId('cp-3')).is === 'ready')).toBe(true);
  const { through: _, ...back } = { ...changed, version: FROM };
  expect(await applyOnce(sim, back)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

describe('what refuses names the way on', () => {
  async function refusalsOf(sim: SimCluster, shape: Shape) {
    become(sim, shape);
    const shown = await planOf(sim, shape);
    return 'plan' in shown ? [] : shown.refusals;
  }

  it('while the machine is dead, and when it is only taken out of cluster.yaml', async () => {
    const sim = await runningCluster(from('stacked-3+1'), 1);
    expect(await applyUntil(sim, to('stacked-3+1'), () => oldOnes(sim).length === 2)).toBe(true);
    const dead = oldOnes(sim)[0] ?? hostId('none');
    sim.destroy(dead);
    await sim.clock.advance(60_000);
    expect(await refusalsOf(sim, to('stacked-3+1'))).toEqual([
      expect.objectContaining({
        code: 'host.unreachable',
        action: expect.stringContaining(
          `run keelson hosts trust --replace ${dead}. Or list it under another name. It joins first`,
        ),
      }),
    ]);
    expect(await refusalsOf(sim, to(`stacked-3+1-${dead}`))).toEqual([
      expect.objectContaining({
        code: 'safety.quorum',
        message: 'etcd has only 2 members left, and would lose its quorum while a control plane changes to v1.36.3',
        action: expect.stringContaining('Write a new machine with the role control-plane into cluster.yaml'),
      }),
    ]);
  });

  it('over several minor versions, the machine joins with the next one', async () => {
    const sim = await runningCluster({ ...from('stacked-3+1'), version: 'v1.34.2' }, 1);
    const changed = await replace(sim, 'stacked-3+1', hostId('cp-2'), 'another');
    expect(await refusalsOf(sim, { ...changed, through: ['v1.35.6'] })).toEqual([
      expect.objectContaining({
        code: 'change.kubernetes-version',
        message:
          'cp-3 would take the place of a lost control plane, and can join only with v1.35, the next minor version',
        action: expect.stringContaining(
          'Write v1.35.6 into spec.kubernetesVersion, and /bundle/way/v1.35.6 into spec.software.bundle.',
        ),
      }),
    ]);
  });
});
