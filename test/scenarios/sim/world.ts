import { configDigest } from '../../../src/config/digest.ts';
import { readKubeManifests } from '../../../src/config/fields/kube-manifests.ts';
import { ClusterConfig } from '../../../src/config/schema.ts';
import { isOfRuntime } from '../../../src/desired/bundle.ts';
import { etcdCa } from '../../../src/desired/certificates.ts';
import { clusterKeyFiles } from '../../../src/desired/cluster-keys.ts';
import { desire } from '../../../src/desired/desire.ts';
import { nodesOf } from '../../../src/desired/nodes.ts';
import { noFiles } from '../../../src/desired/operator-files.ts';
import type { Desired, Software } from '../../../src/desired/types.ts';
import type { Encryptable } from '../../../src/model/encryptable.ts';
import type { KeyAlgorithm } from '../../../src/model/x509.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import { type Policy, standardPolicy } from '../../../src/plan/policy.ts';
import type { Issuer } from '../../../src/ports/issuer.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { DatedLeaf } from '../../../src/testing/sim/issuer.ts';
import { bundle, clusterBundle } from './bundle.ts';

export interface Shape {
  /** The number of etcd's members: machines of their own, or with a stacked etcd the control planes. */
  members: number;
  source: Software['source'];
  /** The version of Kubernetes; by default v1.36.3. */
  version?: string;
  /** `spec.upgrade.trial`. A bundle then holds that version too, unless `through` says otherwise. */
  trial?: string;
  /** The tag of etcd's image; by default the one that kubeadm brings. */
  etcdTag?: string;
  /** The version of the bundle's containerd; by default v2.4.2. With packages it stands for `software.containerdFrom`. */
  containerd?: string;
  /** The tag of the bundle's sandbox image; by default 3.10.2. */
  sandbox?: string;
  /** The versions on the way to it that the bundle holds. */
  through?: readonly string[];
  /** The Kubernetes cluster; absent for an etcd alone. */
  nodes?: {
    topology: 'stacked' | 'external';
    controlPlanes: number;
    workers: number;
    /** `without` names machines that cluster.yaml does not list, and `first` the one that it lists before all others. */
    without?: readonly string[];
    first?: string;
    /** The load balancer before the API servers; by default one of the user's own. */
    balancer?: Balancer;
    /** The number of the load balancer's own machines, with `hosts`. */
    balancers?: number;
  };
  /** Names of etcd's machines that cluster.yaml does not list. */
  withoutMembers?: readonly string[];
  /** `spec.encryption.resources`. */
  encryption?: readonly Encryptable[];
  /** Whether kubeadm gets a patch for the kubelet of each node. */
  patched?: true;
  /** Whether the pod network is {@link OTHER_NETWORK}, and not flannel. */
  otherNetwork?: true;
  /** Whether the API servers verify the kubelets' serving certificates. */
  verifiesKubelets?: true;
  /** Whether cluster.yaml has `spec.hardening`. */
  hardened?: true;
  /** `spec.pki.serviceAccountAlgorithm`. */
  tokenKey?: KeyAlgorithm;
  /** The company's CAs for Kubernetes: the fields of `spec.pki`, and what their files hold. */
  company?: { pki: object; files: Pick<Subject['files'], 'cas'> };
  /** The changes to the cluster.yaml that such a cluster is made with. */
  changed?: readonly ConfigChange[];
}

/** keelson's own load balancer as services on control planes, on machines of its own, in static pods, or on each node; or kube-vip, also one that does not run. */
export type Balancer = keyof typeof balancers;

