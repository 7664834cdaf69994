import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseEvent } from '../e2e/events.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { createLossyCluster, DATA, type LossyCluster, names } from '../e2e/lossy-cluster.ts';
import { ofAll, processesOf } from '../e2e/machine-state.ts';
import { codesOf } from '../e2e/upkeep-cluster.ts';
import { expectNothingLost, expectSameContents } from '../e2e/watched-cluster.ts';
import { startWriting } from './etcd/under-load.ts';
import { etcdJourney } from './journey.ts';

// An etcd without Kubernetes loses its vault and its data. The restores come last, because the other cases expect the first cluster id.

let lossy: LossyCluster;

/** A copy of the vault from before the bootstrap, as in a backup that is too old. */
const oldVaultOf = (cluster: TestCluster): string => join(cluster.folder, 'old-vault');

async function create(): Promise<TestCluster> {
  let identity: string | undefined;
  lossy = await createLossyCluster('etcd-losses', (cluster, line) => {
    const event = parseEvent(line);
    identity ??= event?.plan?.steps.find(({ kind }) => kind === 'cluster-identity')?.id;
    if (event?.type === 'step.finished' && event.step === identity)
      cpSync(cluster.vault, oldVaultOf(cluster), { recursive: true });
  });
  return { ...lossy.cluster, [Symbol.asyncDispose]: lossy[Symbol.asyncDispose] };
}

