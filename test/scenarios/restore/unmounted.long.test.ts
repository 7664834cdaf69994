import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { remediesOf } from '../../../src/model/advice.ts';
import type { Finding } from '../../../src/model/finding.ts';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { saveBefore } from '../../../src/operations/backup/before-restore.ts';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import { restore } from '../../../src/operations/restore/restore.ts';
import type { WhichRestore } from '../../../src/operations/restore/restore-request.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { editFstab } from '../../../src/testing/sim/mounts.ts';
import { age } from '../sim/ageing.ts';
import { type Applied, apply, codeOf, describeApplied, planOf, reported } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Backups, backUp, backups, meanwhile, putBack } from '../sim/restore.ts';
import { contextOf, targetIn } from '../sim/target.ts';
import { configOf, newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const never = new AbortController().signal;
const HOURS = 6 * 3_600_000;
const shaped = (text: string): Shape => shapeOf(text, 'preinstalled');
const machine = (sim: SimCluster, host: HostId) => sim.machines.get(host) as SimMachine;
const applied = (sim: SimCluster, shape: Shape) => sim.clock.drive(apply(sim.process(), shape), HOURS);

async function statusOf(sim: SimCluster, shape: Shape): Promise<readonly Finding[]> {
  const { ports, exit } = sim.process();
  const { findings } = await sim.clock.drive(readStatus({ subject: subjectOf(shape), ports }, never));
  exit();
  // Simulated machines do not show who has the virtual IP.
  return findings.filter(({ severity, code }) => severity !== 'info' && code !== 'status.virtual-ip');
}

/** Runs the whole `keelson restore`, with real backup files. */
async function restored(sim: SimCluster, shape: Shape, own: Backups, which: WhichRestore): Promise<Applied> {
  const [process, subject] = [sim.process(), subjectOf(shape)];
  const deps: Partial<OperationDeps> = {
    saveBeforeRestore: (context, view, request, signal) => saveBefore(context, view, request, signal, own.folder),
  };
  const target = targetIn(process, subject, deps, { ...own, reopen: async () => contextOf(sim.process(), subject) });
  sim.ending = true;
  const work = reported(process, () => restore(target, { ...which, confirm: async () => true }));
  const ended = await meanwhile(sim, work);
  sim.ending = false;
  return ended;
}

function write(sim: SimCluster, key: string): void {
  expect(sim.etcd.serving().some((host) => sim.etcd.clientPut(host, key, 'there'))).toBe(true);
}

async function expectWell(sim: SimCluster, shape: Shape, key: string, isThere = true): Promise<void> {
  await sim.clock.advance(360_000);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  expect((await statusOf(sim, shape)).filter(({ severity }) => severity === 'error')).toEqual([]);
  const has = sim.etcd.serving().map((host) => sim.etcd.data(host)?.log.some((entry) => entry.key === key));
  expect(has).toEqual(Array.from({ length: shape.members }, () => isThere));
  expect(sim.check()).toEqual([]);
}

/** Returns a cluster with a backup and a later write, whose last `count` members have just lost their mounts. */
async function unmounted(shape: Shape, count: number, own: Backups) {
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  write(sim, 'after the backup');
  const hosts = sim.etcd.serving().slice(-count);
  for (const host of hosts) sim.unmount(host);
  await sim.clock.advance(60_000);
  return { sim, file, hosts, first: hosts[0] as HostId };
}

describe.each([
  ['stacked-1+1', 1],
  ['stacked-3+1', 1],
  ['stacked-3+1', 2],
  ['external-3+1+1', 3],
])('%s with %i disks that are not mounted', (text, count) => {
  const shape = shaped(text);

  it('is told to mount them, and loses nothing', async () => {
    await using own = await backups();
    const { sim, file, hosts, first } = await unmounted(shape, count, own);
    const message = `/var/lib/etcd is not mounted on ${first}, although line 1 of /etc/fstab has it: etcd’s data may still be on that disk`;
    const findings = await statusOf(sim, shape);
    expect(findings[0]).toMatchObject({ code: 'safety.not-mounted', message });
    expect(remediesOf(findings[0] as Finding)[0]).toEqual({
      moves: [{ is: 'mount', host: first, path: '/var/lib/etcd' }],
    });
    expect(JSON.stringify(findings)).not.toMatch(/keelson restore|is gone/);
    expect(await planOf(sim, shape)).toMatchObject({
      refusals: hosts.map((host) => ({ code: 'safety.not-mounted', host })),
    });
    expect(codeOf(await applied(sim, shape))).toBe('safety.not-mounted');
    for (const which of [{ file }, { undo: true }, { fromMember: true }])
      expect(codeOf(await restored(sim, shape, own, which))).toBe('safety.not-mounted');
    for (const host of hosts) sim.mount(host);
    await expectWell(sim, shape, 'after the backup');
  });

  it('can give the disks up', async () => {
    await using own = await backups();
    const { sim, file, hosts } = await unmounted(shape, count, own);
    for (const { if: when, moves } of (await statusOf(sim, shape)).flatMap(remediesOf))
      for (const move of when?.is === 'disk-lost' ? moves : [])
        if (move.is === 'shell') editFstab(machine(sim, move.host), move.command);
    const hasQuorum = count * 2 < shape.members;
    const ended = await (hasQuorum ? applied(sim, shape) : restored(sim, shape, own, { file }));
    expect(describeApplied(ended)).toBe('done');
    for (const host of hosts) sim.powerOff(host, 10_000);
    await expectWell(sim, shape, 'after the backup', hasQuorum);
  });
});

it('renews certificates and adds a worker without the member, as if it were down', async () => {
  const [shape, grown] = [shaped('stacked-3+1'), shaped('stacked-3+2')];
  const sim = await runningCluster(shape, 1);
  await age(sim, 350);
  sim.unmount(hostId('cp-0'));
  await sim.clock.advance(60_000);
  sim.reconfigure(configOf(grown));
  const made = await planOf(sim, grown);
  expect(made).toHaveProperty('plan');
  const steps = 'plan' in made ? made.plan.steps : [];
  expect(steps.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['etcd-certificates', 'worker-join']));
  expect(steps.filter(({ on }) => on === 'cp-0')).toEqual([]);
  expect(codeOf(await applied(sim, grown))).toBe('safety.not-mounted');
  expect(machine(sim, hostId('worker-1')).files.has('/etc/kubernetes/kubelet.conf')).toBe(true);
  sim.mount(hostId('cp-0'));
  await sim.clock.advance(60_000);
  expect(await putBack(sim, grown)).toBe('nothing-to-do');
  expect(sim.check()).toEqual([]);
});

