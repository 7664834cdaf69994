import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { CALICO } from '../../config/calico.ts';
import { CILIUM } from '../../config/cilium.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { readConfig } from '../../operations/open/context.ts';
import { run } from '../testing/run.ts';

vi.mock('node:dns/promises', () => ({
  lookup: async (name: string) => (/^node0\d$/.test(name) ? [{ address: `10.0.0.${name.at(-1)}`, family: 4 }] : []),
}));

const root = mkdtempSync(join(tmpdir(), 'keelson-from-'));
afterAll(() => rmSync(root, { recursive: true }));
const SECRET = 'hunter2';

type Files = Readonly<Record<string, string | Buffer>>;

/** Writes the files, and converts the first one. No output may have the secret. */
async function init(files: Files, ...flags: string[]) {
  const folder = join(mkdtempSync(join(root, 'case-')), 'prod');
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  const file = join(folder, 'cluster.yaml');
  const ran = await run(['init', '--from', join(folder, Object.keys(files)[0] ?? ''), '-f', file, ...flags]);
  const text = existsSync(file) ? readFileSync(file, 'utf8') : null;
  expect(`${ran.out}${ran.err}${text}`).not.toContain(SECRET);
  return {
    code: ran.code,
    out: ran.out.replaceAll(`${folder}/`, ''),
    err: ran.err.replaceAll(`${folder}/`, ''),
    file,
    text,
  };
}

async function converted(files: Files, ...flags: string[]) {
  const { out, err, file, text } = await init(files, '-o', 'json', ...flags);
  expect(err).toBe('');
  // `validate` would fetch a chart from its registry.
  if (text?.includes('kind: chart')) await readConfig({ file });
  else expect(await run(['validate', '-f', file])).toMatchObject({ code: 0 });
  const { notCarriedOver, notes } = JSON.parse(out);
  const left = Object.fromEntries(
    notCarriedOver.map((one: Record<string, string>) => [`${one.file}:${one.line} ${one.setting}`, one.reason]),
  );
  const lost = notCarriedOver.flatMap((one: Record<string, string>) =>
    one.effect === 'protection' ? one.setting : [],
  );
  const [cilium, calico] = [CILIUM, CALICO]
    .map(({ values }) => join(dirname(file), values))
    .map((values) => (existsSync(values) ? parse(readFileSync(values, 'utf8')) : undefined));
  return { ...parse(text ?? ''), left, lost, cilium, calico, notes: notes.join('\n') };
}

const noProfiling = { name: 'profiling', value: 'false' };
const unprofiled = { controllerManager: { extraArgs: [noProfiling] }, scheduler: { extraArgs: [noProfiling] } };
const TAINT = 'node-role.kubernetes.io/control-plane:NoSchedule';
const says = (text: string) => expect.stringContaining(text);

