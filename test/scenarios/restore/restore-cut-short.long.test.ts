import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { restoreIntent } from '../../../src/operations/backup/restore.ts';
import { restore as restoreTarget } from '../../../src/operations/restore/restore.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { apply, describeApplied, planOf, reported } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Backups, backUp, backups, putBack, restore } from '../sim/restore.ts';
import { contextOf, targetIn } from '../sim/target.ts';
import { configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// A restore is killed, and somebody goes on with apply.

const shape = (text: string): Shape => shapeOf(text, 'preinstalled');

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

/** A cluster whose restore was killed when `isMoment` was true at a call. */
async function cutShort(of: Shape, isMoment: (sim: SimCluster) => boolean): Promise<{ sim: SimCluster; file: string }> {
  const sim = await runningCluster(of, 1);
  const file = await backUp(sim, of, own);
  sim.stopClients();
  sim.ending = true;
  const process = sim.process({
    onCall: () => {
      if (isMoment(sim)) sim.killOperators();
    },
  });
  expect(describeApplied(await restore(sim, process, of, file, own))).toBe('died');
  await sim.clock.advance(30_000);
  return { sim, file };
}

/** Returns a process whose user presses Ctrl-C when the copy of the backup begins. */
function interruptedAtCopy(sim: SimCluster) {
  const [process, ctrlC] = [sim.process(), new AbortController()];
  const { backupDatabase } = process.ports.vault;
  Object.assign(process.ports.vault, {
    backupDatabase: (path: string) => {
      ctrlC.abort();
      return backupDatabase(path);
    },
  });
  return { process, cancel: ctrlC.signal };
}

it('an interrupted rebuild says that it still needs the backup, and apply finishes it', async () => {
  const sim = await runningCluster(shape('3'), 1);
  const file = await backUp(sim, shape('3'), own);
  sim.stopClients();
  sim.ending = true;
  for (const host of sim.machines.keys()) {
    sim.replace(host);
    sim.powerOn(host);
  }
  const intent = await restoreIntent({ file, destroyed: [] }, own.identityFile);
  const [{ process, cancel }, subject] = [interruptedAtCopy(sim), subjectOf(shape('3'))];
  const reopen = async () => contextOf(process, subject);
  const target = targetIn(process, subject, { restoreIntent: async () => intent }, { reopen });
  const yes = async () => true;
  const request = { file, confirm: yes, name: yes, signals: { cancel, stop: new AbortController().signal } };
  expect(await sim.clock.drive(reported(process, () => restoreTarget(target, request)))).toHaveProperty(
    'error.action',
    `The cluster is not rebuilt yet, so keep ${file}. To continue, run keelson apply.`,
  );
  expect(await applyOnce(sim, shape('3'))).toBe('done');
});

it.each(['.keelson-part-run-name', 'etcd.db'])('--discard-old removes the %s of an abandoned restore', async (name) => {
  const sim = await runningCluster(shape('3'), 1);
  const [machine, path] = [sim.machines.get(hostId('etcd-0')), `/var/lib/keelson/restore/${name}`];
  machine?.putFile(path, 'secrets', '600', 0);
  const discarded = apply(sim.process(), shape('3'), { intent: { kind: 'discard-old' } });
  expect(await sim.clock.drive(discarded)).toMatchObject({ is: 'done' });
  expect([machine?.files.has(path), sim.etcd.serving().length]).toEqual([false, 3]);
});

it('the first Ctrl-C stops the copy of the backup, and etcd keeps serving', async () => {
  const sim = await runningCluster(shape('3'), 1);
  const file = await backUp(sim, shape('3'), own);
  const { process, cancel } = interruptedAtCopy(sim);
  const ended = await restore(sim, process, shape('3'), file, { ...own, cancel });
  expect(describeApplied(ended)).toMatch(/^interrupted: .*during a transfer/);
  expect(ended).toHaveProperty('error.action', expect.stringContaining('delete /var/lib/keelson/restore on etcd-0'));
  expect(sim.etcd.serving()).toHaveLength(3);
  sim.stopClients();
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape('3'), file, own))).toBe('done');
});

