import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { ciliumImages, confineCilium } from '../../lab/ecosystem/cilium.ts';
import { bundleWith } from '../../lab/ecosystem/images.ts';
import { shellOn } from '../e2e/certificate-reader.ts';
import { addValues, packChart, useHelm, writeCiliumValues } from '../e2e/charts.ts';
import { tell } from '../e2e/ha-cluster.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { configureForUse } from '../e2e/in-use/index.ts';
import { expectWorkloads, startWorkloads } from '../e2e/in-use/workloads.ts';
import { createNodes, kubectl } from '../e2e/nodes.ts';
import { applyObjects } from '../e2e/upgrade-cases.ts';
import { journey } from './journey.ts';

// A control plane and a worker are in use, and go from flannel to Cilium and back.

const PATIENT = { timeout: 180_000, interval: 2_000 };
const POLICY = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: shop, namespace: in-use }
spec:
  podSelector: { matchLabels: { app: shop } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: db } } }] }]
`;
const TRACES = `ip -o link; iptables-save; find /sys/fs/bpf /etc/cni /var/lib/cni /run/flannel /run/cilium 2>/dev/null; true`;
const OF_FLANNEL = /flannel|cni0|cbr0|: veth/i;

const folder = mkdtempSync(join(tmpdir(), 'keelson-pod-network-'));
const values = join(folder, 'cilium.yaml');
const made = [folder];
afterAll(() => {
  for (const path of made) rmSync(path, { recursive: true, force: true });
});

async function create(): Promise<TestCluster> {
  await useHelm();
  const bundle = await bundleWith(await ensureBundle({ content: 'cluster' }), await ciliumImages());
  made.push(bundle);
  return createNodes({
    name: 'pod-network',
    source: 'bundle',
    machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
    config: async (file, lab) => {
      for (const machine of lab.machines()) await confineCilium(machine);
      file.spec.software.bundle = bundle;
      file.spec.timeouts = { nodeReady: '5m' };
      configureForUse(file);
    },
  });
}

const ask = (cluster: TestCluster, ...args: string[]) => kubectl(cluster.machine('cp-0'), ...args);
const apply = (cluster: TestCluster, exitCode: number, ...flags: string[]) =>
  cluster.keelsonEnds(exitCode, ['apply', '--yes', ...flags], { timeoutMs: 900_000, onLine: tell });
const uids = async (cluster: TestCluster, ...selection: string[]) =>
  (await ask(cluster, 'get', 'pods', ...selection, '-o', 'jsonpath={.items[*].metadata.uid}')).split(' ');
const shopFrom = (cluster: TestCluster, pod: string) =>
  ask(cluster, '-n', 'in-use', 'exec', pod, '--', 'curl', '-sS', '--max-time', '3', 'http://shop').catch(String);

async function traces(cluster: TestCluster, of: RegExp): Promise<string[]> {
  const texts = await Promise.all(cluster.machines().map((machine) => shellOn(machine)(TRACES)));
  return texts.flatMap((text) => text.split('\n')).filter((line) => of.test(line));
}

/** Returns the process ids of what the replacement must not restart. */
function onHostNetwork(cluster: TestCluster): Promise<string> {
  return shellOn(cluster.machine('cp-0'))('pidof etcd kube-apiserver kube-proxy');
}

async function expectPolicy(cluster: TestCluster): Promise<void> {
  for (const pod of ['db-0', 'db-1']) await expect.poll(() => shopFrom(cluster, pod), PATIENT).toBe('open\n');
  await expect.poll(() => shopFrom(cluster, 'debug'), PATIENT).toContain('timed out');
}

let flannel: unknown;

journey(create, [
  {
    name: 'flannel is installed and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await startWorkloads(cluster.machine('cp-0'), cluster.machines());
      await expect.poll(() => shopFrom(cluster, 'debug'), PATIENT).toBe('open\n');
    },
  },
  {
    name: 'Cilium replaces flannel, but only by name, and all pods and their data stay',
    needed: true,
    run: async (cluster) => {
      await applyObjects(cluster.machine('cp-0'), POLICY);
      expect(await shopFrom(cluster, 'debug')).toBe('open\n');
      const chart = await packChart('cilium', folder);
      writeCiliumValues(values, { ipam: { mode: 'kubernetes' } });
      cluster.editConfig(({ spec }) => {
        flannel = spec.network;
        spec.network = { cni: { kind: 'chart', chart, name: 'cilium', namespace: 'kube-system', values } };
      });
      const [pods, processes] = [await uids(cluster, '-n', 'in-use'), await onHostNetwork(cluster)];
      expect((await apply(cluster, 5)).stderr).toContain('--remove flannel');
      expect(await traces(cluster, /flannel\.1/)).toHaveLength(2);

      await apply(cluster, 0, '--remove', 'flannel');
      const backup = '**/lab-before-pod-network-*.backup';
      expect([cluster.folder, cluster.vault].flatMap((cwd) => globSync(backup, { cwd }))).toHaveLength(1);
      await expectWorkloads(cluster.machine('cp-0'));
      await expectPolicy(cluster);
      expect([await uids(cluster, '-n', 'in-use'), await onHostNetwork(cluster)]).toEqual([pods, processes]);
      // A pod that had stayed on flannel would still have its veth interface.
      await expect.poll(() => traces(cluster, OF_FLANNEL), PATIENT).toEqual([]);
      const objects = () => ask(cluster, 'get', 'namespaces,clusterroles,clusterrolebindings', '-o', 'name');
      await expect.poll(objects, PATIENT).not.toContain('flannel');
      expect(await ask(cluster, 'get', 'nodes', '-o', 'jsonpath={..annotations}')).not.toContain('flannel');
    },
  },
  {
    name: 'changed values restart Cilium’s agents',
    run: async (cluster) => {
      const agents = () => uids(cluster, '-n', 'kube-system', '-l', 'k8s-app=cilium');
      const before = await agents();
      addValues(values, { rollOutCiliumPods: true, bpf: { policyMapMax: 8192 } });
      const { steps } = await cluster.document(0, ['plan']);
      expect(steps).toContainEqual(expect.objectContaining({ kind: 'pod-network', risk: 'disruptive' }));
      expect(JSON.stringify(steps)).toMatch(/DaemonSet kube-system\/cilium[^"]*restart/);
      await apply(cluster, 0);
      expect((await agents()).map((uid) => before.includes(uid))).toEqual([false, false]);
      await expectWorkloads(cluster.machine('cp-0'));
      await expectPolicy(cluster);
    },
  },
  {
    name: 'flannel comes back, once the webhook no longer has to admit its pods',
    run: async (cluster) => {
      cluster.editConfig(({ spec }) => {
        spec.network = flannel;
      });
      expect((await apply(cluster, 5, '--remove', 'cilium')).stderr).toContain('policy.example.com');
      const path = '/webhooks/0/namespaceSelector/matchExpressions/0/values/-';
      const patch = JSON.stringify([{ op: 'add', path, value: 'kube-flannel' }]);
      await ask(cluster, 'patch', 'validatingwebhookconfiguration', 'policy', '--type=json', '-p', patch);

      await apply(cluster, 0, '--remove', 'cilium');
      await expectWorkloads(cluster.machine('cp-0'));
      await expect.poll(() => shopFrom(cluster, 'debug'), PATIENT).toBe('open\n');
      await expect.poll(() => traces(cluster, /cilium|lxc/i), PATIENT).toEqual([]);
      expect(await ask(cluster, '-n', 'kube-system', 'get', 'all,secrets', '-o', 'name')).not.toContain('cilium');
      const { findings } = await cluster.document(3, ['status']);
      expect(findings).toContainEqual(expect.objectContaining({ code: 'status.policies-ignored', severity: 'error' }));
      await ask(cluster, '-n', 'in-use', 'delete', 'networkpolicy', 'shop');
    },
  },
]);
