import { connect } from 'node:tls';
import { expect } from 'vitest';
import type { TestCluster } from '../../e2e/harness.ts';
import type { LoginIssuer } from '../../e2e/login-issuer.ts';
import { ctl, expectEmptyPlan, write } from '../commands.ts';
import type { Case } from '../journey.ts';
import { configureAudit } from './audit.ts';
import { expectDeadLoginNamed } from './warnings.ts';

const NODES = ['cp-0', 'worker-0'];
const FILES = ['/var/lib/kubelet/config.yaml', '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf'];
const CBC = 'ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA';
const PATIENT = { timeout: 60_000, interval: 1_000 };

export async function expectHardened(cluster: TestCluster): Promise<void> {
  for (const node of NODES) {
    const proxy = ['-l', 'k8s-app=kube-proxy', '--field-selector', `spec.nodeName=${node}`, '-o', 'name'];
    const pod = (await ctl(cluster, '-n', 'kube-system', 'get', 'pods', ...proxy)).trim();
    expect(await ctl(cluster, '-n', 'kube-system', 'logs', pod)).not.toBe('');
    expect((await cluster.machine(node).exec(['stat', '-c', '%a', ...FILES])).stdout).toBe('600\n600\n');
  }
  for (const component of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'])
    expect(await commandOf(cluster, component)).toContain('--profiling=false');
  const server = await commandOf(cluster, 'kube-apiserver');
  expect(server).toContain('--kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt');
  expect(server).toContain('--audit-log-maxage=366');
  expect(await commandOf(cluster, 'kube-controller-manager')).toContain('--terminated-pod-gc-threshold=12500');
  expect(await accepted(cluster, CBC)).toEqual([false, false, false]);
  expect(await accepted(cluster, 'ECDHE+AESGCM')).toEqual([true, true, true]);
  const { demands } = await cluster.document(0, ['production']);
  expect(demands).toContainEqual(expect.objectContaining({ id: 'control-plane.hardening', is: 'met' }));
}

export function hardeningCase(login: () => LoginIssuer): Case {
  return {
    name: 'hardening and the audit log are switched off, and on again with an ES256 login',
    run: async (cluster) => {
      await switchOff(cluster);
      await switchOn(cluster, login());
      await expectHardened(cluster);
      await expectLogin(cluster, login());
    },
  };
}

async function commandOf(cluster: TestCluster, component: string): Promise<string> {
  return (await cluster.machine('cp-0').exec(['pgrep', '-af', `^${component} `])).stdout;
}

/** Returns for the API server and for each kubelet whether it accepts one of these TLS 1.2 cipher suites. */
function accepted(cluster: TestCluster, ciphers: string): Promise<boolean[]> {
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

async function switchOff(cluster: TestCluster): Promise<void> {
  cluster.editConfig(({ spec }) => Object.assign(spec, { hardening: undefined, audit: undefined }));
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
  expect(await commandOf(cluster, 'kube-apiserver')).not.toMatch(/--profiling|--kubelet-certificate-authority/);
  expect(await accepted(cluster, CBC)).toEqual([true, true, true]);
  await expectEmptyPlan(cluster);
  // The API server now gets the unreachable issuer from flags, because only hardening puts it into a file.
  await expectDeadLoginNamed(cluster);
}

async function switchOn(cluster: TestCluster, { url, ca }: LoginIssuer): Promise<void> {
  // The worker becomes like one that has never been hardened: its kubelet signs its own certificate.
  const worker = cluster.machine('worker-0');
  await worker.exec(['rm', '/var/lib/kubelet/pki/kubelet.crt', '/var/lib/kubelet/pki/kubelet.key']);
  await worker.exec(['chmod', '644', ...FILES]);
  await worker.exec(['systemctl', 'restart', 'kubelet']);
  await expect.poll(() => accepted(cluster, CBC), PATIENT).toEqual([true, true, true]);
  write(cluster, 'login-ca.pem', ca);
  cluster.editConfig((file) => {
    file.spec.hardening = 'cis';
    configureAudit(file);
    const requiredClaims = { hd: 'example.com' };
    file.spec.access.login = { issuer: url, client: 'kubernetes', ca: './login-ca.pem', requiredClaims };
  });
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
}

async function expectLogin(cluster: TestCluster, login: LoginIssuer): Promise<void> {
  const machine = cluster.machine('cp-0');
  const server = ['--certificate-authority=/etc/kubernetes/pki/ca.crt', `--server=https://${machine.address}:6443`];
  const whoami = async (hd: string): Promise<string> => {
    const token = login.token({ email: 'ada@example.com', email_verified: true, groups: ['platform'], hd });
    const args = ['--kubeconfig=/dev/null', ...server, `--token=${token}`];
    return (await machine.exec(['sh', '-c', 'kubectl "$@" auth whoami 2>&1 || true', 'sh', ...args])).stdout;
  };
  await expect.poll(() => whoami('example.com'), PATIENT).toMatch(/login:ada@example\.com[\s\S]*group:platform/);
  expect(await whoami('example.org')).toContain('Unauthorized');
}