const VIRTUAL = '10.77.0.100';
const haproxy = { kind: 'haproxy-keepalived', virtualIP: VIRTUAL };
const kubeVip = { kind: 'kube-vip', virtualIP: VIRTUAL };
const balancers = {
  services: { endpoint: `${VIRTUAL}:8443`, loadBalancer: haproxy },
  hosts: { endpoint: `${VIRTUAL}:6443`, loadBalancer: { ...haproxy, hosts: 'load-balancer' } },
  pods: { endpoint: `${VIRTUAL}:8443`, loadBalancer: { ...haproxy, runAs: 'static-pod' } },
  local: { loadBalancer: { kind: 'local' } },
  'kube-vip': { endpoint: `${VIRTUAL}:6443`, loadBalancer: kubeVip },
  'broken-kube-vip': {
    endpoint: `${VIRTUAL}:6443`,
    loadBalancer: { ...kubeVip, images: { kubeVip: 'registry.example.com/kube-vip:broken' } },
  },
} as const;

// biome-ignore lint/suspicious/noExplicitAny: a file that is still to be checked
type Spec = any;

/** The changes that people make to cluster.yaml when the cluster is there. */
const configChanges = {
  'no timers': (spec: Spec) => {
    spec.disable = ['renewal', 'backups'];
  },
  'an argument of the API server': (spec: Spec) => {
    spec.controlPlane.apiServer = { extraArgs: [{ name: 'profiling', value: 'false' }] };
  },
  'a feature gate that v1.36 no longer has': (spec: Spec) => {
    spec.controlPlane.apiServer = {
      extraArgs: [{ name: 'feature-gates', value: 'WatchFromStorageWithoutResourceVersion=false' }],
    };
  },
  'a feature gate with which v1.35 does not start': (spec: Spec) => {
    spec.controlPlane.apiServer = { extraArgs: [{ name: 'feature-gates', value: 'AllAlpha=true' }] };
  },
  'a value that the API server refuses when it starts': (spec: Spec) => {
    spec.controlPlane.apiServer = { extraArgs: [{ name: 'service-account-max-token-expiration', value: '1m' }] };
  },
  'an argument of the scheduler': (spec: Spec) => {
    spec.controlPlane.scheduler = { extraArgs: [{ name: 'profiling', value: 'false' }] };
  },
  'a name of the API server': (spec: Spec) => {
    spec.controlPlane.apiServer = { certSANs: ['api.example.com'] };
  },
  'an argument of etcd': (spec: Spec) => {
    spec.etcd = { ...spec.etcd, extraArgs: [{ name: 'snapshot-count', value: '5000' }] };
  },
  'an argument that etcd does not know': (spec: Spec) => {
    spec.etcd = { ...spec.etcd, extraArgs: [{ name: 'snapshot-cout', value: '5000' }] };
  },
  'a field of the kubelet': (spec: Spec) => {
    spec.kubelet = { maxPods: 50 };
  },
  'a field that the kubelet refuses': (spec: Spec) => {
    spec.kubelet = { imageGCHighThresholdPercent: 180 };
  },
  'a field of kube-proxy': (spec: Spec) => {
    spec.kubeProxy = { mode: 'nftables' };
  },
  'own encryption keys': (spec: Spec) => {
    spec.controlPlane.apiServer = {
      extraArgs: [{ name: 'encryption-provider-config', value: '/etc/kubernetes/pki/own.yaml' }],
    };
  },
  'the repository of images': (spec: Spec) => {
    spec.controlPlane.imageRepository = 'registry.example.com/k8s';
  },
  'the port of the API server': (spec: Spec) => {
    spec.controlPlane.apiServerPort = 6444;
  },
  'the address of the endpoint': (spec: Spec) => {
    spec.controlPlane = JSON.parse(JSON.stringify(spec.controlPlane).replaceAll(VIRTUAL, '10.77.0.101'));
  },
  'a DNS name as the endpoint': (spec: Spec) => {
    spec.controlPlane.endpoint &&= spec.controlPlane.endpoint.replace(/^[^:]+/, 'k8s.example.com');
  },
  'the pod network': (spec: Spec) => {
    spec.network = { cni: { kind: 'none' } };
  },
  'no kube-proxy': (spec: Spec) => {
    spec.network = { cni: { kind: 'none' }, withoutKubeProxy: true };
  },
  'what nodes are given': (spec: Spec) => {
    for (const host of spec.hosts.filter(({ roles: [role] }: Spec) => role === 'worker'))
      Object.assign(host, { zone: 'a', labels: { tier: 'front' }, taints: [{ key: 'batch', effect: 'NoSchedule' }] });
    for (const host of spec.hosts.filter(({ roles: [role] }: Spec) => role === 'control-plane')) host.taints = [];
  },
  'the address of etcd-1': (spec: Spec) => {
    for (const host of spec.hosts) if (host.name === 'etcd-1') host.address = '10.77.0.99';
  },
  'the address of worker-0': (spec: Spec) => {
    for (const host of spec.hosts) if (host.name === 'worker-0') host.address = '10.77.0.98';
  },
  'the addresses of etcd-1 and etcd-2': (spec: Spec) => {
    for (const host of spec.hosts) if (/^etcd-[12]$/.test(host.name)) host.address += '9';
  },
  'the addresses of all members': (spec: Spec) => {
    for (const host of spec.hosts) if (host.name.startsWith('etcd-')) host.address += '9';
  },
  'the address of cp-0': (spec: Spec) => {
    for (const host of spec.hosts) if (host.name === 'cp-0') host.address = host.address.replace(/\d+$/, '97');
  },
  'the network of all machines': (spec: Spec) => {
    Object.assign(spec, JSON.parse(JSON.stringify(spec).replaceAll('10.77.0.', '10.77.1.')));
  },
  'no endpoint': (spec: Spec) => {
    spec.controlPlane = {};
  },
  'people and namespaces': (spec: Spec) => {
    spec.access = { admins: ['oncall'], viewers: ['auditor', 'ci'] };
    spec.namespaces = [
      { name: 'shop', editors: ['ci'], quota: { cpu: 4, memory: '8Gi' } },
      { name: 'payments', admins: ['payments-lead'], podSecurity: 'restricted' },
    ];
  },
  'a quota for the pod network': (spec: Spec) => {
    spec.namespaces = [{ name: 'kube-flannel', quota: { pods: 100 } }];
  },
  'fewer people and namespaces': (spec: Spec) => {
    spec.access = { viewers: ['ci'] };
    spec.namespaces = [{ name: 'shop', editors: ['ci'] }];
  },
  'backups by the machines': (spec: Spec) => {
    spec.backup = {
      schedule: '6h',
      to: [
        { kind: 'ssh', url: 'backup@10.0.0.9:/srv/etcd' },
        { kind: 's3', endpoint: 'https://s3.example.com', bucket: 'etcd' },
      ],
    };
  },
  'backups to a file server': (spec: Spec) => {
    spec.backup = { schedule: '6h', keep: { last: 1 }, to: [{ kind: 'folder', path: '/mnt/backups' }] };
  },
  'renewal and maintenance by the machines': (spec: Spec) => {
    spec.pki = { autoRenew: true };
    spec.etcd = { ...spec.etcd, maintenance: { schedule: '0 3 * * sun' } };
  },
  'monitoring and add-ons': (spec: Spec) => {
    const isKubernetes = spec.controlPlane !== undefined;
    spec.monitoring = isKubernetes ? { readers: ['monitoring/prometheus'] } : {};
    if (isKubernetes) spec.addons = ['metrics-server', 'node-local-dns', 'node-problem-detector'];
  },
  'five workers at a time': (spec: Spec) => {
    spec.upgrade = { maxUnavailable: 5 };
  },
  'the cgroup driver': (spec: Spec) => {
    spec.runtime = { cgroupDriver: 'cgroupfs' };
  },
} satisfies Record<string, (spec: Spec) => void>;
export type ConfigChange = keyof typeof configChanges;
export const configChangeNames = Object.keys(configChanges) as [ConfigChange, ...ConfigChange[]];

