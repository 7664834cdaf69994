import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { shellOn } from './certificate-reader.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

// Tests nodes whose software comes from packages, with a pod network and patches of the user's own.

const APISERVER = 'metadata:\n  annotations: { example.com/patched: "yes" }\n';
const ETCD = 'metadata: { labels: { patched: "once" } }\n';
const flannel = join(import.meta.dirname, '../../lab/testing/flannel.yaml');

describe('packages, and files of the user’s', () => {
  let cluster: TestCluster;
  const controlPlane = () => cluster.machine('cp-0');
  const on = (name: string, command: string) => shellOn(cluster.machine(name))(command);
  const put = (path: string, text: string): void => {
    mkdirSync(join(cluster.folder, path, '..'), { recursive: true });
    writeFileSync(join(cluster.folder, path), text);
  };

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-node-sources',
      source: 'packages',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: async (file, lab) => {
        file.spec.network = { cni: { kind: 'manifest', manifests: ['./cni/flannel.yaml'] } };
        file.spec.kubeadm.patches = './patches';
        file.spec.hosts[1].patches = './patches-of-worker';
        // This is the file that Debian's package of containerd 2 brings. It makes containerd look for CNI plug-ins where nobody puts them.
        const brought = readFileSync(join(import.meta.dirname, '../containerd/debian.toml'), 'utf8');
        for (const machine of lab.machines()) await machine.writeFile('/etc/containerd/config.toml', brought);
      },
    });
    mkdirSync(join(cluster.folder, 'cni'));
    cpSync(flannel, join(cluster.folder, 'cni/flannel.yaml'));
    put('patches/kube-apiserver0+merge.yaml', APISERVER);
    put('patches/etcd0+merge.yaml', ETCD);
    put('patches/kubeletconfiguration.yaml', 'maxPods: 51\n');
    put('patches-of-worker/kubeletconfiguration.yaml', 'maxPods: 52\n');
    await cluster.install();
  }, 400_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('become a cluster, of which nothing is left to do', { timeout: 120_000 }, async () => {
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect((await cluster.keelsonEnds(0, ['apply', '--yes'])).stdout).toMatch(/[Nn]othing to do/);
    await cluster.keelsonEnds(0, ['status']);
    await on('cp-0', 'apt-get -q -y install kubectl');
    const nodes = await kubectl(
      controlPlane(),
      'get',
      'nodes',
      '-o',
      'jsonpath={range .items[*]}{.metadata.name}|{.status.conditions[?(@.type=="Ready")].status}|{.status.capacity.pods}{"\\n"}{end}',
    );
    expect(nodes.trim().split('\n')).toEqual(['cp-0|True|51', 'worker-0|True|52']);
  });

  it('have packages at the exact version, held there, and a containerd that finds CNI plug-ins', async () => {
    for (const { name } of cluster.machines()) {
      const versions = await on(name, "dpkg-query -W -f '${Package} ${Version}\\n' kubelet kubeadm");
      const packaged = `${defaultKubernetesVersion.slice(1)}-1.1`;
      expect(versions).toBe(`kubeadm ${packaged}\nkubelet ${packaged}\n`);
      expect((await on(name, 'apt-mark showhold')).split('\n')).toEqual(expect.arrayContaining(['kubeadm', 'kubelet']));
      expect(await on(name, 'readlink /proc/$(pgrep -x kubelet)/exe')).toBe('/usr/bin/kubelet\n');
      expect(await on(name, 'containerd config dump | grep -E "bin_dirs? ="')).toContain('/opt/cni/bin');
    }
  });

  it('have the user’s pod network, and no other', async () => {
    const get = (...args: readonly string[]) => kubectl(controlPlane(), '-n', 'kube-flannel', 'get', ...args);
    expect(await get('daemonsets', '-o', 'name')).toBe('daemonset.apps/flannel\n');
    expect(await get('daemonset', 'flannel', '-o', 'jsonpath={.status.numberReady}')).toBe('2');
    const managers = await get('configmap', 'flannel', '-o', 'yaml', '--show-managed-fields');
    expect(managers).toMatch(/manager: keelson\s+operation: Apply/);
    expect(managers).toContain('keelson.dev/applied: sha256:');
    // keelson puts a missing object back, and changes nothing else.
    await kubectl(controlPlane(), 'delete', 'clusterrolebinding', 'flannel');
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toMatch(/create ClusterRoleBinding flannel of \.\/cni\/flannel\.yaml:\d+/);
    expect(plan.stdout).toMatch(/\b1 step\b/);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('that is told another subnet is refused by its place, before anything is asked', async () => {
    const own = join(cluster.folder, 'cni/flannel.yaml');
    put('cni/flannel.yaml', 'kind: Nothing\n');
    const bad = await cluster.keelson(['plan']);
    expect(bad.exitCode).toBe(1);
    expect(bad.stderr).toContain('./cni/flannel.yaml:1: Nothing: apiVersion is missing');
    cpSync(flannel, own);
    cluster.editConfig((file) => {
      file.spec.network.podSubnet = '10.245.0.0/16';
    });
    const other = await cluster.keelson(['plan']);
    expect(other.exitCode).toBe(1);
    expect(other.stderr).toMatch(
      /\.\/cni\/flannel\.yaml:\d+: ConfigMap flannel: data\["net-conf\.json"\]\.Network is 10\.244\.0\.0\/16, but spec\.network\.podSubnet 10\.245\.0\.0\/16/,
    );
    cluster.editConfig((file) => {
      delete file.spec.network.podSubnet;
    });
  });

  it('are patched as kubeadm patches, and etcd stays so when its manifest is made again', async () => {
    const manifests = '/etc/kubernetes/manifests';
    expect(await on('cp-0', `cat ${manifests}/kube-apiserver.yaml`)).toContain('example.com/patched: "yes"');
    expect(await on('cp-0', `cat ${manifests}/etcd.yaml`)).toContain('patched: once');
    expect(await on('cp-0', 'stat -c "%a %U %n" /etc/keelson/patches /etc/keelson/patches/*')).toBe(
      [
        '700 root /etc/keelson/patches',
        '600 root /etc/keelson/patches/etcd0+merge.yaml',
        '600 root /etc/keelson/patches/kube-apiserver0+merge.yaml',
        '600 root /etc/keelson/patches/kubeletconfiguration.yaml',
        '',
      ].join('\n'),
    );
    expect(await on('worker-0', 'ls /etc/keelson/patches')).toBe('kubeletconfiguration.yaml\n');
  });

  it('another patch of etcd reaches it by the next apply', { timeout: 180_000 }, async () => {
    put('patches/etcd0+merge.yaml', ETCD.replace('once', 'twice'));
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toContain('/etc/kubernetes/manifests/etcd.yaml');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    const labels = () => kubectl(controlPlane(), '-n', 'kube-system', 'get', 'pod', 'etcd-cp-0', '--show-labels');
    // The kubelet reports the changed pod a moment later.
    await expect.poll(labels, { timeout: 60_000 }).toContain('patched=twice');
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    put('patches/etcd0+merge.yaml', 'spec: { volumes: [] }\n');
    const refused = await cluster.keelson(['plan']);
    expect(refused.exitCode).toBe(1);
    expect(refused.stderr).toContain('./patches/etcd0+merge.yaml: spec.volumes cannot be patched');
  });
});
