import { describe, expect, it } from 'vitest';
import { bundle } from '../../../test/scenarios/sim/bundle.ts';
import type { FitnessFact, PeersFact, Reach } from '../../facts/preflight/types.ts';
import type { EndpointFact, MachineFacts } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { hostId } from '../../model/ids.ts';
import { filesFact, machineFacts, recordFact } from '../../testing/views/facts.ts';
import { CLUSTER_HOSTS, controlPlaneNode, runningCluster, STACKED } from '../../testing/views/nodes.ts';
import { disk, known, openVault, type Scene, scene } from '../../testing/views/scene.ts';
import { checks, preflightFindings } from './index.ts';

/** `SEVERITY HOST: MESSAGE` of one check. */
function found(code: ErrorCode, options: Scene): string[] {
  const check = checks.find((c) => c.code === code);
  if (check === undefined) throw new Error(`there is no check ${code}`);
  return check.judge(scene(options)).map((f) => `${f.severity} ${f.host ?? '-'}: ${f.message}`);
}

const bare = (change: Scene = {}): Scene => ({ hosts: CLUSTER_HOSTS, spec: STACKED, ...change });

const good = (() => {
  const fact = scene(bare()).preflight.get(hostId('cp-0'))?.fitness;
  if (fact?.is !== 'known') throw new Error('the scene has no fitness');
  return fact.value;
})();
const brings = (host: string, change: Partial<FitnessFact>, more: Scene = {}): Scene =>
  bare({ ...more, preflight: { [host]: { fitness: { ...good, addresses: [], ...change } } } });
const listens = (host: string, port: number, process: string, more: Scene = {}): Scene =>
  bare({ ...more, preflight: { [host]: { listeners: [{ address: '127.0.0.1', port, process, pid: 9 }] } } });

const LOG_DISK = disk({ mount: '/var/log', sizeBytes: 20 * 2 ** 30, availableBytes: 15 * 2 ** 30 });
const audited = (space: string): Scene =>
  bare({
    spec: `${STACKED}\n  audit: { space: ${space} }`,
    preflight: { 'cp-0': { disks: new Map([['/var/log/kubernetes/audit', LOG_DISK]]) } },
  });

/** Changes the machine facts of worker-0, and adds `spec` to cluster.yaml. */
const machineIs = (change: Partial<MachineFacts>, spec: string): Scene =>
  bare({
    spec: `${STACKED}\n${spec}`,
    facts: { 'worker-0': { machine: machineFacts({ machineId: 'machine-3', ...change }) } },
  });

const packages = { source: 'packages', repository: { url: 'https://packages.example/', signingKey: '' } } as const;

/** On worker-0 containerd looks for plug-ins in Debian's directory and has the configuration `text`. */
function configured(source: 'packages' | 'preinstalled', text: string): Scene {
  const runtime = { is: 'containerd', cgroupDriver: 'cgroupfs', sandboxImage: '', restrictsOomScore: false } as const;
  return bare({
    software: source === 'packages' ? packages : { source },
    facts: {
      'worker-0': {
        runtime: { ...runtime, cniPlugins: ['/usr/lib/cni'] },
        files: filesFact({ '/etc/containerd/config.toml': text }),
      },
    },
  });
}

const reached: Reach = { is: 'reached' };
const lost: Reach = { is: 'failed', why: 'No route to host' };
/** Each machine reaches the others on `port`, except the pairs in `broken`, each `FROM TO`. Nothing listens on the machines in `silent`. */
const ways = (port: number, broken: readonly string[], silent: readonly string[] = []): Scene =>
  bare({
    preflight: Object.fromEntries(
      CLUSTER_HOSTS.map(({ name, role }) => {
        const others = CLUSTER_HOSTS.filter((h) => h.role === 'control-plane' && h.name !== name).map(
          (h): [string, Reach] => [h.address, broken.includes(`${name} ${h.name}`) ? lost : reached],
        );
        const self = role === 'worker' ? null : silent.includes(name) ? lost : reached;
        const fact: PeersFact = { self, others: new Map(others) };
        return [name, { ways: new Map([[port, fact]]) }];
      }),
    ),
  });

