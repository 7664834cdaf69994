import { expect, it } from 'vitest';
import type { RecordFact, View } from '../../../facts/types.ts';
import type { Finding } from '../../../model/finding.ts';
import { recordFact } from '../../../testing/views/facts.ts';
import { type LeavingScene, leavingView, replacedMachine } from '../../../testing/views/leaving.ts';
import { known } from '../../../testing/views/scene.ts';
import { joiningData } from './joining-data.ts';
import { removedMembers } from './removed-members.ts';
import { unknownMembers } from './unknown-members.ts';

const told = (found: readonly Finding[]) => found.map(({ code, message }) => `${code}: ${message}`);

it('counts no quorum with a member that cluster.yaml does not list, and that does not leave either', () => {
  const of = (scene: LeavingScene) => told(unknownMembers(leavingView(scene), { kind: 'apply' }));
  expect(of({})).toEqual([]);
  expect(of({ unrecorded: ['cp-9'] })).toEqual([
    'safety.unknown-member: cp-9 (https://10.77.0.29:2380) has a vote in etcd, but cluster.yaml does not list it; its member ID is a9',
  ]);
  // Only the lists of healthy members count, because an ill member may have an old one.
  expect(of({ unrecorded: ['cp-9'], ill: ['cp-0', 'cp-1', 'cp-2', 'cp-9'] })).toEqual([]);
});

it('starts no member that etcd has let go, while there is no quorum', () => {
  const of = (scene: LeavingScene) => removedMembers(leavingView({ leaving: [], ...scene }), { kind: 'apply' });
  expect(of({})).toEqual([]);
  expect(of({ unlisted: ['cp-1'] })).toEqual([]);
  const ill = ['cp-0', 'cp-1'];
  expect(of({ unlisted: ['cp-1'], ill })).toMatchObject([{ code: 'safety.member-removed', host: 'cp-1' }]);
  // cp-1 has yet to join, and has never been a member.
  expect(of({ unlisted: ['cp-1'], unrecorded: ['cp-1'] })).toEqual([]);
});

it('lets no machine take another’s place with a disk that holds data already', () => {
  const view = (record: RecordFact): View => {
    const made = leavingView({ leaving: [], hosts: { 'cp-1': { record: known(record) } } });
    return { ...made, desired: { ...made.desired, leaving: [replacedMachine('cp-1')] } };
  };
  expect(told(joiningData(view({ is: 'absent' }), { kind: 'apply' }))).toEqual([
    'safety.foreign-data: /var/lib/etcd on cp-1 holds the data of an etcd that this vault does not know',
  ]);
  // An interrupted join of keelson's has left the data.
  expect(joiningData(view(recordFact()), { kind: 'apply' })).toEqual([]);
});