/**
 * Reads the text of a shape. `stacked-3+1` is 3 control planes and 1 worker, `external-3+2+1` has 3 members before them, and `3` is an etcd alone.
 * `4-etcd-0` is etcd-1 to etcd-3. `stacked-4+1-cp-0^cp-3` is without cp-0, and lists cp-3 before all others. `stacked-1+1@pods` has that load balancer, and `stacked-1+1-lb-0@hosts:3` has one
 * on lb-1 and lb-2.
 */
export function shapeOf(text: string, source: Software['source']): Shape {
  const [, topology, counts = '', names = '', before, named, own] =
    /^(stacked|external)-([\d+]+)((?:-(?:cp|worker|lb|etcd)-\d+)*)(?:\^([^@]+))?(?:@([^:]+)(?::(\d+))?)?$/.exec(text) ??
    [];
  const [first = 0, second = 0, third = 0] = counts.split('+').map(Number);
  const gone = (of: RegExp): readonly string[] => (topology === undefined ? text : names).match(of) ?? [];
  const without = gone(/(?:cp|worker|lb)-\d+/g);
  const withoutMembers = gone(/etcd-\d+/g);
  const left = withoutMembers.length === 0 ? {} : { withoutMembers };
  const balancer = (Object.keys(balancers) as Balancer[]).find((one) => one === named);
  const more = {
    ...(balancer === undefined ? {} : { balancer }),
    ...(balancer === 'hosts' ? { balancers: Number(own ?? 2) } : {}),
    ...(without.length === 0 ? {} : { without }),
    ...(before === undefined ? {} : { first: before }),
  };
  const members = first - without.filter((name) => name.startsWith('cp')).length;
  if (topology === 'stacked')
    return { members, source, nodes: { topology, controlPlanes: first, workers: second, ...more } };
  if (topology === 'external')
    return { members: first, source, ...left, nodes: { topology, controlPlanes: second, workers: third, ...more } };
  return { members: Number.parseInt(text, 10), source, ...left };
}

