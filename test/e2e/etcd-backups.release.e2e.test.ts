import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { ofAll } from './machine-state.ts';
import { codesOf, createUpkeepCluster, giveAccess, membersOf, mountFolder, timersFire } from './upkeep-cluster.ts';

// The cases follow one another on one cluster.
describe('an etcd that is looked after', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createUpkeepCluster('e2e-etcd-upkeep');
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const members = () => membersOf(cluster);

  it('has backups that begin with apply, and status tells which target they do not reach', {
    timeout: 120_000,
  }, async () => {
    await cluster.install();
    const found = async () => codesOf(JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout));
    await expect.poll(found, { timeout: 60_000 }).toContain('backup.failed');
    await ofAll(members(), mountFolder);
    // A machine may still be at the backup that apply has begun, and fail after this one.
    const next = async () => {
      await timersFire(members());
      return found();
    };
    await expect.poll(next, { timeout: 60_000 }).toEqual(['backup.target']);
    const status = await cluster.document(3, ['status']);
    expect(status.findings[0].message).toMatch(/did not reach keeper@.*:.* denied/);
    expect(status.backup.targets.map(({ ok }: ClusterYaml) => ok)).toEqual([false, true]);
  });

  it('has backups that reach a target which knows their key, and one machine makes each', {
    timeout: 120_000,
  }, async () => {
    await giveAccess(cluster);
    await timersFire(members());
    const { backup } = await cluster.document(0, ['status']);
    const { backups } = await cluster.document(0, ['backup', 'list']);
    expect(backups.map(({ name }: ClusterYaml) => name)).toEqual([backup.name]);
    // The leader has most to do.
    const { leader } = (await cluster.document(0, ['status'])).etcd;
    expect(backup.member).not.toBe(leader);
    await cluster.keelsonEnds(0, ['backup', 'fetch', '--out', 'fetched']);
    const verified = await cluster.document(0, ['backup', 'verify', join(cluster.folder, 'fetched')]);
    expect(verified).toMatchObject({ cluster: 'lab', member: backup.member, revision: backup.revision });
  });
});
