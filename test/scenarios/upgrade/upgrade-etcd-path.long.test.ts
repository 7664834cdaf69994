import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { checkUpgrade } from '../../../src/operations/findings/upgrade-findings.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { applyWith, holding, machineOf } from '../busy/behind.ts';
import { liveAsTold } from '../life/play.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { backUp, backups, restore } from '../sim/restore.ts';
import type { ApplyAct } from '../sim/under-fire.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const at = (text: string, version: string, more: Partial<Shape> = {}): Shape => ({
  ...shapeOf(text, 'bundle'),
  version,
  ...more,
});

/** A log with a request that etcd 3.5 has written. */
const V2_LOG = { path: '/var/lib/etcd/member/wal/0-0.wal', text: 'PUT/0/members/8e9e05c52164694d/attributes' };

const etcdOn = ({ etcd, machines }: SimCluster) =>
  [...machines.keys()].flatMap((id) => etcd.process(id)?.version ?? []);

/** Applies cluster.yaml, and returns the versions that the members had, in their order. */
async function pathsOf(sim: SimCluster, to: Shape): Promise<readonly string[]> {
  const seen = new Map<string, Set<string>>();
  let last = '';
  await applyUntil(sim, to, () => {
    for (const id of sim.machines.keys()) {
      const version = sim.etcd.process(id)?.version;
      if (version === undefined) continue;
      const own = seen.get(id) ?? new Set();
      if (own.has(version) && [...own].at(-1) !== version) last = `${id} went back to ${version}`;
      seen.set(id, own.add(version));
    }
    return false;
  });
  expect([last, ...sim.check(), ...otherVersions(sim), ...checkMade(sim)]).toEqual(['']);
  expect(await applyOnce(sim, to)).toBe('nothing-to-do');
  return [...new Set([...seen.values()].map((versions) => [...versions].join(' ')))];
}

describe('one edit of kubernetesVersion takes etcd through its required patch version', () => {
  it.each(['stacked-3+1', 'stacked-1+1', 'external-3+1+1', '3'])('from 1.36 to 1.37 in %s', async (text) => {
    const sim = await runningCluster(at(text, 'v1.36.3'), 1);
    expect(await pathsOf(sim, at(text, 'v1.37.3'))).toEqual(['3.6.8 3.6.11 3.7.0']);
  });

  it('from 1.33 to 1.34, with packages', async () => {
    const shape = shapeOf('stacked-3+1', 'packages');
    const sim = await runningCluster({ ...shape, version: 'v1.33.13' }, 1);
    expect(await pathsOf(sim, { ...shape, version: 'v1.34.4' })).toEqual(['3.5.24 3.5.32 3.6.5']);
  });

  it.each([
    { from: {}, path: '3.6.6 3.6.11 3.7.0 3.7.3' },
    { from: { etcdTag: '3.6.12-0' }, path: '3.6.12 3.7.0 3.7.3' },
  ])('from 1.35 to 1.38, and no hop lowers it: $path', async ({ from, path }) => {
    const sim = await runningCluster(at('stacked-3+1', 'v1.35.4', from), 1);
    expect(await pathsOf(sim, at('stacked-3+1', 'v1.38.0', { through: ['v1.36.3', 'v1.37.3'] }))).toEqual([path]);
  });

  it('but not if spec.etcd.imageTag keeps the minor version', async () => {
    const pinned = { etcdTag: '3.6.8-0' };
    const sim = await runningCluster(at('stacked-3+1', 'v1.36.3', pinned), 1);
    expect(await pathsOf(sim, at('stacked-3+1', 'v1.37.3', pinned))).toEqual(['3.6.8']);
  });
});

