import { describe, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { recordFact } from '../../testing/views/facts.ts';
import { answering, failed, listed } from '../../testing/views/members.ts';
import { openVault } from '../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { isToJoin, presentMembers } from './new-member.ts';

const [first, second] = [hostId('cp-0'), hostId('cp-1')];
const machine = (name: string) => ({ name, roles: ['control-plane'] });
const applied = { hosts: [machine(first)] };
/** Another machine has taken the place of the second one. */
const replacing = { hosts: [...applied.hosts, { ...machine(second), replaced: true }] };
const voter = listed(1, { name: '', peerUrls: ['https://10.77.0.21:2380'] });

interface Seen {
  inventory?: typeof applied;
  phase?: 'founding' | 'founded' | 'handed-over';
  /** The member list of the first machine. */
  members?: readonly EtcdMember[];
  record?: { etcdClusterId?: string };
  /** Whether the second machine has etcd data. */
  data?: 'data' | 'absent';
  external?: boolean;
}

const members = ['etcd-0', 'etcd-1', 'etcd-2'].map(
  (name, n) => `    - { name: ${name}, address: 10.77.0.1${n}, roles: [etcd] }`,
);

function view({
  inventory = applied,
  phase = 'handed-over',
  members: others = [],
  record,
  data = 'absent',
  external = false,
}: Seen = {}) {
  const list = [listed(0, { name: 'cp-0', peerUrls: ['https://10.77.0.20:2380'] }), ...others];
  return nodesView(stackedConfig(external ? { etcd: '{ topology: external }', hosts: members.join('\n') } : {}), {
    vault: openVault(phase, { inventory }),
    hosts: {
      'cp-1': {
        record: record === undefined ? { is: 'absent' } : recordFact(record),
        etcdData: data === 'absent' ? { is: data } : { is: data, mode: '700', owner: 'root:root' },
      },
    },
    etcd: {
      endpoints: new Map([
        [first, answering(0, { list })],
        [second, { ...answering(1), members: failed('refused', 'nothing listens') }],
      ]),
    },
  });
}

describe('a control plane that cluster.yaml has gained', () => {
  it('is no member until it has had a vote', () => {
    expect(isToJoin(view(), second)).toBe(true);
    expect(isToJoin(view({ record: {} }), second)).toBe(true);
    expect(isToJoin(view({ members: [{ ...voter, isLearner: true }] }), second)).toBe(true);
    expect(presentMembers(view()).map(({ name }) => name)).toEqual(['cp-0']);
  });

  it.each<[string, Seen]>([
    ['etcd lists it as a voter', { members: [voter] }],
    ['its machine records the founded cluster', { record: { etcdClusterId: 'c1' } }],
    ['the cluster is still being made', { phase: 'founding' }],
    ['etcd is on machines of its own', { external: true }],
  ])('is a member when %s', (_, seen) => {
    expect(isToJoin(view(seen), second)).toBe(false);
  });

  it('is a member when an apply has come to its end with it, or none has at all', () => {
    expect(isToJoin(view(), first)).toBe(false);
    const vault = openVault('handed-over');
    expect(isToJoin(nodesView(stackedConfig(), { vault }), second)).toBe(false);
  });
});

describe('a control plane that takes the place of another one', () => {
  const seen = { inventory: replacing, record: {} };
  const learner = { ...voter, isLearner: true };

  it('is no member until it has had a vote', () => {
    expect(isToJoin(view(seen), second)).toBe(true);
    expect(isToJoin(view({ ...seen, members: [voter] }), second)).toBe(true);
    expect(isToJoin(view({ ...seen, members: [learner], data: 'data' }), second)).toBe(true);
  });

  it('is a member from then on', () => {
    expect(isToJoin(view({ ...seen, members: [voter], data: 'data' }), second)).toBe(false);
    expect(isToJoin(view({ ...seen, record: { etcdClusterId: 'c1' }, data: 'data' }), second)).toBe(false);
  });
});