it.each(['1', '3'])(
  'apply waits for no member that may serve restored data, and says what to do (%s)',
  async (text) => {
    const { sim, file } = await cutShort(shape(text), ({ etcd, vault }) =>
      etcd.serving().some((host) => etcd.data(host)?.clusterId !== vault.identity?.etcd.clusterId),
    );
    expect(await planOf(sim, shape(text))).toMatchObject({
      refusals: [
        { code: 'safety.cluster-id', host: 'etcd-0', action: expect.stringMatching('^Run the same keelson restore') },
      ],
    });
    expect(describeApplied(await restore(sim, sim.process(), shape(text), file, own))).toBe('done');
    expect(await putBack(sim, shape(text))).toBe('nothing-to-do');
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  },
);

it.each(['3-etcd-0', '3-etcd-2'])(
  'members that were stopped with their data run again before one leaves (%s)',
  async (left) => {
    const hosts = ['etcd-0', 'etcd-1', 'etcd-2'].map(hostId);
    const { sim } = await cutShort(shape('3'), ({ etcd }) => hosts.every((host) => etcd.process(host) === null));
    expect(await applyOnce(sim, shape(left))).toBe('done');
    expect(await putBack(sim, shape(left))).toBe('nothing-to-do');
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  },
);

it('members that the quorum needs are named when they are stopped, and cluster.yaml no longer lists them', async () => {
  const sim = await runningCluster(shape('3'), 1);
  sim.stopClients();
  sim.ending = true;
  for (const host of ['etcd-1', 'etcd-2']) sim.wipe(hostId(host), '/etc/kubernetes/manifests/etcd.yaml');
  await sim.clock.advance(30_000);
  sim.reconfigure(configOf(shape('1')));
  expect(await planOf(sim, shape('1'))).toHaveProperty(
    'refusals.0.action',
    expect.stringMatching('^Put etcd-1 and etcd-2 back into cluster.yaml'),
  );
  for (const text of ['3', '1']) {
    sim.reconfigure(configOf(shape(text)));
    expect(await putBack(sim, shape(text))).toBe('nothing-to-do');
  }
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
});

it('an apply that takes a member of an external etcd out after a restore ends well at once', async () => {
  const [before, after] = [shape('external-3+1+1'), shape('external-4+1+1-etcd-0')];
  const sim = await runningCluster(before, 1);
  const file = await backUp(sim, before, own);
  sim.ending = true;
  sim.stopClients();
  sim.reconfigure(configOf(after));
  expect(describeApplied(await restore(sim, sim.process(), after, file, own))).toBe('done');
  expect(await applyOnce(sim, after)).toBe('done');
  expect(await applyOnce(sim, after)).toBe('nothing-to-do');
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
});

it('a restore that goes on with another machine leaves no unused data on the first one', async () => {
  const [first, second, last] = ['etcd-0', 'etcd-1', 'etcd-2'].map(hostId);
  if (first === undefined || second === undefined || last === undefined) throw new Error('no three members');
  const sim = await runningCluster(shape('3'), 1);
  const file = await backUp(sim, shape('3'), own);
  sim.stopClients();
  sim.ending = true;
  sim.powerOff(first);
  await sim.clock.advance(30_000);
  const unused = () =>
    [...sim.machines.values()]
      .flatMap((machine) => machine.children('/var/lib/etcd'))
      .filter((p) => p.includes('restored-'));
  const onCall = (): void => {
    if ([second, last].every((host) => sim.etcd.data(host) === undefined)) sim.killOperators();
  };
  expect(describeApplied(await restore(sim, sim.process({ onCall }), shape('3'), file, own))).toBe('died');
  expect(unused()).not.toEqual([]);
  sim.powerOn(first);
  await sim.clock.advance(30_000);
  expect(describeApplied(await restore(sim, sim.process(), shape('3'), file, own))).toBe('done');
  expect([sim.etcd.serving(), unused()]).toEqual([[first], []]);
});