it('no member stops if its machine cannot get that version', async () => {
  const shape = shapeOf('stacked-3+1', 'packages');
  const sim = await runningCluster(shape, 1);
  const isPrepared = () =>
    [...sim.machines.values()].every(({ files }) => files.get(paths.upgradePrepared)?.content.startsWith('v1.37.3'));
  expect(await applyUntil(sim, { ...shape, version: 'v1.37.3' }, isPrepared)).toBe(true);
  for (const machine of sim.machines.values()) machine.registry = false;
  expect(await applyOnce(sim, { ...shape, version: 'v1.37.3' })).toMatch(
    /^etcd\.ends: cp-\d cannot get the image registry\.k8s\.io\/etcd:v3\.6\.11/,
  );
  expect([etcdOn(sim), sim.check()]).toEqual([['3.6.8', '3.6.8', '3.6.8'], []]);
});

it.each([
  ['bundle', 'import'],
  ['packages', 'pull'],
] as const)('the plan says how a machine gets that version from a %s', async (source, verb) => {
  const shape = shapeOf('stacked-1+1', source);
  const sim = await runningCluster(shape, 1);
  const to = { ...shape, version: 'v1.37.3' };
  become(sim, to);
  const planned = await planOf(sim, to);
  const step = ('plan' in planned ? planned.plan.steps : []).find(({ kind }) => kind === 'etcd-patched');
  expect(step?.changes[0]?.summary).toBe(`${verb} registry.k8s.io/etcd:v3.6.11`);
});

it.each([
  ['stacked-3+1', 'cp-1'],
  ['external-3+1+1', 'etcd-1'],
])('a log that would crash etcd 3.7 is found before anything changes in %s', async (text, host) => {
  const sim = await runningCluster(at(text, 'v1.36.3'), 1);
  machineOf(sim, host).putFile(V2_LOG.path, V2_LOG.text, '600', 0);
  expect(await applyOnce(sim, at(text, 'v1.37.3'))).toMatch(`upgrade.etcd: etcd 3.7.0 would crash on ${host}: `);
  expect(etcdOn(sim)).toEqual(['3.6.8', '3.6.8', '3.6.8']);
  expect([...sim.machines.values()].filter(({ files }) => files.has(paths.upgradePrepared))).toEqual([]);
  // The advice keeps etcd's minor version.
  expect(await applyOnce(sim, at(text, 'v1.37.3', { etcdTag: 'v3.6.11' }))).toBe('done');
});

it('a member that still runs etcd 3.5 is told only its next version, whatever its log has', async () => {
  const sim = await runningCluster(at('stacked-1+1', 'v1.35.4', { etcdTag: 'v3.5.32' }), 1);
  machineOf(sim, 'cp-0').putFile(V2_LOG.path, V2_LOG.text, '600', 0);
  const to = at('stacked-1+1', 'v1.37.3', { through: ['v1.36.3'] });
  become(sim, to);
  const [{ ports }, { signal }] = [sim.process(), new AbortController()];
  const made = await sim.clock.drive(makePlan(subjectOf(to), ports, { kind: 'apply' }, signal));
  const { found } = await sim.clock.drive(checkUpgrade(made, { kind: 'apply' }, ports, signal));
  expect(found.filter(({ code }) => code === 'upgrade.etcd').map(({ action }) => action)).toEqual([
    expect.stringContaining('imageTag: v3.6.11'),
  ]);
});

it('an upgrade that is given up after that leaves the old etcd', async () => {
  const sim = await runningCluster(at('stacked-3+1', 'v1.36.3'), 1);
  const isPatched = () => etcdOn(sim).filter((version) => version === '3.6.11').length === 2;
  expect(await applyUntil(sim, at('stacked-3+1', 'v1.37.3'), isPatched)).toBe(true);
  expect(await applyOnce(sim, at('stacked-3+1', 'v1.36.3'))).toBe('done');
  expect([etcdOn(sim), sim.check(), otherVersions(sim)]).toEqual([['3.6.8', '3.6.8', '3.6.8'], [], []]);
});

