import { expect, it } from 'vitest';
import type { ErrorCode } from '../../model/codes.ts';
import { errorCodes } from '../../model/codes.ts';
import { hostId } from '../../model/ids.ts';
import { type LeavingScene, leavingView } from '../../testing/views/leaving.ts';
import { absentVault, hostFacts, openVault, scene, unasked } from '../../testing/views/scene.ts';
import { unreachableHosts } from './unreachable-hosts.ts';

const host = hostId('etcd-2');

function refused(code: ErrorCode, phase: 'new' | 'handed-over') {
  const { view } = scene({ vault: phase === 'new' ? absentVault : openVault(phase), etcd: unasked });
  const hosts = new Map([[host, hostFacts({}, { is: 'unknown', because: 'no answer', code })]]);
  return unreachableHosts({ ...view, facts: { ...view.facts, hosts } }, { kind: 'apply' })[0];
}

it('says of a machine that is down why apply refuses, and what to do', () => {
  const found = refused('host.unreachable', 'handed-over');
  expect(found).toMatchObject({ code: 'host.unreachable', host, message: 'no answer' });
  expect(found?.action).toMatch(
    /apply does nothing while this machine cannot be reached.*Bring the machine back with its disk/,
  );
  expect(refused('host.unreachable', 'new')?.action).toMatch(/only when it can reach all machines\.$/);
});

it('says what becomes of the cluster meanwhile', () => {
  const actionWithout = (...silent: string[]) =>
    unreachableHosts(leavingView({ leaving: [], silent, ill: silent }), { kind: 'apply' })[0]?.action;
  expect(actionWithout('cp-1')).toContain('The other members keep working. ');
  expect(actionWithout('cp-1', 'cp-2')).not.toContain('keep working');
  expect(actionWithout('cp-1', 'cp-2')).toContain('etcd takes no writes until enough of them are back.');
});

it('leaves a refused login its own advice', () => {
  expect(refused('host.auth', 'handed-over')?.action).toBe(errorCodes['host.auth'].action);
});

it('offers to give up machines that have not joined, however many they are', () => {
  const lost = ['cp-1', 'cp-2'];
  const leaving = [{ name: 'cp-8' }, { name: 'cp-9' }];
  const view = leavingView({ leaving, silent: lost, ill: lost, unlisted: lost, unrecorded: lost });
  const removal = expect.stringMatching(/remove it from cluster\.yaml, and run keelson apply\.$/);
  expect(unreachableHosts(view, { kind: 'apply' }).map(({ action }) => action)).toEqual([removal, removal]);
});

it('offers to give a machine up where the cluster can be rid of it', () => {
  const actionsIn = (scene: LeavingScene) =>
    unreachableHosts(leavingView({ leaving: [], ...scene }), { kind: 'apply' }).map(({ action }) => action);
  const actions = (...silent: string[]) => actionsIn({ silent });
  expect(actions('cp-1')).toEqual([
    expect.stringMatching(
      /remove it from cluster\.yaml, and run keelson apply\. If cp-1 was reinstalled .*keelson hosts trust --replace cp-1\.$/,
    ),
  ]);
  // The vault does not know that cp-1 was there, and could not let another machine take its place.
  expect(actionsIn({ silent: ['cp-1'], unrecorded: ['cp-1'] })).toEqual([
    expect.stringMatching(/remove it from cluster\.yaml, and run keelson apply\.$/),
  ]);
  // Without two of three members there is no quorum: only their return helps.
  expect(actions('cp-1', 'cp-2').join()).not.toContain('--replace');
  expect(refused('host.unreachable', 'handed-over')?.action).not.toContain('--replace');
});
