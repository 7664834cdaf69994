import { desire } from '../../desired/desire.ts';
import type { Software } from '../../desired/types.ts';
import type { DiskFact, PreflightFacts } from '../../facts/preflight/types.ts';
import type { Fact, HostFacts, View } from '../../facts/types.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import type { VaultState } from '../../ports/vault.ts';
import { placed } from './certificates.ts';
import { configOf } from './config.ts';
import { filesFact, machineFacts, nodeFact } from './facts.ts';
import { type Applied, inventoryOf } from './inventory.ts';
import { etcdPod } from './pod.ts';

// Hand-written views of three healthy machines. Each test overrides the part that it is about.

export const AT = '2026-01-01T00:00:00.000Z';
export const HOSTS = ['etcd-0', 'etcd-1', 'etcd-2'].map(hostId);

type Known<Facts> = { [N in keyof Facts]: NonNullable<Facts[N]> extends Fact<infer T> ? T : never };
/** A subset of a machine's facts, given as plain values. */
export type SomeFacts = Partial<Known<HostFacts>>;

interface SceneHost {
  name: string;
  address: string;
  role: 'etcd' | 'control-plane' | 'worker';
}

const TRIO: readonly SceneHost[] = HOSTS.map((name, n) => ({ name, address: `10.77.0.1${n}`, role: 'etcd' }));

export interface Scene {
  /** The machines; by default three etcd machines. */
  hosts?: readonly SceneHost[];
  /** Additional YAML lines for `spec`, indented by two spaces. */
  spec?: string;
  /** The Kubernetes version; v1.36.3 by default. */
  kubernetesVersion?: string;
  software?: Software;
  vault?: VaultState;
  /** PEM of the CA that `spec.pki.ca` names. */
  configuredCa?: string;
  /** Overrides for facts, by machine name. The key `all` applies to every machine. */
  facts?: Partial<Record<string, SomeFacts>>;
  preflight?: Partial<Record<string, Partial<Known<PreflightFacts>>>>;
  /** Machines that cannot be reached. */
  away?: readonly string[];
  etcd?: View['facts']['etcd'];
  kube?: View['facts']['kube'];
}

export function known<T>(value: T): Fact<T> {
  return { is: 'known', value, at: AT };
}

export const GiB = 2 ** 30;

export function disk(change: Partial<DiskFact> = {}): DiskFact {
  const good = { mount: '/', writable: true, type: 'ext2/ext3', sizeBytes: 100 * GiB, availableBytes: 80 * GiB };
  return { ...good, inodes: 6_000_000, freeInodes: 5_900_000, ...change };
}

export function disks(change: Readonly<Record<string, Partial<DiskFact>>> = {}): Map<string, DiskFact> {
  const folders = [
    '/var/lib/etcd',
    '/var/lib/containerd',
    '/var/lib/kubelet',
    '/etc/kubernetes',
    '/var/lib/keelson',
    '/run',
  ];
  const all = [...folders, '/usr/local/bin', '/usr/local/sbin'];
  return new Map(all.map((path) => [path, disk(change[path] ?? change.all)]));
}

export const absentVault: VaultState = { is: 'absent' };

type OpenVault = Extract<VaultState, { is: 'open' }>;

export function openVault(
  phase: 'founding' | 'founded' | 'handed-over',
  { inventory, ...more }: Partial<Omit<OpenVault, 'inventory'>> & { inventory?: Applied } = {},
): OpenVault {
  return {
    is: 'open',
    identity: {
      clusterUid: 'uid-1',
      clusterToken: 'token-1',
      createdAt: AT,
      etcd: { phase, ...(phase === 'founding' ? {} : { clusterId: 'c1', foundedAt: AT }) },
    },
    hasCaKey: true,
    clusterKeys: new Map(),
    reseal: null,
    ...(inventory === undefined ? {} : { inventory: inventoryOf(inventory) }),
    ...more,
  };
}

/** Returns the facts of a machine that is ready to become an etcd member. */
export function goodFacts(host: HostId, n = 0): Known<HostFacts> {
  return {
    machine: machineFacts({ machineId: `machine-${n}`, bootId: `boot-${n}`, hostname: host }),
    record: { is: 'absent' },
    files: filesFact(),
    units: new Map([
      ['containerd.service', unit()],
      ['kubelet.service', unit()],
    ]),
    tools: new Map([
      ['kubelet', { path: '/usr/bin/kubelet', version: '1.36.3', stamp: '' }],
      ['kubeadm', { path: '/usr/bin/kubeadm', version: '1.36.3', stamp: '' }],
      ['containerd', { path: '/usr/bin/containerd', version: '2.4.2', stamp: '' }],
    ]),
    runtime: {
      is: 'containerd',
      cgroupDriver: 'systemd',
      sandboxImage: 'registry.k8s.io/pause:3.10.2',
      restrictsOomScore: false,
    },
    images: ['registry.k8s.io/etcd:3.6.8-0', 'registry.k8s.io/pause:3.10.2'],
    manifests: {
      founding: { is: 'made', text: etcdPod, by: 'host', config: '', stamp: '' },
      running: { is: 'made', text: etcdPod, by: 'host', config: '', stamp: '' },
    },
    etcdData: { is: 'absent' },
    etcdProcess: { is: 'absent' },
    node: null,
    components: null,
    balancer: null,
    balancerUse: new Map(),
    endpoint: null,
    endpointName: null,
    formerPeers: new Map(),
    traits: null,
    artefacts: new Map(),
    foundSoftware: { programs: new Map(), hasState: false },
  };
}

