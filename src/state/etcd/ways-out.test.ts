import { expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { type Disk, type KnownEtcd, waysOut } from './ways-out.ts';

function etcdWith(disks: readonly Disk[], voters = disks.length): KnownEtcd {
  const members = disks.map((disk, n) => ({
    host: hostId(`m${n}`),
    disk,
    votes: n < voters,
    answers: false,
    isListed: true,
    isSetUp: disk !== 'unseen' && disk !== 'lost',
  }));
  return { members, hasQuorum: false, isFirstApply: false };
}

const ranked = (etcd: KnownEtcd): string =>
  waysOut(etcd)
    .map(({ is, ifLost }) => (ifLost.length === 0 ? is : `${is} without ${ifLost.join('+')}`))
    .join(', ');

it.each<[Disk[], string]>([
  [['intact', 'intact', 'empty'], 'wait'],
  [['intact', 'unmounted', 'empty'], 'mount'],
  [['intact', 'intact', 'unseen'], 'bring-back, replace without m2'],
  [['intact', 'unseen', 'unseen'], 'bring-back, survivor without m1+m2, backup without m1+m2'],
  [['empty', 'empty', 'unseen'], 'bring-back, backup without m2'],
  [['intact', 'lost', 'lost'], 'survivor, backup'],
  [['damaged'], 'survivor, backup'],
  [['empty', 'empty', 'lost'], 'backup'],
  [['unseen'], 'bring-back, new-machines without m0'],
  [['aside', 'intact', 'unseen'], 'bring-back, finish without m2'],
  [['aside', 'aside', 'unseen'], 'finish'],
  [['intact', 'rival', 'rival'], 'stop-rival'],
])('%j: %s', (disks, ways) => {
  expect(ranked(etcdWith(disks))).toBe(ways);
});

it('does not count an empty member that has no vote yet', () => {
  expect(waysOut(etcdWith(['intact', 'unseen', 'empty'], 2))[0]).toEqual({
    is: 'bring-back',
    hosts: ['m1'],
    ifLost: [],
  });
});

it('never puts a backup before a copy, and never asks for a lost machine', () => {
  const disks: readonly Disk[] = ['intact', 'damaged', 'empty', 'unmounted', 'unseen', 'lost', 'aside'];
  for (const three of disks.flatMap((a) => disks.flatMap((b) => disks.map((c) => [a, b, c])))) {
    const ways = waysOut(etcdWith(three));
    const hasCopy = three.some((disk) => disk !== 'empty' && disk !== 'lost');
    expect([three, ways[0]?.is === 'backup']).toEqual([three, !hasCopy]);
    const back = ways.flatMap(({ is, hosts }) => (is === 'bring-back' ? hosts : []));
    expect(back.filter((host) => three[Number(host.slice(1))] !== 'unseen')).toEqual([]);
  }
});
