import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { lastSaved } from '../../../src/operations/backup/before-restore.ts';
import { restoreIntent } from '../../../src/operations/backup/restore.ts';
import { clearData } from '../../../src/ports/commands/reset/reset.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { simulatedSubject } from '../../contract/handler-subject.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Backups, backUp, backups, putBack, restore, saveFirst, saveSurvivor } from '../sim/restore.ts';
import { configOf, type Shape, shapeOf } from '../sim/world.ts';

const DATA = '/var/lib/etcd';
const HOURS = 6 * 3_600_000;

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

/** A cluster with a backup, and one write since. */
async function since(shape: Shape): Promise<{ sim: SimCluster; file: string; members: readonly HostId[] }> {
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  sim.stopClients();
  const members = sim.etcd.serving();
  expect(sim.etcd.clientPut(members[0] ?? hostId(''), 'since', 'there')).toBe(true);
  await sim.clock.advance(5_000);
  return { sim, file, members };
}

const has = (sim: SimCluster, host: HostId | undefined): boolean =>
  sim.etcd.data(host ?? hostId(''))?.log.some(({ key }) => key === 'since') === true;

/** Whether the write since the backup is still on the machine, in whichever folder. */
function keeps(sim: SimCluster, host: HostId | undefined): boolean {
  const files = [...(sim.machines.get(host ?? hostId(''))?.files ?? [])];
  const logs = files.flatMap(([path, { content }]) => (path.endsWith('/0.wal') ? [sim.etcd.dataOf(content)] : []));
  return logs.some((data) => data?.log.some(({ key }) => key === 'since'));
}

const undo = (sim: SimCluster, shape: Shape) =>
  sim.clock.drive(apply(sim.process(), shape, { intent: { kind: 'put-back' } }), HOURS);

describe.each(['1', '3', 'stacked-3+1'])('a restore of a healthy cluster (%s)', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it('is refused before anything stops when a member’s disk has no room for it', async () => {
    const { sim, file, members } = await since(shape);
    const full = sim.machines.get(members.at(-1) ?? hostId(''));
    if (full === undefined) throw new Error('there is no member');
    full.freeBytes = 100 * 2 ** 20;
    const look = () => members.map((host) => [sim.etcd.process(host)?.pid, sim.machines.get(host)?.children(DATA)]);
    const before = look();
    const ended = await restore(sim, sim.process(), shape, file, own);
    expect(codeOf(ended)).toBe('restore.no-room');
    expect(ended).toMatchObject({ error: { details: { host: full.id } } });
    expect([look(), sim.etcd.serving()]).toEqual([before, members]);
  });

  it('needs no disk space for the part of the backup that an interrupted copy has left', async () => {
    const { sim, file, members } = await since(shape);
    const first = sim.machines.get(members[0] ?? hostId(''));
    if (first === undefined) throw new Error('there is no member');
    const { backup } = await restoreIntent({ file, destroyed: [] }, own.identityFile);
    first.freeBytes = 128 * 2 ** 20 + 2 * backup.bytes - 10;
    expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('restore.no-room');
    first.putFile('/var/lib/keelson/restore/.keelson-part-run-name', 'x'.repeat(4096), '600', 0);
    sim.ending = true;
    expect(await restore(sim, sim.process(), shape, file, own)).toMatchObject({ is: 'done' });
  });

  it('stops nothing when the backup cannot be restored on the first member, however often it is tried', async () => {
    const { sim, file, members } = await since(shape);
    const [first] = members;
    sim.machines.get(first ?? hostId(''))?.fail('restore-member', 'no-fork');
    for (const _attempt of [1, 2])
      expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('host.command-failed');
    expect(sim.etcd.serving()).toEqual(members);
    expect([has(sim, first), sim.check()]).toEqual([true, []]);
    expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  });

  it('has a way back without any loss when it can go no further after etcd has stopped', async () => {
    const { sim, file, members } = await since(shape);
    const [first] = members;
    sim.ending = true;
    const process = sim.process({
      onCall: () => {
        if (members.every((host) => sim.etcd.data(host) === undefined)) sim.killOperators();
      },
    });
    expect(describeApplied(await restore(sim, process, shape, file, own))).toBe('died');
    expect([sim.etcd.serving(), keeps(sim, first)]).toEqual([[], true]);
    await sim.clock.advance(30_000);
    const [refusal] = ((await planOf(sim, shape)) as { refusals: readonly Finding[] }).refusals;
    expect(refusal).toMatchObject({ code: 'safety.all-data-gone', action: expect.stringMatching('restore --undo') });
    expect(describeApplied(await undo(sim, shape))).toBe('done');
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    sim.ending = false;
    expect([has(sim, first), sim.etcd.serving()]).toEqual([true, members]);
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
    expect(codeOf(await undo(sim, shape))).toBe('restore.no-way-back');
  });
});

