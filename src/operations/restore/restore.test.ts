import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { reported } from '../../../test/scenarios/sim/apply.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { backUp, backups } from '../../../test/scenarios/sim/restore.ts';
import { contextOf, targetIn } from '../../../test/scenarios/sim/target.ts';
import { shapeOf, subjectOf } from '../../../test/scenarios/sim/world.ts';
import { checkMade } from '../../testing/sim/invariants.ts';
import { lastSaved, markSaved } from '../backup/before-restore.ts';
import { restoreIntent, stopsIn } from '../backup/restore.ts';
import type { OperationDeps } from '../deps.ts';
import { restore } from './restore.ts';
import { checkRestore, type RestoreTargetRequest } from './restore-request.ts';

const shape = shapeOf('3', 'preinstalled');
const subject = subjectOf(shape);

/** Restores a backup of a running etcd. Returns what has happened in its order, and the plan's advice about the data that is lost. */
async function restored(flags: Partial<RestoreTargetRequest>, agrees = true) {
  await using own = await backups();
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  const happened: string[] = [];
  const advice: string[] = [];
  const deps: Partial<OperationDeps> = {
    restoreIntent: (request) => sim.clock.outside(restoreIntent(request, own.identityFile)),
    saveBeforeRestore: async () => {
      happened.push('save');
      return { file: 'before.backup', isWayBack: true };
    },
  };
  const process = sim.process();
  const target = targetIn(process, subject, deps, { reopen: async () => contextOf(sim.process(), subject) });
  const request: RestoreTargetRequest = {
    file,
    confirm: async () => {
      happened.push('confirm');
      return agrees;
    },
    plan: ({ result }) =>
      advice.push(...result.warnings.filter(({ code }) => code === 'restore.loses').map(({ action }) => action)),
    event: (event) => event.type === 'run.started' && happened.push(stopsIn(event.plan).size > 0 ? 'restore' : 'apply'),
    ...flags,
  };
  const { is } = await sim.clock.drive(reported(process, () => restore(target, request)));
  await sim.clock.advance(20_000);
  return { is, happened, advice, wrong: checkMade(sim) };
}

it('asks once, saves the current data, restores one member, and then applies for the others', async () => {
  expect(await restored({})).toEqual({
    is: 'done',
    happened: ['confirm', 'save', 'restore', 'apply'],
    advice: [expect.stringMatching(/first saves the current data .* keelson restore --undo/)],
    wrong: [],
  });
});

it('saves nothing with skipBackup, and the plan says so', async () => {
  expect(await restored({ skipBackup: true })).toMatchObject({
    happened: ['confirm', 'restore', 'apply'],
    advice: ['The current data is not saved first.'],
  });
});

it('neither saves nor restores when the plan is not confirmed', async () => {
  expect(await restored({}, false)).toMatchObject({ happened: ['confirm'], wrong: [] });
});

describe('restore --undo', () => {
  const SAVED = 'lab-before-restore-20260101000000.backup';

  it.each([
    ['refuses after a later restore that saved nothing', true],
    ['refuses after a later restore from another directory', false],
  ])('%s', async (_name, isHere) => {
    await using own = await backups();
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    const here: Partial<OperationDeps> = {
      lastSaved: (name, _folder, dataId) => sim.clock.outside(lastSaved(name, own.folder, dataId && idNow)),
      markSaved: (name, is) => sim.clock.outside(markSaved(name, is, idNow, own.folder)),
    };
    async function idNow(): Promise<string> {
      return sim.vault.identity?.etcd.clusterId ?? '';
    }
    const run = async (which: Partial<RestoreTargetRequest>, more: Partial<OperationDeps>) => {
      const deps: Partial<OperationDeps> = {
        restoreIntent: (request) => sim.clock.outside(restoreIntent(request, own.identityFile)),
        ...more,
      };
      const process = sim.process();
      const target = targetIn(process, subject, deps, { reopen: async () => contextOf(sim.process(), subject) });
      const ended = await sim.clock.drive(
        reported(process, () => restore(target, { confirm: async () => true, ...which })),
      );
      await sim.clock.advance(20_000);
      return ended;
    };
    const saveBeforeRestore = async () => {
      writeFileSync(join(own.folder, SAVED), '');
      return { file: SAVED, isWayBack: true };
    };
    expect(await run({ file }, { ...here, saveBeforeRestore })).toMatchObject({ is: 'done' });
    expect(await lastSaved('lab', own.folder, idNow)).toBe(join(own.folder, SAVED));
    expect(await run({ file }, isHere ? here : {})).toMatchObject({ is: 'done' });
    expect(JSON.stringify(await run({ undo: true }, here))).toContain('restore.no-way-back');
  });

  it('finds its file again after an interruption, but not once it is done', async () => {
    await using own = await backups();
    writeFileSync(join(own.folder, SAVED), '');
    const mark = (is: Parameters<typeof markSaved>[1], id: string) => markSaved('lab', is, async () => id, own.folder);
    const found = (id: string) => lastSaved('lab', own.folder, async () => id);
    await mark('restored', 'b');
    await mark('continued', 'b');
    expect(await found('c')).toContain(SAVED);
    await mark('outdated', 'c');
    await mark('continued', 'c');
    await mark('restored', 'd');
    await expect(found('d')).rejects.toMatchObject({ action: expect.stringContaining(SAVED) });
  });
});

it.each([
  ['cluster', {}, 'no backup is named'],
  ['cluster', { file: 'a.backup', fromMember: true }, 'more than one thing is asked for'],
  ['etcd', { fromMember: true }, 'no backup is named'],
  ['etcd', { file: 'a.backup', destroyed: ['etcd-0'] }, 'has no machines'],
] as const)('refuses a request for a %s with %o', (kind, which, message) => {
  expect(() => checkRestore(kind, which)).toThrow(message);
});
