import { join } from 'node:path';
import { expect } from 'vitest';
import { backupsOnTargets } from '../e2e/backups-on-targets.ts';
import { type ClusterYaml, hostsOf, specOf, type TestCluster } from '../e2e/harness.ts';
import { ofAll } from '../e2e/machine-state.ts';
import { codesOf, createUpkeepCluster, giveAccess, mountFolder, timersFire } from '../e2e/upkeep-cluster.ts';
import { etcdJourney } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// An etcd without Kubernetes, with a small quota, whose machines make backups, defragment and renew certificates by themselves.

/** The deadline for what the machines do by themselves. */
const PATIENTLY = { timeout: 120_000 };

const dataDirOf = (cluster: TestCluster): string => specOf(cluster).etcd.dataDir ?? '/var/lib/etcd';

/** Returns the document of `status`, whether the cluster is healthy or not. */
async function statusOf(cluster: TestCluster): Promise<ClusterYaml> {
  return JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
}

async function rolesIn(cluster: TestCluster): Promise<{ leader: string; follower: string }> {
  const { leader } = (await cluster.document(0, ['status'])).etcd;
  return { leader, follower: leader === 'etcd-2' ? 'etcd-1' : 'etcd-2' };
}

const create = () => createUpkeepCluster('etcd-maintenance');