it.each([
  ['stacked-3+1', 'stacked-4+1-cp-0^cp-3'],
  ['stacked-1+1', 'stacked-3+1^cp-2'],
])('a machine that is new in cluster.yaml is not the first to get the backup (%s to %s)', async (before, after) => {
  const { sim, file, members } = await since(shapeOf(before, 'preinstalled'));
  const shape = shapeOf(after, 'preinstalled');
  sim.reconfigure(configOf(shape));
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(members).toContain(sim.etcd.serving()[0]);
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
});

describe('data that alone has acknowledged writes is put aside, and never removed', () => {
  it.each([
    ['3', 'etcd'],
    ['stacked-3+1', 'cp'],
  ])('when its machine was away during the restore (%s)', async (text, role) => {
    const shape = shapeOf(text, 'preinstalled');
    const { sim, file } = await since(shape);
    const [a, b, late] = [0, 1, 2].map((n) => hostId(`${role}-${n}`));
    if (a === undefined || b === undefined || late === undefined) throw new Error('no three members');
    sim.ending = true;
    sim.powerOff(late);
    for (const host of [a, b]) sim.wipe(host, DATA);
    await sim.clock.advance(30_000);
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    sim.powerOn(late);
    await sim.clock.advance(30_000);
    const shown = await planOf(sim, shape);
    const changes = 'plan' in shown ? shown.plan.steps.flatMap((step) => (step.on === late ? step.changes : [])) : [];
    expect(changes.map(({ summary }) => summary)).toContainEqual(expect.stringMatching(/newer than the backup: move/));
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect([has(sim, late), keeps(sim, late)]).toEqual([false, true]);
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  });

  it.each([
    ['3', '4-etcd-2', 'etcd-2', 'is there', 1],
    ['3', '4-etcd-2', 'etcd-2', 'was away', 1],
    // Who leaves a cluster with Kubernetes is planned when an API server answers.
    ['stacked-3+1', 'stacked-4+1-cp-2', 'cp-2', 'is there', 0],
  ])('when its machine leaves after the restore: %s to %s, %s %s', async (before, after, name, where, lines) => {
    const { sim, file, members } = await since(shapeOf(before, 'preinstalled'));
    const [last, shape] = [hostId(name), shapeOf(after, 'preinstalled')];
    sim.ending = true;
    for (const host of members) if (host !== last) sim.wipe(host, DATA);
    if (where === 'was away') sim.powerOff(last);
    await sim.clock.advance(30_000);
    sim.reconfigure(configOf(shape));
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    if (where === 'was away') sim.powerOn(last);
    await sim.clock.advance(30_000);
    const shown = await planOf(sim, shape);
    const changes = 'plan' in shown ? shown.plan.steps.flatMap((step) => (step.on === last ? step.changes : [])) : [];
    expect(changes.filter(({ summary }) => summary.includes('stays until you remove it'))).toHaveLength(lines);
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect([has(sim, last), keeps(sim, last)]).toEqual([false, true]);
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  });

  it.each(['1', 'stacked-1+1', '3'])('when the vault is from before the last restore (%s)', async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    const [first] = sim.etcd.serving();
    const old = { ...sim.vault };
    sim.ending = true;
    sim.stopClients();
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    // A keelson from before has left its mark in the data for good.
    const mark = `${DATA}/member/.restored-instead-of-${old.identity?.etcd.clusterId}`;
    sim.machines.get(first ?? hostId(''))?.putFile(mark, '', '600', 0);
    expect(sim.etcd.clientPut(first ?? hostId(''), 'since', 'there')).toBe(true);
    await sim.clock.advance(5_000);
    sim.vault = old;
    withoutVersions(sim);
    await restore(sim, sim.process(), shape, file, own);
    expect(keeps(sim, first)).toBe(true);
  });
});

