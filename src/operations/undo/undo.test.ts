import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { configDigest } from '../../config/digest.ts';
import { ClusterConfig } from '../../config/schema.ts';
import { remediesOf } from '../../model/advice.ts';
import type { VaultState } from '../../ports/vault.ts';
import { emptyVault, simVault } from '../../testing/sim/vault.ts';
import { checkoutOf } from './checkout.ts';
import { recordApply } from './record.ts';
import { type Configured, undoneBy } from './refusal.ts';

const host = (name: string, more = {}) => ({ name, address: '10.0.0.1', roles: ['worker'], ...more });
const admins = (...names: string[]) => ({ access: { admins: names } });

function configOf(spec: object): ClusterConfig {
  const head = { apiVersion: 'keelson.dev/v1alpha1', kind: 'Cluster', metadata: { name: 'lab' } };
  return ClusterConfig.parse({ ...head, spec: { kubernetesVersion: 'v1.36.3', hosts: [host('a')], ...spec } });
}

function team() {
  const identity = { clusterUid: 'uid', clusterToken: '', createdAt: '', etcd: { phase: 'new' as const } };
  const store = { ...emptyVault(), identity };
  const vault = simVault(
    () => store,
    async (_what, work) => work(),
  );
  const stamp = { who: 'ann@laptop', at: '2027-01-01T10:00:00.000Z', command: 'apply' };
  const apply = (subject: Configured, state: VaultState | null = null) =>
    recordApply(vault, state, subject, stamp, 'all');
  /** Returns the refusal in a directory that has applied nothing. */
  const elsewhere = async (subject: Configured) => {
    const { appliedHere: _mark, ...applies } = await vault.applies();
    return (await undoneBy(subject, { applies: async () => applies }, ['apply']))[0];
  };
  return { store, vault, stamp, apply, elsewhere };
}

