import { hostname } from 'node:os';
import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl, sh } from '../commands.ts';
import type { Case } from '../journey.ts';

export function configureAudit({ spec }: ClusterYaml): void {
  spec.audit = { space: '100Mi' };
}

export const auditCases: readonly Case[] = [
  {
    name: 'keelson audit finds a deletion and the operator of a grant, also in a rotated log',
    run: async (cluster) => {
      await expectDeletionFound(cluster);
      await expectOperatorNamed(cluster);
      await expectRotatedLogRead(cluster);
      await expectSpaceRefused(cluster);
    },
  },
];

async function events(cluster: TestCluster, filters: string): Promise<ClusterYaml[]> {
  return (await cluster.document(0, ['audit', ...filters.split(' ')])).events;
}

/** Also expects that the log has neither a Secret’s content nor routine. */
async function expectDeletionFound(cluster: TestCluster): Promise<void> {
  const ask = (line: string) => ctl(cluster, ...line.split(' '));
  await ask('create namespace shop');
  await ask('-n shop create secret generic till --from-literal=pin=never-in-the-log');
  await ask('-n shop get secret till');
  await ask('-n shop delete secret till --wait=false');
  const { stdout } = await cluster.keelsonEnds(0, 'audit --namespace shop --verb delete --since 2h'.split(' '));
  expect(stdout).toMatch(/^TIME .*\n\S+ \S+ +kubernetes-admin +delete +shop +secrets till +200 +cp-0\n$/);
  const onSecrets = await events(cluster, '--resource secrets -n shop --user kubernetes-admin');
  expect(onSecrets.map(({ verb }) => verb)).toEqual(['create', 'get', 'delete']);
  const leaks = 'grep -c -e never-in-the-log -e bmV2ZXItaW4 /var/log/kubernetes/audit/audit.log; true';
  expect(await sh(cluster, leaks)).toBe('0\n');
  for (const routine of ['--verb watch', '--resource leases --verb update', '--resource pods/status'])
    expect(await events(cluster, routine), routine).toEqual([]);
}

async function expectOperatorNamed(cluster: TestCluster): Promise<void> {
  cluster.editConfig(({ spec }) => {
    spec.access.viewers = ['auditor'];
  });
  const { stdout } = await cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json'], { env: { SUDO_USER: 'Jörg' } });
  const grants = await events(cluster, '--resource clusterrolebindings --user keelson');
  const { operator, run } = grants.findLast(({ name }) => name === 'keelson:viewers');
  expect(operator).toBe(`Jörg@${hostname()}`);
  expect(stdout).toContain(`"${run}"`);
}

async function expectRotatedLogRead(cluster: TestCluster): Promise<void> {
  // Roles are logged with their content, so each of these refused requests adds about 1 MB to the log.
  const resourceNames = Array.from({ length: 10_000 }, (_, n) => `${n}`.padEnd(100, 'x'));
  const role = { metadata: { name: 'large' }, rules: [{ verbs: [], resourceNames }] };
  await cluster.machine('cp-0').writeFile('/root/role.json', JSON.stringify(role));
  const path = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
  const create = `kubectl --kubeconfig=/etc/kubernetes/admin.conf create --raw ${path} -f /root/role.json`;
  await sh(cluster, `for n in $(seq 12); do ${create}; done; true`);
  expect(await sh(cluster, 'ls /var/log/kubernetes/audit')).toMatch(/^audit-.*\.log$/m);
  expect(await events(cluster, '-n shop --verb delete')).toMatchObject([{ name: 'till' }]);
  const roles = await events(cluster, '--resource clusterroles --user kubernetes-admin --verb create');
  expect(roles.filter(({ name }) => name === 'large')).toHaveLength(12);
}

async function expectSpaceRefused(cluster: TestCluster): Promise<void> {
  cluster.editConfig(({ spec }) => Object.assign(spec.audit, { space: '1Ti' }));
  const { stdout, stderr } = await cluster.keelsonEnds(3, ['plan']).finally(() => cluster.editConfig(configureAudit));
  expect(stdout + stderr).toContain('the audit log may grow to 1024 GiB');
}