it('the simulation tells when a run removes the last data that has an acknowledged write', async () => {
  const { sim, members } = await since(shapeOf('3', 'preinstalled'));
  const remove = async (host: HostId): Promise<void> => {
    sim.wipe(host, '/etc/kubernetes/manifests/etcd.yaml');
    await sim.clock.advance(20_000);
    await simulatedSubject(sim, host).run(clearData(DATA, 'keep'));
  };
  sim.ending = true;
  for (const host of members) {
    expect(sim.violations).toEqual([]);
    await remove(host);
  }
  expect(sim.violations).toEqual([expect.stringMatching(/^no-write-lost: a run removes the data of etcd-2/)]);
});

it('restore --from-member finds the best member again after it was killed while it stopped machines', async () => {
  const shape = shapeOf('5', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const members = sim.etcd.serving();
  const [late, best] = [hostId('etcd-0'), hostId('etcd-4')];
  sim.cutOff(late, 'peers');
  await sim.clock.advance(10_000);
  expect(sim.etcd.clientPut(best, 'since', 'there')).toBe(true);
  sim.ending = true;
  sim.stopClients();
  for (const host of members) sim.powerOff(host);
  for (const host of members.slice(1, 4)) sim.wipe(host, DATA);
  for (const host of members) sim.powerOn(host);
  sim.heal(late);
  await sim.clock.advance(60_000);
  const saved = await saveSurvivor(sim, shape, own);
  expect(saved.member).toBe(best);
  const process = sim.process({
    onCall: () => {
      if (sim.etcd.data(best) === undefined) sim.killOperators();
    },
  });
  expect(describeApplied(await restore(sim, process, shape, saved.file, own))).toBe('died');
  await sim.clock.advance(60_000);
  const again = await saveSurvivor(sim, shape, own);
  expect([again.member, again.revision]).toEqual([best, saved.revision]);
  expect(describeApplied(await restore(sim, sim.process(), shape, again.file, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect(has(sim, late)).toBe(true);
});

it('restore --undo takes the same way back when it is given again', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const { sim, file: wrong, members } = await since(shape);
  const wayBack = await saveFirst(sim, shape, own);
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape, wrong, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect(has(sim, members[0])).toBe(false);
  // The first attempt ends after it has saved the present data.
  expect(await saveFirst(sim, shape, own, true)).toMatchObject({ isWayBack: false });
  const chosen = await lastSaved('lab', own.folder);
  expect(chosen).toBe(wayBack?.file);
  expect(describeApplied(await restore(sim, sim.process(), shape, chosen, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect(has(sim, members[0])).toBe(true);
});

it('a member that may serve restored data is not left alone, although the vault does not know its cluster yet', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const { sim, file, members } = await since(shape);
  const first = members[0] ?? hostId('');
  sim.ending = true;
  const former = sim.vault.identity?.etcd.clusterId;
  const process = sim.process({
    onCall: () => {
      if (sim.etcd.serves(first) && sim.etcd.data(first)?.clusterId !== former) sim.killOperators();
    },
  });
  expect(describeApplied(await restore(sim, process, shape, file, own))).toBe('died');
  expect([sim.vault.identity?.etcd.clusterId, sim.etcd.serving()]).toEqual([former, [first]]);
  sim.cutOff(first, 'operator');
  expect(codeOf(await undo(sim, shape))).toBe('restore.no-way-back');
  expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('restore.may-live');
  sim.heal(first);
  await sim.clock.advance(30_000);
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
});

it('a restore that an older keelson began comes to its end', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const { sim, file, members } = await since(shape);
  const first = sim.machines.get(members[0] ?? hostId(''));
  const former = sim.vault.identity?.etcd.clusterId ?? '';
  sim.ending = true;
  const process = sim.process({
    onCall: () => {
      if (first?.files.has(`${DATA}/member/.restored-instead-of-${former}`)) sim.killOperators();
    },
  });
  expect(describeApplied(await restore(sim, process, shape, file, own))).toBe('died');
  first?.putFile(`${DATA}/member/.restored-instead-of-${former}`, '', '600', 0);
  expect(sim.vault.identity?.etcd.clusterId).toBe(former);
  // The restored data may have served: the old data would bring lower revisions.
  expect(codeOf(await undo(sim, shape))).toBe('restore.no-way-back');
  await sim.clock.advance(30_000);
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  expect(members.every((host) => keeps(sim, host))).toBe(true);
});