export function shapeText({ members, nodes, withoutMembers = [] }: Shape): string {
  const left = withoutMembers.map((name) => `-${name}`).join('');
  if (nodes === undefined) return `${members}${left}`;
  const { topology, controlPlanes, workers, without = [], first, balancer, balancers: own } = nodes;
  const counts = topology === 'stacked' ? [controlPlanes, workers] : [members, controlPlanes, workers];
  const gone = `${left}${without.map((name) => `-${name}`).join('')}`;
  return `${topology}-${counts.join('+')}${gone}${first === undefined ? '' : `^${first}`}${balancer === undefined ? '' : `@${balancer}`}${own === undefined ? '' : `:${own}`}`;
}

/** The simulation's first moment. */
export const START = '2026-01-01T00:00:00.000Z';

const issuerOn = (day: string): Issuer =>
  createIssuer({ clock: { now: () => new Date(day), monotonicMs: () => 0, sleep: () => Promise.resolve() } });

const firstIssuer = issuerOn(START);

/** The age of a cluster's first CAs when the simulation begins. */
const CA_AGE_S = 400 * 86_400;
const oldIssuer = issuerOn(new Date(Date.parse(START) - CA_AGE_S * 1000).toISOString());

/**
 * The issuer of test certificates, which begin when the simulation does, or on the day that they name. A cluster's first CAs are over a year old, as most
 * users' are, and expire as if they were new. The CAs of a rotation have other names, and are new.
 */
export const issuer: Issuer = {
  ...firstIssuer,
  createCa: (spec) =>
    [etcdCa, ...clusterKeyFiles].some(({ commonName }) => commonName === spec.commonName)
      ? oldIssuer.createCa({ ...spec, validitySeconds: spec.validitySeconds + CA_AGE_S })
      : firstIssuer.createCa(spec),
  issue: ({ issuedOn, ...spec }: DatedLeaf, ca) =>
    (issuedOn === undefined ? firstIssuer : issuerOn(issuedOn)).issue(spec, ca),
  renewCa: ({ issuedOn, ...spec }: Pick<DatedLeaf, 'issuedOn' | 'validitySeconds'>, ca) =>
    (issuedOn === undefined ? firstIssuer : issuerOn(issuedOn)).renewCa(spec, ca),
  certify: ({ issuedOn, ...spec }: DatedLeaf, holder, ca) =>
    (issuedOn === undefined ? firstIssuer : issuerOn(issuedOn)).certify(spec, holder, ca),
};

