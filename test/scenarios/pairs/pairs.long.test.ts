import { describe, expect, it } from 'vitest';
import { type Advice, advise, run } from '../../../src/model/advice.ts';
import { finding } from '../../../src/model/finding.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import { rng } from '../../../src/testing/sim/random.ts';
import { policy } from '../sim/world.ts';
import { playNamed } from './all.ts';
import { playKills } from './kill.ts';
import { playPair } from './play.ts';
import { nameOf, type Pair, pairs } from './tables.ts';
import { teamNameOf, teamPairs } from './team-tables.ts';

// `node tools/soak.ts --pairs` plays all of them.
const SAMPLE = { seed: 1, size: 20 };

/** The list has one pair for each dead end that keelson has had. */
const found = [
  'stacked: worker-1 is down before all machines move',
  'stacked: worker-1 has a read-only disk before a worker joins',
  'stacked: worker-2 has a read-only disk before a worker joins',
  'stacked: worker-1 has an unmounted disk before the endpoint changes',
  'stacked: worker-1 has an unmounted disk while Kubernetes is upgraded',
  'stacked: worker-1 is down before Kubernetes’ CA is rotated',
  'stacked: worker-0 is reinstalled before a worker is removed',
  'stacked: an earlier backup is restored after all machines move',
  'stacked: an earlier backup is restored after the pod network is replaced',
  'stacked: an earlier backup is restored after a worker is removed',
  'stacked: an earlier backup is restored while a control plane moves',
  'stacked: cp-1 is permanently lost while the pod network is replaced',
  'stacked: cp-1 is permanently lost before a control plane is removed',
  'stacked: cp-1 is reinstalled after a control plane is removed',
  'stacked: cp-1 is reinstalled while a control plane moves',
  'stacked: cp-0 is reinstalled while a control plane moves',
  'stacked: worker-1 is down while the endpoint changes',
  'local: cp-1 is down before a virtual IP replaces the local load balancers',
  'external: cp-0 has an unmounted disk before a control plane moves',
  'single: cp-0 has an unmounted disk after the endpoint changes',
  'single: cp-0 is permanently lost before the endpoint changes',
  'single: cp-0 is permanently lost before all machines move',
  'single: cp-0 is permanently lost while a control plane joins',
  'single: cp-0 is reinstalled while a control plane joins',
  'trial: cp-1 is permanently lost while etcd’s CA is rotated',
  'trial: cp-1 is reinstalled before Kubernetes is upgraded',
];

function named(name: string): Pair {
  const pair = pairs.find((one) => nameOf(one) === name);
  if (pair === undefined) throw new Error(`there is no pair “${name}”`);
  return pair;
}

describe('the advice leads back to a healthy cluster', () => {
  const r = rng(SAMPLE.seed);
  const names = pairs.map(nameOf);
  const sample = Array.from({ length: SAMPLE.size }, () => names[r.below(names.length)] ?? '');

  it.each([...new Set([...found, ...sample])])('%s', async (name) => {
    expect((await playPair(named(name), SAMPLE.seed)).violations).toEqual([]);
  });
});

describe('a colleague with an old checkout undoes nothing', () => {
  const r = rng(SAMPLE.seed);
  const names = teamPairs.filter(({ is }) => is === 'colleague').map(teamNameOf);
  const sample = Array.from({ length: 8 }, () => names[r.below(names.length)] ?? '');

  it.each([
    'local: a colleague with an old vault runs restore FILE after all control planes are replaced',
    'local: a colleague with no vault runs restore FILE after all control planes are replaced',
    'stacked: a colleague with an old vault runs apply after an administrator is revoked',
    'stacked: a colleague with an old vault runs reboot all after a control plane moves',
    'stacked: a colleague with an old vault runs rotate encryption-key while etcd’s CA is rotated',
    'stacked: a colleague with no vault runs rotate etcd-ca while Kubernetes’ CA is rotated',
    'stacked: a colleague with no vault runs rotate front-proxy-ca while a control plane moves',
    'stacked: a colleague with an old vault runs hosts trust replace worker-1 after a control plane joins',
    'local: a colleague with no vault runs rotate encryption-key while a virtual IP replaces the local load balancers',
    'stacked: a colleague with no vault runs reboot all while all machines move',
    'external: a colleague with no vault runs reboot all while all control planes are replaced',
    'external: a colleague with no vault runs restore FILE while all control planes are replaced',
    'stacked: a colleague with no vault runs restore FILE while Kubernetes is upgraded',
    ...sample,
  ])('%s', async (name) => {
    expect((await playNamed(name, SAMPLE.seed)).violations).toEqual([]);
  });
});

describe('another operator finishes the work of one who is killed', () => {
  it.each([
    ['the cluster is bootstrapped', 6, 'one machine has it'],
    ['a control plane joins', 2, 'no machine has it'],
    ['etcd’s CA is rotated', 2, 'one machine has it, and goes down'],
    ['Kubernetes’ CA is rotated', 2, 'one machine has it'],
    ['Secrets are encrypted', 2, 'all machines have it'],
    ['a backup is restored', 2, 'one machine has it, and goes down'],
  ] as const)('while %s, at write %i of the vault, when %s', async (change, write, moment) => {
    const { violations } = await playKills({ is: 'kill', cluster: 'stacked', change, write, moment }, SAMPLE.seed);
    expect(violations).toEqual([]);
  });
});

it('keelson refuses a rotation that cannot reach a worker before it changes anything', async () => {
  const { told } = await playPair(named('stacked: worker-1 is down before Kubernetes’ CA is rotated'), 1);
  expect(told[0]).toMatchObject({
    code: 'rotate.not-ready',
    message: expect.stringContaining('the new keys must reach every node: worker-1 does not answer'),
  });
});

describe('a pair finds a refusal', () => {
  const withRefusal = async (advice: Advice) => {
    const planted = { ...finding('safety.quorum', 'error', 'planted'), ...advice };
    const refusals: Policy['refusals'] = (view, intent) =>
      view.desired.leaving.length > 0 ? [planted] : policy.refusals(view, intent);
    const pair = named('stacked: worker-1 is permanently lost after a worker joins');
    return (await playPair(pair, 1, { policy: { ...policy, refusals } })).violations.join();
  };

  it('whose advice is only text', async () => {
    expect(await withRefusal({ action: 'Run keelson apply.' })).toMatch(/^no-dead-end: no advice can be followed/);
  });

  it('whose advice goes in circles', async () => {
    expect(await withRefusal(advise`${run('apply')}.`)).toMatch(/^no-dead-end: .* twice in the same state/);
  });
});