const ours = { record: recordFact() };

interface Case {
  code: ErrorCode;
  when: string;
  bad: Scene;
  says: readonly string[];
  good: Scene;
}

const OWN_BALANCER = `  etcd: { topology: stacked }
  controlPlane: { endpoint: "10.77.0.100:8443", loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100 } }`;
const hears = (id: number, from: string): Scene =>
  bare({ spec: OWN_BALANCER, preflight: { 'cp-1': { routers: [{ id, from }] } } });

const atEndpoint = (host: string, heard: EndpointFact): Scene =>
  bare({ preflight: { [host]: { usersEndpoint: heard } } });

const cases: readonly Case[] = [
  {
    code: 'endpoint.timeout',
    when: 'nothing is at an endpoint of which cluster.yaml says no more',
    bad: {
      ...atEndpoint('cp-1', { is: 'timed-out' }),
      spec: STACKED.replace(', loadBalancer: { kind: external }', ''),
    },
    says: [
      'error cp-1: api.example.com:6443, as seen from cp-1: no answer: the connection is neither accepted nor refused',
    ],
    good: atEndpoint('cp-1', { is: 'refused' }),
  },
  {
    code: 'endpoint.timeout',
    when: 'the user says that the load balancer is there: it may wait for an API server',
    bad: atEndpoint('cp-1', { is: 'timed-out' }),
    says: [
      'warning cp-1: api.example.com:6443, as seen from cp-1: no answer: the connection is neither accepted nor refused',
    ],
    good: atEndpoint('cp-1', { is: 'refused' }),
  },
  {
    code: 'endpoint.timeout',
    when: 'no way leads there',
    bad: atEndpoint('cp-0', { is: 'unreachable', why: 'No route to host' }),
    says: ['error cp-0: api.example.com:6443, as seen from cp-0: the address cannot be reached: No route to host'],
    good: atEndpoint('cp-0', { is: 'silent' }),
  },
  {
    code: 'load-balancer.router-id',
    when: 'another group has the virtual router id',
    bad: hears(51, '10.77.0.7'),
    says: [
      'error cp-1: 10.77.0.7 announces itself as virtual router 51 on the network of cp-1: that ID is already in use',
    ],
    good: hears(52, '10.77.0.7'),
  },
  {
    code: 'load-balancer.router-id',
    when: 'a stranger and not one of the group itself announces it',
    bad: hears(51, '10.77.0.9'),
    says: [
      'error cp-1: 10.77.0.9 announces itself as virtual router 51 on the network of cp-1: that ID is already in use',
    ],
    good: hears(51, '10.77.0.20'),
  },
  {
    code: 'check.processors',
    when: 'a control plane has one CPU',
    bad: brings('cp-0', { cpus: 1 }),
    says: ['error cp-0: cp-0 has one CPU; a control plane needs 2'],
    good: brings('worker-0', { cpus: 1 }),
  },
  {
    code: 'check.processors',
    when: 'and kubeadm need not mind',
    bad: brings('cp-0', { cpus: 1 }, { spec: `${STACKED}\n  kubeadm: { ignorePreflightErrors: [numcpu] }` }),
    says: ['warning cp-0: cp-0 has one CPU; a control plane needs 2'],
    good: brings('cp-0', { cpus: 2 }),
  },
  {
    code: 'check.memory',
    when: 'kubeadm would refuse a control plane',
    bad: brings('cp-0', { memoryKiB: 1700 * 1024 - 1 }),
    says: ['error cp-0: cp-0 has 1.6 GiB of memory; kubeadm refuses a control plane with less than 1700 MiB'],
    good: brings('cp-0', { memoryKiB: 1.95 * 2 ** 20 }),
  },
  {
    code: 'check.memory',
    when: 'it is less than there should be',
    bad: brings('cp-0', { memoryKiB: 1700 * 1024 }),
    says: ['warning cp-0: cp-0 has 1.6 GiB of memory; a control plane should have 2 GiB'],
    good: brings('cp-0', { memoryKiB: 2 ** 21 }),
  },
  {
    code: 'check.memory',
    when: 'a worker has little',
    bad: brings('worker-0', { memoryKiB: 2 ** 20 }),
    says: ['warning worker-0: worker-0 has 1 GiB of memory; 2 GiB is the least that leaves room for pods'],
    good: brings('worker-0', { memoryKiB: 2 ** 21 }),
  },
  {
    code: 'check.networks',
    when: 'pods would have addresses of a machine’s own networks',
    bad: brings('worker-0', {
      addresses: [{ interface: 'eth1', cidr: '10.244.3.1/24' }],
      routes: [
        { destination: '10.244.3.0/24', interface: 'eth1' },
        { destination: '10.96.0.10', interface: 'wg0' },
      ],
    }),
    says: [
      'error worker-0: spec.network.podSubnet 10.244.0.0/16 overlaps the address 10.244.3.1/24 of eth1 of worker-0',
      'error worker-0: spec.network.serviceSubnet 10.96.0.0/12 overlaps the route to 10.96.0.10 by wg0 of worker-0',
    ],
    good: brings('worker-0', {
      addresses: [{ interface: 'cni0', cidr: '10.244.3.1/24' }],
      routes: [
        { destination: '0.0.0.0/0', interface: 'eth0' },
        { destination: '10.0.0.0/8', interface: 'eth1' },
      ],
    }),
  },
  {
    code: 'check.tools',
    when: 'kubeadm lacks a program',
    bad: brings('worker-0', { lacks: ['losetup'] }),
    says: ['error worker-0: worker-0 lacks losetup'],
    good: brings('worker-0', {}),
  },
  {
    code: 'check.tools',
    when: 'a node has no iptables, and no package will bring it',
    bad: brings('worker-0', { lacks: ['iptables'] }),
    says: ['warning worker-0: worker-0 lacks iptables: keelson reset cannot remove the rules for Services there'],
    good: brings('worker-0', { lacks: ['iptables'] }, { software: packages }),
  },
  {
    code: 'check.kernel',
    when: 'the memory controller is switched off',
    bad: brings('worker-0', { cgroupControllers: ['cpuset', 'cpu', 'io', 'pids'] }),
    says: ['error worker-0: the kernel of worker-0 lacks cgroup controllers that Kubernetes needs: memory'],
    good: brings('worker-0', { cgroupControllers: ['cpuset', 'cpu', 'memory', 'pids'] }),
  },
  {
    code: 'check.kernel',
    when: 'flannel’s module cannot be loaded',
    bad: brings('worker-0', { missingModules: ['br_netfilter'] }),
    says: ['error worker-0: the kernel of worker-0 cannot load br_netfilter'],
    good: brings('worker-0', {}),
  },
  {
    code: 'check.address',
    when: 'a machine has another address',
    bad: brings('worker-0', { addresses: [{ interface: 'eth0', cidr: '10.77.0.99/24' }] }),
    says: ['error worker-0: worker-0 does not have the address 10.77.0.30 that cluster.yaml gives it'],
    good: brings('worker-0', { addresses: [{ interface: 'eth0', cidr: '10.77.0.30/24' }] }),
  },
  {
    code: 'check.address',
    when: 'a control plane has its address from DHCP',
    bad: brings('cp-0', { addresses: [{ interface: 'eth0', cidr: '10.77.0.20/24' }], leased: ['10.77.0.20/24'] }),
    says: ['warning cp-0: cp-0 has only leased its address 10.77.0.20'],
    good: brings('cp-0', { addresses: [{ interface: 'eth0', cidr: '10.77.0.20/24' }], leased: ['192.168.0.5/24'] }),
  },
  {
    code: 'check.disk-space',
    when: 'the audit log may outgrow its disk',
    bad: audited('50Gi'),
    says: ['error cp-0: the audit log may grow to 50 GiB, but /var/log on cp-0 has 15 GiB of 20 GiB free'],
    good: audited('5Gi'),
  },
  {
    code: 'check.port',
    when: 'another program has the API server’s port, on whatever address',
    bad: listens('cp-0', 6443, 'nginx'),
    says: ['error cp-0: port 6443 on cp-0, for the API server, is taken by nginx (pid 9)'],
    good: listens('worker-0', 6443, 'nginx'),
  },
  {
    code: 'check.port',
    when: 'a scheduler runs that keelson has not made',
    bad: listens('cp-0', 10259, 'kube-scheduler'),
    says: ['error cp-0: port 10259 on cp-0, for the scheduler, is taken by kube-scheduler (pid 9)'],
    good: listens('cp-0', 10259, 'kube-scheduler', { vault: openVault('handed-over'), facts: { 'cp-0': ours } }),
  },
  {
    code: 'check.port',
    when: 'kube-proxy’s port of a worker is taken',
    bad: listens('worker-0', 10256, 'python3'),
    says: ['error worker-0: port 10256 on worker-0, for kube-proxy’s health, is taken by python3 (pid 9)'],
    good: listens('worker-0', 10257, 'python3'),
  },
  {
    code: 'check.peers',
    when: 'a worker does not reach an API server',
    bad: ways(6443, ['worker-0 cp-1']),
    says: ['error worker-0: worker-0 does not reach cp-1 on port 6443 (No route to host)'],
    good: ways(6443, ['worker-0 cp-1'], ['cp-1']),
  },
  {
    code: 'check.peers',
    when: 'nobody reaches one',
    bad: ways(6443, ['worker-0 cp-1', 'cp-0 cp-1', 'cp-2 cp-1']),
    says: ['error cp-1: no other machine reaches cp-1 on port 6443 (No route to host)'],
    good: ways(6443, []),
  },
  {
    code: 'check.peers',
    when: 'control planes do not reach each other’s etcd',
    bad: ways(2380, ['cp-0 cp-1']),
    says: ['error cp-0: cp-0 does not reach cp-1 on port 2380 (No route to host)'],
    good: ways(2380, []),
  },
  {
    code: 'check.foreign-node',
    when: 'a machine is another cluster’s node',
    bad: bare({ preflight: { 'worker-0': { nodeFiles: ['/etc/kubernetes/kubelet.conf'] } } }),
    says: ['error worker-0: worker-0 already belongs to a Kubernetes cluster: it has /etc/kubernetes/kubelet.conf'],
    good: bare({
      vault: openVault('handed-over'),
      facts: { 'worker-0': ours },
      preflight: { 'worker-0': { nodeFiles: ['/etc/kubernetes/kubelet.conf'] } },
    }),
  },
  {
    code: 'check.foreign-etcd',
    when: 'an etcd runs where one is to be',
    bad: listens('cp-0', 4001, 'etcd'),
    says: ['error cp-0: an etcd that is not this cluster’s runs on cp-0, on 127.0.0.1:4001'],
    good: listens('worker-0', 4001, 'etcd'),
  },
  {
    code: 'check.images',
    when: 'the bundle is for etcd alone',
    bad: bare({ software: { source: 'bundle', bundle: { directory: '/bundle', manifest: bundle } } }),
    says: [
      ...['cp-0', 'cp-1', 'cp-2'].map(
        (host) =>
          `error ${host}: the bundle holds no image of kube-apiserver, kube-controller-manager, kube-scheduler, kube-proxy and coredns, which ${host} needs`,
      ),
      'error worker-0: the bundle holds no image of kube-proxy, which worker-0 needs',
    ],
    good: bare({
      software: {
        source: 'bundle',
        bundle: {
          directory: '/bundle',
          manifest: {
            ...bundle,
            images: [
              'kube-apiserver',
              'kube-controller-manager',
              'kube-scheduler',
              'kube-proxy',
              'coredns/coredns',
              'pause',
              'etcd',
            ].map((name) => ({
              name: `registry.k8s.io/${name}:v1`,
              version: '1',
              path: 'x',
              sha256: '',
              sizeBytes: 1,
            })),
          },
        },
      },
    }),
  },
  {
    code: 'check.cgroup',
    when: 'kubeadm refuses cgroup v1, also where the kubelet would start',
    bad: machineIs({ cgroup: 1 }, '  kubelet: { failCgroupV1: false }'),
    says: ['error worker-0: worker-0 uses cgroup v1, with which kubeadm v1.36.3 refuses a machine'],
    good: machineIs({ cgroup: 2 }, '  kubelet: { failCgroupV1: false }'),
  },
  {
    code: 'check.next-boot',
    when: 'hardening keeps a module away at each boot',
    bad: machineIs({ deniedModules: [{ file: '/etc/modprobe.d/cis.conf', module: 'overlay' }] }, ''),
    says: [
      'error worker-0: /etc/modprobe.d/cis.conf on worker-0 blocks the kernel module overlay at each boot: then pods get no network, or do not start',
    ],
    good: machineIs({}, ''),
  },
  {
    code: 'check.swap',
    when: 'a worker may swap',
    bad: machineIs({ swapKiB: 2 ** 20 }, '  kubelet: { failSwapOn: false }'),
    says: ['info worker-0: worker-0 has 1 GiB of swap: pods there may become slow without any error'],
    good: bare({ spec: `${STACKED}\n  kubelet: { failSwapOn: false }` }),
  },
  {
    code: 'check.runtime',
    when: 'containerd looks for the pod network’s plug-in in Debian’s place',
    bad: configured('preinstalled', ''),
    says: [
      'error worker-0: containerd on worker-0 looks for CNI plug-ins in /usr/lib/cni, and flannel’s is in /opt/cni/bin: no pod would get a network',
    ],
    // The plan configures a package's containerd, or refuses it.
    good: configured('packages', 'root = "/data"\n'),
  },
  {
    code: 'check.cgroup-driver',
    when: 'somebody has configured a package’s containerd',
    bad: configured('packages', 'root = "/data"\n'),
    says: ['warning worker-0: containerd on worker-0 uses cgroupfs: it and systemd would both manage the cgroups'],
    good: configured('packages', 'version = 2\n'),
  },
];

