import { describe, expect, it } from 'vitest';
import { OPERATOR } from '../../model/ids.ts';
import type { Reply } from '../../ports/etcd-admin.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { idOf, type LeavingScene, leavingView } from '../../testing/views/leaving.ts';
import { answering, failed, ok } from '../../testing/views/members.ts';
import { worldWith } from '../../testing/world.ts';
import { etcdMemberRemove } from './etcd-member-remove.ts';

const step = etcdMemberRemove.bind({ host: 'cp-9' }, OPERATOR);

function judged(scene: LeavingScene) {
  const check = step.judge(leavingView(scene));
  return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : check;
}

describe('a member that leaves', () => {
  it('is removed by its id', () => {
    expect(judged({})).toEqual([`remove member ${idOf('cp-9')} of cp-9 from etcd`]);
    expect(judged({ leader: 'cp-9' })).toEqual([
      'transfer leadership to another member',
      `remove member ${idOf('cp-9')} of cp-9 from etcd`,
    ]);
    expect(judged({ ill: ['cp-9'] })).toEqual([`remove member ${idOf('cp-9')} of cp-9 from etcd`]);
  });

  it('is gone when those that stay list it no longer, whatever it says itself', () => {
    expect(judged({ unlisted: ['cp-9'] })).toEqual({ is: 'satisfied' });
  });

  it('is none where the machine is a worker', () => {
    expect(judged({ leaving: [{ name: 'cp-9', role: 'worker' }] })).toEqual({ is: 'satisfied' });
  });

  it('is not known to be one when none answers that could know', () => {
    expect(judged({ ill: ['cp-0', 'cp-1', 'cp-2', 'cp-9'] })).toMatchObject({
      is: 'blocked',
      finding: { code: 'safety.unknown-fact' },
    });
  });
});

interface Fakes {
  moves?: Reply<true>;
  removes?: Reply<true>;
}

async function applied(scene: LeavingScene, { moves = ok(true), removes = ok(true) }: Fakes = {}): Promise<string[]> {
  const calls: string[] = [];
  const clock = manualClock();
  let leader = idOf(scene.leader ?? 'cp-0');
  const world = worldWith({
    etcd: {
      moveLeader: async ({ host }, id) => {
        calls.push(`${host} lets ${id} lead`);
        if (moves.is === 'ok') leader = id;
        return moves;
      },
      status: async () => answering(0, { status: { leaderId: leader } }).status,
      memberRemove: async ({ host, address, port }, id) => {
        calls.push(`${host} ${address}:${port} removes ${id}`);
        return removes;
      },
    },
    clock,
  });
  await clock.drive(step.apply(world, leavingView(scene)));
  return calls;
}

describe('removing it', () => {
  it('asks a healthy one of those that stay', async () => {
    expect(await applied({})).toEqual([`cp-0 10.77.0.20:2379 removes ${idOf('cp-9')}`]);
    expect(await applied({ ill: ['cp-0'] })).toEqual([`cp-1 10.77.0.21:2379 removes ${idOf('cp-9')}`]);
  });

  it('lets another one lead before, and does not insist on it', async () => {
    const removal = `cp-0 10.77.0.20:2379 removes ${idOf('cp-9')}`;
    expect(await applied({ leader: 'cp-9' })).toEqual([`cp-9 lets ${idOf('cp-0')} lead`, removal]);
    const moves = failed('timeout', 'too slow');
    expect(await applied({ leader: 'cp-9' }, { moves })).toEqual([`cp-9 lets ${idOf('cp-0')} lead`, removal]);
  });

  it('fails as a matter of the quorum where etcd itself refuses it', async () => {
    const removes = failed('unhealthy-cluster', 'unhealthy cluster');
    await expect(applied({}, { removes })).rejects.toMatchObject({ code: 'safety.quorum', details: { host: 'cp-0' } });
  });
});
