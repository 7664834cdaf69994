import { expect, it } from 'vitest';
import { reported } from '../../../test/scenarios/sim/apply.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { backUp, backups } from '../../../test/scenarios/sim/restore.ts';
import { contextOf, targetIn } from '../../../test/scenarios/sim/target.ts';
import { shapeOf, subjectOf } from '../../../test/scenarios/sim/world.ts';
import { checkMade } from '../../testing/sim/invariants.ts';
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

it.each([
  ['cluster', {}, 'no backup is named'],
  ['cluster', { file: 'a.backup', fromMember: true }, 'more than one thing is asked for'],
  ['etcd', { fromMember: true }, 'no backup is named'],
  ['etcd', { file: 'a.backup', destroyed: ['etcd-0'] }, 'has no machines'],
] as const)('refuses a request for a %s with %o', (kind, which, message) => {
  expect(() => checkRestore(kind, which)).toThrow(message);
});