async function linesAfter(applied: readonly object[], here: object): Promise<readonly string[]> {
  const { apply, elsewhere } = team();
  for (const spec of applied) await apply({ config: configOf(spec) });
  const lines = (await elsewhere({ config: configOf(here) }))?.details ?? [];
  return lines.map((line) => line.replace(/ \(change.*/, ''));
}

const pods = (maxPods: number) => ({ kubelet: { maxPods } });
const token = (value: string) => ({ etcd: { extraArgs: [{ name: 'auth-token', value }] } });
const withB = (more = {}) => ({ hosts: [host('a'), host('b', more)] });

it.each<[string, object[], object, string[]]>([
  ['a former value', [pods(1), pods(2), pods(3)], pods(1), ['kubelet.maxPods: 1 here, 3 in the cluster']],
  ['a third value', [pods(1), pods(2)], pods(3), []],
  ['the removal of a field that is older than the log', [pods(1), pods(2)], {}, []],
  ['a new edit of a new list', [{}, admins('a')], admins('b'), ['access.admins: a is in the cluster, but not here']],
  ['a section that switches on', [{}, { monitoring: {} }], {}, ['monitoring: not set here, {} in the cluster']],
  [
    'an edit of a removed machine',
    [withB(), {}],
    withB({ zone: 'z' }),
    ['hosts[b] is here, but no longer in the cluster'],
  ],
  ['an edit of an added machine', [{}, withB({ zone: 'z' })], withB(), []],
  [
    'the address of a machine that has come back',
    [withB(), {}, withB({ address: '10.0.0.2' })],
    withB(),
    ['hosts[b].address: 10.0.0.1 here, 10.0.0.2 in the cluster'],
  ],
  ['the operator’s own settings', [{}, { ssh: { user: 'ann' }, timeouts: { drain: '1m' } }], {}, []],
  [
    'a secret',
    [token('old-one'), token('new-one')],
    token('old-one'),
    ['etcd.extraArgs[auth-token]: [redacted] here, [redacted] in the cluster'],
  ],
])('judges %s', async (_what, applied, here, expected) => {
  expect(await linesAfter(applied, here)).toEqual(expected);
});

it('names at most ten of 5,000 machines', async () => {
  const hosts = Array.from({ length: 5000 }, (_, n) => host(`w-${n}`));
  const lines = await linesAfter([{ hosts }, { hosts: hosts.map((one) => ({ ...one, zone: 'z' })) }], { hosts });
  expect([lines.length, lines.at(-1)]).toEqual([10, 'and 4991 more']);
});

it('takes the last apply of an older keelson as the baseline, and advises the newest file first', async () => {
  const { store, apply, elsewhere } = team();
  const old = configOf(admins('a'));
  Object.assign(store, { applied: JSON.parse(JSON.stringify(old)) });
  await apply({ config: configOf({}) }, { is: 'open', inventory: { configDigest: configDigest(old) } } as VaultState);
  expect(remediesOf((await elsewhere({ config: old })) ?? { action: '' })).toEqual([
    { moves: [{ is: 'get-newest-file' }] },
    { moves: [{ is: 'run', args: ['apply', '--revert', '1'] }] },
  ]);
});

it('a revocation alone does not log the refused rest of cluster.yaml', async () => {
  const { vault, stamp, apply, elsewhere } = team();
  await apply({ config: configOf(admins('a', 'b')) });
  await recordApply(vault, null, { config: configOf({ ...admins('a'), ...pods(1) }) }, stamp, ['access']);
  expect(await elsewhere({ config: configOf(admins('a')) })).toBeUndefined();
  expect(await elsewhere({ config: configOf(admins('a', 'b')) })).toBeDefined();
});

describe('with git', () => {
  function repository() {
    const folder = mkdtempSync(join(tmpdir(), 'keelson-undo-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const settings = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.com', '-c', 'commit.gpgsign=false'];
    const git = (...args: string[]) =>
      execFileSync('git', [...settings, ...args], { cwd: folder, encoding: 'utf8', stdio: 'pipe' }).trim();
    git('init');
    const subject = (at = folder, name = 'cluster.yaml'): Configured => {
      const text = readFileSync(join(at, name), 'utf8');
      const checkout = checkoutOf({ folder: at, text }, join(at, name), { plain: [], secret: [], unread: [] });
      return { config: configOf(JSON.parse(text)), checkout };
    };
    const write = (spec: object, name = 'cluster.yaml') => writeFileSync(join(folder, name), JSON.stringify(spec));
    const commit = (spec: object) => {
      write(spec);
      git('add', 'cluster.yaml');
      git('commit', '--message', 'edit');
      return git('rev-parse', 'HEAD');
    };
    const { apply, elsewhere, vault } = team();
    const isRefused = async (given = subject()) => (await elsewhere(given)) !== undefined;
    return { folder, git, subject, write, commit, vault, isRefused, apply: () => apply(subject()) };
  }

  it('a commit that takes a change back passes, but no older commit, untracked copy or shallow clone', async () => {
    const { folder, git, subject, write, commit, vault, isRefused, apply } = repository();
    const first = commit(admins('a'));
    await apply();
    commit(admins('b'));
    await apply();
    commit(admins('a'));
    expect(await isRefused()).toBe(false);
    write(admins('a'), 'copy.yaml');
    expect(await isRefused(subject(folder, 'copy.yaml'))).toBe(true);
    git('clone', '--depth', '1', `file://${folder}`, 'shallow');
    expect(await isRefused(subject(join(folder, 'shallow')))).toBe(true);
    git('checkout', first);
    expect(await isRefused()).toBe(true);
    // The directory that has applied the change is refused too.
    expect(await undoneBy(subject(), vault)).toHaveLength(1);
  });

  it('a change that was applied before its commit counts from that commit on', async () => {
    const { write, commit, isRefused, apply } = repository();
    commit(admins('a'));
    await apply();
    write(admins('b'));
    await apply();
    commit({ ...admins('a'), ...pods(1) });
    expect(await isRefused()).toBe(true);
    commit(admins('b'));
    write(admins('a'));
    expect(await isRefused()).toBe(false);
  });

  it.each(['an edit', 'the first commit'])('a checkout from before a rollback by %s is refused', async (how) => {
    const { git, write, commit, isRefused, apply } = repository();
    const first = commit(admins('a'));
    await apply();
    write(admins('a', 'b'));
    await apply();
    const between = commit(admins('a', 'b'));
    if (how === 'an edit') write(admins('a'));
    else git('checkout', first);
    await apply();
    git('checkout', '--force', between);
    expect(await isRefused()).toBe(true);
    if (how !== 'an edit') return;
    commit(admins('a'));
    commit(admins('a', 'b'));
    expect(await isRefused()).toBe(false);
  });
});