const named = (name: string, address: string, count: number) =>
  Array.from({ length: count }, (_, n) => ({
    name: `${name}-${n}`,
    address: n < 10 ? `${address}${n}` : `10.77.${1 + Math.floor(n / 250)}.${n % 250}`,
    roles: [name],
  }));

function hostsOf({ members, nodes, withoutMembers = [] }: Shape) {
  const own = named('etcd', '10.77.0.1', members).filter(({ name }) => !withoutMembers.includes(name));
  if (nodes === undefined) return own;
  const { without = [], first } = nodes;
  const all = [
    ...(nodes.topology === 'external' ? own : []),
    ...named('cp', '10.77.0.2', nodes.controlPlanes).map((host) => ({ ...host, roles: ['control-plane'] })),
    ...named('worker', '10.77.0.3', nodes.workers),
    ...named('lb', '10.77.0.4', nodes.balancers ?? 0).map((host) => ({
      ...host,
      roles: ['load-balancer'],
    })),
  ].filter(({ name }) => !without.includes(name));
  return all.toSorted((a, b) => Number(b.name === first) - Number(a.name === first));
}

export function configOf(shape: Shape): ClusterConfig {
  const { source, nodes, version = 'v1.36.3' } = shape;
  const spec: Spec = {
    kubernetesVersion: version,
    software: { source },
    timeouts: { hostReturn: '2m', memberHealthy: '2m' },
    ...(nodes === undefined
      ? {}
      : {
          etcd: { topology: nodes.topology },
          // In the simulation every load balancer leads to any API server that is ready.
          controlPlane: {
            ...(nodes.balancer === undefined
              ? { endpoint: `${VIRTUAL}:6443`, loadBalancer: { kind: 'external' } }
              : balancers[nodes.balancer]),
          },
        }),
    hosts: hostsOf(shape),
  };
  for (const name of shape.changed ?? []) configChanges[name](spec);
  if (shape.verifiesKubelets)
    spec.controlPlane.apiServer = {
      extraArgs: [{ name: 'kubelet-certificate-authority', value: '/etc/kubernetes/pki/ca.crt' }],
    };
  if (shape.tokenKey !== undefined) spec.pki = { ...spec.pki, serviceAccountAlgorithm: shape.tokenKey };
  if (shape.company !== undefined) spec.pki = { ...spec.pki, ...shape.company.pki };
  if (shape.otherNetwork) spec.network = { cni: { kind: 'manifest', manifests: ['./cni.yaml'] } };
  if (shape.trial !== undefined) spec.upgrade = { ...spec.upgrade, trial: shape.trial };
  if (shape.hardened) spec.hardening = 'cis';
  if (shape.encryption !== undefined) spec.encryption = { resources: [...shape.encryption] };
  if (shape.etcdTag !== undefined) spec.etcd = { ...spec.etcd, imageTag: shape.etcdTag };
  return ClusterConfig.parse({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'lab' },
    spec,
  });
}

