import { expect, it } from 'vitest';
import { type SetEvent, type SetFile, setLineOf } from './etcd-set-events.ts';
import { liveSetAgain, liveSetSeed } from './etcd-set-play.ts';
import { shrinkSet } from './shrink.ts';

// Whole lives of an etcd on Kubernetes. `node tools/soak.ts --etcd-cluster` plays new ones.
const SEEDS = 12;

it('an etcd on Kubernetes lives as keelson promises', async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const lived = await liveSetSeed(seed);
    if (lived.violations.length === 0) continue;
    const { events, violations } = await shrinkSet(lived);
    expect([`node tools/soak.ts --etcd-cluster --seed ${seed}`, ...events.map(setLineOf), ...violations]).toEqual([]);
  }
});

const five: SetFile = {
  replicas: 5,
  tls: '{ clients: false, peers: false }',
  storage: '{ size: 8Gi, storageClass: elastic }',
  more: '',
};

/** Leaves the pod's member as a learner that runs. */
function halfJoined(pod: string): SetEvent[] {
  return [
    { is: 'wipe', pod },
    { is: 'apply', killedAt: 11 },
    { is: 'wait', seconds: 30 },
  ];
}

/** The sequences with which lives have found faults. */
const found: readonly [string, SetFile, readonly SetEvent[]][] = [
  [
    'members leave although one of them has lost its data',
    five,
    [
      { is: 'edit', to: { replicas: 1 } },
      { is: 'wipe', pod: 'etcd-1' },
    ],
  ],
  [
    'two members leave whose nodes are gone',
    five,
    [
      { is: 'lose-node', pod: 'etcd-3' },
      { is: 'lose-node', pod: 'etcd-4' },
      { is: 'edit', to: { replicas: 3 } },
      { is: 'apply' },
    ],
  ],
  [
    'a join is interrupted, and then all members need other volumes',
    { ...five, replicas: 3, tls: '{ issuer: keelson }' },
    [...halfJoined('etcd-1'), { is: 'edit', to: { storage: '{ size: 16Gi, storageClass: zonal }' } }],
  ],
  [
    'cert-manager loses its CA while the members learn to trust it',
    { ...five, tls: '{ issuer: { kind: ClusterIssuer, name: company } }' },
    [
      { is: 'cordon', pod: 'etcd-0' },
      { is: 'wipe', pod: 'etcd-1' },
      { is: 'edit', to: { tls: '{ clients: true, peers: true }' } },
      { is: 'apply' },
      { is: 'lose-ca' },
    ],
  ],
  [
    'a join is interrupted, and then the learner and the member after it leave',
    { ...five, tls: '{ issuer: keelson }' },
    [...halfJoined('etcd-3'), { is: 'edit', to: { replicas: 3 } }],
  ],
];

it.each(found)('%s', async (_what, first, events) => {
  const { violations, trace } = await liveSetAgain({ seed: 1, first }, events);
  expect(violations).toEqual([]);
  expect(trace.join()).not.toMatch(/restore|set\.others-not-ready/);
});
