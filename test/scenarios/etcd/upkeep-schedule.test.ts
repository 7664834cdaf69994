import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { parseCertificate } from '../../../src/model/x509.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { statusReport } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const { signal } = new AbortController();
const NEXT = '/etc/keelson/upkeep/next/etcd/server.crt';

function caring(shape: Shape): Subject {
  const { config, ...subject } = subjectOf(shape);
  const { spec } = config;
  const etcd = { ...spec.etcd, maintenance: { schedule: '0 3 * * sun' } };
  return { ...subject, config: { ...config, spec: { ...spec, etcd, pki: { ...spec.pki, autoRenew: true } } } };
}

async function look(sim: SimCluster, subject: Subject) {
  const process = sim.process();
  const made = await sim.clock.drive(makePlan(subject, process.ports, { kind: 'apply' }, signal, policy));
  process.exit();
  const { result } = made;
  const steps = result.ok ? result.plan.steps.map(({ kind, on }) => `${kind} ${on}`) : result.refusals;
  return { steps, status: statusReport(made, new Map(), sim.clock.now()) };
}

const filesOf = (sim: SimCluster, host: string): readonly string[] =>
  [...(sim.machines.get(hostId(host))?.files.keys() ?? [])].filter((path) =>
    /keelson.*(?:upkeep|maint|renewal)/.test(path),
  );

describe('machines that look after themselves', () => {
  it.each([
    ['3', ['etcd-0', 'etcd-1', 'etcd-2']],
    ['stacked-3+1', ['cp-0', 'cp-1', 'cp-2']],
    ['external-3+1+1', ['etcd-0', 'etcd-1', 'etcd-2', 'cp-0']],
  ])('get timers, and lose them with the settings (%s)', async (text, concerned) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const subject = caring(shape);
    expect((await look(sim, subject)).steps).toEqual([
      ...concerned.map((host) => `upkeep-schedule ${host}`),
      'inventory the operator',
    ]);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject })))).toBe('done');
    const { steps, status } = await look(sim, subject);
    expect(steps).toEqual([]);
    expect(status.healthy).toBe(true);
    expect(status.renewedUntil).toMatch(/^20\d\d-/);
    for (const host of concerned) expect(filesOf(sim, host)).toContain('/etc/systemd/system/keelson-renewal.timer');
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect(concerned.flatMap((host) => filesOf(sim, host))).toEqual([]);
    expect((await look(sim, subjectOf(shape))).steps).toEqual([]);
  });

  it('of an external etcd have successors that last a year longer', async () => {
    const shape = shapeOf('3', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const subject = caring(shape);
    await sim.clock.drive(apply(sim.process(), shape, { subject }));
    const files = sim.machines.get(hostId('etcd-1'))?.files;
    const endOf = (path: string): number => Date.parse(parseCertificate(files?.get(path)?.content ?? '').notAfter);
    const days = (endOf(NEXT) - endOf('/etc/kubernetes/pki/etcd/server.crt')) / 86_400_000;
    expect(Math.round(days)).toBe(365);
    // As the machine's own timer does it.
    for (const end of ['crt', 'key']) {
      const path = NEXT.replace('crt', end);
      const content = files?.get(path)?.content ?? '';
      sim.machines
        .get(hostId('etcd-1'))
        ?.putFile(path.replace('keelson/upkeep/next', 'kubernetes/pki'), content, end === 'key' ? '600' : '644', 0);
      sim.machines.get(hostId('etcd-1'))?.remove(path);
    }
    expect((await look(sim, subject)).steps).toEqual(['upkeep-schedule etcd-1']);
  });
});

it('an apply mends a key that does not fit its certificate', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const subject = caring(shape);
  await sim.clock.drive(apply(sim.process(), shape, { subject }));
  const machine = sim.machines.get(hostId('etcd-1'));
  machine?.putFile(
    NEXT.replace('keelson/upkeep/next', 'kubernetes/pki').replace('crt', 'key'),
    machine.files.get(NEXT.replace('crt', 'key'))?.content ?? '',
    '600',
    0,
  );
  expect((await look(sim, subject)).steps).toContain('etcd-certificates etcd-1');
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject })))).toBe('done');
  expect((await look(sim, subject)).steps).toEqual([]);
});

it('an apply waits for the machine that looks after its member, and lets no other one begin', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const subject = caring(shape);
  await sim.clock.drive(apply(sim.process(), shape, { subject }));
  const key = (name: string): string | undefined =>
    sim.etcd.data(hostId('etcd-0'))?.log.findLast((entry) => entry.key === name)?.value;
  sim.etcd.clientPut(hostId('etcd-0'), 'keelson/upkeep', 'etcd-1');
  sim.wipe(hostId('etcd-2'), '/etc/keelson/upkeep');
  const notes: string[] = [];
  let saw: string | undefined;
  const note = (text: string): void => {
    notes.push(text);
    saw = key('keelson/apply');
    sim.etcd.clientPut(hostId('etcd-0'), 'keelson/upkeep', '');
  };
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject, note })))).toBe('done');
  expect(notes).toEqual(['waiting for etcd-1, which is running maintenance on its etcd member']);
  expect(saw).toMatch(/^\d{8}t/);
  expect(key('keelson/apply')).toBe('');
});
