import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { TestCluster } from './harness.ts';
import { startLoginIssuer } from './login-issuer.ts';
import { kubectl } from './nodes.ts';

const IMAGE = 'keelson.dev/lab/busybox:1.35.0';

/** Makes the cases of people with different permissions. The cluster has one control plane, cp-0. */
export function testAccess(running: () => TestCluster): void {
  const machine = () => running().machine('cp-0');
  /** Runs kubectl as somebody else, and returns all that it says. */
  const as = async (kubeconfig: string, ...args: readonly string[]): Promise<string> => {
    const { stdout } = await machine().exec([
      'sh',
      '-c',
      'kubectl "$@" 2>&1 || true',
      'sh',
      `--kubeconfig=/root/${kubeconfig}`,
      ...args,
    ]);
    return stdout.trim();
  };
  const may = (kubeconfig: string, what: string, ...where: readonly string[]) =>
    as(kubeconfig, 'auth', 'can-i', ...what.split(' '), ...where);

  it('people may do what cluster.yaml says, and nothing once it no longer names them', {
    timeout: 600_000,
  }, async () => {
    await using login = await startLoginIssuer(running().lab.gateway);
    // API servers trust what their machine trusts.
    await machine().writeFile('/root/login-ca.crt', login.ca);
    await machine().exec(['sh', '-c', 'cat /root/login-ca.crt >>/etc/ssl/certs/ca-certificates.crt']);
    running().editConfig(({ spec }) => {
      spec.access = { login: { issuer: login.url, client: 'kubernetes' }, viewers: ['group:developers'] };
      spec.namespaces = [
        { name: 'shop', editors: ['ci-shop'], quota: { cpu: 1, pods: 5 } },
        { name: 'payments', editors: ['group:payments'], podSecurity: 'restricted' },
      ];
    });
    const plan = await running().keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toContain('editors in shop: add ci-shop');
    await running().keelsonEnds(0, ['apply', '--yes']);
    await running().keelsonEnds(0, ['plan', '--detailed-exitcode']);

    await running().keelsonEnds(0, ['kubeconfig', '--user', 'ci-shop', '--out', 'ci.kubeconfig']);
    await running().keelsonEnds(0, ['kubeconfig', '--login', '--out', 'all.kubeconfig']);
    for (const name of ['ci', 'all'])
      await machine().writeFile(`/root/${name}`, readFileSync(join(running().folder, `${name}.kubeconfig`), 'utf8'));
    expect(await may('ci', 'create deployments', '-n', 'shop')).toBe('yes');
    expect(await may('ci', 'get pods', '-n', 'payments')).toMatch(/^no/);
    expect(await may('ci', 'get nodes')).toMatch(/no$/);

    const pod = ['-n', 'shop', 'run', 'small', `--image=${IMAGE}`, '--', 'sleep', '3600'];
    // The controller manager restarts with the API server. Only then does it create the service accounts, and count for the quota.
    const soon = { timeout: 240_000, interval: 1_000 };
    await expect.poll(() => as('ci', ...pod), soon).toContain('pod/small created');
    const large = JSON.stringify({
      spec: { containers: [{ name: 'large', image: IMAGE, resources: { requests: { cpu: '2' } } }] },
    });
    const tooLarge = ['-n', 'shop', 'run', 'large', `--image=${IMAGE}`, `--overrides=${large}`, '--dry-run=server'];
    await expect.poll(() => as('ci', ...tooLarge), soon).toContain('exceeded quota');

    const token = (groups: readonly string[]) =>
      `--token=${login.token({ email: 'auditor@example.com', email_verified: true, groups })}`;
    // The API server reads the issuer's keys when it has started, a moment after it is ready.
    await expect
      .poll(() => as('all', token(['developers']), 'auth', 'whoami'), { timeout: 60_000 })
      .toMatch(/login:auditor@example\.com[\s\S]*group:developers/);
    expect(await may('all', 'list pods', '-n', 'payments', token(['developers']))).toBe('yes');
    expect(await may('all', 'create pods', '-n', 'payments', token(['developers']))).toMatch(/^no/);
    const root = ['-n', 'payments', 'run', 'root', `--image=${IMAGE}`, token(['payments'])];
    await expect.poll(() => as('all', ...root), soon).toContain('violates PodSecurity');
    expect(await may('all', 'get nodes', token(['system:masters']))).toMatch(/no$/);

    const found = async (demand: string) =>
      (await running().document(0, ['production'])).demands.find(({ id }: { id: string }) => id === demand)?.found;
    // The second worker has left the cluster in an earlier case. The other one may still have a taint from its kubelet's
    // restart, because the controller manager has only just started.
    await expect.poll(() => found('workers.enough'), soon).toBe('one node takes ordinary pods');
    expect(await found('people.administrators')).toMatch(/^only the administrators in cluster\.yaml/);

    running().editConfig(({ spec }) => {
      spec.namespaces = [{ name: 'payments' }];
    });
    await running().keelsonEnds(0, ['apply', '--yes']);
    await running().keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await may('ci', 'create deployments', '-n', 'shop')).toMatch(/^no/);
    expect(await kubectl(machine(), '-n', 'shop', 'get', 'pods', '-o', 'name')).toContain('pod/small');
  });
}
