import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { type LoginIssuer, startLoginIssuer } from '../../e2e/login-issuer.ts';
import { ctl, expectEmptyPlan, sh } from '../commands.ts';
import type { Case } from '../journey.ts';
import { IMAGE } from './fixture.ts';

/** The controller manager restarts with the API server. Only then does it create service accounts, count for quotas and remove taints. */
const SOON = { timeout: 240_000, interval: 1_000 };

/** The OIDC issuer stays in cluster.yaml after it has stopped. `status` only warns about that. */
export const accessCase: Case = {
  name: 'people have the permissions that cluster.yaml gives them, and none once it no longer names them',
  run: async (cluster) => {
    await using login = await startLoginIssuer(cluster.lab.gateway);
    try {
      await givePermissions(cluster, login);
      await expectEditor(cluster);
      await expectLogins(cluster, login);
      await expectProductionReport(cluster);
      cluster.editConfig(({ spec }) => Object.assign(spec, { namespaces: [{ name: 'payments' }] }));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await may(cluster, 'ci', 'create deployments', '-n', 'shop')).toMatch(/^no/);
      expect(await ctl(cluster, '-n', 'shop', 'get', 'pods', '-o', 'name')).toContain('pod/small');
    } finally {
      // A pod without a controller would stop later drains.
      await ctl(cluster, '-n', 'shop', 'delete', 'pod', 'small', '--now', '--ignore-not-found');
    }
  },
};

/** Runs kubectl as somebody else, and returns all that it says. */
async function kubectlAs(cluster: TestCluster, kubeconfig: string, ...args: readonly string[]): Promise<string> {
  const command = ['sh', '-c', 'kubectl "$@" 2>&1 || true', 'sh', `--kubeconfig=/root/${kubeconfig}`, ...args] as const;
  return (await cluster.machine('cp-0').exec(command)).stdout.trim();
}

function may(cluster: TestCluster, kubeconfig: string, what: string, ...where: readonly string[]): Promise<string> {
  return kubectlAs(cluster, kubeconfig, 'auth', 'can-i', ...what.split(' '), ...where);
}

/** Leaves two kubeconfigs on the control plane: `ci` for an editor, and `all` for everybody who logs in. */
async function givePermissions(cluster: TestCluster, login: LoginIssuer): Promise<void> {
  const machine = cluster.machine('cp-0');
  // API servers trust what their machine trusts.
  await machine.writeFile('/root/login-ca.crt', login.ca);
  await sh(cluster, 'cat /root/login-ca.crt >>/etc/ssl/certs/ca-certificates.crt');
  cluster.editConfig(({ spec }) => {
    spec.access = { login: { issuer: login.url, client: 'kubernetes' }, viewers: ['group:developers'] };
    spec.namespaces = [
      { name: 'shop', editors: ['ci-shop'], quota: { cpu: 1, pods: 5 } },
      { name: 'payments', editors: ['group:payments'], podSecurity: 'restricted' },
    ];
  });
  const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
  expect.soft(plan.stdout).toContain('editors in shop: add ci-shop');
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await expectEmptyPlan(cluster);
  await cluster.keelsonEnds(0, ['kubeconfig', '--user', 'ci-shop', '--out', 'ci.kubeconfig']);
  await cluster.keelsonEnds(0, ['kubeconfig', '--login', '--out', 'all.kubeconfig']);
  for (const name of ['ci', 'all'])
    await machine.writeFile(`/root/${name}`, readFileSync(join(cluster.folder, `${name}.kubeconfig`), 'utf8'));
}

async function expectEditor(cluster: TestCluster): Promise<void> {
  expect(await may(cluster, 'ci', 'create deployments', '-n', 'shop')).toBe('yes');
  expect(await may(cluster, 'ci', 'get pods', '-n', 'payments')).toMatch(/^no/);
  expect(await may(cluster, 'ci', 'get nodes')).toMatch(/no$/);
  const run = (name: string, ...args: readonly string[]) =>
    kubectlAs(cluster, 'ci', '-n', 'shop', 'run', name, `--image=${IMAGE}`, ...args);
  await expect.poll(() => run('small', '--', 'sleep', '3600'), SOON).toContain('pod/small created');
  const large = JSON.stringify({
    spec: { containers: [{ name: 'large', image: IMAGE, resources: { requests: { cpu: '2' } } }] },
  });
  await expect.poll(() => run('large', `--overrides=${large}`, '--dry-run=server'), SOON).toContain('exceeded quota');
}

async function expectLogins(cluster: TestCluster, login: LoginIssuer): Promise<void> {
  const token = (group: string) =>
    `--token=${login.token({ email: 'auditor@example.com', email_verified: true, groups: [group] })}`;
  // The API server reads the issuer's keys when it has started, a moment after it is ready.
  await expect
    .poll(() => kubectlAs(cluster, 'all', token('developers'), 'auth', 'whoami'), { timeout: 60_000 })
    .toMatch(/login:auditor@example\.com[\s\S]*group:developers/);
  expect(await may(cluster, 'all', 'list pods', '-n', 'payments', token('developers'))).toBe('yes');
  expect(await may(cluster, 'all', 'create pods', '-n', 'payments', token('developers'))).toMatch(/^no/);
  const root = ['-n', 'payments', 'run', 'root', `--image=${IMAGE}`, token('payments')];
  await expect.poll(() => kubectlAs(cluster, 'all', ...root), SOON).toContain('violates PodSecurity');
  expect(await may(cluster, 'all', 'get nodes', token('system:masters'))).toMatch(/no$/);
}

async function expectProductionReport(cluster: TestCluster): Promise<void> {
  const found = async (demand: string) =>
    (await cluster.document(0, ['production'])).demands.find(({ id }: ClusterYaml) => id === demand)?.found;
  // The worker may still have a taint from its kubelet's restart.
  await expect.poll(() => found('workers.enough'), SOON).toBe('one node takes ordinary pods');
  expect(await found('people.administrators')).toMatch(/^only the administrators in cluster\.yaml/);
}
