import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { ofAll } from './machine-state.ts';
import { codesOf, createBackedUpCluster, membersOf, mountFolder, timersFire } from './upkeep-cluster.ts';

// The cases follow one another on one cluster.
describe('an etcd that is looked after, in trouble', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createBackedUpCluster('e2e-etcd-upkeep-2');
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const members = () => membersOf(cluster);

  it('has backups that go on when the machine that gave the last one is off, and old ones go', {
    timeout: 120_000,
  }, async () => {
    const { backup: before } = await cluster.document(0, ['status']);
    const off = cluster.machine(before.member);
    await off.powerOff();
    const others = members().filter(({ name }) => name !== before.member);
    const next = async (): Promise<string[]> => {
      await timersFire(others);
      const { backups } = await cluster.document(0, ['backup', 'list']);
      return backups.map(({ name }: ClusterYaml) => name);
    };
    await expect.poll(next, { timeout: 90_000 }).not.toContain(before.name);
    const { backup } = await cluster.document(3, ['status']);
    expect(backup.member).not.toBe(before.member);
    const { backups } = await cluster.document(0, ['backup', 'list']);
    expect(backups).toHaveLength(2);
    expect(backups[0].name).toBe(backup.name);
    await off.boot();
    await mountFolder(off);
  });

  it('comes back from the latest one when all data is lost', { timeout: 240_000 }, async () => {
    const gateways = await cluster.gateways();
    await expect.poll(async () => (await cluster.keelson(['status'])).exitCode, { timeout: 60_000 }).toBe(0);
    await gateways[0]?.put('case/kept', 'yes');
    await timersFire(members());
    await gateways[0]?.put('case/lost', 'yes');
    await ofAll(members(), (machine) => machine.exec(['sh', '-c', 'pkill -KILL -x etcd; rm -rf /var/lib/etcd/member']));
    await cluster.keelsonEnds(0, ['restore', 'latest', '--yes', '--confirm', 'lab'], { timeoutMs: 200_000 });
    expect(Object.fromEntries((await gateways[1]?.list('case/')) ?? [])).toEqual({ 'case/kept': 'yes' });
  });

  it('has members with the same data again when that of one was wrong, and then could not be read', {
    timeout: 240_000,
  }, async () => {
    const gateways = await cluster.gateways();
    const [first] = gateways;
    const { leader } = (await cluster.document(0, ['status'])).etcd;
    // The leader's data is as likely to be wrong as any other's.
    const wrong = cluster.machine(leader);
    await first?.put('case/right', 'right'.repeat(9));
    const db = '/var/lib/etcd/member/snap/db';
    const spoil = `at=$(grep -abo rightright ${db} | tail -n 1 | cut -d : -f 1); printf wrong | dd of=${db} bs=1 seek="$at" conv=notrunc`;
    // A member writes its database some time after it has taken a write.
    const isWritten = async () => (await wrong.exec(['grep', '-c', 'rightright', db], { allowFailure: true })).stdout;
    await expect.poll(isWritten, { timeout: 30_000 }).toMatch(/^[1-9]/);
    await wrong.exec(['sh', '-ec', spoil]);
    await first?.compact((await first?.revision()) ?? '');
    const status = async () => JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
    await expect.poll(async () => codesOf(await status()), { timeout: 60_000 }).toContain('status.alarm-corrupt');
    const said = (await status()).findings.find(({ code }: ClusterYaml) => code === 'status.alarm-corrupt').message;
    expect(said).toContain(`the data of ${leader} differs from that of most members`);
    await expect(first?.put('case/refused', 'x')).rejects.toThrow(/corrupt/);
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 100_000 });
    await first?.put('case/taken', 'x');
    for (const gateway of gateways)
      expect((await gateway.list('case/right', true)).get('case/right')).toBe('right'.repeat(9));

    await wrong.exec(['sh', '-c', `dd if=/dev/urandom of=${db} bs=4096 count=8 conv=notrunc; pkill -KILL -x etcd`]);
    const plan = async () => (await cluster.keelson(['plan'])).stdout;
    await expect.poll(plan, { timeout: 60_000 }).toContain(`let etcd on ${leader} rejoin`);
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 100_000 });
    await cluster.document(0, ['status']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});
