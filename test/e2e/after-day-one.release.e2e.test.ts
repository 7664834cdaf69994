import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Finding } from '../../src/model/finding.ts';
import { kubeadmUpgrade } from '../../src/ports/commands/upgrade/other-version.ts';
import { DNS_PATCH_FILE, dnsUpgradePatch } from '../../src/render/dns.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { applyObjects } from './upgrade-cases.ts';

/** Objects that will wait for ever: nothing in the cluster serves them. */
const WAITING = `
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: LoadBalancer, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Namespace
metadata: { name: old }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: held, namespace: old, finalizers: [example.com/hold] }
`;

const DEAD_API = `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.gone.example.com }
spec:
  { group: gone.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 100, insecureSkipTLSVerify: true,
    service: { namespace: default, name: gone } }
`;

const USERS_BUDGET = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: dns, namespace: kube-system }
spec: { minAvailable: 1, selector: { matchLabels: { k8s-app: kube-dns } } }
`;

describe('a control plane and a worker in use', () => {
  let cluster: TestCluster;
  const ctl = (...args: readonly string[]): Promise<string> => kubectl(cluster.machine('cp-0'), ...args);
  const system = (...args: readonly string[]): Promise<string> => ctl('--namespace=kube-system', ...args);
  const budgets = (): Promise<string> => system('get', 'pdb', '-o', 'jsonpath={.items[*].metadata.name}');
  const rolledOut = (): Promise<string> => system('rollout', 'status', 'deployment/coredns', '--timeout=180s');
  const steps = async (): Promise<unknown> => (await cluster.document(0, ['plan'])).steps;
  const warnings = async (): Promise<string> => {
    const { findings }: { findings: readonly Finding[] } = await cluster.document(0, ['status']);
    return findings.map(({ severity, code, message }) => `${severity} ${code}: ${message}`).join('\n');
  };

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'day-one',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: ({ spec }) => {
        // Nothing listens on this port of the control plane.
        spec.access = { login: { issuer: 'https://127.0.0.1:5556', client: 'kubernetes' } };
        spec.timeouts = { ...spec.timeouts, drain: '80s' };
      },
    });
    await cluster.install();
    // status reports these objects after two minutes. The other tests run meanwhile.
    await applyObjects(cluster.machine('cp-0'), WAITING);
    await ctl('delete', 'namespace', 'old', '--wait=false');
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('have a budget for CoreDNS that lets one pod go, and nothing is left to do', async () => {
    await rolledOut();
    const allowed = () => system('get', 'pdb', 'keelson-coredns', '-o', 'jsonpath={.status.disruptionsAllowed}');
    await expect.poll(allowed, { timeout: 60_000, interval: 1_000 }).toBe('1');
    expect(await steps()).toEqual([]);
  });

  it('keep replicas, limits and placement of CoreDNS through kubeadm upgrade', { timeout: 400_000 }, async () => {
    const container = { name: 'coredns', resources: { limits: { memory: '300Mi' } } };
    const pod = { containers: [container], nodeSelector: { 'kubernetes.io/hostname': 'worker-0' } };
    await system(
      'patch',
      'deployment/coredns',
      '-p',
      JSON.stringify({ spec: { replicas: 3, template: { spec: pod } } }),
    );
    const read = async () => JSON.parse(await system('get', 'deployment/coredns', '-o', 'json'));
    const before = await read();
    const machine = cluster.machine('cp-0');
    await machine.exec(['mkdir', '/root/patches']);
    await machine.writeFile(`/root/patches/${DNS_PATCH_FILE}`, dnsUpgradePatch(before) ?? '');
    // An upgrade to the same version replaces the Deployment like any other, and needs no second set of programs.
    const version = (await machine.exec(['kubeadm', 'version', '-o', 'short'])).stdout.trim();
    const { argv } = kubeadmUpgrade('apply', '/root/none', version, ['all'], '/root/patches');
    const { stdout } = await machine.exec([...argv], { timeoutMs: 240_000 });
    expect(stdout).toContain('Applied essential addon: CoreDNS');
    expect((await read()).spec).toEqual(before.spec);
    await rolledOut();
  });

  it('reboot the only node that can run CoreDNS', { timeout: 600_000 }, async () => {
    const { stderr } = await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 500_000 });
    process.stderr.write(stderr);
    expect(stderr).toMatch(/deleting kube-system\/coredns-\S+, although another pod of CoreDNS is not ready/);
    await rolledOut();
  });

  it('leave CoreDNS to a budget of the user', { timeout: 400_000 }, async () => {
    await applyObjects(cluster.machine('cp-0'), USERS_BUDGET);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await budgets()).toBe('dns');
    expect(await system('get', 'deployment/coredns', '-o', 'jsonpath={.spec.replicas}')).toBe('3');
    expect(await steps()).toEqual([]);
  });

  it('stay healthy while status names what waits, a sick node and the login', { timeout: 500_000 }, async () => {
    const conditions = [{ type: 'KernelDeadlock', status: 'True', reason: 'TaskHung', message: 'a task is blocked' }];
    await ctl('patch', 'node', 'worker-0', '--subresource=status', '-p', JSON.stringify({ status: { conditions } }));
    const patiently = { timeout: 180_000, interval: 10_000 };
    await expect.poll(warnings, patiently).toMatch(/warning status\.namespace-stuck: .* old .*example\.com\/hold/);
    const told = await warnings();
    process.stderr.write(`${told}\n`);
    expect(told).toMatch(/warning status\.service-waits: the Service default\/web /);
    expect(told).toMatch(/warning status\.claim-waits: the claim default\/data .* no default StorageClass/);
    expect(told).toContain('status.node-condition: node worker-0 reports KernelDeadlock (a task is blocked)');
    expect(told).toMatch(/warning status\.login: the API server on cp-0 .*connection refused/);
    await applyObjects(cluster.machine('cp-0'), DEAD_API);
    await expect.poll(warnings, patiently).toMatch(/ old .*: the API service v1\.gone\.example\.com does not answer/);
  });
});