it('neither bootstraps nor joins a member below a missing mount', async () => {
  const [one, three] = [shaped('external-1+1+1'), shaped('external-3+1+1')];
  for (const sim of [newCluster(three, 1), await runningCluster(one, 1)]) {
    sim.reconfigure(configOf(three));
    sim.unmount(hostId('etcd-2'));
    expect(await planOf(sim, three)).toMatchObject({
      refusals: [{ host: 'etcd-2', message: expect.stringMatching(/would be on the wrong disk$/) }],
    });
  }
});

/** Restores onto the root disks, as released versions do. The lines of fstab are back afterwards. */
async function restoredBelow(shape: Shape, count: number, own: Backups) {
  const made = await unmounted(shape, count, own);
  const { sim, file, hosts } = made;
  const content = machine(sim, made.first).files.get('/etc/fstab')?.content ?? '';
  for (const host of hosts) machine(sim, host).alter('/etc/fstab', { content: '' });
  expect(describeApplied(await restored(sim, shape, own, { file }))).toBe('done');
  for (const host of hosts) machine(sim, host).alter('/etc/fstab', { content });
  return made;
}

it('warns that the next boot would hide the data on the root disk', async () => {
  await using own = await backups();
  const shape = shaped('stacked-1+1');
  const { sim, file } = await restoredBelow(shape, 1, own);
  const message = expect.stringMatching(/the next boot would hide the data/);
  expect(await statusOf(sim, shape)).toContainEqual(expect.objectContaining({ code: 'check.next-boot', message }));
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  expect(codeOf(await restored(sim, shape, own, { file }))).toBe('safety.not-mounted');
});

describe.each([
  ['stacked-1+1', 1],
  ['stacked-3+1', 2],
  ['stacked-3+1', 3],
  ['external-3+1+1', 3],
])('%s whose %i old disks are back after a restore', (text, count) => {
  const shape = shaped(text);

  it.each(['keeps the served data', 'restores again', 'restores a backup of the served data'])('%s', async (way) => {
    await using own = await backups();
    const { sim, file, hosts } = await restoredBelow(shape, count, own);
    for (const host of hosts) sim.powerOff(host, 10_000);
    await sim.clock.advance(120_000);
    const said = {
      code: 'safety.cluster-id',
      message: expect.stringMatching(/serves the data from before the last restore/),
    };
    const [headline] = await statusOf(sim, shape);
    expect(headline).toMatchObject(said);
    expect(remediesOf(headline as Finding).map(({ moves }) => moves)).toEqual([
      [{ is: 'run', args: ['restore', '--undo'] }],
      [{ is: 'run', args: ['restore', 'latest'] }],
    ]);
    expect(await planOf(sim, shape)).toMatchObject({ refusals: [said] });
    write(sim, 'after the boot');
    if (way === 'restores a backup of the served data') await backUp(sim, shape, own);
    const which = way === 'keeps the served data' ? { undo: true } : { file };
    expect(describeApplied(await restored(sim, shape, own, which))).toBe('done');
    await expectWell(sim, shape, 'after the boot', way !== 'restores again');
  });
});

it('a single old disk that is back after a restore is replaced as the advice says', async () => {
  await using own = await backups();
  const shape = shaped('stacked-3+1');
  const { sim, first } = await restoredBelow(shape, 1, own);
  write(sim, 'after the restore');
  sim.powerOff(first, 10_000);
  await sim.clock.advance(120_000);
  const [headline] = await statusOf(sim, shape);
  expect(headline?.action).toContain(
    `move /var/lib/etcd/member out of that directory on ${first}, and run keelson apply`,
  );
  machine(sim, first).move('/var/lib/etcd/member', '/root/member.old');
  expect(describeApplied(await applied(sim, shape))).toBe('done');
  await expectWell(sim, shape, 'after the restore');
});

it('a restore ends an API server again that the kubelet has restarted meanwhile', async () => {
  const shape = shaped('stacked-3+1');
  await using own = await backups();
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  write(sim, 'after the backup');
  const second = machine(sim, hostId('cp-1'));
  const remove = second.remove.bind(second);
  let ends = 0;
  second.remove = (path) => (path === paths.apiServerManifest && ++ends === 1 ? undefined : remove(path));
  expect(describeApplied(await restored(sim, shape, own, { file }))).toBe('done');
  expect(ends).toBe(2);
  await expectWell(sim, shape, 'after the backup', false);
});
