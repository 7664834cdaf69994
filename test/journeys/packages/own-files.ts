import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { shellOn } from '../../e2e/certificate-reader.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { ctl, sh, write } from '../commands.ts';
import type { Case } from '../journey.ts';

const APISERVER = 'metadata:\n  annotations: { example.com/patched: "yes" }\n';
const ETCD = 'metadata: { labels: { patched: "once" } }\n';
const flannel = join(import.meta.dirname, '../../../lab/testing/flannel.yaml');

/** Gives the cluster a pod network and patches of the user's own. */
export function writeOwnFiles(cluster: TestCluster): void {
  for (const name of ['cni', 'patches', 'patches-of-worker']) mkdirSync(join(cluster.folder, name));
  cpSync(flannel, join(cluster.folder, 'cni/flannel.yaml'));
  write(cluster, 'patches/kube-apiserver0+merge.yaml', APISERVER);
  write(cluster, 'patches/etcd0+merge.yaml', ETCD);
  write(cluster, 'patches/kubeletconfiguration.yaml', 'maxPods: 51\n');
  write(cluster, 'patches-of-worker/kubeletconfiguration.yaml', 'maxPods: 52\n');
  cluster.editConfig(({ spec }) => {
    spec.network = { cni: { kind: 'manifest', manifests: ['./cni/flannel.yaml'] } };
    spec.kubeadm.patches = './patches';
    spec.hosts[1].patches = './patches-of-worker';
  });
}

export const ownFileCases: readonly Case[] = [
  {
    name: 'the user’s pod network is the only one, and its missing object comes back',
    run: async (cluster) => {
      const get = (...args: readonly string[]) => ctl(cluster, '-n', 'kube-flannel', 'get', ...args);
      expect(await get('daemonsets', '-o', 'name')).toBe('daemonset.apps/flannel\n');
      expect(await get('daemonset', 'flannel', '-o', 'jsonpath={.status.numberReady}')).toBe('2');
      const managers = await get('configmap', 'flannel', '-o', 'yaml', '--show-managed-fields');
      expect(managers).toMatch(/manager: keelson\s+operation: Apply/);
      expect(managers).toContain('keelson.dev/applied: sha256:');
      // keelson puts a missing object back, and changes nothing else.
      await ctl(cluster, 'delete', 'clusterrolebinding', 'flannel');
      const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
      expect(plan.stdout).toMatch(/create ClusterRoleBinding flannel of \.\/cni\/flannel\.yaml:\d+/);
      expect(plan.stdout).toMatch(/\b1 step\b/);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'a broken manifest and another subnet are refused by file and line',
    run: async (cluster) => {
      const own = join(cluster.folder, 'cni/flannel.yaml');
      write(cluster, 'cni/flannel.yaml', 'kind: Nothing\n');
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
    },
  },
  {
    name: 'the patches reach the static pods and each node’s kubelet',
    run: async (cluster) => {
      expect(await ctl(cluster, 'get', 'nodes', '-o', 'jsonpath={.items[*].status.capacity.pods}')).toBe('51 52');
      const manifests = '/etc/kubernetes/manifests';
      expect(await sh(cluster, `cat ${manifests}/kube-apiserver.yaml`)).toContain('example.com/patched: "yes"');
      expect(await sh(cluster, `cat ${manifests}/etcd.yaml`)).toContain('patched: once');
      expect(await sh(cluster, 'stat -c "%a %U %n" /etc/keelson/patches /etc/keelson/patches/*')).toBe(
        [
          '700 root /etc/keelson/patches',
          '600 root /etc/keelson/patches/etcd0+merge.yaml',
          '600 root /etc/keelson/patches/kube-apiserver0+merge.yaml',
          '600 root /etc/keelson/patches/kubeletconfiguration.yaml',
          '',
        ].join('\n'),
      );
      expect(await shellOn(cluster.machine('worker-0'))('ls /etc/keelson/patches')).toBe('kubeletconfiguration.yaml\n');
    },
  },
  {
    name: 'a patch of etcd’s volumes is refused, and another patch reaches it',
    run: async (cluster) => {
      write(cluster, 'patches/etcd0+merge.yaml', 'spec: { volumes: [] }\n');
      const refused = await cluster.keelson(['plan']);
      expect(refused.exitCode).toBe(1);
      expect(refused.stderr).toContain('./patches/etcd0+merge.yaml: spec.volumes cannot be patched');
      write(cluster, 'patches/etcd0+merge.yaml', ETCD.replace('once', 'twice'));
      const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
      expect(plan.stdout).toContain('/etc/kubernetes/manifests/etcd.yaml');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      const labels = () => ctl(cluster, '-n', 'kube-system', 'get', 'pod', 'etcd-cp-0', '--show-labels');
      // The kubelet reports the changed pod a moment later.
      await expect.poll(labels, { timeout: 60_000 }).toContain('patched=twice');
    },
  },
];
