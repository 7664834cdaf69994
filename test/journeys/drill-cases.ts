import { expect } from 'vitest';
import { traces } from '../e2e/deleted-namespace.ts';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import { ctl } from './commands.ts';
import type { Case } from './journey.ts';
import { becomesHealthy } from './settled.ts';

const NAMESPACE = 'drill';
const LOST = `/registry/secrets/${NAMESPACE}/b-lost`;

/** These cases need a cluster with `spec.encryption` for Secrets, and with stacked etcd. */
export const drillCases: readonly Case[] = [
  {
    name: 'a drill passes',
    run: async (cluster) => {
      const before = await traces(cluster.machine('cp-0'));
      const secrets = await withSecrets(cluster, () => backUp(cluster, 'whole'));
      const report = await cluster.document(0, ['backup', 'drill', 'whole.backup']);
      expect(report).toMatchObject({ kind: 'BackupDrill', passed: true, unread: [], counts: { secrets } });
      expect(await traces(cluster.machine('cp-0'))).toEqual(before);
      expect(await restoreTried(cluster)).toBe('met');
    },
  },
  {
    name: 'a drill fails for a Secret without its key',
    run: async (cluster) => {
      const [etcd = expect.fail('cp-0 has no member')] = await cluster.gateways(['cp-0']);
      const secrets = await withSecrets(cluster, async () => {
        // The live API servers cannot list Secrets either, until it is removed.
        await etcd.put(LOST, `k8s:enc:secretbox:v1:key-lost:${'x'.repeat(80)}`);
        await backUp(cluster, 'keyless').finally(() => etcd.remove(LOST));
      });
      await becomesHealthy(cluster);
      const report = await cluster.document(3, ['backup', 'drill', 'keyless.backup']);
      const unread = [{ resource: 'secrets', name: `${NAMESPACE}/b-lost`, cause: 'key' }];
      expect(report).toMatchObject({ passed: false, unread, counts: { secrets } });
      expect(await warningsOf(cluster)).toEqual([expect.stringContaining(`${NAMESPACE}/b-lost`)]);
      expect(await restoreTried(cluster)).toBe('missing');

      await backUp(cluster, 'repaired');
      await cluster.keelsonEnds(0, ['backup', 'drill', 'repaired.backup']);
      expect(await warningsOf(cluster)).toEqual([]);
    },
  },
];

/** Runs `use` while the cluster has a Secret on each side of the lost one. Returns the number of all readable Secrets at that time. */
async function withSecrets(cluster: TestCluster, use: () => Promise<unknown>): Promise<number> {
  await ctl(cluster, 'create', 'namespace', NAMESPACE);
  try {
    for (const name of ['a-before', 'c-after'])
      await ctl(cluster, '-n', NAMESPACE, 'create', 'secret', 'generic', name, '--from-literal=password=drilled');
    const names = await ctl(cluster, 'get', 'secrets', '--all-namespaces', '-o', 'name');
    await use();
    return names.trim().split('\n').length;
  } finally {
    await ctl(cluster, 'delete', 'namespace', NAMESPACE);
  }
}

function backUp(cluster: TestCluster, name: string): Promise<unknown> {
  return cluster.keelsonEnds(0, ['backup', 'create', '--out', `${name}.backup`, '--force']);
}

async function restoreTried(cluster: TestCluster): Promise<string> {
  const { demands } = await cluster.document(0, ['production']);
  return demands.find(({ id }: ClusterYaml) => id === 'control-plane.restore-tried').is;
}

async function warningsOf(cluster: TestCluster): Promise<readonly string[]> {
  const { findings } = await cluster.document(0, ['status']);
  return findings.flatMap(({ code, message }: ClusterYaml) => (code === 'backup.drill-failed' ? [message] : []));
}