it('says that keelson can make the load balancer where cluster.yaml names none', () => {
  const action = (spec: string) =>
    preflightFindings(scene({ ...atEndpoint('cp-0', { is: 'timed-out' }), spec })).find(
      ({ code }) => code === 'endpoint.timeout',
    )?.action;
  expect(action('  etcd: { topology: stacked }\n  controlPlane: { endpoint: "10.77.0.99:6443" }')).toContain(
    'spec.controlPlane.loadBalancer',
  );
  expect(action(STACKED)).not.toContain('spec.controlPlane.loadBalancer');
});

it('lets a machine join a cluster that runs inside its pod network, unless flannel would take the addresses', () => {
  const hosts = CLUSTER_HOSTS.slice(0, 3).map(({ name, address, role }) => ({ name, address, roles: [role] }));
  const said = (podSubnet: string, ofFlannel: readonly string[], cidr = '10.77.0.30/24') =>
    found(
      'check.networks',
      brings(
        'worker-0',
        { addresses: [{ interface: 'eth0', cidr }] },
        {
          spec: `${STACKED}\n  network: { podSubnet: ${podSubnet}, cni: { kind: none } }`,
          vault: openVault('handed-over', { inventory: { hosts } }),
          facts: { 'cp-0': { node: { ...controlPlaneNode, podSubnets: new Set(ofFlannel) } } },
        },
      ),
    ).filter((line) => line.includes(' worker-0: '));
  const warned = [expect.stringMatching(/^warning .* as on the machines that already run$/)];
  expect([said('10.77.0.0/16', []), said('10.64.0.0/12', ['10.64.0.1/24'])]).toEqual([warned, warned]);
  expect(said('10.77.0.0/16', ['10.77.1.1/24'], '10.77.3.30/24')).toEqual([
    expect.stringMatching(/^error .* with 4 nodes flannel would route 10\.77\.3\.0\/24 to pods$/),
  ]);
  expect(said('10.244.0.0/16', [], '10.244.3.1/24')).toEqual([expect.stringMatching(/^error .* of eth0 of worker-0$/)]);
});

