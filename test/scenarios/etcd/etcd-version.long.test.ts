import { describe, expect, it } from 'vitest';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const at = (text: string, version: string, etcdTag?: string): Shape => ({
  ...shapeOf(text, 'preinstalled'),
  version,
  ...(etcdTag === undefined ? {} : { etcdTag }),
});

/** Returns the versions that members run, with the version of their data. */
function etcdIn({ etcd, machines }: SimCluster): string {
  const versions = [...machines.keys()].flatMap((id) => etcd.process(id)?.version ?? []);
  return `${[...new Set(versions)].join(' and ')} with data of 3.${etcd.version.minor}`;
}

async function refusalsOf(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  become(sim, shape);
  const shown = await planOf(sim, shape);
  return 'plan' in shown ? [] : shown.refusals.map(({ code, message }) => `${code}: ${message}`);
}

describe.each(['3', 'stacked-3+0'])('members of etcd in %s', (text) => {
  it('go up one minor version one after the other, and back only when etcd agrees', async () => {
    const older = at(text, 'v1.35.4', '3.5.36-0');
    const sim = await runningCluster(older, 1);
    expect(etcdIn(sim)).toBe('3.5.36 with data of 3.5');
    become(sim, at(text, 'v1.35.4'));
    const shown = await planOf(sim, at(text, 'v1.35.4'));
    expect('plan' in shown && shown.plan.steps.map(({ title }) => title)).toContain(
      `change etcd on ${[...sim.machines.keys()][0]} from 3.5.36 to 3.6.6`,
    );
    expect(await applyOnce(sim, at(text, 'v1.35.4'))).toBe('done');
    expect(etcdIn(sim)).toBe('3.6.6 with data of 3.6');
    expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
    const [first = ''] = sim.machines.keys();
    expect((await refusalsOf(sim, older))[0]).toBe(
      `upgrade.etcd: etcd on ${first} is 3.6.6, and etcd 3.5 cannot read the data that all members have had since they became 3.6`,
    );
    // etcdctl downgrade enable 3.5
    sim.etcd.version.letGoBack();
    expect(await applyOnce(sim, older)).toBe('done');
    expect(etcdIn(sim)).toBe('3.5.36 with data of 3.5');
    expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
  });

  it.each([
    { from: '3.5.31-0', to: '3.6.8-0', why: 'is 3.5.31, and only 3.5.32 and later can be upgraded to 3.6' },
    { from: '3.5.36-0', to: '3.7.0-0', why: 'is 3.5.36, and goes up one minor version at a time, not to 3.7 at once' },
    { from: '3.6.8-0', to: '3.7.0-0', why: 'is 3.6.8, and only 3.6.11 and later can be upgraded to 3.7' },
    { from: '3.6.11-0', to: '3.7.0-0', why: null },
  ])('$from to $to: $why', async ({ from, to, why }) => {
    const sim = await runningCluster(at(text, 'v1.35.4', from), 1);
    const refused = await refusalsOf(sim, at(text, 'v1.35.4', to));
    expect(refused.map((line) => line.replace(/^upgrade.etcd: etcd on \S+ /, ''))).toEqual(
      why === null ? [] : [why, why, why],
    );
  });
});

it('members go on when no machine can get the image that cluster.yaml names', async () => {
  const sim = await runningCluster(at('3', 'v1.35.4'), 1);
  for (const machine of sim.machines.values()) machine.registry = false;
  expect(await applyOnce(sim, at('3', 'v1.35.4', '3.6.99-0'))).toMatch(
    /^etcd\.ends: etcd-\d cannot get the image registry\.k8s\.io\/etcd:3\.6\.99-0: /,
  );
  expect(etcdIn(sim)).toBe('3.6.6 with data of 3.6');
  expect(sim.etcd.serving()).toHaveLength(3);
});

describe('an etcd without Kubernetes', () => {
  const from = (version: string): Shape => ({ ...shapeOf('3', 'bundle'), version });

  it('gets another version of Kubernetes, over several minor versions, and back', async () => {
    const sim = await runningCluster(from('v1.34.4'), 1);
    for (const [version, etcd] of [
      ['v1.36.3', '3.6.8'],
      ['v1.34.4', '3.6.5'],
    ] as const) {
      expect(await applyOnce(sim, from(version))).toBe('done');
      expect(etcdIn(sim)).toBe(`${etcd} with data of 3.6`);
      expect([...sim.check(), ...checkMade(sim), ...otherVersions(sim)]).toEqual([]);
      expect(await refusalsOf(sim, from(version))).toEqual([]);
    }
  });
});
