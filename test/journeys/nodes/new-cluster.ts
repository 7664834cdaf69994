import { expect } from 'vitest';
import { defaultKubernetesVersion } from '../../../lab/bundle/versions.ts';
import type { Lab } from '../../../lab/index.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { expectUnchanged } from '../../e2e/machine-state.ts';
import { expectWorkload } from '../../e2e/workload.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { GPU, IMAGE, nodeOf, shOn } from './fixture.ts';
import { expectGroupSettings } from './groups.ts';

export function configureDualStack({ spec }: ClusterYaml, lab: Lab): void {
  spec.network = { podSubnet: '10.244.0.0/16,fd00:10:244::/56', serviceSubnet: '10.96.0.0/12,fd00:10:96::/112' };
  for (const host of spec.hosts) host.secondaryAddress = lab.machine(host.name).address6;
}

export const newClusterCase: Case = {
  name: 'a new cluster has the nodes of cluster.yaml, carries pods over IPv4 and IPv6, and a second apply changes nothing',
  run: async (cluster) => {
    await expectNodes(cluster);
    await expectGroupSettings(cluster);
    await expectUnchanged(cluster.machines(), async () => {
      expect((await cluster.keelsonEnds(0, ['apply', '--yes'])).stdout).toMatch(/[Nn]othing to do/);
    });
    await expectNoSecondEtcd(cluster);
    await expectWorkload(cluster.machine('cp-0'), 3);
    await expectIpv6(cluster);
    await expectKeysInPlace(cluster);
  },
};

async function expectNodes(cluster: TestCluster): Promise<void> {
  const columns = [
    '{.metadata.name}',
    '{.status.conditions[?(@.type=="Ready")].status}',
    '{.status.nodeInfo.kubeletVersion}',
    '{.status.addresses[?(@.type=="InternalIP")].address}',
    '{.spec.taints[*].key}',
    '{.metadata.labels.pool}',
    '{.metadata.labels.topology\\.kubernetes\\.io/zone}',
  ].join('|');
  const told = await ctl(cluster, 'get', 'nodes', '-o', `jsonpath={range .items[*]}${columns}{"\\n"}{end}`);
  const ready = (name: string): string => {
    const { address, address6 } = cluster.machine(name);
    return `True|${defaultKubernetesVersion}|${address} ${address6}`;
  };
  expect(told.trim().split('\n')).toEqual([
    `cp-0|${ready('cp-0')}|||`,
    `${GPU}|${ready('worker-1')}|gpu||`,
    `worker-0|${ready('worker-0')}||a|room-1`,
  ]);
  const { labels } = (await nodeOf(cluster, 'cp-0')).metadata;
  expect(Object.keys(labels)).not.toContain('node.kubernetes.io/exclude-from-external-load-balancers');
}

/** Expects that neither kubeadm nor the member would bootstrap another etcd. */
async function expectNoSecondEtcd(cluster: TestCluster): Promise<void> {
  const config = await ctl(cluster, '-n', 'kube-system', 'get', 'cm', 'kubeadm-config', '-o', 'yaml');
  expect(config).toMatch(/name: initial-cluster-state\s+value: existing/);
  const machine = cluster.machine('cp-0');
  const manifest = await machine.readFile('/etc/kubernetes/manifests/etcd.yaml');
  expect(manifest).toContain('--initial-cluster-state=existing');
  expect(manifest).toContain(`--initial-cluster=cp-0=https://${machine.address}:2380`);
}

async function expectIpv6(cluster: TestCluster): Promise<void> {
  const serve = ['--command', '--', 'sh', '-c', 'hostname >/tmp/index.html; exec httpd -f -p 8080 -h /tmp'];
  try {
    for (const [name, nodeName] of Object.entries({ near: 'cp-0', far: GPU })) {
      const overrides = JSON.stringify({ spec: { nodeName, terminationGracePeriodSeconds: 0 } });
      await ctl(cluster, 'run', name, `--image=${IMAGE}`, `--overrides=${overrides}`, ...serve);
    }
    await ctl(cluster, 'wait', '--for=condition=Ready', 'pod/near', 'pod/far', '--timeout=60s');
    await ctl(cluster, 'expose', 'pod', 'far', '--port=8080', '--overrides={"spec":{"ipFamilies":["IPv6"]}}');
    const pod = await ctl(cluster, 'get', 'pod', 'far', '-o', 'jsonpath={.status.podIPs[1].ip}');
    const service = await ctl(cluster, 'get', 'service', 'far', '-o', 'jsonpath={.spec.clusterIP}');
    for (const address of [pod, service]) {
      const curl = ['curl', '-gsf', '-m', '5', '--retry', '5', '--retry-all-errors', `http://[${address}]:8080/`];
      expect(await ctl(cluster, 'exec', 'near', '--', ...curl)).toBe('far\n');
    }
  } finally {
    // Pods without a controller would stop later drains.
    await ctl(cluster, 'delete', 'pod/near', 'pod/far', 'service/far', '--ignore-not-found');
  }
}

async function expectKeysInPlace(cluster: TestCluster): Promise<void> {
  const keysOn = (name: string) => shOn(cluster, name, 'find /etc/kubernetes -name "*.key"');
  expect([await keysOn('worker-0'), await keysOn('worker-1')]).toEqual(['', '']);
  expect(await keysOn('cp-0')).toContain('/etc/kubernetes/pki/ca.key');
  expect(await shOn(cluster, 'cp-0', 'find /run/keelson /tmp -type f 2>/dev/null || true')).not.toMatch(/kubeadm\//);
  // kubeadm's own token, which nobody knows, lives for a minute. The server looks for expired ones now and then.
  await expect
    .poll(() => ctl(cluster, '-n', 'kube-system', 'get', 'secrets', '-o', 'name'), { timeout: 120_000 })
    .not.toMatch(/bootstrap-token|kubeadm-certs/);
}
