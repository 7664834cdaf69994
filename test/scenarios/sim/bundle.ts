import { createHash } from 'node:crypto';
import type { BundleManifest } from '../../../src/desired/bundle.ts';
import { stopOnTheWayTo } from '../../../src/desired/etcd-versions.ts';
import { etcdTagOf } from '../../../src/testing/sim/versions.ts';

type Entry = readonly [name: string, version: string, folder: string];

const ETCD_PROGRAMS = (kubernetes: string, containerd = 'v2.4.2'): Entry[] => [
  ['kubeadm', kubernetes, '/usr/local/bin'],
  ['kubelet', kubernetes, '/usr/local/bin'],
  ['containerd', containerd, '/usr/local/bin'],
  ['runc', '1.3.3', '/usr/local/sbin'],
];

const ETCD_IMAGES = (kubernetes: string, tag = etcdTagOf(kubernetes), sandbox = '3.10.2'): [string, string][] => [
  ['registry.k8s.io/etcd', tag],
  ...[stopOnTheWayTo(kubernetes) ?? []].flat().map((stop): [string, string] => ['registry.k8s.io/etcd', `v${stop}`]),
  ['registry.k8s.io/pause', sandbox],
];

/** A small bundle: what a machine for etcd needs. */
export const bundle = bundleOf('v1.36.3', ETCD_PROGRAMS('v1.36.3'), ETCD_IMAGES('v1.36.3'));

/** Returns a bundle for whole clusters of a version, with the etcd of this tag instead of kubeadm's. */
export function clusterBundle(
  version: string,
  etcdTag?: string,
  containerd?: string,
  sandbox?: string,
): BundleManifest {
  const ofVersion = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'];
  return bundleOf(
    version,
    [...ETCD_PROGRAMS(version, containerd), ['kubectl', version, '/usr/local/bin']],
    [
      ...ETCD_IMAGES(version, etcdTag, sandbox),
      ...ofVersion.map((name): [string, string] => [`registry.k8s.io/${name}`, version]),
      ['registry.k8s.io/coredns/coredns', 'v1.14.2'],
      ['docker.io/library/haproxy', '2.8'],
      ['docker.io/osixia/keepalived', '2.0.20'],
    ],
  );
}

function bundleOf(
  kubernetesVersion: string,
  programs: readonly Entry[],
  images: readonly (readonly [string, string])[],
): BundleManifest {
  return {
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Bundle',
    kubernetesVersion,
    architecture: 'amd64',
    files: programs.map(([name, version, folder]) => ({
      name,
      version,
      path: `files/${name}`,
      sha256: hash(`${name} ${version}`),
      sizeBytes: 40_000_000,
      install: `${folder}/${name}`,
      mode: '0755',
    })),
    images: images.map(([name, version]) => ({
      name: `${name}:${version}`,
      version: version.replace(/-0$/, ''),
      path: `images/${hash(`${name} ${version}`)}.tar`,
      sha256: hash(`${name} ${version}`),
      sizeBytes: 20_000_000,
    })),
  };
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
