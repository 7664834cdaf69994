import type { ClusterYaml, TestCluster } from './harness.ts';

/** Returns the names of the backups on targets, the newest first. Those that only a machine keeps are left out: a target's name has a slash. */
export async function backupsOnTargets(cluster: TestCluster): Promise<string[]> {
  const { backups } = await cluster.document(0, ['backup', 'list']);
  return backups.flatMap(({ name, targets }: ClusterYaml) => (targets.join().includes('/') ? [name] : []));
}