describe('Kubespray', () => {
  const INI = `[all]
Node_1 ansible_host=192.0.2.1 ip=10.0.0.1 # the first
node2 ansible_host=10.0.0.2 ansible_port=2222 ansible_become_pass="${SECRET} x"
secret-store ip=10.0.0.3 ansible_host=10.0.0.3 node_labels="{'disk': 'ssd'}"
bastion ansible_host=192.0.2.9 ansible_user=jump
nfs ansible_host=10.0.0.8

[kube_control_plane]
Node_1

[etcd:children]
kube_control_plane

[kube_node]
Node_1
node2

[kube_node:children]
gpu

[gpu]
secret-store

[all:vars]
ansible_user = admin
`;
  const files = {
    'inventory.ini': INI,
    'group_vars/all/all.yml': `kube_proxy_mode: iptables\nhttps_proxy: "http://me:${SECRET}@proxy:3128"\nvault_word: ${SECRET}\n`,
    'group_vars/all/vault.yml': '$ANSIBLE_VAULT;1.1;AES256\n3132\n',
    'group_vars/all/old.yml.backup': 'kube_version: 1.20.0\n',
    'group_vars/k8s_cluster/k8s-cluster.yml': `kube_version: 1.35.2
kube_network_plugin: cilium
cilium_kube_proxy_replacement: false
kube_proxy_mode: ipvs
cluster_name: prod.local
dns_domain: "{{ cluster_name }}"
kube_pods_subnet: 10.233.64.0/18
kube_service_addresses: "{{ networks | first }}"
kube_encrypt_secret_data: yes
metallb_enabled: true
kubelet_pod_pids_limit: 4096
kube_kubeadm_apiserver_extra_args:
  request-timeout: 2m
  secure-port: 443
  oidc-client-secret: ${SECRET}
  oidc-client-id: "{{ vault_word }}"
  audit-webhook-version: !vault |
    $ANSIBLE_VAULT;1.1;AES256
    3132
ndots: 2
`,
    'group_vars/gpu.yml': 'kubelet_max_pods: 60\nnode_taints: ["gpu=true:NoSchedule"]\n',
    'host_vars/node2': 'ansible_user: ubuntu\n',
  };

  it('carries over an INI inventory with its variables, and accounts for all others', async () => {
    const { metadata, spec, left, notes } = await converted(files);
    expect(metadata).toEqual({ name: 'prod' });
    expect(spec).toEqual({
      kubernetesVersion: 'v1.35.2',
      ssh: { proxyJump: 'jump@192.0.2.9' },
      kubelet: {
        podPidsLimit: 4096,
        shutdownGracePeriod: '60s',
        shutdownGracePeriodCriticalPods: '20s',
        kubeReserved: { cpu: '100m', memory: '256Mi', 'ephemeral-storage': '500Mi', pid: '1000' },
        systemReserved: { cpu: '500m', memory: '512Mi', 'ephemeral-storage': '500Mi', pid: '1000' },
      },
      addons: ['node-local-dns'],
      etcd: { topology: 'stacked', heartbeatIntervalMs: 250, electionTimeoutMs: 5000 },
      controlPlane: {
        apiServer: { extraArgs: [{ name: 'request-timeout', value: '2m' }, noProfiling] },
        ...unprofiled,
      },
      network: { cni: CILIUM, podSubnet: '10.233.64.0/18', dnsDomain: 'prod.local' },
      encryption: { resources: ['secrets'] },
      hosts: [
        {
          name: 'node-1',
          address: '10.0.0.1',
          roles: ['control-plane', 'worker'],
          ssh: { address: '192.0.2.1', user: 'admin' },
        },
        { name: 'node2', address: '10.0.0.2', roles: ['worker'], ssh: { user: 'ubuntu', port: 2222 } },
        {
          name: 'secret-store',
          address: '10.0.0.3',
          roles: ['worker'],
          labels: { disk: 'ssd' },
          taints: ['gpu=true:NoSchedule'],
          kubelet: { maxPods: 60 },
          ssh: { user: 'admin' },
        },
      ],
    });
    const [main, args] = ['group_vars/k8s_cluster/k8s-cluster.yml', 'kube_kubeadm_apiserver_extra_args'];
    expect(left).toEqual({
      'group_vars/all/all.yml:1 kube_proxy_mode': says('overridden'),
      'group_vars/all/all.yml:2 https_proxy': says('secret'),
      'group_vars/all/all.yml:3 vault_word': says('no counterpart'),
      'group_vars/all/vault.yml:1 document': says('Ansible Vault'),
      [`${main}:4 kube_proxy_mode`]: says('deprecated'),
      [`${main}:8 kube_service_addresses`]: says('template'),
      [`${main}:10 metallb_enabled`]: says('spec.addons'),
      [`${main}:14 ${args}.secure-port`]: says('use spec.controlPlane.apiServerPort'),
      [`${main}:15 ${args}.oidc-client-secret`]: says('secret'),
      [`${main}:16 ${args}.oidc-client-id`]: says('template'),
      [`${main}:17 ${args}.audit-webhook-version`]: says('secret'),
      [`${main}:20 ndots`]: says('no counterpart'),
      'Kubespray’s defaults:0 cilium_ipam_mode': says('spec.network.podSubnet'),
      'inventory.ini:2 Node_1': says('cluster.yaml has node-1 instead'),
      'inventory.ini:3 node2.ansible_become_pass': says('logs in with a key'),
      'inventory.ini:6 nfs': says('neither a control plane'),
      'inventory.ini:6 nfs.ansible_host': says('no machine of the cluster'),
      'inventory.ini:21 gpu': says('only its variables count'),
    });
    expect(notes).not.toContain('until you install');
  });

  it('tells a person what is left, and that the cluster is a new one', async () => {
    const { code, out } = await init(files, '-v');
    expect(code).toBe(0);
    expect(out).toMatch(
      /This installs an add-on.*:\n {4}group_vars\/k8s_cluster\/k8s-cluster\.yml:10: metallb_enabled\n/,
    );
    expect(out).toContain('does not take over a running one');
  });

  it('reads the files as Windows saves them', async () => {
    const saved = Object.entries(files).map(([name, text]) => [
      name,
      Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
    ]);
    expect(await converted(Object.fromEntries(saved))).toEqual(await converted(files));
  });

  const YAML = `all:
  vars: { kube_network_plugin: flannel, ansible_user: root }
  children:
    kube-master:
      hosts:
        node[01:02]:
    etcd:
      hosts:
        node[01:03]:
    kube-node:
      hosts:
        node04:
`;

  it.each(['', 'loadbalancer_apiserver_localhost: true'])('keeps the proxy on each node: %j', async (variables) => {
    const files = { 'hosts.yaml': YAML, 'group_vars/all.yml': variables };
    const { spec, left, notes } = await converted(files);
    expect(spec.controlPlane.loadBalancer).toEqual({ kind: 'local' });
    expect(spec.controlPlane).not.toHaveProperty('endpoint');
    expect(Object.keys(left).join()).not.toContain('loadbalancer');
    expect(notes).toContain('its own haproxy');
    expect((await init(files)).text).toMatch(/# .*--virtual-ip.*\n +kind: local/);
  });

  it.each([
    ['kube_apiserver_endpoint: https://api.example.com', [], 'api.example.com:443'],
    ['loadbalancer_apiserver: { address: 10.0.0.100, port: 8383 }', [], '10.0.0.100:8383'],
    ['', ['--endpoint', 'api.example.com:6443'], 'api.example.com:6443'],
  ])('prefers an endpoint to the proxy on each node: %j %j', async (variables, flags, endpoint) => {
    const all = `loadbalancer_apiserver_localhost: true\n${variables}`;
    const { spec, left } = await converted({ 'hosts.yaml': YAML, 'group_vars/all.yml': all }, ...flags);
    expect(spec.controlPlane).toMatchObject({ endpoint, loadBalancer: { kind: 'external' } });
    expect(left['group_vars/all.yml:1 loadbalancer_apiserver_localhost']).toContain('spec.controlPlane.endpoint');
  });

  it('asks for an endpoint if that of the file is refused, and writes nothing', async () => {
    const files = { 'hosts.yaml': YAML, 'group_vars/all.yml': 'loadbalancer_apiserver: { address: "no address" }' };
    expect(await init(files)).toMatchObject({ code: 1, text: null, err: says('Give --virtual-ip') });
  });

  it('moves etcd to the control planes if it shares only some machines with them', async () => {
    const { spec, left, notes } = await converted(
      { 'hosts.yaml': YAML },
      '--virtual-ip',
      '10.0.0.100',
      '--user',
      'ops',
    );
    expect(spec).toMatchObject({ ssh: { user: 'ops' }, controlPlane: { endpoint: '10.0.0.100:8443' } });
    expect(spec.network).toEqual({ podSubnet: '10.233.64.0/18', serviceSubnet: '10.233.0.0/18' });
    expect(spec.hosts.map(({ address }: { address: string }) => address)).toEqual(['node01', 'node02', 'node04']);
    expect(Object.values(left)).toEqual([
      says('overridden by --user'),
      says('exactly the control planes'),
      says('neither'),
      says('IPVS'),
    ]);
    expect(notes).toContain('etcd has 2 members');
  });

  it('keeps an external etcd, and kube-vip', async () => {
    const vars = 'kube_vip_enabled=true\nkube_vip_controlplane_enabled=True\nkube_vip_address=10.0.0.100\n';
    const { spec } = await converted({
      hosts: `[etcd]\nnode0[1:3]\n[kube_control_plane]\nnode0[4:5]\n[all:vars]\n${vars}`,
    });
    expect(spec.etcd.topology).toBe('external');
    expect(spec.controlPlane).toEqual({
      apiServer: { extraArgs: [noProfiling] },
      ...unprofiled,
      endpoint: '10.0.0.100:6443',
      loadBalancer: { kind: 'kube-vip', virtualIP: '10.0.0.100' },
    });
  });
});

describe('the meaning of Kubespray’s variables', () => {
  const HOSTS = '[kube_control_plane]\ncp ip=10.0.0.1\n[kube_node]\nw1 ip=10.0.0.2\n';
  const inventory = (all: string, more: Files = {}) => ({ hosts: HOSTS, 'group_vars/all.yml': all, ...more });
  const flagOf = (component: { extraArgs: Record<string, string>[] }, name: string) =>
    component.extraArgs.find((one) => one.name === name)?.value;

  it.each(['True', 'yes', 'ON', '1'])('%s switches encryption on, and is no secret', async (word) => {
    const { spec } = await converted({ hosts: `${HOSTS}[all:vars]\nkube_encrypt_secret_data=${word}\n` });
    expect(spec.encryption).toEqual({ resources: ['secrets'] });
  });

  it('a switch that is a template does not count as off', async () => {
    const { lost } = await converted(inventory('kube_encrypt_secret_data: "{{ is_production | bool }}"'));
    expect(lost).toEqual(['kube_encrypt_secret_data']);
  });

  it('node_taints adds to the taint of a control plane', async () => {
    const { spec } = await converted(inventory('node_taints: ["infra=true:PreferNoSchedule"]'));
    expect(spec.hosts).toMatchObject([
      { taints: [TAINT, 'infra=true:PreferNoSchedule'] },
      { taints: ['infra=true:PreferNoSchedule'] },
    ]);
  });

  it('settings of nodes go to spec or to their hosts, with all their digits', async () => {
    const all = `kubelet_fail_swap_on: false
additional_sysctl: [{ name: fs.file-max, value: 9223372036854775807 }]
kubelet_config_extra_args: { systemReserved: { cpu: "1" } }
apiserver_extra_volumes: [{ name: a, hostPath: /srv/a, mountPath: /srv/a, writable: true }]
`;
    const own = 'kubelet_custom_flags: ["--v=4 --node-labels=a=b"]\nnode_labels: { driver: 1.10, fast: y }\n';
    const { spec } = await converted(inventory(all, { 'host_vars/w1': own }));
    expect(spec.kubelet).toMatchObject({ failSwapOn: false, memorySwap: { swapBehavior: 'LimitedSwap' } });
    expect(spec.kubelet.systemReserved).toEqual({ cpu: '1' });
    expect(spec.sysctls).toEqual({ 'fs.file-max': '9223372036854775807' });
    expect(spec.hosts[1]).toMatchObject({ kubeletFlags: { v: '4' }, labels: { a: 'b', driver: '1.10', fast: 'y' } });
    expect(spec.controlPlane.apiServer.extraVolumes).toEqual([
      { name: 'a', hostPath: '/srv/a', mountPath: '/srv/a', readOnly: false },
    ]);
  });

  it('a component’s own gates replace the common ones, and a removed gate is left out alone', async () => {
    const all =
      'kube_feature_gates: [MemoryQoS=true, SidecarContainers=true]\nkube_scheduler_feature_gates: [WatchList=false]';
    const { spec, left } = await converted(inventory(all), '--kubernetes-version', 'v1.37.3');
    expect(flagOf(spec.controlPlane.apiServer, 'feature-gates')).toBe('MemoryQoS=true');
    expect(flagOf(spec.controlPlane.scheduler, 'feature-gates')).toBe('WatchList=false');
    for (const { featureGates } of [spec.kubelet, spec.kubeProxy]) expect(featureGates).toEqual({ MemoryQoS: true });
    expect(left['group_vars/all.yml:1 kube_feature_gates[1]']).toContain('has removed');
  });

  const HARDENED = `kube_apiserver_enable_admission_plugins: [EventRateLimit, AlwaysPullImages]
kube_pod_security_use_default: true
kubelet_seccomp_default: true
tls_min_version: VersionTLS13
kubernetes_audit: true
${Array.from({ length: 100 }, (_, n) => `other_variable_${n}: a`).join('\n')}
`;

  it('hardening is carried over, or is lost protection', async () => {
    const { spec, lost } = await converted(inventory(HARDENED));
    expect(flagOf(spec.controlPlane.apiServer, 'enable-admission-plugins')).toBe('NodeRestriction,AlwaysPullImages');
    expect(flagOf(spec.controlPlane.scheduler, 'tls-min-version')).toBe('VersionTLS13');
    expect(spec).toMatchObject({
      kubelet: { seccompDefault: true, tlsMinVersion: 'VersionTLS13' },
      audit: { space: '1100Mi' },
    });
    expect(lost).toEqual(['kube_apiserver_enable_admission_plugins[0]', 'kube_pod_security_use_default']);
  });

  it('the report begins with lost protection and fits on a screen, and -v lists all', async () => {
    const { out } = await init(inventory(HARDENED));
    expect(out).toMatch(/^Lost protection: 2 settings\n.*spec\.hardening.*Not carried over: 101 settings/s);
    expect(out.trimEnd().split('\n').length).toBeLessThanOrEqual(24);
    expect(out).not.toContain('other_variable_99');
    expect((await init(inventory(HARDENED), '-v')).out).toContain('group_vars/all.yml:105: other_variable_99');
  });

  it('Cilium keeps WireGuard, also if machines have DNS names; IPsec is lost protection', async () => {
    const all = 'kube_network_plugin: cilium\ncilium_encryption_enabled: true\n';
    const hosts = '[kube_control_plane]\nnode01\n';
    const { cilium } = await converted(inventory(`${all}cilium_encryption_type: wireguard`, { hosts }));
    expect(cilium.encryption).toEqual({ enabled: true, type: 'wireguard' });
    expect((await converted(inventory(all))).lost).toEqual(['cilium_encryption_enabled']);
  });

  it('dual stack has both subnets', async () => {
    const { spec } = await converted(inventory('ipv6_stack: true', { 'host_vars/w1': 'ip6: "fd00::2"' }));
    expect(spec.network.podSubnet).toMatch(/^10\.233\.64\.0\/18,fd85:/);
    expect(spec.hosts[1].secondaryAddress).toBe('fd00::2');
  });

  it('gives Kubespray’s defaults Calico with VXLAN, and no IPVS', async () => {
    const { spec, calico, left } = await converted(inventory('kube_proxy_strict_arp: true'));
    expect([spec.network.cni, spec.kubeProxy]).toEqual([CALICO, undefined]);
    expect(calico.installation.calicoNetwork).toEqual({
      ipPools: [{ cidr: '10.233.64.0/18', encapsulation: 'VXLAN', natOutgoing: 'Enabled' }],
      nodeAddressAutodetectionV4: { kubernetes: 'NodeInternalIP' },
      bgp: 'Disabled',
      linuxDataplane: 'Iptables',
    });
    expect(Object.keys(calico)).toEqual(['installation', 'goldmane', 'whisker']);
    expect(left).toEqual({
      'Kubespray’s defaults:0 kube_proxy_mode': says('deprecated'),
      'group_vars/all.yml:1 kube_proxy_strict_arp': says('no effect without IPVS'),
    });
  });

  it.each([
    ['calico_ipip_mode: Always', 'IPIP', 'Enabled'],
    ['calico_ipip_mode: CrossSubnet\ncalico_vxlan_mode: Never', 'IPIPCrossSubnet', 'Enabled'],
    ['calico_ipip_mode: Never\ncalico_vxlan_mode: CrossSubnet', 'VXLANCrossSubnet', 'Disabled'],
    ['calico_vxlan_mode: Never', 'None', 'Enabled'],
    ['calico_network_backend: bird', 'VXLAN', 'Enabled'],
  ])('takes Calico’s encapsulation from %j', async (variables, encapsulation, bgp) => {
    const { calico } = await converted(inventory(variables));
    expect(calico.installation.calicoNetwork).toMatchObject({ ipPools: [{ encapsulation }], bgp });
  });

  it('carries over Calico’s pools, MTU, WireGuard and eBPF', async () => {
    const { spec, calico, lost } = await converted(
      inventory(`kube_version: 1.35.2
ipv6_stack: true
calico_pool_cidr: 10.233.64.0/20
calico_pool_blocksize: 24
nat_outgoing_ipv6: false
calico_mtu: 1500
calico_veth_mtu: 1440
calico_ip_auto_method: interface=eth.*,en.*
calico_wireguard_enabled: true
calico_bpf_enabled: true`),
    );
    expect(spec.kubelet.clusterDNS).toEqual(['169.254.20.10']);
    expect(spec.network).toMatchObject({ withoutKubeProxy: true, cni: { crds: 'crd.projectcalico.org.v1' } });
    expect(calico).toMatchObject({
      installation: {
        calicoNetwork: {
          ipPools: [
            { cidr: '10.233.64.0/20', blockSize: 24, natOutgoing: 'Enabled' },
            { cidr: says('fd85:'), natOutgoing: 'Disabled' },
          ],
          mtu: 1440,
          nodeAddressAutodetectionV4: { interface: 'eth.*|en.*' },
          nodeAddressAutodetectionV6: { kubernetes: 'NodeInternalIP' },
          linuxDataplane: 'BPF',
        },
      },
      kubernetesServiceEndpoint: { host: '10.0.0.1', port: '6443' },
      defaultFelixConfiguration: { enabled: true, wireguardEnabled: true },
    });
    expect(lost).toEqual([]);
  });

  it('gives Calico the data plane of kube-proxy’s mode', async () => {
    const { calico } = await converted(inventory('kube_proxy_mode: nftables'));
    expect(calico.installation.calicoNetwork.linuxDataplane).toBe('Nftables');
  });

  it.each([
    ['calico_mtu: jumbo', 'no whole number from 576'],
    ['calico_pool_blocksize: 16', 'no whole number from 20 to 32'],
    ['calico_vxlan_mode: constructor', 'none of Always, CrossSubnet, Never'],
    ['calico_pool_cidr: "fd00::/64"', 'no IPv4 network'],
    ['calico_ip_auto_method: "interface="', 'no method'],
    ['calico_ip_auto_method: can-reach=$(NODEIP)', 'no method'],
    ['peer_with_router: true', 'BGPPeers'],
  ])('leaves out %s, with file and line', async (variable, reason) => {
    const { calico, left } = await converted(inventory(variable));
    expect(left[`group_vars/all.yml:1 ${variable.split(':')[0]}`]).toContain(reason);
    expect(calico).toEqual((await converted(inventory(''))).calico);
  });

  it('--pod-network replaces Calico, and flannel loses Calico’s own policies', async () => {
    expect(await converted(inventory(''), '--pod-network', 'cilium')).toMatchObject({
      spec: { network: { cni: CILIUM } },
      lost: [],
    });
    expect(await converted(inventory(''), '--pod-network', 'flannel')).toMatchObject({
      spec: { network: expect.not.objectContaining({ cni: expect.anything() }) },
      lost: ['kube_network_plugin'],
    });
  });
});

it.each([
  ['{ mtu: 0, vxlanPort: 4789, wireguard: false }', { ipPools: [{ encapsulation: 'VXLAN' }], bgp: 'Disabled' }],
  ['{ mode: bird, mtu: 1400 }', { ipPools: [{ encapsulation: 'IPIP' }], bgp: 'Enabled', mtu: 1400 }],
  ['{ mode: bird, overlay: Never }', { ipPools: [{ encapsulation: 'None' }], bgp: 'Enabled' }],
  ['{ overlay: CrossSubnet }', { ipPools: [{ encapsulation: 'VXLANCrossSubnet' }] }],
  ['{ ipAutodetectionMethod: "cidr=10.0.0.0/24" }', { nodeAddressAutodetectionV4: { cidrs: ['10.0.0.0/24'] } }],
])('carries over the Calico of k0s: %s', async (settings, calicoNetwork) => {
  const { spec, calico, left } = await converted({
    'k0sctl.yaml': `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts: [{ role: single, ssh: { address: 10.0.0.1 } }]
  k0s: { config: { spec: { network: { provider: calico, calico: ${settings}, kubeProxy: { mode: ipvs } } } } }
`,
  });
  expect([spec.network.cni, spec.kubeProxy]).toEqual([CALICO, undefined]);
  expect(calico.installation.calicoNetwork).toMatchObject(calicoNetwork);
  expect(Object.values(left)).toEqual([says('IPVS')]);
});

it.each([
  ['{ enabled: true, type: EnvoyProxy }', { kind: 'local' }],
  ['{ type: EnvoyProxy }', undefined],
])('carries over nodeLocalLoadBalancing of k0s: %s', async (settings, loadBalancer) => {
  const { spec, left } = await converted({
    'k0sctl.yaml': `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts: [{ role: single, ssh: { address: 10.0.0.1 } }]
  k0s: { config: { spec: { network: { provider: calico, nodeLocalLoadBalancing: ${settings} } } } }
`,
  });
  expect([spec.controlPlane.loadBalancer, left]).toEqual([loadBalancer, {}]);
});

it('takes KubeOne’s machines from Terraform’s outputs, and Cilium’s settings from its file', async () => {
  const machines = {
    private_address: ['10.0.0.1'],
    hostnames: ['one'],
    ssh_user: 'ops',
    untaint: true,
    network_id: 'n',
  };
  const { spec, cilium, left } = await converted({
    'kubeone.yaml': `apiVersion: kubeone.k8c.io/v1beta2
kind: KubeOneCluster
clusterNetwork: { cni: { cilium: { enableHubble: true, kubeProxyReplacement: strict, enableGatewayAPI: true } } }
`,
    'tf.json': JSON.stringify({
      kubeone_hosts: { sensitive: false, value: { control_plane: machines } },
      kubeone_static_workers: { value: { pool: { private_address: ['10.0.0.2', '10.0.0.3'], ssh_user: 'ops' } } },
    }),
  });
  expect(spec.ssh).toEqual({ user: 'ops' });
  expect(spec.hosts).toEqual([
    { name: 'one', address: '10.0.0.1', roles: ['control-plane', 'worker'] },
    { name: 'worker-0', address: '10.0.0.2', roles: ['worker'] },
    { name: 'worker-1', address: '10.0.0.3', roles: ['worker'] },
  ]);
  expect(cilium).toMatchObject({ kubeProxyReplacement: true, hubble: { enabled: true, relay: { enabled: true } } });
  expect(Object.keys(left)).toEqual([
    'KubeOne’s defaults:0 tlsCipherSuites',
    'kubeone.yaml:3 clusterNetwork.cni.cilium.enableGatewayAPI',
    'tf.json:1 kubeone_hosts.value.control_plane.network_id',
  ]);
});

it('keeps the taint, the profile, the gates and the subnets of a k0s controller that is also a worker', async () => {
  const { spec } = await converted({
    'k0sctl.yaml': `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts:
    - role: controller+worker
      ssh: { address: 10.0.0.1 }
      installFlags: [--taints=a=b:NoExecute, --profile big, '--kubelet-extra-args="--v=4"', --disable-components=metrics-server]
  k0s:
    config:
      spec:
        network: { dualStack: { enabled: true, IPv6podCIDR: "fd00::/56", IPv6serviceCIDR: "fd01::/112" } }
        workerProfiles: [{ name: big, values: { maxPods: 200 } }]
        featureGates: [{ name: MemoryQoS, enabled: true, components: [kubelet] }]
`,
  });
  expect(spec).not.toHaveProperty('addons');
  expect(spec.network.podSubnet).toBe('10.244.0.0/16,fd00::/56');
  expect(spec.kubelet).toEqual({ featureGates: { MemoryQoS: true } });
  expect(spec.hosts).toMatchObject([
    {
      roles: ['control-plane', 'worker'],
      taints: [TAINT, 'a=b:NoExecute'],
      kubelet: { maxPods: 200 },
      kubeletFlags: { v: '4' },
    },
  ]);
});

it('carries over a file of KubeOne', async () => {
  const { metadata, spec, left } = await converted({
    'kubeone.yaml': `apiVersion: kubeone.k8c.io/v1beta2
kind: KubeOneCluster
name: shop
versions: { kubernetes: "1.28.4" }
cloudProvider: { hetzner: {}, cloudConfig: "token ${SECRET}" }
apiEndpoint: { host: api.example.com, port: 443, alternativeNames: [k8s.example.com] }
controlPlane:
  hosts:
    - &first { publicAddress: 192.0.2.1, privateAddress: 10.0.0.1, sshUsername: ubuntu, bastion: 192.0.2.9, taints: [] }
staticWorkers:
  hosts:
    - <<: *first
      publicAddress: ""
      privateAddress: 10.0.0.2
      hostname: big
      taints: [{ key: big, effect: NoSchedule }]
      kubelet: { maxPods: 200 }
clusterNetwork:
  kubeProxy: { ipvs: { strictARP: true } }
containerRuntime:
  containerd:
    registries:
      docker.io:
        mirrors: [https://mirror.example.com]
        auth: { username: me, password: ${SECRET} }
features:
  encryptionProviders: { enable: true }
`,
  });
  expect(metadata.name).toBe('shop');
  expect(spec).toEqual({
    kubernetesVersion: DEFAULT_VERSION,
    pki: { signKubelets: true },
    ssh: { user: 'ubuntu', proxyJump: 'ubuntu@192.0.2.9' },
    kubelet: { containerLogMaxSize: '100Mi' },
    addons: ['metrics-server', 'node-local-dns'],
    etcd: { topology: 'stacked' },
    controlPlane: {
      endpoint: 'api.example.com:443',
      loadBalancer: { kind: 'external' },
      apiServer: { certSANs: ['k8s.example.com'], extraArgs: [noProfiling] },
      ...unprofiled,
    },
    network: { cni: { kind: 'none' } },
    registries: [{ name: 'docker.io', mirrors: ['https://mirror.example.com'] }],
    encryption: { resources: ['secrets'] },
    hosts: [
      { name: 'cp-0', address: '10.0.0.1', roles: ['control-plane', 'worker'], ssh: { address: '192.0.2.1' } },
      {
        name: 'big',
        address: '10.0.0.2',
        roles: ['worker'],
        taints: [{ key: 'big', effect: 'NoSchedule' }],
        kubelet: { maxPods: 200 },
      },
    ],
  });
  expect(left).toEqual({
    'kubeone.yaml:4 versions.kubernetes': says(`cluster.yaml has ${DEFAULT_VERSION} instead`),
    'kubeone.yaml:5 cloudProvider': says('cloud provider'),
    'kubeone.yaml:13 staticWorkers.hosts[0].publicAddress': says('is empty'),
    'kubeone.yaml:19 clusterNetwork.kubeProxy.ipvs': says('deprecated'),
    'KubeOne’s defaults:0 tlsCipherSuites': says('spec.hardening'),
    'KubeOne’s defaults:0 cni.canal': says('pod network'),
    'kubeone.yaml:25 containerRuntime.containerd.registries["docker.io"].auth': says('keelson login'),
  });
});

it('carries over a file of k0sctl', async () => {
  const { spec, left } = await converted({
    'k0sctl.yaml': `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
metadata: { name: edge }
spec:
  hosts:
    - { role: controller+worker, noTaints: true, ssh: { address: 10.0.0.1, port: 22, keyPath: ~/.ssh/edge } }
    - role: worker
      openSSH: { address: 192.0.2.2, keyPath: ~/.ssh/edge }
      privateAddress: 10.0.0.2
      installFlags:
        - --labels="a=b,c=d"
        - --taints edge=true:NoSchedule
        - --token=${SECRET}
    - { role: worker, winRM: { address: 10.0.0.3, password: ${SECRET} } }
    - { role: worker, reset: true, ssh: { address: 10.0.0.4 } }
  k0s:
    version: v1.35.1+k0s.0
---
apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
spec:
  network: { provider: custom, podCIDR: 10.32.0.0/16, kubeProxy: { disabled: true } }
  extensions:
    helm:
      charts:
        - { name: db, chartname: charts/db, values: "password: ${SECRET}" }
`,
  });
  expect(spec).toEqual({
    kubernetesVersion: 'v1.35.1',
    ssh: { identityFile: '~/.ssh/edge' },
    etcd: { topology: 'stacked' },
    network: { cni: { kind: 'none' }, podSubnet: '10.32.0.0/16', withoutKubeProxy: true },
    addons: ['metrics-server'],
    controlPlane: { apiServer: { extraArgs: [noProfiling] }, ...unprofiled },
    hosts: [
      { name: 'cp-0', address: '10.0.0.1', roles: ['control-plane', 'worker'] },
      {
        name: 'worker-0',
        address: '10.0.0.2',
        roles: ['worker'],
        ssh: { address: '192.0.2.2' },
        labels: { a: 'b', c: 'd' },
        taints: ['edge=true:NoSchedule'],
      },
    ],
  });
  expect(left).toEqual({
    'k0sctl.yaml:13 spec.hosts[1].installFlags.token': says('secret'),
    'k0sctl.yaml:14 spec.hosts[2]': says('not reached by SSH'),
    'k0sctl.yaml:15 spec.hosts[3]': says('k0sctl removes'),
    'k0sctl.yaml:22 spec.network.provider': says('pod network'),
    'k0sctl.yaml:26 spec.extensions.helm.charts[0]': says('add-on'),
  });
});

describe('kubeadm', () => {
  const CLUSTER = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.36.1
apiServer:
  extraArgs:
    - { name: profiling, value: "false" }
    - { name: oidc-client-secret, value: ${SECRET} }
  extraVolumes: [{ name: logs, hostPath: /var/log/api, mountPath: /var/log/api }]
scheduler:
  extraArgs: { v: 2 }
`;

  it('carries over all documents, and takes further machines from the flags', async () => {
    const text = `${CLUSTER}---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens: [{ token: ${SECRET} }]
localAPIEndpoint: { advertiseAddress: 10.0.0.1, bindPort: 6443 }
nodeRegistration:
  name: first
  kubeletExtraArgs: [{ name: node-labels, value: "a=b" }, { name: node-ip, value: 10.0.0.1 }, { name: v, value: "2" }]
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
clusterDNS: [10.233.0.3]
maxPods: 50
imageGCHighThresholdPercent: 200
syncFrequency: 0s
authentication: { anonymous: { enabled: false } }
---
kind: Other
`;
    const { spec, left } = await converted({ 'kubeadm.yaml': text }, '--worker', 'second=10.0.0.2');
    expect(spec).toMatchObject({
      runtime: { cgroupDriver: 'systemd' },
      hosts: [
        { name: 'first', address: '10.0.0.1', roles: ['control-plane'], labels: { a: 'b' }, kubeletFlags: { v: '2' } },
        { name: 'second', address: '10.0.0.2', roles: ['worker'] },
      ],
    });
    expect(spec.kubelet).toEqual({ maxPods: 50 });
    expect(spec.controlPlane).toEqual({
      apiServer: {
        extraArgs: [{ name: 'profiling', value: 'false' }],
        extraVolumes: [{ name: 'logs', hostPath: '/var/log/api', mountPath: '/var/log/api', readOnly: false }],
      },
      scheduler: { extraArgs: [{ name: 'v', value: '2' }] },
    });
    expect(left).toEqual({
      'kubeadm.yaml:7 apiServer.extraArgs[1].oidc-client-secret': says('secret'),
      'kubeadm.yaml:14 bootstrapTokens': says('new tokens'),
      'kubeadm.yaml:23 clusterDNS': says('old cluster'),
      'kubeadm.yaml:25 imageGCHighThresholdPercent': says('is refused'),
      'kubeadm.yaml:26 syncFrequency': says('default applies'),
      'kubeadm.yaml:27 authentication': says('cannot be set'),
      'kubeadm.yaml:29 kind': says('no counterpart'),
    });
  });

  it('leaves out the frozen registry, and a gate that no supported version has', async () => {
    const text = `${CLUSTER}imageRepository: k8s.gcr.io\ncontrollerManager: { extraArgs: { feature-gates: TTLAfterFinished=true } }`;
    const { spec } = await converted({ 'kubeadm.yaml': text }, '--control-plane', 'cp=10.0.0.1');
    expect(Object.keys(spec.controlPlane)).toEqual(['apiServer', 'scheduler']);
  });

  it('asks for the machines if the file has none', async () => {
    expect(await init({ 'kubeadm.yaml': CLUSTER })).toMatchObject({
      code: 1,
      err: says('--control-plane ADDRESS'),
    });
  });
});

it.each<[string, string, string[], string]>([
  ['an empty file', '', [], 'a is neither a Kubespray inventory'],
  ['another kind of file', 'kind: Cluster\nspec: { hosts: [a] }\n', [], 'a is neither a Kubespray inventory'],
  ['broken YAML', `all:\n  hosts: "${SECRET}\\q"\n`, [], 'a:2: is not valid YAML'],
  [
    'a broken variable',
    `[kube_control_plane]\nnode01 ansible_password=a ${SECRET}\n`,
    [],
    'a:2: has a variable that is not',
  ],
  ['an endless range', '[kube_node]\nn[0:99999999]\n', [], 'a:2: has a range'],
  ['an unknown name', '[kube_control_plane]\nnode01\n[kube_node]\ngone\n', [], 'a:4: gone: spec.hosts[1].address'],
  [
    'a template as an address',
    '[kube_control_plane]\nnode01 ip="{{ x }}"\n',
    [],
    'a:2: node01: spec.hosts[0].address is missing',
  ],
  ['a wrong flag', '[kube_control_plane]\nnode01\n', ['--name', 'A_b'], '--name: metadata.name'],
  ['a flag that does not apply', '[kube_control_plane]\nnode01\n', ['--full'], '--from does not go with --full'],
])('%s is refused, and nothing is written', async (_name, text, flags, message) => {
  expect(await init({ a: text }, ...flags)).toMatchObject({ code: 1, text: null, err: says(message) });
});

it('an API server that refused anonymous requests is lost protection', async () => {
  const { lost } = await converted({
    'k0sctl.yaml': `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts: [{ role: single, ssh: { address: 10.0.0.1 } }]
  k0s: { config: { spec: { api: { extraArgs: { anonymous-auth: "false" } } } } }
`,
  });
  expect(lost).toEqual([expect.stringContaining('anonymous-auth')]);
});
