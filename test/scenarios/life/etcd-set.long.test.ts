import { expect, it } from 'vitest';
import { type SetEvent, setLineOf } from './etcd-set-events.ts';
import { NO_IMAGE, type SetFile, WRONG_FLAG } from './etcd-set-file.ts';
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
  version: 'v3.6.8',
  tls: '{ clients: false, peers: false }',
  storage: '{ size: 8Gi, storageClass: elastic }',
  more: '',
};

const WITH_LOG = '{ size: 16Gi, storageClass: fast, wal: { size: 2Gi, storageClass: fast } }';
const three: SetFile = { ...five, replicas: 3 };
const company: SetFile = { ...five, tls: '{ issuer: { kind: ClusterIssuer, name: company } }' };
const failing: SetFile = { ...three, more: NO_IMAGE };

const goneForGood = (pod: string): SetEvent => ({ is: 'lose-node', pod, forGood: true });

/** Leaves the pod's member as a learner that runs. */
function halfJoined(pod: string): SetEvent[] {
  return [
    { is: 'wipe', pod },
    { is: 'apply', killedAt: 11 },
    { is: 'wait', seconds: 30 },
  ];
}

type Found = [what: string, first: SetFile, events: readonly SetEvent[]];

/** The sequences with which lives have found faults. */
const found: readonly Found[] = [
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
  ['the first apply fails, and then a node is permanently lost', failing, [goneForGood('etcd-1')]],
  ['the first apply fails, and GitOps applies the corrected manifests', failing, [{ is: 'gitops' }]],
  [
    'a restore is asked for after an apply with a wrong image',
    five,
    [{ is: 'edit', to: { more: NO_IMAGE } }, { is: 'apply' }, { is: 'take-back' }, { is: 'restore' }],
  ],
  ...([3, 5] as const).map(
    (replicas): Found => [
      `${replicas} members move to other volumes with a wrong flag, and one that has not moved restarts`,
      { ...five, replicas },
      [
        { is: 'edit', to: { storage: '{ size: 16Gi, storageClass: zonal }', more: WRONG_FLAG } },
        { is: 'apply' },
        { is: 'mount-late', pod: 'etcd-1' },
      ],
    ],
  ),
  [
    'one member has a wrong flag, and another one loses its data',
    five,
    [{ is: 'edit', to: { more: WRONG_FLAG } }, { is: 'apply' }, { is: 'wipe', pod: 'etcd-3' }],
  ],
  [
    'members move to other volumes with a wrong image',
    three,
    [{ is: 'edit', to: { storage: '{ size: 16Gi, storageClass: zonal }', more: NO_IMAGE } }, { is: 'apply' }],
  ],
  [
    'the first apply of one member fails, and then its log gets a volume',
    { ...failing, replicas: 1 },
    [{ is: 'edit', to: { storage: WITH_LOG } }],
  ],
  ...[12, 13, 14, 15].map(
    (killedAt): Found => [
      `a join is killed at write ${killedAt}, and the new member’s disk is mounted late`,
      three,
      [
        goneForGood('etcd-0'),
        { is: 'apply', killedAt },
        { is: 'wait', seconds: 5 },
        { is: 'mount-late', pod: 'etcd-0' },
      ],
    ],
  ),
  ...[19, 20].map(
    (killedAt): Found => [
      `the change to a new CA is killed at write ${killedAt}, and cert-manager loses that CA, too`,
      { ...three, tls: '{ clients: true, peers: true }' },
      [{ is: 'lose-ca' }, { is: 'apply', killedAt }, { is: 'lose-ca' }],
    ],
  ),
  [
    'a member loses its data, and the company’s CA gets another key',
    company,
    [{ is: 'wipe', pod: 'etcd-1' }, { is: 'renew-ca' }],
  ],
  [
    'the company’s CA gets another key while members change to cert-manager’s',
    { ...company, replicas: 3 },
    [{ is: 'edit', to: { tls: '{ clients: false, peers: true }' } }, { is: 'apply', killedAt: 31 }, { is: 'renew-ca' }],
  ],
  [
    'one member is to stay and to get other volumes, and it loses its data',
    three,
    [
      { is: 'edit', to: { replicas: 1, storage: WITH_LOG } },
      { is: 'wipe', pod: 'etcd-0' },
    ],
  ],
  [
    'the one member that is left gets a wrong image, and GitOps applies the manifests for five',
    five,
    [{ is: 'edit', to: { replicas: 1, more: NO_IMAGE } }, { is: 'apply' }, { is: 'gitops' }],
  ],
  [
    'the company’s CA gets another key, and the only member is to change to cert-manager’s',
    { ...company, replicas: 1 },
    [{ is: 'renew-ca' }, { is: 'edit', to: { tls: '{ clients: true, peers: true }' } }],
  ],
  [
    'a change of issuer is killed, and GitOps applies the manifests of before',
    { ...five, tls: '{ issuer: keelson }' },
    [{ is: 'edit', to: { tls: '{ clients: true, peers: true }' } }, { is: 'apply', killedAt: 39 }, { is: 'gitops' }],
  ],
  [
    'a change of the CA is killed, and keelson is to become the issuer',
    { ...five, tls: '{ clients: false, peers: true }' },
    [{ is: 'lose-ca' }, { is: 'apply', killedAt: 25 }, { is: 'edit', to: { tls: '{ issuer: keelson }' } }],
  ],
  [
    'a pod is deleted after a killed run has removed the StatefulSet',
    { ...three, tls: '{ clients: false, peers: true }' },
    [
      { is: 'edit', to: { storage: '{ size: 16Gi, storageClass: zonal }' } },
      { is: 'apply', killedAt: 11 },
      { is: 'mount-late', pod: 'etcd-1' },
    ],
  ],
  ['the node of the only member is permanently lost', { ...five, replicas: 1 }, [goneForGood('etcd-0')]],
  [
    'cert-manager loses its CA again, before the members have certificates of the second one',
    { ...five, replicas: 3, tls: '{ clients: true, peers: true }' },
    [{ is: 'edit', to: { more: NO_IMAGE } }, { is: 'lose-ca' }, { is: 'apply' }, { is: 'lose-ca' }],
  ],
];

it.each(found)('%s', async (_what, first, events) => {
  const { violations, trace } = await liveSetAgain({ seed: 1, first }, events);
  expect(violations).toEqual([]);
  expect(trace.join()).not.toMatch(/restore|set\.others-not-ready/);
});
