import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { configDigest } from '../config/digest.ts';
import { KeelsonError } from '../model/errors.ts';
import { NEWEST_MINOR } from '../model/kubernetes/minors.ts';
import { AUDIT_POLICY } from '../render/audit-policy.ts';
import { encodeInventory } from '../vault/records.ts';
import { openContext, readConfig } from './open/context.ts';
import { filesOf } from './open/operator-files.ts';
import { validateCluster } from './validate.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-validate-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(path: string, text: string): string {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
  return join(folder, path);
}

/** Writes a cluster.yaml whose `settings` begin at line 5. */
function cluster(settings: string, { etcd = 'stacked', worker = '', version = 'v1.36.3' } = {}): string {
  return put(
    'cluster.yaml',
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: shop }
spec:
  ${settings.replaceAll('\n', '\n  ')}
  kubernetesVersion: ${version}
  etcd: { topology: ${etcd} }
  hosts:
    - { name: cp-0, address: 10.20.0.10, roles: [control-plane] }
    - { name: worker-0, address: 10.20.0.20, roles: [worker], ${worker} }
    ${etcd === 'external' ? '- { name: etcd-0, address: 10.20.0.30, roles: [etcd] }' : ''}
`,
  );
}

/** Returns the code of the refusal and its problems; nothing for a valid file. */
async function refusal(file: string): Promise<string[]> {
  try {
    await validateCluster({ file });
    return [];
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    return [error.code, ...error.message.replaceAll(`${folder}/`, '').split('\n').slice(1)];
  }
}

describe('groups of nodes', () => {
  const inGroup = (fields: string, more = '') =>
    cluster(`groups:\n  gpu: { ${fields} }\n${more}`, { worker: 'group: gpu' });

  it('may have every kind of setting', async () => {
    put('nvidia.toml', 'version = 2\n');
    const fields = `labels: { gpu: "true" }, taints: [gpu=true:NoSchedule], containerd: ./nvidia.toml, modules: [iscsi_tcp],
    kubelet: { maxPods: 60, cpuManagerPolicy: static, reservedSystemCPUs: "0" }, sysctls: { vm.max_map_count: "262144" }`;
    expect(await refusal(inGroup(fields))).toEqual([]);
  });

  it('have their kubelet settings checked together with those of spec', async () => {
    const group = 'kubelet: { cpuManagerPolicy: static }';
    expect(await refusal(inGroup(group, 'kubelet: { reservedSystemCPUs: "0" }'))).toEqual([]);
    expect((await refusal(inGroup(group))).join()).toContain(
      'cluster.yaml:6:41: spec.groups.gpu.kubelet.cpuManagerPolicy: is static, but no CPU is reserved (on worker-0)',
    );
  });

  it('cannot set a field of a patch', async () => {
    put('patches/kubeletconfiguration.yaml', 'maxPods: 50\n');
    expect((await refusal(inGroup('kubelet: { maxPods: 60 }', 'kubeadm: { patches: ./patches }'))).join()).toContain(
      'spec.groups.gpu.kubelet.maxPods: is also set by a kubeadm patch (on worker-0)',
    );
  });

  it.each([
    ['version = 2\n[plugins\n', './nvidia.toml:2: is not TOML: '],
    ['version = 2\nimports = ["a.toml"]\n', './nvidia.toml:2: imports other files'],
    ['\n\n[plugins.cri.registry]\nconfig_path = "/a"\n', './nvidia.toml:3: configures registries'],
    [
      '[plugins.cri.containerd.runtimes.runc.options]\nSystemdCgroup = false\n',
      './nvidia.toml:2: changes the cgroup driver',
    ],
  ])('cannot have the drop-in %j', async (text, message) => {
    put('nvidia.toml', text);
    await expect(validateCluster({ file: inGroup('containerd: ./nvidia.toml') })).rejects.toThrow(message);
  });
});

describe('settings of the kubelet', () => {
  const STATIC = 'kubelet: { cpuManagerPolicy: static }';
  const PATCHES = 'kubeadm: { patches: ./patches }';
  const NO_CPU = 'is static, but no CPU is reserved';
  const RESERVE = 'add reservedSystemCPUs: "0", or cpu in kubeReserved or systemReserved';

  it('with which it exits are refused, each once and with its line', async () => {
    expect(await refusal(cluster('kubelet:\n  cpuManagerPolicy: static\n  evictionHard: { memory: 500Mi }'))).toEqual([
      'config.invalid',
      `cluster.yaml:6:23: spec.kubelet.cpuManagerPolicy: ${NO_CPU}; ${RESERVE}`,
      'cluster.yaml:7:29: spec.kubelet.evictionHard.memory: is not an eviction signal; did you mean memory.available?',
    ]);
  });

  it('stop plans, but do not keep status and backups from opening the cluster', async () => {
    const file = cluster(STATIC);
    const read = await readConfig({ file });
    await expect(filesOf('required', read, file)).rejects.toThrow(NO_CPU);
    expect(await filesOf('required', { ...read, lenient: true }, file)).not.toHaveProperty('filesUnread');
    expect((await filesOf('if-readable', read, file)).filesUnread?.message).toContain(NO_CPU);
  });

  it.each([
    ['kubeletconfiguration.yaml', 'reservedSystemCPUs: "0"'],
    ['kubeletconfiguration+merge.yaml', 'cpuManagerPolicy: null'],
    ['kubeletconfiguration+json.yaml', '[{ op: add, path: /kubeReserved, value: { cpu: 100m } }]'],
    ['kubeletconfiguration+json.yaml', '[{ op: remove, path: /cpuManagerPolicy }]'],
    ['kubeletconfiguration+json.yaml', '[{ op: copy, from: /kubeReserved, path: /systemReserved }]'],
    ['kubeletconfiguration.yaml', 'kubeReserved: { $patch: replace, cpu: "1" }'],
  ])('may be completed by the patch %s: %s', async (name, text) => {
    put(`patches/${name}`, text);
    expect(await refusal(cluster(`${STATIC}\n${PATCHES}`))).toEqual([]);
  });

  it('must suit the machines that get no patch', async () => {
    put('patches/kubeletconfiguration.yaml', 'reservedSystemCPUs: "0"');
    expect((await refusal(cluster(`${STATIC}\n${PATCHES}`, { etcd: 'external' })))[1]).toContain(
      `${NO_CPU} (on etcd-0);`,
    );
    expect((await refusal(cluster(STATIC, { worker: 'patches: ./patches' })))[1]).toContain(`${NO_CPU} (on cp-0);`);
  });

  it('in a patch need the kubelet’s field names and types, as kubeadm reads them', async () => {
    const head = 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nfailSwapOn: no';
    put('patches/kubeletconfiguration.yaml', `${head}\nmaxpods: 50\nmemorySwap:\n  behavior: NoSwap\n`);
    put(
      'patches/kubeletconfiguration1+json.yaml',
      '- { op: test, path: /a, value: 1 }\n- { op: add, path: /maxPods, value: "50" }\n',
    );
    expect(await refusal(cluster(PATCHES))).toEqual([
      'kubeadm.patch',
      './patches/kubeletconfiguration.yaml:4: maxpods: is not a field of KubeletConfiguration; did you mean maxPods?',
      './patches/kubeletconfiguration.yaml:6: memorySwap.behavior: is not a field of memorySwap; it has swapBehavior',
      './patches/kubeletconfiguration1+json.yaml:2: maxPods: is not a whole number; write one without quotes, such as 50',
    ]);
  });

  it('in a patch are judged with spec.kubelet and the other patches, and refused at their line', async () => {
    put('patches/kubeletconfiguration0.yaml', 'imageGCHighThresholdPercent: 70\n');
    put('big/kubeletconfiguration1.yaml', 'maxPods: 250\n---\ncpuManagerPolicy: static\n');
    const file = cluster(`kubelet: { imageGCLowThresholdPercent: 60 }\n${PATCHES}`, { worker: 'patches: ./big' });
    expect(await refusal(file)).toEqual([
      'kubeadm.patch',
      `./big/kubeletconfiguration1.yaml:3: cpuManagerPolicy: ${NO_CPU}; ${RESERVE}`,
    ]);
  });

  it('that only the newest version takes are accepted, and all of a version that keelson does not know', async () => {
    const newest =
      'kubelet: { systemReserved: { hugepages-2Mi: 4Mi }, memorySwap: { swapBehavior: WorkloadControlledSwap } }';
    expect(await refusal(cluster(newest))).toEqual([]);
    put('patches/kubeletconfiguration.yaml', 'newField: 1');
    const version = `v1.${NEWEST_MINOR + 1}.0`;
    expect(
      await refusal(cluster(`${STATIC}\n${PATCHES}\nallowUntestedVersion: it has a fix that we need`, { version })),
    ).toEqual([]);
  });
});

async function warnings(file: string): Promise<string[]> {
  return ((await validateCluster({ file })).warnings ?? []).map(({ message }) => message);
}

describe('hard eviction thresholds', () => {
  const LOST = 'the kubelet’s evictionHard switches off the default thresholds that it does not name:';
  const SOME = 'memory.available: 500Mi, nodefs.available: 5%, imagefs.available: 5%';

  it('that leave out signals get a warning, also in a patch', async () => {
    const lost = `${LOST} nodefs.inodesFree, imagefs.inodesFree`;
    expect(await warnings(cluster(`kubelet: { evictionHard: { ${SOME} } }`))).toEqual([lost]);
    put('own/kubeletconfiguration.yaml', `evictionHard: { ${SOME} }`);
    expect(await warnings(cluster('kubelet: {}', { worker: 'patches: ./own' }))).toEqual([`${lost} (on worker-0)`]);
  });

  it.each([
    `evictionHard: { ${SOME} }, mergeDefaultEvictionSettings: true`,
    `evictionHard: { ${SOME} }, mergeDefaultEvictionSettings: false`,
    `evictionHard: { ${SOME}, nodefs.inodesFree: 5%, imagefs.inodesFree: 0% }`,
  ])('get none with %s', async (kubelet) => expect(await warnings(cluster(`kubelet: { ${kubelet} }`))).toEqual([]));
});

describe('an authorization configuration', () => {
  function validated(...types: readonly string[]) {
    const authorizers = types.map((type) => `  - { type: ${type}, name: ${type.toLowerCase()} }\n`).join('');
    put(
      'rules.yaml',
      `apiVersion: apiserver.config.k8s.io/v1\nkind: AuthorizationConfiguration\nauthorizers:\n${authorizers}`,
    );
    const flag = '{ name: authorization-config, value: /etc/kubernetes/files/own }';
    const file = cluster(`controlPlane:\n  files: { own: ./rules.yaml }\n  apiServer: { extraArgs: [${flag}] }`);
    return validateCluster({ file });
  }

  it('may add a webhook', () => expect(validated('Node', 'Webhook', 'RBAC')).resolves.toBeDefined());

  it.each([
    [['Webhook'], 'add Node and RBAC'],
    [['Node', 'Webhook'], 'add RBAC'],
    [['Node', 'RBAC', 'AlwaysAllow'], 'remove AlwaysAllow'],
  ])('is refused with %j', async (types, says) =>
    expect(validated(...types)).rejects.toMatchObject({
      code: 'config.unsafe-argument',
      message: expect.stringMatching(/^\.\/rules\.yaml:3: /),
      action: `In the list authorizers, ${says}.`,
    }),
  );
});

describe('an own audit policy', () => {
  const HEAD = 'apiVersion: audit.k8s.io/v1\nkind: Policy\n';
  function problems(policy: string): Promise<string[]> {
    put('audit.yaml', policy);
    return refusal(cluster('audit: { space: 1Gi, policy: ./audit.yaml }'));
  }

  it.each([
    ['keelson’s own', AUDIT_POLICY],
    ['JSON', '{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}'],
    [
      'anchors, empty fields and YAML 1.1',
      `---\n${HEAD}metadata: { name: own }\nomitManagedFields: yes\nrules:
  - &quiet { level: None, nonResourceURLs: ['/healthz*', '*'], users: null }
  - { <<: *quiet, level: Metadata, resources: [], userGroups: [2026-01-01] }\n---\n`,
    ],
  ])('is accepted: %s', async (_what, policy) => expect(await problems(policy)).toEqual([]));

  it('is refused with the line of each mistake', async () => {
    const rules = `rules:
  - level: None
    user: [system:kube-proxy]
  - { level: Everything, verbs: get }
  - { omitStages: [Received] }
  - level: Metadata
    resources:
      - { group: apps/v1 }
      - { resourceNames: [a] }
  - { level: None, nonResourceURLs: [healthz] }
  - { level: None, nonResourceURLs: [/healthz], namespaces: [a] }
---
rules: []
`;
    expect(await problems(HEAD + rules)).toEqual([
      'config.invalid-value',
      './audit.yaml:5: rules[0].user: is not a field; did you mean users?',
      './audit.yaml:6: rules[1].level: is not possible here; use None or Metadata or Request or RequestResponse',
      './audit.yaml:6: rules[1].verbs: is not a list; write one, such as [a, b]',
      './audit.yaml:7: rules[2].level: is missing; use None or Metadata or Request or RequestResponse',
      './audit.yaml:7: rules[2].omitStages[0]: is not possible here; use RequestReceived or ResponseStarted or ResponseComplete or Panic',
      './audit.yaml:10: rules[3].resources[0].group: is not an API group; write it without a version, such as apps',
      './audit.yaml:11: rules[3].resources[1].resourceNames: needs resources; add them, such as resources: [configmaps]',
      './audit.yaml:12: rules[4].nonResourceURLs[0]: is not a URL path; begin it with /, and use * only at its end',
      './audit.yaml:13: rules[5].nonResourceURLs: cannot be combined with resources or namespaces; write two rules',
      './audit.yaml:15: is a second document, which the API server ignores; keep all rules in one',
    ]);
  });

  it.each([
    ['# nothing\n', ':1: is empty'],
    [`${HEAD}rules: []`, ':3: rules: lists no rule'],
    [`${HEAD}rules: [*nothing]`, ':1: document: is not a map'],
    ['apiVersion: audit.k8s.io/v1beta1\nrules: [{ level: Metadata }]', ':1: apiVersion: is not possible here'],
  ])('is refused: %j', async (policy, says) => expect((await problems(policy))[1]).toContain(`./audit.yaml${says}`));
});

describe('a Cilium that replaces kube-proxy', () => {
  function problems({ data = '', container = '', network = 'withoutKubeProxy: true,' }): Promise<string[]> {
    put(
      'cilium.yaml',
      `{ apiVersion: v1, kind: ConfigMap, metadata: { name: cilium-config, namespace: kube-system }, data: { kube-proxy-replacement: "true", ${data} } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: cilium, namespace: kube-system }
spec: { template: { spec: { containers: [{ name: cilium-agent, ${container} }] } } }
`,
    );
    return refusal(cluster(`network: { ${network} cni: { kind: manifest, manifests: [./cilium.yaml] } }`));
  }

  it('is refused without the API server’s address, with the values to write', async () => {
    expect(await problems({ data: 'k8s-api-server-urls: ""' })).toEqual([
      'kube.manifest',
      './cilium.yaml:3: DaemonSet cilium: has no KUBERNETES_SERVICE_HOST, so it cannot reach the API server without kube-proxy; render Cilium’s chart with k8sServiceHost=10.20.0.10 and k8sServicePort=6443',
    ]);
  });

  it.each([
    { container: 'env: [{ name: KUBERNETES_SERVICE_HOST, value: 10.20.0.10 }]' },
    { container: 'envFrom: [{ configMapRef: { name: api } }]' },
    { data: 'k8s-api-server-urls: "https://10.20.0.10:6443"' },
    { network: '' },
  ])('is accepted with %j', async (given) => expect(await problems(given)).toEqual([]));
});

it('kube-vip before v0.9.0 is refused', async () => {
  const balancer = (tag: string) =>
    cluster(`controlPlane:
  endpoint: 10.20.0.100:6443
  loadBalancer: { kind: kube-vip, virtualIP: 10.20.0.100, images: { kubeVip: "ghcr.io/kube-vip/kube-vip:${tag}" } }`);
  expect(await refusal(balancer('v0.8.10'))).toEqual([
    'config.invalid',
    'cluster.yaml:7:80: spec.controlPlane.loadBalancer.images.kubeVip: is kube-vip v0.8.10, but keelson’s manifest needs v0.9.0 or newer; choose a newer image, or remove the field',
  ]);
  for (const tag of ['v0.9.0', 'v1.0.1', 'main']) expect(await refusal(balancer(tag))).toEqual([]);
});

it('a clusterDNS gets a warning unless it is the address of kube-dns or of a node-local cache', async () => {
  const asking = (address: string) =>
    warnings(cluster(`network: { serviceSubnet: 10.233.0.0/18 }\nkubelet: { clusterDNS: [${address}] }`));
  expect(await asking('10.233.0.3')).toEqual([
    'the kubelet’s clusterDNS sends pods to "10.233.0.3", but the Service kube-dns has 10.233.0.10',
  ]);
  expect(await asking('10.233.0.10')).toEqual([]);
  expect(await asking('169.254.25.10')).toEqual([]);
});

it.each([
  ['{ healthzPort: 10250 }', 'healthzPort: 10250 is already used for the API of the kubelet;'],
  ['{ port: 10251, healthzPort: 10251 }', 'port: 10251 is already used for the health check of the kubelet;'],
  ['{ port: 22 }', 'port: 22 is already used for sshd'],
  ['{ port: 6443 }', 'port: 6443 is already used for the API server (on cp-0);'],
  ['{ healthzPort: 2379 }', 'healthzPort: 2379 is already used for the client port of etcd (on cp-0);'],
])('a kubelet with %s is refused', async (fields, message) => {
  expect((await refusal(cluster(`kubelet: ${fields}`)))[1]).toContain(`spec.kubelet.${message}`);
});

it('a kubelet may take a port that is free on its machine', async () => {
  expect(await refusal(cluster('kubelet: { port: 10248, healthzPort: 10250 }'))).toEqual([]);
  expect(await refusal(cluster('kubelet: { healthzPort: 0 }', { worker: 'kubelet: { healthzPort: 6443 }' }))).toEqual(
    [],
  );
});

it('kube-proxy’s profiling is refused on a port that monitoring opens', async () => {
  const profiling = 'kubeProxy: { enableProfiling: true }';
  expect(await refusal(cluster(profiling))).toEqual([]);
  expect((await refusal(cluster(`${profiling}\nmonitoring: { readers: [monitoring/prometheus] }`)))[1]).toMatch(
    /^cluster\.yaml:5:33: spec\.kubeProxy\.enableProfiling: lets everybody read profiles/,
  );
});

describe('settings with which a component does not start', () => {
  const version = 'v1.37.3';
  const flag = (of: string, name: string, value: string) =>
    `controlPlane: { ${of}: { extraArgs: [{ name: ${name}, value: "${value}" }] } }`;
  const plugins = (names: string) => flag('apiServer', 'enable-admission-plugins', `NodeRestriction,${names}`);
  const GATE = 'featureGates: { SidecarContainers: true }';
  const REMOVED = '"SidecarContainers" is a feature gate that v1.37 has removed';
  const CILIUM = 'network: { withoutKubeProxy: true, cni: { kind: manifest, manifests: [./cilium.yaml] } }';
  beforeEach(() => {
    const metadata = 'metadata: { name: cilium-config, namespace: kube-system }';
    put('cilium.yaml', `{ apiVersion: v1, kind: ConfigMap, ${metadata}, data: { kube-proxy-replacement: "false" } }`);
  });

  it.each([
    ...['apiServer', 'controllerManager', 'scheduler'].map((of) => [
      flag(of, 'feature-gates', 'MemoryQoS=true, SidecarContainers=true'),
      REMOVED,
    ]),
    [`kubelet: { ${GATE} }`, REMOVED],
    [`kubeProxy: { ${GATE} }`, REMOVED],
    ['kubeletFlags: { feature-gates: SidecarContainers=true }', REMOVED],
    ['controlPlane: { featureGates: { NodeLocalCRISocket: true } }', 'of kubeadm that v1.37 has removed'],
    ['kubelet: { featureGates: { NodeSwap: false } }', 'has locked to true'],
    ['kubelet: { featureGates: { MemoryQos: true } }', 'did you mean MemoryQoS?'],
    [flag('scheduler', 'feature-gates', 'MemoryQoS'), 'is neither true nor false'],
    [flag('controllerManager', 'concurrent-service-syncs', '2'), 'is a flag of kube-controller-manager that v1.37 has'],
    [flag('apiServer', 'runtime-config', 'api/all=true,scheduling.k8s.io/v1alpha1=true'), 'is an API version that'],
    [flag('controllerManager', 'node-cidr-mask-size-ipv6', '64'), 'an address family that'],
    [plugins('EventRateLimit'), 'exit without an AdmissionConfiguration'],
    [plugins('PodSecurityPolicy'), 'is an admission plug-in that Kubernetes has removed'],
    [CILIUM, 'the Cilium of ./cilium.yaml:1 does not replace kube-proxy'],
  ])('are refused with their line: %s', async (settings = '', message = '') => {
    const [, ...lines] = await refusal(cluster(settings, { version }));
    expect(lines).toEqual([expect.stringMatching(/^cluster\.yaml:5:/)]);
    expect(lines[0]).toContain(message);
  });

  it('are all listed at once', async () => {
    const file = cluster([`kubelet: { ${GATE} }`, plugins('EventRateLimit'), CILIUM].join('\n'), { version });
    const [, ...lines] = await refusal(file);
    expect(lines.map((line) => line.split(':')[1]).toSorted()).toEqual(['5', '6', '7']);
  });

  it('are refused only if a process receives them', async () => {
    const group = `groups: { gpu: { kubelet: { ${GATE} } } }`;
    expect(await refusal(cluster(group, { version }))).toEqual([]);
    expect(await refusal(cluster(group, { version, worker: 'group: gpu' }))).toEqual([
      'config.invalid',
      expect.stringContaining(REMOVED),
    ]);
    const swap = (isOn: boolean) => `kubelet: { featureGates: { NodeSwap: ${isOn} } }`;
    const worker = `group: gpu, ${swap(true)}`;
    expect(await refusal(cluster(`groups: { gpu: { ${swap(false)} } }`, { version, worker }))).toEqual([]);
    expect(await refusal(cluster(swap(false), { version, worker: swap(true) }))).toContain('config.invalid');

    const file = cluster(flag('scheduler', 'feature-gates', 'SidecarContainers=true'), { version });
    const own = '[control-plane], extraArgs: { scheduler: [{ name: feature-gates, omit: true }] }';
    expect(await refusal(put('cluster.yaml', readFileSync(file, 'utf8').replace('[control-plane]', own)))).toEqual([]);
  });

  it('do not include a Cilium beside the kube-proxy of an add-on', async () => {
    put(
      'proxy.yaml',
      '{ apiVersion: apps/v1, kind: DaemonSet, metadata: { name: kube-proxy, namespace: kube-system } }',
    );
    expect(await refusal(cluster(`${CILIUM}\naddons: [./proxy.yaml]`))).toEqual([]);
  });

  it('are refused in a patch', async () => {
    put('patches/kubeletconfiguration.yaml', GATE);
    const file = cluster('kubeadm: { patches: ./patches }', { version });
    await expect(validateCluster({ file })).rejects.toThrow('has the feature gate SidecarContainers');
  });

  it.each([
    flag('apiServer', 'feature-gates', 'kube:MemoryQoS=true,WatchListClient=false,AllBeta=true'),
    'controlPlane: { apiServer: { extraArgs: [{ name: enable-admission-plugins, value: "NodeRestriction,EventRateLimit" }, { name: admission-control-config-file, value: /etc/kubernetes/pki/admission.yaml }] } }',
  ])('do not include %s', async (settings) => expect(await refusal(cluster(settings, { version }))).toEqual([]));

  it('include an unknown flag only as a warning, because components have hidden flags', async () => {
    const { warnings } = await validateCluster({ file: cluster(flag('scheduler', 'profilng', 'false')) });
    expect(warnings).toMatchObject([{ action: 'Did you mean profiling?' }]);
  });

  async function applied(file: string): Promise<string> {
    const { config } = await readConfig({ file });
    const inventory = encodeInventory({
      clusterUid: '3f2c1a9e-7b1d-4c5e-9a3b-2d6f8e0c4b71',
      appliedAt: '2026-01-01T00:00:00.000Z',
      configDigest: configDigest(config),
      kubernetesVersion: config.spec.kubernetesVersion,
      hosts: [],
      ports: config.spec.etcd.ports,
      dataDir: config.spec.etcd.dataDir,
      algorithm: config.spec.pki.algorithm,
      caFingerprint256: '0'.repeat(64),
    });
    put('.keelson/shop/inventory.json', inventory);
    return file;
  }

  it('are warnings for a cluster that runs with them, also after another edit', async () => {
    const warned = { warnings: [{ code: 'check.setting', severity: 'warning' }] };
    const file = await applied(cluster(`kubelet: { ${GATE} }`, { version }));
    expect(await validateCluster({ file })).toMatchObject(warned);
    await applied(cluster(CILIUM));
    expect(await validateCluster({ file: cluster(`${CILIUM}\nkubelet: { maxPods: 50 }`) })).toMatchObject(warned);
  });

  it('stop plan and render of a new cluster too, with their line, if they are about its networks', async () => {
    const file = cluster('network: { podSubnet: 10.0.0.0/8, cni: { kind: none } }');
    await expect(openContext({ file, offline: true })).rejects.toMatchObject({
      code: 'config.invalid',
      message: expect.stringMatching(/cluster\.yaml:\d+.*overlaps/s),
    });
  });

  it('are warnings for the networks of a running cluster, also during an upgrade', async () => {
    const network = 'network: { podSubnet: 10.0.0.0/8, cni: { kind: none } }';
    await applied(cluster(network));
    expect(await validateCluster({ file: cluster(network, { version }) })).toMatchObject({
      warnings: [{ message: expect.stringContaining('overlaps'), action: expect.stringContaining('cannot change') }],
    });
  });

  it('are refused when a running cluster gets them, by an edit or by an upgrade', async () => {
    const settings = `kubeProxy: { ${GATE} }`;
    expect(await refusal(await applied(cluster(settings)))).toEqual([]);
    expect(await refusal(cluster(settings, { version }))).toContainEqual(expect.stringContaining(REMOVED));
    expect(await refusal(cluster(plugins('EventRateLimit')))).toContain('config.invalid');
  });
});

it('names the faults of both of the company’s CAs at once', async () => {
  const file = cluster(`pki:
  kubernetesCa: { certificate: ${put('one.crt', 'none')}, key: one.key }
  frontProxyCa: { certificate: ${put('other.crt', 'none')}, key: other.key }`);
  await expect(validateCluster({ file })).rejects.toMatchObject({
    code: 'pki.ca-unusable',
    message: expect.stringMatching(/one\.crt.*\n.*other\.crt/),
  });
});