/** Works without the vault, or with another one in its place, and puts the right one back in any case. */
async function withVault(other: string | null, work: () => Promise<void>): Promise<void> {
  const { cluster } = lossy;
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

etcdJourney(create, [
  {
    name: 'without its vault’s directory, apply fetches the vault, and bootstraps nothing over a running etcd',
    run: async (cluster) => {
      await withVault(null, async () => {
        expect(await cluster.document(0, ['apply', '--yes'])).toMatchObject({ outcome: 'nothing-to-do' });
        await cluster.keelsonEnds(0, ['status']);
      });
    },
  },
  {
    name: 'a member that loses its data and reboots rejoins only through apply',
    run: async (cluster) => {
      await using load = await startWriting(lossy.members);
      await lossy.takeData('etcd-1');
      const attempts = await lossy.attemptsOf(['etcd-1']);
      await cluster.machine('etcd-1').reboot();
      await lossy.expectNeverBack(attempts, performance.now());
      const status = await lossy.expectUnhealthy(['etcd-1']);
      expect(status.etcd.quorum).toMatchObject({ voters: 3, healthy: 2, tolerates: 0 });
      expect((await lossy.memberOf('etcd-0').members()).map((m) => m.name).sort()).toEqual(names);
      await lossy.replace('etcd-1');
      await expectNothingLost(lossy.members, await load.stop());
      await expectSameContents(lossy.members);
    },
  },
  {
    name: 'a member that loses its data while the leader restarts gets no vote, and no write is lost',
    run: async () => {
      await using load = await startWriting(lossy.members);
      const statuses = await Promise.all(lossy.members.map((m) => m.status()));
      const leading = lossy.members[statuses.findIndex((s) => s.memberId === s.leader)]?.name ?? '';
      expect(names).toContain(leading);
      const lost = leading === 'etcd-2' ? 'etcd-0' : 'etcd-2';
      const attempts = await lossy.attemptsOf([lost]);
      await lossy.takeData(lost);
      await Promise.all([lossy.killEtcd(lost), lossy.killEtcd(leading)]);
      await lossy.expectNeverBack(attempts, performance.now());
      const before = load.acknowledgedSoFar();
      await expect.poll(() => load.acknowledgedSoFar() - before).toBeGreaterThan(20);
      const status = await lossy.expectUnhealthy([lost]);
      expect(status.etcd.quorum).toMatchObject({ voters: 3, healthy: 2, tolerates: 0 });
      await lossy.replace(lost);
      await expectNothingLost(lossy.members, await load.stop());
      await expectSameContents(lossy.members);
    },
  },
  {
    name: 'two members lose their data: no new cluster starts, and the third keeps all writes',
    run: async () => {
      await using load = await startWriting(lossy.members);
      const report = await load.stop();
      await expectNothingLost(lossy.members, report);
      const lost = ['etcd-0', 'etcd-2'];
      const attempts = await lossy.attemptsOf(lost);
      await Promise.all(lost.map(async (name) => [await lossy.takeData(name), await lossy.killEtcd(name)]));
      await lossy.expectNeverBack(attempts, performance.now());
      const status = await lossy.expectUnhealthy(lost);
      expect(status.etcd.quorum).toMatchObject({ voters: 3, healthy: 0, tolerates: 0 });
      expect(codesOf(status)).toContain('status.quorum-lost');
      await lossy.expectRefused(['safety.data-gone']);
      // The member has no quorum, so it answers from its own data.
      const kept = await lossy.memberOf('etcd-1').list(load.prefix, true);
      for (const [key, value] of report.acknowledged) expect(kept.get(key)).toBe(value);
      await Promise.all(lost.map(lossy.bringBack));
      await lossy.expectHealthy();
      await expectNothingLost(lossy.members, report);
      await expectSameContents(lossy.members);
    },
  },
  {
    name: 'a restore is refused while two unreachable members go on as the old cluster',
    run: async (cluster) => {
      const backup = join(cluster.folder, 'refused.backup');
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
      const far = ['etcd-0', 'etcd-1'].map((name) => cluster.machine(name));
      const look = () => ofAll(cluster.machines(), async (machine) => (await processesOf(machine)).etcd);
      const before = await look();
      for (const machine of far) await machine.partition({ from: [], operator: true });
      const ran = await cluster.keelsonEnds(5, ['restore', backup, '--yes', '--confirm', 'lab']);
      for (const machine of far) await machine.heal();
      expect(ran.stderr).toContain('error[restore.may-live]');
      expect(ran.stderr.replace(/\s+/g, ' ')).toContain('etcd-0 does not answer, and may still run etcd with 1 more');
      expect(await look()).toEqual(before);
      await lossy.expectHealthy();
    },
  },
  {
    name: 'all members lose their data: apply refuses with any vault, and a backup restores them',
    run: async (cluster) => {
      expect(existsSync(join(oldVaultOf(cluster), 'cluster.age'))).toBe(true);
      const backup = join(cluster.folder, 'lab.backup');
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
      expect(codesOf(status)).toContain('status.quorum-lost');

      for (const other of [null, oldVaultOf(cluster)])
        await withVault(other, () => lossy.expectRefused(['safety.all-data-gone']));
      expect(lossy.identities.answeredSince(killed)).toEqual([]);
      expect([...lossy.identities.clusters()]).toEqual([lossy.clusterId]);

      await cluster.keelsonEnds(0, ['backup', 'verify', backup]);
      await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
      for (const member of lossy.members) {
        expect(await member.list('backed-up/', true)).toEqual(new Map([['backed-up/key', 'there']]));
        expect(await member.list('since/', true)).toEqual(new Map());
      }
      await expectSameContents(lossy.members);
      const [now, ...others] = new Set(await Promise.all(lossy.members.map(async (m) => (await m.status()).clusterId)));
      expect(others).toEqual([]);
      expect(now).not.toBe(lossy.clusterId);
    },
  },
  {
    name: 'without a backup, a restore takes the data of the last member, although it has no quorum',
    run: async (cluster) => {
      await lossy.memberOf('etcd-2').put('last/key', 'there');
      const lost = ['etcd-0', 'etcd-1'];
      await Promise.all(
        lost.map((name) => cluster.machine(name).exec(['sh', '-c', `pkill -KILL -x etcd; rm -rf ${DATA}/member`])),
      );
      await cluster.machine('etcd-2').reboot();
      await cluster.keelsonEnds(1, ['backup', 'create', '--out', join(cluster.folder, 'none.backup')]);
      const args = ['restore', '--from-member', '--yes', '--confirm', 'lab'];
      const { stderr } = await cluster.keelsonEnds(0, args);
      expect(stderr).toContain('has the data of etcd-2');
      for (const member of lossy.members)
        expect(await member.list('last/', true)).toEqual(new Map([['last/key', 'there']]));
      const left = await cluster.machine('etcd-2').exec(['ls', '-A', DATA]);
      expect(left.stdout).not.toContain('survivor');
    },
  },
  {
    name: 'the last member’s WAL is older than its database: a restore reads the database alone, and quotes the panic',
    run: async (cluster) => {
      const last = cluster.machine('etcd-2');
      await last.exec(['cp', '-a', `${DATA}/member/wal`, '/var/tmp/older-wal']);
      for (let n = 1; n <= 30; n += 1) await lossy.memberOf('etcd-2').put(`alone/${n}`, 'there');
      // etcd commits its database every 100 ms.
      await last.exec(['sleep', '1']);
      await Promise.all(
        ['etcd-0', 'etcd-1'].map(async (name) => [await lossy.takeData(name), await lossy.killEtcd(name)]),
      );
      const script = `
        systemctl stop kubelet
        while pkill -KILL -x etcd; do sleep 0.1; done
        rm -rf ${DATA}/member/wal; mv /var/tmp/older-wal ${DATA}/member/wal
        systemctl start kubelet`;
      await last.exec(['sh', '-euc', script]);
      const { stdout, stderr } = await cluster.keelsonEnds(0, [
        'restore',
        '--from-member',
        '--yes',
        '--confirm',
        'lab',
      ]);
      const said = `${stdout} ${stderr}`.replace(/\s+/g, ' ');
      expect(said).toMatch(/state\.commit \d+ is out of range|exceeds the last WAL entry/);
      expect(said).toContain('writes that were only in its WAL are lost');
      for (const member of lossy.members) expect((await member.list('alone/', true)).size).toBe(30);
    },
  },
]);
