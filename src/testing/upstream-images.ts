import { compareVersions, parseVersion } from '../model/version.ts';

// What the real images contain. The lab builds its images from this table, and the simulation runs only the programs in it. It was taken from the projects'
// build files, not from keelson's own rules.

export interface UpstreamImage {
  /** The last part of the repository, which a mirror keeps. */
  readonly name: string;
  /** The form of the row's tags. By default any. */
  readonly tags?: RegExp;
  /** The first version of the row, and the first one after it. */
  readonly from?: string;
  readonly before?: string;
  /** Absolute paths. Of an image with a whole distribution, only those that keelson or the tests run. */
  readonly programs: readonly string[];
  readonly entrypoint: readonly string[];
  readonly command?: readonly string[];
  /** By default root. */
  readonly user?: string;
  /** The repository and the files that say so. */
  readonly source: string;
}

const inDirectory = (directory: string, names: string): string[] =>
  names.split(' ').map((name) => `${directory}/${name}`);

const alpine = inDirectory('/bin', 'busybox cp sh sleep');
const packetFilter = inDirectory(
  '/usr/sbin',
  'nft xtables-nft-multi iptables iptables-save iptables-restore ip6tables ip6tables-save ip6tables-restore',
);

const etcdOfKubernetes = {
  name: 'etcd',
  tags: /^\d+\.\d+\.\d+-\d+$/,
  // It also has the first two of earlier minor versions, under names such as etcd-3.4.18.
  programs: [...inDirectory('/usr/local/bin', 'etcd etcdctl migrate migrate-if-needed.sh'), '/bin/sh'],
  entrypoint: [],
  source: 'kubernetes/kubernetes v1.34.1: cluster/images/etcd/Dockerfile and Makefile',
};

const kubeProxy = {
  name: 'kube-proxy',
  programs: [
    '/usr/local/bin/kube-proxy',
    '/usr/sbin/ipset',
    '/bin/kmod',
    '/sbin/modprobe',
    '/go-runner',
    ...packetFilter,
  ],
  entrypoint: [],
  source: 'kubernetes/release: images/build/distroless-iptables/distroless/Dockerfile',
};

/** The first row that fits an image counts. */
export const upstreamImages: readonly UpstreamImage[] = [
  {
    name: 'pause',
    programs: ['/pause'],
    entrypoint: ['/pause'],
    user: '65535:65535',
    source: 'kubernetes/kubernetes v1.34.1: build/pause/Dockerfile',
  },
  // Later tags of this form are copies of etcd's own images: kubernetes/k8s.io#8596 and #8530.
  { ...etcdOfKubernetes, before: '3.5.23' },
  { ...etcdOfKubernetes, from: '3.6.0', before: '3.6.5' },
  {
    name: 'etcd',
    programs: inDirectory('/usr/local/bin', 'etcd etcdctl etcdutl'),
    entrypoint: [],
    command: ['/usr/local/bin/etcd'],
    source: 'etcd-io/etcd v3.5.21: Dockerfile-release.amd64; v3.6.5: Dockerfile',
  },
  ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map((name) => ({
    name,
    programs: [`/usr/local/bin/${name}`, '/go-runner'],
    entrypoint: ['/go-runner'],
    source: 'kubernetes/kubernetes v1.34.1: build/server-image/Dockerfile and build/common.sh',
  })),
  // From 1.32 on kube-proxy does not run conntrack, and its base image has dropped it since.
  { ...kubeProxy, before: '1.32.0', programs: [...kubeProxy.programs, '/usr/sbin/conntrack'] },
  kubeProxy,
  {
    name: 'coredns',
    programs: ['/coredns'],
    entrypoint: ['/coredns'],
    user: '65532:65532',
    source: 'coredns/coredns v1.14.2: Dockerfile',
  },
  {
    name: 'flannel',
    programs: ['/opt/bin/flanneld', ...alpine, ...packetFilter],
    entrypoint: ['/opt/bin/flanneld'],
    source: 'flannel-io/flannel v0.26.7: images/Dockerfile',
  },
  {
    name: 'flannel-cni-plugin',
    programs: ['/flannel', ...alpine],
    entrypoint: [],
    command: ['/bin/sh'],
    source: 'flannel-io/cni-plugin: Dockerfile.image',
  },
  {
    name: 'haproxy',
    programs: ['/usr/local/sbin/haproxy', '/usr/local/bin/docker-entrypoint.sh', '/bin/sh'],
    entrypoint: ['docker-entrypoint.sh'],
    command: ['haproxy', '-f', '/usr/local/etc/haproxy/haproxy.cfg'],
    user: '99:99',
    source: 'docker-library/haproxy: 2.8/Dockerfile',
  },
  {
    name: 'keepalived',
    programs: ['/usr/local/sbin/keepalived', '/container/tool/run', '/usr/bin/curl', ...alpine],
    entrypoint: ['/container/tool/run'],
    source: 'osixia/docker-keepalived 2.0.20: image/Dockerfile and image/service/keepalived/process.sh',
  },
  {
    name: 'metrics-server',
    programs: ['/metrics-server'],
    entrypoint: ['/metrics-server'],
    user: '65534',
    source: 'kubernetes-sigs/metrics-server: Dockerfile',
  },
  {
    name: 'node-problem-detector',
    programs: ['/node-problem-detector'],
    entrypoint: [
      '/node-problem-detector',
      '--config.system-log-monitor=/config/kernel-monitor.json,/config/readonly-monitor.json',
    ],
    source: 'kubernetes/node-problem-detector v1.34.0: Dockerfile',
  },
];

/** Returns the row of an image; undefined for an image that the table does not know. */
export function upstreamImage(reference: string): UpstreamImage | undefined {
  const [, name, tag = ''] = /([^/:@]+)(?::([^/:@]+))?(?:@[^/]*)?$/.exec(reference) ?? [];
  const isBefore = (version: string): boolean => parseVersion(tag) !== null && compareVersions(tag, version) < 0;
  return upstreamImages.find(
    (row) =>
      row.name === name &&
      (row.tags?.test(tag) ?? true) &&
      (row.from === undefined || !isBefore(row.from)) &&
      (row.before === undefined || isBefore(row.before)),
  );
}

/** Returns the path of a program that is given by its path or its name; undefined if the image lacks it. */
export function pathIn({ programs }: UpstreamImage, program: string): string | undefined {
  return programs.find((path) => path === program || path.endsWith(`/${program}`));
}