it('says all that a node with cgroup v1 needs at once, and that is enough', () => {
  const cgroup = (spec: string) =>
    preflightFindings(scene(machineIs({ cgroup: 1 }, spec))).find(({ code }) => code === 'check.cgroup');
  const written = ['kubelet: { failCgroupV1: false }', 'kubeadm: { ignorePreflightErrors: [SystemVerification] }'];
  expect(cgroup('')).toMatchObject({ severity: 'error', action: expect.stringContaining(written.join(' and ')) });
  expect(cgroup(written.map((line) => `  ${line}`).join('\n'))?.severity).toBe('warning');
});

describe('checks of nodes', () => {
  it.each(cases)('$code: $when', ({ code, bad, says, good: well }) => {
    expect(found(code, bad)).toEqual(says);
    expect(found(code, well)).toEqual([]);
  });
  it('find nothing on good machines but images that are still to be had', () => {
    const findings = preflightFindings(scene(bare()));
    expect(new Set(findings.map(({ severity, code }) => `${severity} ${code}`))).toEqual(
      new Set(['info check.images']),
    );
  });
  it('find nothing wrong with a cluster of ours that runs', () => {
    const running = runningCluster({
      facts: Object.fromEntries(
        CLUSTER_HOSTS.map(({ name, role }) => [
          name,
          { ...ours, ...(role === 'worker' ? {} : { node: controlPlaneNode }) },
        ]),
      ),
      preflight: {
        all: {
          nodeFiles: ['/etc/kubernetes/kubelet.conf'],
          fitness: { ...good, addresses: [], routes: [{ destination: '10.244.0.0/24', interface: 'cni0' }] },
        },
        'cp-0': { listeners: [{ address: '*', port: 6443, process: 'kube-apiserver', pid: 3 }] },
      },
      etcd: known({ endpoints: new Map() }),
    });
    expect(preflightFindings(scene(running)).filter(({ severity }) => severity !== 'info')).toEqual([]);
  });
});

