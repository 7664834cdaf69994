import type { BaseFiles, GoModule, GoProgram, ImageRecipe, Recipe } from './recipe.ts';
import { etcdRecipe, program } from './recipe.ts';

// The recipe of a bundle for a whole Kubernetes cluster. Beyond the recipe for etcd machines it has kubectl, the control plane, kube-proxy, CoreDNS, flannel as
// the pod network, and images for tests and load balancers.

const goModules = {
  ...etcdRecipe.goModules,
  // This version is not always the one that kubeadm names: it also stands in for a release that is no Go module.
  coredns: { path: 'github.com/coredns/coredns', version: 'v1.14.2', versionVariables: [] },
  flannel: {
    path: 'github.com/flannel-io/flannel',
    version: 'v0.26.7',
    versionVariables: ['github.com/flannel-io/flannel/pkg/version.Version'],
  },
  // The last release that has the flannel plug-in.
  'cni-plugins-v0': {
    path: 'github.com/containernetworking/plugins',
    version: 'v0.9.1',
    versionVariables: ['github.com/containernetworking/plugins/pkg/utils/buildversion.BuildVersion'],
  },
} as const satisfies Record<string, GoModule>;

const kubernetesPrograms = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'] as const;

/** The plug-ins of kubeadm's Corefile, and those that operators often add. The others would bring the clouds' libraries, which are most of CoreDNS' build. */
const corednsPlugins =
  'autopath bind cache errors file forward health hosts kubernetes loadbalance log loop metrics ready reload rewrite template';

const corednsMain = `package main

import (
${corednsPlugins.replace(/(\S+) ?/g, `\t_ "${goModules.coredns.path}/plugin/$1"\n`)}\t"${goModules.coredns.path}/coremain"
)

func main() { coremain.Run() }
`;

const goPrograms: readonly GoProgram[] = [
  ...etcdRecipe.goPrograms,
  ...kubernetesPrograms.map((name) => program(name, 'kubernetes', `k8s.io/kubernetes/cmd/${name}`)),
  program('kubectl', 'kubernetes', 'k8s.io/kubernetes/cmd/kubectl', '/usr/local/bin'),
  { ...program('coredns', 'coredns', '.'), main: corednsMain },
  // The first back end needs a C compiler, and the second a cloud's libraries.
  { ...program('flanneld', 'flannel', '.'), without: ['pkg/backend/udp', 'pkg/backend/tencentvpc'] },
  program('flannel', 'cni-plugins-v0', 'github.com/containernetworking/plugins/plugins/meta/flannel', '/opt/cni/bin'),
];

const busybox = '/bin/busybox';

/** The programs with which flannel's manifests copy files to the host. */
const copying: BaseFiles = {
  programs: [busybox],
  plugins: [],
  links: { '/bin/cp': busybox, '/bin/sh': busybox, '/bin/sleep': busybox },
};

const iptables = '/usr/sbin/xtables-nft-multi';
const iptablesNames = ['iptables', 'ip6tables'].flatMap((name) => [name, `${name}-save`, `${name}-restore`]);

/** The programs with which kube-proxy and flannel change packet filters. */
const packetFilter: BaseFiles = {
  programs: [iptables, '/usr/sbin/conntrack', '/usr/sbin/ipset', '/usr/sbin/nft'],
  plugins: ['xtables'],
  links: Object.fromEntries(iptablesNames.map((name) => [`/usr/sbin/${name}`, iptables])),
};

/** Without modprobe, a kube-proxy that starts in nftables mode leaves the rules of IPVS. */
const proxyTools: BaseFiles = {
  ...packetFilter,
  programs: [...packetFilter.programs, '/bin/kmod'],
  links: { ...packetFilter.links, '/sbin/modprobe': '/bin/kmod' },
};

/** The commands of busybox in the image for tests. wget is left out, since it crashes in Debian's static busybox; curl is there. */
const applets =
  'cat cp date echo env false grep head hostname httpd id ip ls mkdir nc ping ps rm sed seq sh sleep sort tail test true vi wc';

const testTools: BaseFiles = {
  programs: [busybox, '/usr/bin/curl'],
  plugins: [],
  links: Object.fromEntries(applets.split(' ').map((name) => [`/bin/${name}`, busybox])),
};

/** flannel's images have the names that flannel's own manifest expects. */
const flannelImage = `ghcr.io/flannel-io/flannel:${goModules.flannel.version}`;
const flannelPluginImage = 'ghcr.io/flannel-io/flannel-cni-plugin:v1.6.2-flannel1';

const images: readonly ImageRecipe[] = [
  ...etcdRecipe.images,
  controlPlane('kube-apiserver'),
  controlPlane('kube-controller-manager'),
  controlPlane('kube-scheduler'),
  { ...controlPlane('kube-proxy'), base: proxyTools },
  // Upstream's program may bind port 53 through a file capability, which the lab's archives cannot hold.
  { name: 'coredns', programs: { coredns: 'coredns' }, asRoot: true, system: true },
  {
    name: 'flannel',
    reference: flannelImage,
    programs: { flanneld: 'flanneld' },
    system: true,
    base: {
      programs: [...copying.programs, ...packetFilter.programs],
      plugins: packetFilter.plugins,
      links: { ...copying.links, ...packetFilter.links },
    },
  },
  {
    name: 'flannel-cni-plugin',
    reference: flannelPluginImage,
    programs: { flannel: 'flannel' },
    system: true,
    base: copying,
  },
  {
    name: 'busybox',
    reference: 'keelson.dev/lab/busybox:1.35.0',
    programs: {},
    ownEntrypoint: ['/bin/sh'],
    system: true,
    base: testTools,
  },
  // The load balancers are programs of the base file system. Their scripts start them as upstream's entry points do.
  {
    name: 'haproxy',
    reference: 'keelson.dev/lab/haproxy:2.6.12',
    programs: {},
    scripts: { 'docker-entrypoint.sh': '[ "$1" != haproxy ] || { shift && set -- haproxy -W -db "$@"; }\nexec "$@"' },
    system: true,
    base: {
      programs: ['/usr/local/sbin/haproxy', '/bin/sh'],
      from: { '/usr/local/sbin/haproxy': '/usr/sbin/haproxy', '/bin/sh': '/bin/dash' },
      plugins: [],
      links: {},
    },
  },
  {
    name: 'keepalived',
    reference: 'keelson.dev/lab/keepalived:2.2.7',
    programs: {},
    scripts: {
      run: 'exec /usr/local/sbin/keepalived -f /usr/local/etc/keepalived/keepalived.conf --dont-fork --log-console --vrrp --pid=/tmp/keepalived.pid --vrrp_pid=/tmp/vrrp.pid',
    },
    system: true,
    base: {
      programs: ['/usr/local/sbin/keepalived', busybox, '/usr/bin/curl'],
      from: { '/usr/local/sbin/keepalived': '/usr/sbin/keepalived' },
      plugins: [],
      links: { '/bin/sh': busybox },
    },
  },
];

export const clusterRecipe = {
  goModules,
  goPrograms,
  debianPrograms: etcdRecipe.debianPrograms,
  images,
} satisfies Recipe;

function controlPlane(name: (typeof kubernetesPrograms)[number]): ImageRecipe {
  return { name, programs: { [name]: name }, system: true };
}
