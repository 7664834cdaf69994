import { expect } from 'vitest';
import { kubeadmUpgrade } from '../../../src/ports/commands/upgrade/other-version.ts';
import { DNS_PATCH_FILE, dnsUpgradePatch } from '../../../src/render/dns.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import { ctl, expectEmptyPlan } from '../commands.ts';
import type { Case } from '../journey.ts';

const USERS_BUDGET = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: dns, namespace: kube-system }
spec: { minAvailable: 1, selector: { matchLabels: { k8s-app: kube-dns } } }
`;

/** The reboot below waits for a pod of CoreDNS that cannot start. */
export function configureDrain({ spec }: ClusterYaml): void {
  spec.timeouts = { ...spec.timeouts, drain: '80s' };
}

export async function expectDnsBudget(cluster: TestCluster): Promise<void> {
  await rolledOut(cluster);
  const allowed = () => system(cluster, 'get', 'pdb', 'keelson-coredns', '-o', 'jsonpath={.status.disruptionsAllowed}');
  await expect.poll(allowed, { timeout: 60_000, interval: 1_000 }).toBe('1');
}

export const dnsCase: Case = {
  name: 'CoreDNS keeps its settings through kubeadm upgrade, lets its only node reboot, and gets a budget of the user',
  run: async (cluster) => {
    const container = { name: 'coredns', resources: { limits: { memory: '300Mi' } } };
    const pod = { containers: [container], nodeSelector: { 'kubernetes.io/hostname': 'worker-0' } };
    await patchDns(cluster, { replicas: 3, template: { spec: pod } });
    try {
      await expectKeptThroughUpgrade(cluster);
      await expectOnlyNodeReboots(cluster);
      await expectUsersBudgetAlone(cluster);
    } finally {
      // Later cases stop the worker's kubelet and replace the worker.
      await patchDns(cluster, { template: { spec: { nodeSelector: { 'kubernetes.io/hostname': null } } } });
    }
    await rolledOut(cluster);
    // The rollout may put all pods on the control plane, and `apply` then moves one.
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  },
};

function system(cluster: TestCluster, ...args: readonly string[]): Promise<string> {
  return ctl(cluster, '--namespace=kube-system', ...args);
}

function patchDns(cluster: TestCluster, spec: object): Promise<string> {
  return system(cluster, 'patch', 'deployment/coredns', '-p', JSON.stringify({ spec }));
}

function rolledOut(cluster: TestCluster): Promise<string> {
  return system(cluster, 'rollout', 'status', 'deployment/coredns', '--timeout=180s');
}

async function expectKeptThroughUpgrade(cluster: TestCluster): Promise<void> {
  const read = async () => JSON.parse(await system(cluster, 'get', 'deployment/coredns', '-o', 'json'));
  const before = await read();
  const machine = cluster.machine('cp-0');
  await machine.exec(['mkdir', '/root/patches']);
  await machine.writeFile(`/root/patches/${DNS_PATCH_FILE}`, dnsUpgradePatch(before) ?? '');
  // An upgrade to the same version replaces the Deployment like any other, and needs no second set of binaries.
  const version = (await machine.exec(['kubeadm', 'version', '-o', 'short'])).stdout.trim();
  const { argv } = kubeadmUpgrade('apply', '/root/none', version, ['all'], '/root/patches');
  const { stdout } = await machine.exec([...argv], { timeoutMs: 240_000 });
  expect(stdout).toContain('Applied essential addon: CoreDNS');
  expect((await read()).spec).toEqual(before.spec);
  await rolledOut(cluster);
}

async function expectOnlyNodeReboots(cluster: TestCluster): Promise<void> {
  const { stderr } = await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 500_000 });
  expect(stderr).toMatch(/deleting kube-system\/coredns-\S+, although another pod of CoreDNS is not ready/);
  await rolledOut(cluster);
}

async function expectUsersBudgetAlone(cluster: TestCluster): Promise<void> {
  await applyObjects(cluster.machine('cp-0'), USERS_BUDGET);
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  expect(await system(cluster, 'get', 'pdb', '-o', 'jsonpath={.items[*].metadata.name}')).toBe('dns');
  expect(await system(cluster, 'get', 'deployment/coredns', '-o', 'jsonpath={.spec.replicas}')).toBe('3');
  await expectEmptyPlan(cluster);
}
