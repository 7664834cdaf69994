import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { TestCluster } from './harness.ts';
import { type LoginIssuer, startLoginIssuer } from './login-issuer.ts';
import { createNodes, kubectl } from './nodes.ts';

const LONG = { timeout: 900_000 };
const NODES = ['cp-0', 'worker-0'];
const FILES = ['/var/lib/kubelet/config.yaml', '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf'];

let cluster: TestCluster;
let login: LoginIssuer;
beforeAll(async () => {
  cluster = await createNodes({
    name: 'e2e-hardening',
    machines: NODES.map((name) => ({ name })),
    config: async ({ spec }, lab) => {
      login = await startLoginIssuer(lab.gateway, 'ES256');
      spec.hardening = 'cis';
    },
  });
  await cluster.install();
}, 900_000);
afterAll(async () => {
  await login?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
const run = async (host: string, ...argv: [string, ...string[]]) => (await cluster.machine(host).exec(argv)).stdout;
const commandOf = (program: string) => run('cp-0', 'pgrep', '-af', `^${program} `);

async function apply(settings: object): Promise<void> {
  cluster.editConfig(({ spec }) => Object.assign(spec, settings));
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
}

/** Returns for the API server and for each kubelet whether it accepts one of these TLS 1.2 cipher suites. */
function accepted(ciphers: string): Promise<boolean[]> {
  const accepts = (name: string, port: number) =>
    new Promise<boolean>((resolve) => {
      const { address: host } = cluster.machine(name);
      const socket = connect({ host, port, ciphers, maxVersion: 'TLSv1.2', rejectUnauthorized: false }, () => {
        resolve(true);
        socket.destroy();
      }).on('error', () => resolve(false));
    });
  return Promise.all([accepts('cp-0', 6443), ...NODES.map((name) => accepts(name, 10250))]);
}
const CBC = 'ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA';

async function expectHardened(): Promise<void> {
  for (const node of NODES) {
    const proxy = ['-l', 'k8s-app=kube-proxy', '--field-selector', `spec.nodeName=${node}`, '-o', 'name'];
    const pod = (await ctl('-n', 'kube-system', 'get', 'pods', ...proxy)).trim();
    expect(await ctl('-n', 'kube-system', 'logs', pod)).not.toBe('');
    expect(await run(node, 'stat', '-c', '%a', ...FILES)).toBe('600\n600\n');
  }
  for (const program of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'])
    expect(await commandOf(program)).toContain('--profiling=false');
  expect(await commandOf('kube-apiserver')).toContain('--kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt');
  expect(await commandOf('kube-controller-manager')).toContain('--terminated-pod-gc-threshold=12500');
  expect(await accepted(CBC)).toEqual([false, false, false]);
  expect(await accepted('ECDHE+AESGCM')).toEqual([true, true, true]);
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  const isHealthy = async () => JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout).healthy;
  await expect.poll(isHealthy, { timeout: 60_000, interval: 2_000 }).toBe(true);
  const { demands } = await cluster.document(0, ['production']);
  expect(demands).toContainEqual(expect.objectContaining({ id: 'control-plane.hardening', is: 'met' }));
}

it('a cluster is bootstrapped with spec.hardening', LONG, expectHardened);

it('it is switched off', LONG, async () => {
  await apply({ hardening: undefined });
  expect(await commandOf('kube-apiserver')).not.toMatch(/--profiling|--kubelet-certificate-authority/);
  expect(await accepted(CBC)).toEqual([true, true, true]);
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
});

it('it is switched on in a running cluster, with an audit log and an ES256 login', LONG, async () => {
  // The worker becomes like one that has never been hardened: its kubelet signs its own certificate.
  await run('worker-0', 'rm', '/var/lib/kubelet/pki/kubelet.crt', '/var/lib/kubelet/pki/kubelet.key');
  await run('worker-0', 'chmod', '644', ...FILES);
  await run('worker-0', 'systemctl', 'restart', 'kubelet');
  await expect.poll(() => accepted(CBC), { timeout: 60_000, interval: 1_000 }).toEqual([true, true, true]);
  writeFileSync(join(cluster.folder, 'login-ca.pem'), login.ca);
  await apply({
    hardening: 'cis',
    audit: { space: '100Mi' },
    access: {
      login: { issuer: login.url, client: 'kubernetes', ca: './login-ca.pem', requiredClaims: { hd: 'example.com' } },
    },
  });
  await expectHardened();
  expect(await commandOf('kube-apiserver')).toContain('--audit-log-maxage=366');

  const ca = '--certificate-authority=/etc/kubernetes/pki/ca.crt';
  const whoami = (claims: object) => {
    const token = login.token({ email: 'ada@example.com', email_verified: true, groups: ['platform'], ...claims });
    const args = [ca, `--server=https://${cluster.machine('cp-0').address}:6443`, `--token=${token}`];
    return run('cp-0', 'sh', '-c', 'kubectl "$@" auth whoami 2>&1 || true', 'sh', '--kubeconfig=/dev/null', ...args);
  };
  await expect
    .poll(() => whoami({ hd: 'example.com' }), { timeout: 60_000, interval: 1_000 })
    .toMatch(/login:ada@example\.com[\s\S]*group:platform/);
  expect(await whoami({ hd: 'example.org' })).toContain('Unauthorized');
});