etcdJourney(create, [
  {
    name: 'backups begin with apply, and status names each target until they reach it',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      const found = async () => codesOf(await statusOf(cluster));
      await expect.poll(found, PATIENTLY).toContain('backup.failed');
      await ofAll(hostsOf(cluster), mountFolder);
      // A machine may still be at the backup that apply has begun, and fail after this one.
      const next = async () => {
        await timersFire(hostsOf(cluster));
        return found();
      };
      await expect.poll(next, PATIENTLY).toEqual(['backup.target']);
      const status = await cluster.document(3, ['status']);
      expect(status.findings[0].message).toMatch(/did not reach keeper@.*:.* denied/);
      expect(status.backup.targets.map(({ ok }: ClusterYaml) => ok)).toEqual([false, true]);

      await giveAccess(cluster);
      await timersFire(hostsOf(cluster));
      const { backup, etcd } = await cluster.document(0, ['status']);
      expect((await backupsOnTargets(cluster))[0]).toBe(backup.name);
      // The leader has most to do.
      expect(backup.member).not.toBe(etcd.leader);
      await cluster.keelsonEnds(0, ['backup', 'fetch', backup.name, '--out', 'fetched']);
      const verified = await cluster.document(0, ['backup', 'verify', join(cluster.folder, 'fetched')]);
      expect(verified).toMatchObject({ cluster: 'lab', member: backup.member, revision: backup.revision });

      // The first `backup list` has recorded the target's host key in the vault, so the machines' copies of the vault are outdated.
      const { steps } = await cluster.document(0, ['plan']);
      expect(steps.map(({ kind }: ClusterYaml) => kind)).toEqual([
        'vault-stored',
        'vault-copied',
        'vault-copied',
        'vault-copied',
      ]);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'one apply repairs a member that crashes without its key, although the kubelet delays its next start',
    run: async (cluster) => {
      const machine = cluster.machine('etcd-1');
      await machine.exec(['sh', '-ec', 'rm /etc/kubernetes/pki/etcd/server.key; pkill -KILL -x etcd']);
      const said = async () => (await machine.exec(['journalctl', '-u', 'kubelet', '-o', 'cat', '-n', '20'])).stdout;
      await expect.poll(said, { timeout: 240_000 }).toMatch(/back-off \dm\w+ restarting failed container=etcd/);
      await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 480_000 });
    },
  },
  // This case comes before the restore and the repair, which keep old data in the data directory.
  {
    name: 'the data moves when cluster.yaml names another directory',
    run: async (cluster) => {
      const gateways = await cluster.gateways();
      await gateways[0]?.put('moved/kept', 'there');
      cluster.editConfig((file) => {
        file.spec.etcd.dataDir = '/srv/disk/etcd';
      });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      const trees = await ofAll(hostsOf(cluster), (m) =>
        m.exec(['sh', '-c', 'ls -d /var/lib/etcd /srv/disk/etcd/member'], { allowFailure: true }),
      );
      for (const { stdout } of Object.values(trees)) expect(stdout).toBe('/srv/disk/etcd/member\n');
      for (const gateway of gateways) expect((await gateway.list('moved/', true)).get('moved/kept')).toBe('there');
    },
  },
  {
    name: 'backups go on while the machine that made the last one is down, and old ones are deleted',
    run: async (cluster) => {
      const { backup: before } = await cluster.document(0, ['status']);
      const off = cluster.machine(before.member);
      await off.powerOff();
      const others = hostsOf(cluster).filter(({ name }) => name !== before.member);
      const next = async (): Promise<string[]> => {
        await timersFire(others);
        return backupsOnTargets(cluster);
      };
      await expect.poll(next, PATIENTLY).not.toContain(before.name);
      const { backup } = await cluster.document(3, ['status']);
      expect(backup.member).not.toBe(before.member);
      expect(await backupsOnTargets(cluster)).toEqual([backup.name, expect.any(String)]);
      await off.boot();
      await mountFolder(off);
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'the latest backup restores an etcd that has lost all data',
    run: async (cluster) => {
      const gateways = await cluster.gateways();
      await gateways[0]?.put('restore/kept', 'yes');
      await timersFire(hostsOf(cluster));
      await gateways[0]?.put('restore/lost', 'yes');
      const lose = `pkill -KILL -x etcd; rm -rf ${dataDirOf(cluster)}/member`;
      await ofAll(hostsOf(cluster), (machine) => machine.exec(['sh', '-c', lose]));
      await cluster.keelsonEnds(0, ['restore', 'latest', '--yes', '--confirm', 'lab']);
      expect(Object.fromEntries((await gateways[1]?.list('restore/')) ?? [])).toEqual({ 'restore/kept': 'yes' });
    },
  },
  {
    name: 'status names a member with other data before etcd notices, and apply repairs it',
    run: async (cluster) => {
      const gateways = await cluster.gateways();
      const odd = cluster.machine((await rolesIn(cluster)).follower);
      await gateways[0]?.put('quiet/key', 'quietly-kept');
      const db = `${dataDirOf(cluster)}/member/snap/db`;
      const spoil = `for at in $(grep -abo quietly-kept ${db} | cut -d : -f 1); do printf wrong | dd of=${db} bs=1 seek="$at" conv=notrunc; done`;
      // A member writes its database some time after it has taken a write.
      const named = async () => {
        await odd.exec(['sh', '-ec', spoil]);
        return (await statusOf(cluster)).findings[0];
      };
      await expect.poll(named, PATIENTLY).toMatchObject({
        host: odd.name,
        message: expect.stringContaining('differs from that of the others'),
        action: expect.stringMatching(/^Run keelson apply/),
      });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      for (const gateway of gateways)
        expect((await gateway.list('quiet/', true)).get('quiet/key')).toBe('quietly-kept');
    },
  },
  {
    name: 'status names two members between which large packets are lost',
    run: async (cluster) => {
      const { leader, follower } = await rolesIn(cluster);
      const [near, { address }] = [cluster.machine(follower), cluster.machine(leader)];
      const rule = `chain in { type filter hook input priority 0; ip saddr ${address} meta length gt 1000 drop; }`;
      await near.exec(['sh', '-ec', `echo 'table inet narrow {\n${rule}\n}' | nft -f -`]);
      const [gateway] = await cluster.gateways();
      await gateway?.put('narrow/large', 'x'.repeat(3_000));
      const first = async () => (await statusOf(cluster)).findings[0]?.message;
      await expect
        .poll(first, PATIENTLY)
        .toContain(`${follower} is not healthy: large packets are lost between it and ${leader}`);
      await near.exec(['nft', 'delete', 'table', 'inet', 'narrow']);
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'a member rejoins when its data is corrupt, and when its database is unreadable',
    run: async (cluster) => {
      const gateways = await cluster.gateways();
      const [first] = gateways;
      const { leader } = (await cluster.document(0, ['status'])).etcd;
      // The leader's data is as likely to be wrong as any other's.
      const wrong = cluster.machine(leader);
      await first?.put('corrupt/right', 'right'.repeat(9));
      const db = `${dataDirOf(cluster)}/member/snap/db`;
      const spoil = `at=$(grep -abo rightright ${db} | tail -n 1 | cut -d : -f 1); printf wrong | dd of=${db} bs=1 seek="$at" conv=notrunc`;
      // A member writes its database some time after it has taken a write.
      const isWritten = async () => (await wrong.exec(['grep', '-c', 'rightright', db], { allowFailure: true })).stdout;
      await expect.poll(isWritten, PATIENTLY).toMatch(/^[1-9]/);
      await wrong.exec(['sh', '-ec', spoil]);
      await first?.compact((await first?.revision()) ?? '');
      await expect.poll(async () => codesOf(await statusOf(cluster)), PATIENTLY).toContain('status.alarm-corrupt');
      const said = (await statusOf(cluster)).findings.find(
        ({ code }: ClusterYaml) => code === 'status.alarm-corrupt',
      ).message;
      expect(said).toContain(`the data of ${leader} differs from that of most members`);
      await expect(first?.put('corrupt/refused', 'x')).rejects.toThrow(/corrupt/);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await first?.put('corrupt/taken', 'x');
      for (const gateway of gateways)
        expect((await gateway.list('corrupt/right', true)).get('corrupt/right')).toBe('right'.repeat(9));

      await wrong.exec(['sh', '-c', `dd if=/dev/urandom of=${db} bs=4096 count=8 conv=notrunc; pkill -KILL -x etcd`]);
      const steps = async () => JSON.parse((await cluster.keelson(['plan', '-o', 'json'])).stdout).steps;
      await expect
        .poll(steps, PATIENTLY)
        .toContainEqual(expect.objectContaining({ kind: 'etcd-member-replace', on: leader }));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'a full etcd accepts writes again after apply',
    run: async (cluster) => {
      const [first, second] = await cluster.gateways();
      await first?.put('space/kept', 'there');
      const large = 'x'.repeat(1_000_000);
      const full = async () => {
        for (let n = 0; n < 20; n += 1) await first?.put('space/large', large);
      };
      await expect(full()).rejects.toThrow(/space exceeded/);
      expect(codesOf(await cluster.document(3, ['status']))).toContain('status.alarm-nospace');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await first?.put('space/small', 'there');
      expect([...((await second?.list('space/')) ?? []).keys()]).toEqual(['space/kept', 'space/large', 'space/small']);
    },
  },
  {
    name: 'apply adds the timers for maintenance and renewal',
    needed: true,
    run: async (cluster) => {
      cluster.editConfig((file) => {
        file.spec.etcd.maintenance = { schedule: '0 3 * * sun' };
        file.spec.pki = { ...file.spec.pki, autoRenew: true };
      });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'the members defragment by themselves',
    run: async (cluster) => {
      const [first] = await cluster.gateways();
      for (let n = 0; n < 5; n += 1) await first?.put('space/large', 'x'.repeat(1_000_000));
      await first?.compact((await first?.revision()) ?? '');
      const sizes = async (): Promise<number[]> =>
        (await cluster.document(0, ['status'])).etcd.members.map(({ dbSizeBytes }: ClusterYaml) => dbSizeBytes / 1e6);
      expect(Math.min(...(await sizes()))).toBeGreaterThan(5);
      // Not all members forget at once, and before that there is little to give back.
      const largest = async (): Promise<number> => {
        await ofAll(hostsOf(cluster), (machine) => machine.exec(['systemctl', 'start', 'keelson-maintenance']));
        return Math.max(...(await sizes()));
      };
      await expect.poll(largest, PATIENTLY).toBeLessThan(4);
    },
  },
  {
    name: 'a machine renews its certificates by itself',
    run: async (cluster) => {
      const PKI = '/etc/kubernetes/pki/etcd/server.crt';
      const [machine] = hostsOf(cluster);
      const next = await machine?.readFile('/etc/keelson/upkeep/next/etcd/server.crt');
      expect((await cluster.document(0, ['status'])).renewedUntil).toMatch(/^20/);
      // The time has come for all of them.
      const hurry = "sed -i -E 's/[0-9]+:/0:/g' /etc/keelson/upkeep/settings; systemctl start keelson-renewal";
      await machine?.exec(['sh', '-ec', hurry]);
      expect(await machine?.readFile(PKI)).toBe(next);
      const status = await cluster.document(0, ['status']);
      const served = status.certificates.filter(({ path }: ClusterYaml) => path === PKI);
      expect(served.map((one: ClusterYaml) => one.served)).toEqual([true, true, true]);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await machine?.readFile('/etc/keelson/upkeep/next/etcd/server.crt')).not.toBe(next);
    },
  },
  {
    name: 'apply removes all timers when cluster.yaml no longer has them',
    run: async (cluster) => {
      cluster.editConfig((file) => {
        delete file.spec.backup;
        delete file.spec.etcd.maintenance;
        delete file.spec.pki;
      });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      const left =
        'systemctl list-timers --all --no-legend | grep keelson; find /etc/keelson /etc/systemd/system -name "*backup*" -o -name "*upkeep*" -o -name "keelson-[bmr]*"; mount | grep run/keelson';
      const { stdout } = await cluster.machine('etcd-0').exec(['sh', '-c', left], { allowFailure: true });
      expect(stdout).toBe('');
    },
  },
]);