describe('what else lies on a node', () => {
  const worker = (change: Partial<FitnessFact>, more: Scene = {}): Scene => brings('worker-0', change, more);
  const environment = '/etc/environment';
  const proxied = { proxies: [{ name: 'https_proxy', file: environment }] };

  it.each<[string, ErrorCode, Scene, RegExp | null]>([
    [
      'another pod network',
      'check.cni',
      worker({ cniFiles: ['10-containerd-net.conflist'] }),
      /has .*10-containerd-net/,
    ],
    [
      'that of podman, where nobody knows how the cluster’s own will be called',
      'check.cni',
      worker(
        { cniFiles: ['87-podman-bridge.conflist'] },
        { spec: `${STACKED}\n  network: { cni: { kind: manifest, manifests: [./net.yaml] } }` },
      ),
      /has .*87-podman/,
    ],
    [
      'the cluster’s own, and one that comes later',
      'check.cni',
      worker({ cniFiles: ['10-flannel.conflist', '99-x.conf'] }),
      null,
    ],
    [
      'another address for the kubelet',
      'check.kubelet-arguments',
      worker({ kubeletArguments: [{ file: '/etc/default/kubelet', text: '"--node-ip=198.51.100.7 --v=2"' }] }),
      /kubelet the address 198\.51\.100\.7; cluster\.yaml says 10\./,
    ],
    [
      'other arguments for the kubelet',
      'check.kubelet-arguments',
      worker({ kubeletArguments: [{ file: '/etc/default/kubelet', text: '--v=2' }] }),
      null,
    ],
    ['no default route', 'check.route', worker({ defaultRoutes: ['6'] }), /neither a default route nor one to 10\./],
    [
      'a route to Services alone',
      'check.route',
      worker({ defaultRoutes: [], routes: [{ destination: '10.0.0.0/8', interface: 'eth0' }] }),
      null,
    ],
    ['a default route', 'check.route', worker({ defaultRoutes: ['4'] }), null],
    [
      'a firewalld that does not know the pod network',
      'check.firewalld',
      worker({ firewalldTrusts: ['192.0.2.0/24'] }),
      /does not trust the pod network 10\.244\.0\.0\/16/,
    ],
    ['a firewalld that trusts it', 'check.firewalld', worker({ firewalldTrusts: ['10.240.0.0/12'] }), null],
    ['SELinux that enforces', 'check.selinux', worker({ selinux: 'enforcing' }), /enforcing on worker-0/],
    [
      'itself as its name server',
      'check.resolver',
      worker({ resolvers: [{ address: '127.0.0.1', file: '/etc/resolv.conf' }] }),
      /names 127\.0\.0\.1/,
    ],
    [
      'a setting that comes back at each boot',
      'check.sysctl',
      worker({
        bootSysctls: [
          { file: '/etc/sysctl.d/10-first.conf', name: 'net.ipv4.ip_forward', value: '1' },
          { file: '/etc/sysctl.d/99-sysctl.conf', name: 'net.ipv4.ip_forward', value: '0' },
        ],
      }),
      /99-sysctl\.conf on worker-0 sets net\.ipv4\.ip_forward = 0/,
    ],
    [
      'settings that a later line corrects, or keelson’s own',
      'check.sysctl',
      worker({
        bootSysctls: [
          { file: '/etc/sysctl.d/10-first.conf', name: 'net.ipv4.ip_forward', value: '0' },
          { file: '/etc/sysctl.d/99-sysctl.conf', name: 'net.ipv4.ip_forward', value: '0' },
          { file: '/etc/sysctl.d/99-sysctl.conf', name: 'net.ipv4.ip_forward', value: '1' },
        ],
      }),
      null,
    ],
    ['a proxy for everything', 'check.proxy', worker(proxied), /sets https_proxy/],
    [
      'a proxy of the kubelet',
      'check.proxy',
      worker({ kubeletProxy: { file: '/etc/default/kubelet', noProxy: '' } }),
      /default\/kubelet on worker-0 sets HTTPS_PROXY for the kubelet, and its NO_PROXY lacks /,
    ],
    [
      'a proxy that the kubelet bypasses',
      'check.proxy',
      worker({ kubeletProxy: { file: '/etc/default/kubelet', noProxy: '*' } }),
      null,
    ],
    ['a proxy for others alone', 'check.proxy', worker({ ...proxied, noProxy: 'localhost, 10.0.0.0/8' }), null],
    [
      'a proxy that other networks do without',
      'check.proxy',
      worker({ ...proxied, noProxy: '10.0.0.0/16' }),
      /sets https_proxy/,
    ],
  ])('finds %s', (_what, code, options, says) => {
    const said = found(code, options);
    if (says === null) expect(said).toEqual([]);
    else expect(said).toEqual([expect.stringMatching(says)]);
  });
});

it('a missing br_netfilter is named with the package that has it', () => {
  const found = preflightFindings(scene(brings('worker-0', { missingModules: ['br_netfilter'] })));
  expect(found.find(({ code }) => code === 'check.kernel')?.action).toContain('kernel-modules-extra');
});
