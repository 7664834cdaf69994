import { describe, expect, it } from 'vitest';
import { holdsSteps } from '../../../src/model/finding.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { age, oldCertificates } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked, having } from '../sim/having.ts';
import { onePass, rotate } from '../sim/rotation.ts';
import { storeOf } from '../sim/tuned.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const GIB = 2 ** 30;

async function without(shape: Shape, ...down: readonly string[]) {
  const sim = await runningCluster(shape, 1);
  for (const name of down) sim.powerOff(hostId(name));
  await sim.clock.advance(60_000);
  return sim;
}

/** Applies, expects the machine's error, and returns the kinds of step that have changed something. */
async function partly(sim: SimCluster, shape: Shape, subject: Subject = subjectOf(shape)): Promise<string[]> {
  const kinds: string[] = [];
  const end = await applied(sim, shape, subject, {
    request: {
      plan: ({ result }) => expect(result.warnings.filter(holdsSteps)).toMatchObject([{ code: 'host.unreachable' }]),
      report: async (report) => {
        expect(report.error).toBeUndefined();
        const steps = [...(report.earlier ?? []), report].flatMap((run) => run.steps);
        kinds.push(...steps.flatMap(({ kind, state }) => (state === 'changed' ? [kind] : [])));
      },
    },
  });
  expect(end).toMatch(/^host\.unreachable/);
  return kinds;
}

async function expectToCatchUp(sim: SimCluster, shape: Shape, down: string, subject: Subject = subjectOf(shape)) {
  expect(await partly(sim, shape, subject)).toEqual([]);
  sim.powerOn(hostId(down));
  await sim.clock.advance(120_000);
  expect(await applied(sim, shape, subject)).toMatch(/^(done|nothing-to-do)$/);
  expect([await applied(sim, shape, subject), sim.check()]).toEqual(['nothing-to-do', []]);
}

describe.each([
  ['stacked-3+1@services', 'cp-0'],
  ['external-3+2+1@hosts', 'etcd-0'],
  ['external-3+2+1@hosts', 'lb-1'],
])('%s without %s', (text, down) => {
  const shape = shapeOf(text, 'preinstalled');

  it.each([360, 370])('renews its certificates after %i days, and restarts no member', async (days) => {
    const sim = await without(shape, down);
    await age(sim, days);
    const members = () => [...sim.machines.keys()].map((id) => sim.etcd.process(id)?.pid);
    const before = members();
    expect(await partly(sim, shape)).toEqual(expect.arrayContaining(['etcd-certificates', 'kubeconfig-renewed']));
    expect(oldCertificates(sim).filter((line) => !line.includes(` on ${down} `))).toEqual([]);
    expect([members(), sim.answers(hostId(down))]).toEqual([before, false]);
    await expectToCatchUp(sim, shape, down);
  });

  it('adds and changes workers, while a change of etcd waits', async () => {
    const sim = await without(shape, down);
    const changed = ['what nodes are given', 'a field of the kubelet', 'an argument of etcd'] as const;
    const subject = having({ ...shapeOf(text.replace('+1@', '+2@'), 'preinstalled'), changed }, {});
    const kinds = await partly(sim, shape, subject);
    expect(kinds).toEqual(expect.arrayContaining(['worker-join', 'node-settings', 'node-kubelet-config']));
    expect(kinds).not.toContain('etcd-member-run');
    await expectToCatchUp(sim, shape, down, subject);
  });

  it('removes a worker that answers', async () => {
    const sim = await without(shapeOf(text.replace('+1@', '+2@'), 'preinstalled'), down);
    expect(await partly(sim, shape)).toEqual(expect.arrayContaining(['node-drain', 'reset-host', 'node-deleted']));
    await expectToCatchUp(sim, shape, down);
  });

  it('clears NOSPACE', async () => {
    const sim = await without(shape, down);
    sim.etcd.space.grow(
      [...sim.machines.keys()].filter((id) => sim.etcd.data(id)),
      2 * GIB,
      1.9 * GIB,
    );
    expect(sim.etcd.space.isFull()).toBe(true);
    expect([await partly(sim, shape), sim.etcd.space.alarm]).toEqual([['etcd-space'], false]);
    await expectToCatchUp(sim, shape, down);
  });
});

it.each<[string, Partial<Shape>, string[]]>([
  ['a majority is down', {}, ['etcd-0', 'etcd-1']],
  ['a member is to join', { members: 4 }, ['etcd-0']],
  ['another member is to leave', { withoutMembers: ['etcd-2'] }, ['etcd-0']],
])('nothing is renewed if %s', async (_what, change, down) => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await without(shape, ...down);
  await age(sim, 360);
  expect(await partly(sim, { ...shape, ...change })).toEqual([]);
});