it('a new member of an external etcd may not join with 3.7 before the others have it', async () => {
  const sim = await runningCluster(at('external-3+1+1', 'v1.36.3'), 1);
  expect(await applyOnce(sim, at('external-5+1+1', 'v1.37.3'))).toBe(
    'upgrade.etcd: etcd-3 and etcd-4 would join with etcd 3.7, but the other members need 3.6.11 before that',
  );
});

it('members that leave must do so first', async () => {
  const sim = await runningCluster(at('external-5+1+1', 'v1.36.3'), 1);
  expect(await applyOnce(sim, at('external-3+1+1', 'v1.37.3'))).toBe(
    'upgrade.etcd: etcd-3 and etcd-4 must leave before the other members get etcd 3.7',
  );
});

it('the backup from before is restored when the quorum is lost in the middle of the upgrade', async () => {
  const [from, to] = [at('stacked-3+1', 'v1.36.3'), at('stacked-3+1', 'v1.37.3')];
  const sim = await runningCluster(from, 1);
  await using own = await backups();
  const file = await backUp(sim, from, own);
  await applyWith(sim, to, { intent: holding('cp-1', 'cp-2') });
  expect(etcdOn(sim)).toEqual(['3.7.0', '3.6.11', '3.6.11']);
  for (const name of ['cp-1', 'cp-2']) sim.wipe(hostId(name), '/var/lib/etcd');
  await sim.clock.advance(60_000);
  expect(describeApplied(await restore(sim, sim.process(), to, file, own))).toBe('done');
  expect(await applyOnce(sim, to)).toMatch(/^(?:done|nothing-to-do)$/);
  expect([etcdOn(sim), sim.check(), otherVersions(sim)]).toEqual([['3.7.0', '3.7.0', '3.7.0'], [], []]);
});

it('a renewal of certificates does not upgrade an etcd without Kubernetes', async () => {
  const sim = await runningCluster(at('3', 'v1.36.3'), 1);
  const to = at('3', 'v1.37.3');
  const renewal = { hosts: [], issuedBefore: '2020-01-01T00:00:00Z' };
  expect(await applyWith(sim, to, { subject: { ...subjectOf(to), renewal } })).toBe('nothing-to-do');
  expect(etcdOn(sim)).toEqual(['3.6.8', '3.6.8', '3.6.8']);
});

it('the unknown etcd of an unknown Kubernetes is refused before anything stops', async () => {
  const sim = await runningCluster(at('stacked-3+1', 'v1.38.0'), 1);
  const unknown = at('stacked-3+1', 'v1.39.0');
  expect(await applyOnce(sim, unknown)).toMatch(/^upgrade\.etcd: kubeadm v1\.39\.0 installs etcd 3\.8\.0, and /);
  expect(sim.kube.versionOn(hostId('cp-0'))).toBe('v1.38.0');
  expect(await pathsOf(sim, { ...unknown, etcdTag: '3.7.3-0' })).toEqual(['3.7.3']);
});

describe.each(['stacked-3+1', 'external-3+1+1'])('the same command finishes the upgrade of %s', (text) => {
  const violationsOf = async (seed: number, act: ApplyAct) =>
    (await liveAsTold({ seed, shape: at(text, 'v1.36.3') }, [{ is: 'edit', edit: { version: 'v1.37.3' } }, act]))
      .violations;

  it.each([200, 263, 326, 389, 452, 515, 578])('after it was cut off at call %i', async (call) => {
    const cuts = [{ at: call, form: call % 2 === 0 ? 'reply-lost' : 'still-running' }] as const;
    expect(await violationsOf(call, { is: 'apply', cuts, events: [] })).toEqual([]);
  });

  it.each([9_000, 14_000, 19_000, 24_000])('after a member lost power at %i ms', async (afterMs) => {
    const fault = { is: 'power-off', host: text.startsWith('stacked') ? 'cp-1' : 'etcd-1', backMs: 9_000 } as const;
    expect(await violationsOf(afterMs, { is: 'apply', cuts: [], events: [], timed: [{ afterMs, fault }] })).toEqual([]);
  });
});