/** The facts of a machine that will become a node, but has not joined yet. */
const bareNode: SomeFacts = { node: nodeFact({ sysctls: new Map([['net.ipv4.ip_forward', '1']]) }) };

export function unit(active = 'active') {
  return {
    loaded: true,
    active,
    sub: '',
    enabled: true,
    needsReload: false,
    mainPid: 10,
    execStart: '',
    execStartFrom: [],
    argv: [],
    startedAt: 1,
    settledAt: 1,
  };
}

function goodPreflight(n: number, addresses: readonly string[]): Known<PreflightFacts> {
  return {
    clock: { earliestMs: -10, latestMs: 10 },
    listeners: [{ address: '0.0.0.0', port: 22, process: 'sshd', pid: 5 }],
    disks: disks(),
    fsync: Array.from({ length: 200 }, () => 0.4),
    hostKeys: [`ssh-ed25519 AAAA${n}`],
    nodeFiles: [],
    peers: {
      self: { is: 'reached' },
      others: new Map(
        addresses.filter((_, other) => other !== n).map((address) => [address, { is: 'reached' as const }]),
      ),
    },
    forwarding: { is: 'works' },
    routers: [],
    usersEndpoint: null,
    packages: null,
    registries: new Map(),
    booleansOff: [],
    ways: new Map(),
    overlay: null,
    fitness: {
      cpus: 4,
      memoryKiB: 8 * 2 ** 20,
      lacks: [],
      addresses: [
        { interface: 'lo', cidr: '127.0.0.1/8' },
        { interface: 'eth0', cidr: `${addresses[n]}/24` },
      ],
      routes: [{ destination: '10.77.0.0/24', interface: 'eth0' }],
    },
  };
}

/** Returns the facts of a machine on which keelson has installed etcd: the manifest and the certificates exist, and etcd is running. */
export function runsEtcd(facts: SomeFacts = {}): SomeFacts {
  return {
    files: placed(),
    etcdProcess: { is: 'running', pid: 77, argv: [] },
    etcdData: { is: 'data', mode: '700', owner: 'root:root' },
    ...facts,
  };
}

/** Wraps each value in a `Fact`. The cast is needed because `Object.fromEntries` loses the types of the keys. */
function factsOf<Facts>(values: Known<Facts>, fact: (value: unknown) => Fact<unknown> = known): Facts {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, fact(value)])) as Facts;
}

export const unasked = { is: 'unknown', because: 'nobody has asked' } as const;

/** Returns a machine's facts in which only `facts` are known. All other facts are unknown, with the reason given in `others`. */
export function hostFacts(facts: SomeFacts, others: Extract<Fact<never>, { is: 'unknown' }> = unasked): HostFacts {
  return { ...factsOf<HostFacts>(goodFacts(hostId('cp-0')), () => others), ...factsOf<Partial<HostFacts>>(facts) };
}

export function scene({
  hosts = TRIO,
  spec = '',
  kubernetesVersion = 'v1.36.3',
  software,
  vault,
  configuredCa,
  facts = {},
  preflight = {},
  away = [],
  etcd,
  kube,
}: Scene = {}): {
  view: View;
  preflight: ReadonlyMap<HostId, PreflightFacts>;
} {
  const config = configOf(textOf(spec, software?.source ?? 'preinstalled', hosts, kubernetesVersion));
  const state = vault ?? absentVault;
  const desired = desire(config, state, software ?? { source: 'preinstalled' }, configuredCa);
  const addresses = desired.machines.map((m) => m.address);
  const ids = desired.machines.map((m) => m.id);
  const lost = { is: 'unknown', because: 'it does not answer', code: 'host.unreachable' } as const;
  const told = (host: HostId) => (away.includes(host) ? () => lost : known);
  return {
    view: {
      desired,
      facts: {
        hosts: new Map(
          ids.map((host, n) => {
            const role = hosts[n]?.role ?? 'etcd';
            const own = { ...goodFacts(host, n), ...(role === 'etcd' ? {} : bareNode), ...facts.all, ...facts[host] };
            return [host, factsOf<HostFacts>(own, told(host))];
          }),
        ),
        etcd: etcd ?? known({ endpoints: new Map() }),
        kube: kube ?? known({ servers: new Map(), cluster: null }),
        vault: known(state),
      },
    },
    preflight: new Map(
      ids.map((host, n) => {
        const own = { ...goodPreflight(n, addresses), ...preflight.all, ...preflight[host] };
        return [host, factsOf<PreflightFacts>(own, told(host))];
      }),
    ),
  };
}

function textOf(spec: string, source: string, hosts: readonly SceneHost[], kubernetesVersion: string): string {
  const software = source === 'bundle' ? '{ source: bundle, bundle: ./bundle }' : `{ source: ${source} }`;
  return `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: ${kubernetesVersion}
  software: ${software}
${spec}
  hosts:
${hosts.map(({ name, address, role }) => `    - { name: ${name}, address: ${address}, roles: [${role}] }`).join('\n')}
`;
}