describe('stacked-3+1 without cp-0', () => {
  const shape = shapeOf('stacked-3+1@services', 'packages');
  const down = hostId('cp-0');

  async function expectToRenew(sim: SimCluster, days: number): Promise<void> {
    sim.powerOff(down);
    await age(sim, days);
    const members = () => [...sim.machines.keys()].map((id) => sim.etcd.process(id)?.pid);
    const before = members();
    expect(await partly(sim, shape)).toEqual(expect.arrayContaining(['etcd-certificates', 'kubeconfig-renewed']));
    expect([oldCertificates(sim).filter((line) => !line.includes(` on ${down} `)), members()]).toEqual([[], before]);
    await expectToCatchUp(sim, shape, down);
  }

  it.each([360, 370])('renews its certificates after %i days, while an upgrade waits', async (days) => {
    await expectToRenew(await runningCluster({ ...shape, version: 'v1.35.4' }, 1), days);
  });

  it.each([
    [1, {}],
    [2, {}],
    [1, { keys: ['kubernetes-ca', 'service-account'] }],
    [2, { keys: ['kubernetes-ca', 'service-account'] }],
  ] as const)('renews its certificates after %i passes of the rotation %j, which ends later', async (passes, what) => {
    const sim = await runningCluster(shape, 1);
    for (let pass = 0; pass < passes; pass += 1) expect((await onePass(sim, shape, what)).is).toBe('done');
    await expectToRenew(sim, 360);
    expect([(await rotate(sim, shape, what)).is, sim.check()]).toEqual(['done', []]);
  });

  it('renews its certificates while a new endpoint waits for a worker that is down', async () => {
    const before = shapeOf('stacked-3+2@services', 'preinstalled');
    const next: Shape = { ...before, changed: ['the address of the endpoint'] };
    const sim = await without(before, 'worker-1');
    expect(await applied(sim, next, subjectOf(next))).toMatch(/^host\.unreachable: worker-1/);
    sim.powerOff(down);
    await age(sim, 360);
    expect(await applied(sim, next, subjectOf(next))).toMatch(/^host\.unreachable/);
    expect(oldCertificates(sim).filter((line) => !/ on (?:cp-0|worker-1) /.test(line))).toEqual([]);
    for (const host of [down, hostId('worker-1')]) sim.powerOn(host);
    await sim.clock.advance(120_000);
    expect(await applied(sim, next, subjectOf(next))).toBe('done');
    expect([await applied(sim, next, subjectOf(next)), sim.check()]).toEqual(['nothing-to-do', []]);
  });

  /** Switches cp-0 off, and deletes a ConfigMap of kubeadm. Returns a function that asks `status` for its advice on that. */
  async function withoutConfigMap(sim: SimCluster) {
    sim.powerOff(down);
    await sim.clock.advance(60_000);
    storeOf(sim).remove({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubelet-config' });
    return async () => {
      const { findings } = await asked(sim, subjectOf(shape), readStatus);
      return findings.find(({ message }) => message.includes('kubelet-config is missing'))?.action;
    };
  }

  it('puts back a deleted ConfigMap while a rotation is paused', async () => {
    const sim = await runningCluster(shape, 1);
    expect((await onePass(sim, shape, { keys: ['kubernetes-ca'] })).is).toBe('done');
    const advice = await withoutConfigMap(sim);
    expect(await advice()).toBe('Run keelson apply, which puts back what is missing.');
    expect([await partly(sim, shape), await advice()]).toEqual([['objects-put-back'], undefined]);
  });

  it('says that a deleted ConfigMap waits during an upgrade', async () => {
    const advice = await withoutConfigMap(await runningCluster({ ...shape, version: 'v1.35.4' }, 1));
    expect(await advice()).toMatch(/^The missing objects wait while cp-0 cannot be reached\. Bring cp-0 back/);
  });

  it('does not advance a pass that the other machines have yet to get', async () => {
    const sim = await runningCluster(shape, 1);
    const stop = new AbortController();
    const event = () => (sim.vault.rotation ? stop.abort() : undefined);
    await applied(sim, shape, subjectOf(shape), {
      intent: { kind: 'rotate' },
      cancel: stop.signal,
      request: { event },
    });
    sim.powerOff(down);
    await age(sim, 360);
    expect([await partly(sim, shape), sim.vault.rotation?.pass]).toEqual([[], 'trust']);
  });
});
