import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EtcdGateway } from './etcd-gateway.ts';
import { parseEvent } from './events.ts';
import type { TestCluster } from './harness.ts';
import { type Load, startLoad } from './load.ts';
import { createLossyCluster, DATA, type LossyCluster, names } from './lossy-cluster.ts';
import { expectNothingLost, expectSameContents } from './watched-cluster.ts';

// The whole file works on one cluster, in order: each case begins with a healthy one, until the last.
describe('lost data and lost vaults', () => {
  let lossy: LossyCluster;
  let cluster: TestCluster;
  let members: readonly EtcdGateway[];
  let load: Load;
  /** A copy of the vault as it was before the founding: what a backup that is too old holds. */
  let oldVault = '';
  let backup: string;

  beforeAll(async () => {
    let founding: string | undefined;
    lossy = await createLossyCluster('e2e-data-loss', (making, line) => {
      const event = parseEvent(line);
      founding ??= event?.plan?.steps.find(({ kind }) => kind === 'cluster-identity')?.id;
      if (event?.type !== 'step.finished' || event.step !== founding) return;
      oldVault = join(making.folder, 'old-vault');
      cpSync(making.vault, oldVault, { recursive: true });
    });
    ({ cluster, members } = lossy);
    backup = join(cluster.folder, 'lab.backup');
    load = startLoad(members, { name: 'loss' });
  });
  afterAll(async () => {
    await load?.stop();
    await lossy?.[Symbol.asyncDispose]();
  });

  it('a vault of before the founding was kept', () => {
    expect(existsSync(join(oldVault, 'cluster.age'))).toBe(true);
  });

  /** Works without the vault, or with another one in its place, and puts the right one back in any case. */
  async function withVault(other: string | null, work: () => Promise<void>): Promise<void> {
    const kept = join(cluster.folder, 'kept');
    renameSync(cluster.vault, kept);
    try {
      if (other === null) await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      else cpSync(other, cluster.vault, { recursive: true });
      await work();
    } finally {
      rmSync(cluster.vault, { recursive: true, force: true });
      renameSync(kept, cluster.vault);
    }
  }

  it('a lost vault: nothing is founded over a running cluster', async () => {
    await withVault(null, async () => {
      await lossy.expectRefused(['safety.vault-lost']);
      const status = await cluster.document(3, ['status']);
      expect(status.findings.map((f: { code: string }) => f.code)).toContain('safety.vault-lost');
    });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('one member’s data is removed while it runs, and its machine rebooted: only apply brings it back', async () => {
    await lossy.takeData('etcd-1');
    const attempts = await lossy.attemptsOf(['etcd-1']);
    await cluster.machine('etcd-1').reboot();
    await lossy.expectNeverBack(attempts, performance.now());
    const status = await lossy.expectUnhealthy(['etcd-1']);
    expect(status.etcd.quorum).toMatchObject({ voters: 3, healthy: 2, tolerates: 0 });
    expect((await lossy.memberOf('etcd-0').members()).map((m) => m.name).sort()).toEqual(names);
    await lossy.replace('etcd-1');
    await expectNothingLost(members, await load.stop());
    await expectSameContents(members);
  });

  it('all wiped: apply founds nothing, with the vault, without it, and with one that is too old', async () => {
    await lossy.memberOf('etcd-0').put('backed-up/key', 'there');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    await lossy.memberOf('etcd-0').put('since/key', 'gone');
    const attempts = await lossy.attemptsOf(names);
    await Promise.all(
      names.map(async (name) => {
        await cluster.machine(name).exec(['rm', '-rf', DATA]);
        await lossy.killEtcd(name);
      }),
    );
    const killed = performance.now();
    await lossy.expectRefused(['safety.all-data-gone']);
    await lossy.expectNeverBack(attempts, killed);
    const status = await lossy.expectUnhealthy(names);
    expect(status.findings.map((f: { code: string }) => f.code)).toContain('status.quorum-lost');

    await withVault(null, () => lossy.expectRefused(['safety.vault-lost']));
    await withVault(oldVault, () => lossy.expectRefused(['safety.vault-old']));
    expect(lossy.identities.answeredSince(killed)).toEqual([]);
    expect([...lossy.identities.clusters()]).toEqual([lossy.clusterId]);
  });

  it('a backup brings back what was there, and all members with it', async () => {
    await cluster.keelsonEnds(0, ['backup', 'verify', backup]);
    await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
    await lossy.expectHealthy();
    for (const member of members) {
      expect(await member.list('backed-up/', true)).toEqual(new Map([['backed-up/key', 'there']]));
      expect(await member.list('since/', true)).toEqual(new Map());
    }
    await expectSameContents(members);
    const [now, ...others] = new Set(await Promise.all(members.map(async (m) => (await m.status()).clusterId)));
    expect(others).toEqual([]);
    expect(now).not.toBe(lossy.clusterId);
  });

  it('without any backup, the one disk that is left gives what it has, although its etcd answers nobody', async () => {
    await lossy.memberOf('etcd-2').put('last/key', 'there');
    const lost = ['etcd-0', 'etcd-1'];
    await Promise.all(
      lost.map((name) => cluster.machine(name).exec(['sh', '-c', `pkill -KILL -x etcd; rm -rf ${DATA}/member`])),
    );
    await cluster.machine('etcd-2').reboot();
    await cluster.keelsonEnds(1, ['backup', 'create', '--out', join(cluster.folder, 'none.backup')]);
    const args = ['restore', '--from-member', '--yes', '--confirm', 'lab'];
    const { stderr } = await cluster.keelsonEnds(0, args, { timeoutMs: 200_000 });
    expect(stderr).toContain('has the data of etcd-2');
    await lossy.expectHealthy();
    for (const member of members) expect(await member.list('last/', true)).toEqual(new Map([['last/key', 'there']]));
    const left = await cluster.machine('etcd-2').exec(['ls', '-A', DATA]);
    expect(left.stdout).not.toContain('survivor');
  });
});
