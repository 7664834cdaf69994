import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { ciliumImages, confineCilium } from '../../lab/ecosystem/cilium.ts';
import { bundleWith } from '../../lab/ecosystem/images.ts';
import { shellOn } from './certificate-reader.ts';
import { packChart, useHelm, writeCiliumValues } from './charts.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse } from './in-use/index.ts';
import { expectWorkloads, startWorkloads } from './in-use/workloads.ts';
import { bootIdsOf, createNodes, kubectl } from './nodes.ts';
import { applyObjects, NEWEST, wantNewest } from './upgrade-cases.ts';

const LONG = { timeout: 1_800_000 };
const PATIENT = { timeout: 300_000, interval: 2_000 };
const POLICY = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: shop, namespace: in-use }
spec:
  podSelector: { matchLabels: { app: shop } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: db } } }] }]
`;

/**
 * Makes the cases of a cluster in use with Cilium from its chart, which begins with the Kubernetes version `from`. They follow one another. Beside kube-proxy,
 * Cilium also attaches its programs as it does on kernels before 6.6.
 */
export function testCilium({ from, replacesProxy }: { from: string; replacesProxy: boolean }): void {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-cilium-'));
  const bundles = { older: '', newest: '' };
  const kernelSettings = () =>
    ['unprivileged_bpf_disabled', 'timer_migration'].map((name) => readFileSync(`/proc/sys/kernel/${name}`, 'utf8'));
  const before = kernelSettings();
  beforeAll(async () => {
    await useHelm();
    const images = await ciliumImages();
    bundles.older = await bundleWith(await ensureBundle({ content: 'cluster', kubernetesVersion: from }), images);
    bundles.newest = await bundleWith(await ensureBundle({ content: 'cluster' }), images);
  }, 2 * LONG.timeout);
  afterAll(() => {
    for (const path of [folder, ...Object.values(bundles)]) rmSync(path, { recursive: true, force: true });
  });

  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const keelson = (...args: string[]) => cluster.keelsonEnds(0, args, { timeoutMs: LONG.timeout, onLine: tell });
  const shopFrom = (pod: string) =>
    kubectl(cp(), '-n', 'in-use', 'exec', pod, '--', 'curl', '-sS', '--max-time', '3', 'http://shop').catch(String);

  async function expectNetwork(): Promise<void> {
    await expectWorkloads(cp());
    for (const pod of ['db-0', 'db-1']) await expect.poll(() => shopFrom(pod), PATIENT).toBe('open\n');
    await expect.poll(() => shopFrom('debug'), { ...PATIENT, message: 'the policy holds' }).toContain('timed out');
    expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
    const daemonSets = await kubectl(
      cp(),
      '-n',
      'kube-system',
      'get',
      'daemonsets',
      '-o',
      'jsonpath={.items[*].metadata.name}',
    );
    expect(daemonSets).toBe(replacesProxy ? 'cilium' : 'cilium kube-proxy');
  }

  beforeAll(async () => {
    const [chart, values] = [await packChart('cilium', folder), join(folder, 'cilium.yaml')];
    cluster = await createNodes({
      name: 'e2e-cilium',
      source: 'bundle',
      kubernetesVersion: from,
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: async (file, lab) => {
        const { spec } = file;
        for (const machine of lab.machines()) await confineCilium(machine);
        const api = { k8sServiceHost: lab.machine('cp-0').address, k8sServicePort: 6443 };
        const pool = {
          ipam: { operator: { clusterPoolIPv4PodCIDRList: ['10.244.0.0/16'] } },
          bpf: { enableTCX: false },
        };
        writeCiliumValues(
          values,
          replacesProxy ? { ipam: { mode: 'kubernetes' }, kubeProxyReplacement: true, ...api } : pool,
        );
        spec.software.bundle = bundles.older;
        spec.network = { cni: { kind: 'chart', chart, name: 'cilium', namespace: 'kube-system', values } };
        if (replacesProxy) [spec.network.withoutKubeProxy, spec.kubeProxy] = [true, undefined];
        spec.timeouts = { nodeReady: '10m' };
        configureForUse(file);
      },
    });
  }, LONG.timeout);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('lets pods reach each other and Services, and holds a NetworkPolicy', LONG, async () => {
    await keelson('hosts', 'trust', '--yes');
    await keelson('apply', '--yes');
    await startWorkloads(cp(), cluster.machines());
    await expect.poll(() => shopFrom('debug'), PATIENT).toBe('open\n');
    await applyObjects(cp(), POLICY);
    await expectNetwork();
    const { kubernetes } = await cluster.document(0, ['status']);
    expect(kubernetes.workloads).toContainEqual(expect.objectContaining({ name: 'cilium', wanted: 2 }));
    expect(kernelSettings(), 'the computer’s own kernel settings').toEqual(before);
  });

  it('goes through an upgrade', LONG, async () => {
    await wantNewest(cluster, bundles.newest);
    await keelson('apply', '--yes');
    expect(await kubectl(cp(), 'get', 'nodes', '-o', 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}')).toBe(
      `${NEWEST} ${NEWEST}`,
    );
    await expectNetwork();
  });

  it('goes through a rotation of all keys, which restarts Cilium’s pods', LONG, async () => {
    const agents = () => kubectl(cp(), '-n', 'kube-system', 'get', 'pods', '-l', 'k8s-app=cilium', '-o', 'name');
    const old = (await agents()).trim().split('\n');
    await keelson('rotate', 'all', '--yes');
    for (const pod of old) expect(await agents()).not.toContain(pod);
    await expectNetwork();
  });

  it('goes through a reboot', LONG, async () => {
    const ids = await bootIdsOf(cluster);
    await keelson('reboot', '--all', '--yes');
    for (const id of await bootIdsOf(cluster)) expect(ids).not.toContain(id);
    await expectNetwork();
  });

  it('leaves no program, interface, rule or file of Cilium after a reset', LONG, async () => {
    const traces = `ip -o link; iptables-save; find /sys/fs/bpf /etc/cni /opt/cni /etc/sysctl.d /run/cilium 2>/dev/null
      for link in $(ls /sys/class/net); do tc filter show dev $link ingress; tc filter show dev $link egress; done; cut -d " " -f 2 /proc/mounts`;
    const found = async (name: string) =>
      (await shellOn(cluster.machine(name))(traces)).split('\n').filter((line) => /cilium|cil_|lxc/i.test(line));
    expect(await found('worker-0')).not.toEqual([]);
    await keelson('reset', '--confirm', 'lab');
    for (const { name } of cluster.machines()) expect(await found(name), name).toEqual([]);
  });
}