function softwareOf({
  source,
  nodes,
  version = 'v1.36.3',
  etcdTag,
  containerd,
  sandbox,
  through,
  trial,
}: Shape): Software {
  if (source === 'bundle') {
    const isSmall = nodes === undefined && version === bundle.kubernetesVersion && etcdTag === undefined;
    const manifest = isSmall ? bundle : clusterBundle(version, etcdTag, containerd, sandbox);
    const further = through ?? (trial === undefined ? undefined : [trial]);
    const way = further?.map((stop) => ({ directory: `/bundle/way/${stop}`, manifest: clusterBundle(stop) }));
    return { source, bundle: { directory: '/bundle', manifest }, ...(way === undefined ? {} : { way }) };
  }
  if (source === 'packages') {
    const way = through?.map((stop) => ({ version: stop, url: `https://packages.example/${stop}/` }));
    const repository = { url: 'https://packages.example/', signingKey: 'a public key\n' };
    const manifest = clusterBundle(version, undefined, containerd);
    const files = manifest.files.filter(({ name }) => isOfRuntime(name));
    const runtime =
      containerd === undefined
        ? {}
        : { runtime: { directory: '/bundle', manifest: { ...manifest, files, images: [] } } };
    return { source, repository, ...runtime, ...(way === undefined ? {} : { way }) };
  }
  return { source };
}

/** The line that the patch adds to the kubelet's configuration. */
export const KUBELET_PATCH = 'podPidsLimit: 4096';

export const OTHER_NETWORK = `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: agent, namespace: kube-system }
spec: { template: { spec: { hostNetwork: true, containers: [{ name: agent, image: "example.com/agent:1" }] } } }
`;

function filesOf({ patched, otherNetwork }: Shape, config: ClusterConfig): Subject['files'] {
  const files = otherNetwork ? { ...noFiles, manifests: readKubeManifests(OTHER_NETWORK, './cni.yaml') } : noFiles;
  if (patched !== true) return files;
  const patch = { name: 'kubeletconfiguration.yaml', content: `${KUBELET_PATCH}\n` };
  return { ...files, patches: Object.fromEntries(nodesOf(config).map(({ host }) => [host, [patch]])) };
}

const subjects = new Map<string, Subject>();

/** Returns the same object for the same shape, so that everything is rendered from it only once. */
export function subjectOf(shape: Shape): Subject {
  const key = [
    shapeText(shape),
    shape.source,
    shape.version,
    shape.trial,
    shape.through?.length,
    shape.etcdTag,
    shape.tokenKey,
    JSON.stringify(shape.company),
    shape.containerd,
    shape.sandbox,
    shape.patched,
    shape.otherNetwork,
    shape.verifiesKubelets,
    shape.hardened,
    ...(shape.through ?? []),
    ...(shape.changed ?? []),
    ...(shape.encryption ?? []),
  ].join();
  const known = subjects.get(key);
  if (known !== undefined) return known;
  const config = configOf(shape);
  const made: Subject = {
    config,
    configDigest: configDigest(config),
    software: softwareOf(shape),
    configuredCa: null,
    files: { ...filesOf(shape, config), ...shape.company?.files },
  };
  subjects.set(key, made);
  return made;
}

export function newCluster(shape: Shape, seed: number, from?: SimCluster): SimCluster {
  const { config, software } = subjectOf(shape);
  return new SimCluster({ config, software, seed, issuer, ...(from === undefined ? {} : { from }) });
}

const MOST_REMEMBERED = 100;
const desired = new WeakMap<ClusterConfig, Map<string, Desired>>();

/** Computes what is wanted only once for the same configuration and vault, because rendering it takes longer than the rest of a run. */
const rememberedDesire: typeof desire = (config, vault, software, configuredCa, files) => {
  const known = desired.get(config) ?? new Map<string, Desired>();
  desired.set(config, known);
  // The key has no recorded times: they differ from run to run, and nothing is rendered from them.
  const timeless = (name: string, value: unknown): unknown =>
    /^(?:createdAt|foundedAt|handedOverAt|appliedAt)$/.test(name)
      ? undefined
      : value instanceof Map
        ? [...value]
        : value;
  const key = JSON.stringify([vault, software.source, configuredCa, files?.released], timeless);
  const made = known.get(key) ?? desire(config, vault, software, configuredCa, files);
  // Each restore gives the cluster another id, with which nothing that was remembered fits any more.
  if (known.size >= MOST_REMEMBERED) known.clear();
  known.set(key, made);
  return made;
};

/** The policy that users get. */
export const policy: Policy = { ...standardPolicy, desire: rememberedDesire };
