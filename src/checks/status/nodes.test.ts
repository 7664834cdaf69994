import { describe, expect, it } from 'vitest';
import { API_SERVER_CERTIFICATE, KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { NodeCertificatesFact } from '../../facts/node-certificates.ts';
import type { KubeServerFact } from '../../facts/types.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { statusReport } from '../../operations/status/status.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { PlanResult } from '../../plan/types.ts';
import { goodFingerprint, goodLeaf, placed } from '../../testing/views/certificates.ts';
import { machineFacts } from '../../testing/views/facts.ts';
import { answering, listed } from '../../testing/views/members.ts';
import {
  CLUSTER_HOSTS,
  controlPlaneNode,
  goodServer,
  installedFiles,
  joinedNode,
  kubeFacts,
  runningCluster,
} from '../../testing/views/nodes.ts';
import { madePlan, plannedStep } from '../../testing/views/plan.ts';
import { AT, known, openVault, type Scene, scene, unit } from '../../testing/views/scene.ts';

const none: PlanResult = madePlan();
const OR_REBUILD = 'If that does not help, run keelson apply --rebuild worker-0.';

function report(
  change: Scene = {},
  {
    certificates = new Map() as ReadonlyMap<HostId, NodeCertificatesFact>,
    logs = new Map(),
    plan = none,
    at = AT,
  } = {},
) {
  const { view, preflight } = scene(runningCluster(change));
  return statusReport({ view, result: plan }, preflight, new Date(at), { nodeCertificates: certificates, logs });
}

const told = (r: ReturnType<typeof report>): string[] =>
  r.findings.map((f) => `${f.severity} ${f.code} ${f.host ?? '-'}: ${f.message}`);

const silentServer: KubeServerFact = {
  is: 'failed',
  code: 'kube.not-listening',
  message: 'nothing listens on the API server’s port',
};
const stillReady =
  'its node is still shown as Ready, which is normal for almost a minute after a machine stops responding';
const lostServer: KubeServerFact = { is: 'failed', code: 'kube.timeout', message: 'no answer in time' };

it('why an API server is not there is told in the words of what has ended', () => {
  const message = 'kube-apiserver on cp-0 exits as soon as it starts: unknown flag: --nonsense';
  const action = 'Correct spec.controlPlane.apiServer.extraArgs in cluster.yaml, then run the same command again.';
  const logs = new Map([
    [hostId('cp-0'), { causes: new Map([['kube-apiserver', { message, action }]]), errors: new Map() }],
  ]);
  const first = { code: 'status.api-server', message, action: expect.stringMatching(/^Run keelson apply.*extraArgs/) };
  expect(report({ kube: kubeFacts({ servers: { 'cp-0': silentServer } }) }, { logs }).findings[0]).toMatchObject(first);
  const servers = { 'cp-0': silentServer, 'cp-1': silentServer, 'cp-2': silentServer };
  expect(report({ kube: kubeFacts({ servers }) }, { logs }).findings.slice(0, 2)).toMatchObject([
    { ...first, effects: 'no API server is ready' },
    { code: 'status.no-api-server', cause: { code: 'status.api-server', host: 'cp-0' } },
  ]);
});

it.each([
  [{ addresses: new Set(['10.9.9.9']) }, /^error check.address cp-0: cp-0 no longer has its address/],
  [{ sysctls: new Map([['net.ipv4.ip_forward', '0']]) }, /^error node.network cp-0: net.ipv4.ip_forward is 0 on cp-0/],
])('a node that has lost its address or its forwarding is not healthy', (change, says) => {
  expect(told(report({ facts: { 'cp-0': { node: { ...controlPlaneNode, ...change } } } }))).toEqual([
    expect.stringMatching(says),
  ]);
});

describe('a cluster that is well', () => {
  it('is healthy, and shows servers, nodes and who is at work', () => {
    const { healthy, findings, kubernetes } = report();
    expect({ healthy, findings }).toEqual({ healthy: true, findings: [] });
    expect(kubernetes).toMatchObject({ endpoint: 'api.example.com:6443', made: true, asked: true });
    expect(kubernetes?.servers[1]).toEqual({
      host: 'cp-1',
      address: '10.77.0.21:6443',
      ready: true,
      failing: [],
      version: 'v1.36.3',
      problem: null,
    });
    expect(kubernetes?.nodes.map(({ name, role, ready }) => `${name} ${role} ${ready}`)).toEqual([
      'cp-0 control-plane true',
      'cp-1 control-plane true',
      'cp-2 control-plane true',
      'worker-0 worker true',
    ]);
    expect(kubernetes?.leases.map(({ name, holder, held }) => `${name} ${holder} ${held}`)).toEqual([
      'kube-controller-manager cp-1_0f1e true',
      'kube-scheduler cp-1_0f1e true',
    ]);
  });
  it('says nothing of Kubernetes where etcd is all there is', () => {
    const { view, preflight } = scene();
    expect(statusReport({ view, result: none }, preflight, new Date(AT))).not.toHaveProperty('kubernetes');
  });
});

describe('machines that cluster.yaml has gained and no apply has added', () => {
  const more = [
    { name: 'cp-3', address: '10.77.0.23', role: 'control-plane' },
    { name: 'cp-4', address: '10.77.0.24', role: 'control-plane' },
    { name: 'worker-1', address: '10.77.0.31', role: 'worker' },
  ] as const;
  const vault = openVault('handed-over', { inventory: { hosts: CLUSTER_HOSTS } });
  const edited = { hosts: [...CLUSTER_HOSTS, ...more], vault };

  it('leave a healthy cluster healthy, also when nobody has looked at them yet', () => {
    for (const away of [[], ['cp-3', 'cp-4', 'worker-1']]) {
      const { healthy, notJoined, findings } = report({ ...edited, away });
      expect({ healthy, notJoined }).toEqual({ healthy: true, notJoined: ['cp-3', 'cp-4', 'worker-1'] });
      expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
      expect(findings.map(({ message }) => message)).toContain('worker-1 has not become a node of the cluster yet');
    }
  });
  it('do not hide what is wrong with the others', () => {
    expect(report({ ...edited, away: ['worker-0', 'worker-1'] })).toMatchObject({ healthy: false });
    const joined = { nodes: { 'worker-1': { ready: false } } };
    expect(report({ ...edited, kube: kubeFacts(joined) })).toMatchObject({
      healthy: false,
      notJoined: ['cp-3', 'cp-4'],
    });
  });
});

interface Case {
  when: string;
  scene: Scene;
  says: readonly string[];
  healthy?: boolean;
}

const withCp9 = [0, 1, 2, 9].map((n) =>
  listed(n, { name: `cp-${n}`, peerUrls: [`https://10.77.0.2${n}:2380`], clientUrls: [`https://10.77.0.2${n}:2379`] }),
);
const withoutCp2 = withCp9.slice(0, 2);
const etcdAlone = placed();
const spoiltClient = placed(goodLeaf, {
  [API_SERVER_CERTIFICATE]: goodLeaf,
  '/etc/kubernetes/pki/apiserver-kubelet-client.crt': 'spoilt',
  '/etc/kubernetes/pki/front-proxy-client.crt': goodLeaf,
});

const cases: readonly Case[] = [
  {
    when: 'a node that is Ready has no more room',
    scene: { kube: kubeFacts({ nodes: { 'worker-0': { pressures: ['kubelet has disk pressure'] } } }) },
    says: [
      'error status.node-pressure worker-0: node worker-0 is evicting pods, and accepts no new ones: kubelet has disk pressure',
    ],
  },
  {
    when: 'certificates of a control plane are gone',
    scene: { facts: { 'cp-1': { files: etcdAlone } } },
    says: ['apiserver', 'apiserver-kubelet-client', 'front-proxy-client'].map(
      (name) =>
        `error status.certificate-damaged cp-1: ${name}.crt on cp-1 cannot be used: it does not exist; the API server there cannot start again`,
    ),
  },
  {
    when: 'one of them is none',
    scene: { facts: { 'cp-1': { files: spoiltClient } } },
    says: [
      'error status.certificate-damaged cp-1: apiserver-kubelet-client.crt on cp-1 cannot be used: the file holds no certificate; the API server there cannot start again',
    ],
  },
  {
    when: 'an API server is not ready',
    scene: {
      kube: kubeFacts({ servers: { 'cp-1': { is: 'ok', ready: false, failing: ['etcd', 'ping'], version: '' } } }),
    },
    says: ['error status.api-server cp-1: the API server on cp-1 is not ready: etcd and ping failed'],
  },
  {
    when: 'nothing listens on the port of one',
    scene: { kube: kubeFacts({ servers: { 'cp-1': silentServer } }) },
    says: [
      'error status.api-server cp-1: the API server on cp-1 is not ready: nothing listens on the API server’s port',
    ],
  },
  {
    when: 'one gives no answer in time',
    scene: { kube: kubeFacts({ servers: { 'cp-1': lostServer } }) },
    says: [
      'error status.api-server-unknown cp-1: cannot tell whether the API server on cp-1 is ready: no answer in time',
    ],
  },
  {
    when: 'one gives no answer in time, because its machine has too much to do',
    scene: {
      kube: kubeFacts({ servers: { 'cp-1': lostServer } }),
      facts: { 'cp-1': { machine: machineFacts({ machineId: 'machine-1', hostname: 'cp-1', load: 80, cpus: 2 }) } },
    },
    says: [
      'error status.api-server-unknown cp-1: cannot tell whether the API server on cp-1 is ready: no answer in time; the machine cp-1 is overloaded (load 80 on 2 cores)',
    ],
  },
  {
    when: 'none is ready',
    scene: { kube: kubeFacts({ servers: { 'cp-0': silentServer, 'cp-1': silentServer, 'cp-2': silentServer } }) },
    says: [
      'error status.no-api-server -: no API server is ready: cp-0 (nothing listens on the API server’s port), cp-1 (nothing listens on the API server’s port) and cp-2 (nothing listens on the API server’s port)',
    ],
  },
  {
    when: 'no one gives an answer',
    scene: { kube: kubeFacts({ servers: { 'cp-0': lostServer, 'cp-1': lostServer, 'cp-2': silentServer } }) },
    says: [
      'error status.api-server-unknown -: keelson cannot reach a ready API server through its SSH connections to the control planes: cp-0 (no answer in time), cp-1 (no answer in time) and cp-2 (nothing listens on the API server’s port)',
    ],
  },
  {
    when: 'a control plane is added',
    scene: {
      kube: kubeFacts({ servers: { 'cp-2': silentServer }, nodes: { 'cp-2': null } }),
      facts: { 'cp-2': { node: { ...controlPlaneNode, kubeconfigs: new Set(), manifests: new Set() } } },
    },
    says: ['error status.node-missing cp-2: cp-2 is not a node of the cluster: it has not joined'],
  },
  {
    when: 'a control plane is added, and has never been a member',
    scene: {
      vault: openVault('handed-over', {
        inventory: { hosts: [{ name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'], machineId: 'm' }] },
      }),
      etcd: known({ endpoints: new Map([0, 1].map((n) => [hostId(`cp-${n}`), answering(n, { list: withoutCp2 })])) }),
      kube: kubeFacts({ servers: { 'cp-2': silentServer }, nodes: { 'cp-2': null } }),
      facts: {
        'cp-2': {
          node: { ...controlPlaneNode, kubeconfigs: new Set(), manifests: new Set() },
          units: new Map(),
          etcdProcess: { is: 'absent' },
          etcdData: { is: 'absent' },
        },
      },
    },
    says: ['info status.member-missing cp-2: cp-2 has not become a member of etcd yet'],
    healthy: true,
  },
  {
    when: 'a manifest has been moved away',
    scene: { facts: { 'cp-2': { node: { ...controlPlaneNode, manifests: new Set(['etcd', 'kube-apiserver']) } } } },
    says: [
      'error status.manifest-missing cp-2: /etc/kubernetes/manifests on cp-2 has no kube-controller-manager.yaml and kube-scheduler.yaml: these do not run',
    ],
  },
  {
    when: 'a kubeadm is at work where manifests are missing',
    scene: { facts: { 'cp-2': { node: { ...controlPlaneNode, manifests: new Set(), kubeadmPids: [4] } } } },
    says: [],
    healthy: true,
  },
  {
    when: 'a node is not Ready',
    scene: {
      kube: kubeFacts({ nodes: { 'worker-0': { ready: false, why: 'Kubelet stopped posting node status.' } } }),
    },
    says: ['error status.node-not-ready worker-0: node worker-0 is not Ready: Kubelet stopped posting node status'],
  },
  {
    when: 'the kubelet of a worker is stopped, and nobody has missed it yet',
    scene: { facts: { 'worker-0': { units: new Map([['kubelet.service', unit('inactive')]]) } } },
    says: ['error status.kubelet worker-0: the kubelet on worker-0 is inactive: nothing would restart a pod there'],
  },
  {
    when: 'a node has gone',
    scene: { kube: kubeFacts({ nodes: { 'worker-0': null } }) },
    says: ['error status.node-missing worker-0: worker-0 is not a node of the cluster: it has not joined'],
  },
  {
    when: 'somebody has deleted a node that was there',
    scene: {
      vault: openVault('handed-over', {
        inventory: {
          hosts: CLUSTER_HOSTS.map(({ name, address, role }, n) => ({
            name,
            address,
            machineId: `machine-${n}`,
            roles: [role],
          })),
        },
      }),
      facts: Object.fromEntries(CLUSTER_HOSTS.map(({ name, role }) => [name, { files: installedFiles(role) }])),
      kube: kubeFacts({ nodes: { 'worker-0': null } }),
    },
    says: ['error status.node-missing worker-0: worker-0 is not a node of the cluster: somebody has deleted its Node'],
  },
  {
    when: 'a node has been made anew',
    scene: { kube: kubeFacts({ nodes: { 'worker-0': { uid: 'another' } } }) },
    healthy: true,
    says: [
      'warning node.network worker-0: the node worker-0 is new: keelson has not checked yet whether other machines reach its pods',
    ],
  },
  {
    when: 'there is a node that nobody has listed',
    scene: { kube: kubeFacts({ nodes: { stranger: {} } }) },
    says: ['warning status.node-unknown -: the cluster has a node stranger that cluster.yaml does not list'],
    healthy: true,
  },
  {
    when: 'a control plane is being taken out of the cluster',
    scene: {
      kube: kubeFacts({ nodes: { 'cp-9': {} } }),
      etcd: known({ endpoints: new Map([0, 1, 2].map((n) => [hostId(`cp-${n}`), answering(n, { list: withCp9 })])) }),
      vault: openVault('handed-over', {
        inventory: { hosts: [{ name: 'cp-9', address: '10.77.0.29', roles: ['control-plane'], machineId: 'm' }] },
      }),
    },
    says: [
      'warning status.member-leaving -: cp-9 is still a member of etcd, but cluster.yaml no longer lists it',
      'warning status.node-leaving -: cp-9 is still a node of the cluster, but cluster.yaml no longer lists it',
    ],
    healthy: true,
  },
  {
    when: 'no scheduler is at work',
    scene: {
      kube: kubeFacts({
        cluster: {
          leases: new Map([
            ['kube-controller-manager', { holder: 'cp-0_1', renewedAt: '2025-12-31T23:59:10.000Z', seconds: 15 }],
          ]),
        },
      }),
    },
    says: [
      'error status.no-lease-holder -: no kube-controller-manager is active: cp-0_1 has not renewed its lease since 2025-12-31T23:59:10.000Z',
      'error status.no-lease-holder -: no kube-scheduler is active: its lease in kube-system has no holder',
    ],
  },
  {
    when: 'a lease is dated by a clock that is behind',
    scene: {
      kube: kubeFacts({
        cluster: {
          leases: new Map(
            ['kube-controller-manager', 'kube-scheduler'].map((name) => [
              name,
              { holder: 'cp-0_1', renewedAt: '2025-12-31T23:59:10.000Z', seconds: 15 },
            ]),
          ),
        },
      }),
      facts: { 'cp-0': { machine: { ...machineOf('cp-0'), clockSkewMs: -50_000 } } },
    },
    says: ['warning check.clock cp-0: the clock of cp-0 is 50 s behind the others'],
    healthy: true,
  },
  {
    when: 'versions are too far apart',
    scene: {
      kube: kubeFacts({
        servers: { 'cp-0': { ...goodServer, version: 'v1.38.0' } },
        nodes: {
          'cp-1': { kubeletVersion: 'v1.37.0' },
          'cp-2': { kubeletVersion: 'v1.33.9' },
          'worker-0': { kubeletVersion: 'v1.32.9' },
        },
      }),
    },
    says: [
      'error status.kubernetes-skew -: the API servers are more than one minor version apart: v1.38.0 on cp-0, v1.36.3 on cp-1',
      'error status.kubernetes-skew cp-1: the kubelet of cp-1 is v1.37.0, newer than the API server on cp-1 (v1.36.3)',
      'error status.kubernetes-skew worker-0: the kubelet of worker-0 is v1.32.9, more than 3 minor versions older than the API server on cp-1 (v1.36.3)',
      'info status.behind -: cp-2 still runs Kubernetes v1.33.9; cluster.yaml names v1.36.3',
      'info status.behind -: worker-0 still runs Kubernetes v1.32.9; cluster.yaml names v1.36.3',
    ],
  },
  {
    when: 'a worker cannot be reached, and its node is Ready',
    scene: { away: ['worker-0'] },
    says: [`error host.unreachable worker-0: it does not answer; ${stillReady}`],
  },
  {
    when: 'a control plane cannot be reached, and its node is Ready',
    scene: { away: ['cp-1'], kube: kubeFacts({ servers: { 'cp-1': lostServer } }) },
    says: [
      `error host.unreachable cp-1: it does not answer; its member answers and is healthy; ${stillReady}; cannot tell whether its API server is ready`,
    ],
  },
];

describe('a cluster that is ill', () => {
  it.each(cases)('says so when $when', ({ scene: change, says, healthy = false }) => {
    const r = report(change);
    expect({ told: told(r), healthy: r.healthy }).toEqual({ told: says, healthy });
  });
  it('sends to apply for a node’s kubelet that was stopped', () => {
    const stopped = { units: new Map([['kubelet.service', unit('inactive')]]) };
    const plan = madePlan([
      plannedStep('node-kubelet', { on: hostId('worker-0'), changes: [{ summary: 'start it' }] }),
    ]);
    const { findings } = report({ facts: { 'worker-0': stopped } }, { plan });
    expect(findings[0]).toMatchObject({
      code: 'status.kubelet',
      action: `Run keelson apply: it starts the kubelet. ${OR_REBUILD}`,
    });
  });

  it('tells at once of a containerd that was stopped, and what starts it, also when its node is not Ready', () => {
    const units = new Map([
      ['kubelet.service', unit()],
      ['containerd.service', unit('inactive')],
    ]);
    const step = plannedStep('node-runtime', { on: hostId('worker-0'), changes: [{ summary: 'start it' }] });
    const advice = (plan: PlanResult) =>
      report(
        { facts: { 'worker-0': { units } }, kube: kubeFacts({ nodes: { 'worker-0': { ready: false } } }) },
        { plan },
      )
        .findings.filter(({ code }) => code !== 'status.drift')
        .map(({ severity, code, action }) => `${severity} ${code}: ${action}`);
    expect(advice(madePlan([step]))).toEqual([
      `error status.container-runtime: Run keelson apply: it starts the container runtime. ${OR_REBUILD}`,
      `error status.node-not-ready: Run keelson apply: it starts the container runtime. ${OR_REBUILD}`,
    ]);
    expect(advice(none)).toContain(
      `error status.container-runtime: Start it there: systemctl start containerd. ${OR_REBUILD}`,
    );
  });

  it.each([
    [
      'cp-0',
      { ...controlPlaneNode, kubeconfigs: new Set(['kubelet', 'admin']) },
      'controller-manager.conf and scheduler.conf',
      'keelson apply',
    ],
    ['worker-0', joinedNode({ kubeconfigs: new Set() }), 'kubelet.conf', 'keelson apply'],
    [
      'worker-0',
      joinedNode({ kubeconfigs: new Set(), kubeletCertificate: false }),
      'kubelet.conf',
      'keelson apply --rebuild worker-0',
    ],
  ])('tells which kubeconfigs %s lacks', (host, node, files, action) => {
    const found = report({ facts: { [host]: { node } } }).findings.filter(
      ({ code }) => code === 'status.kubeconfig-missing',
    );
    expect(found).toMatchObject([{ host, message: `/etc/kubernetes on ${host} has no ${files}` }]);
    expect(found[0]?.action).toContain(action);
  });

  it('shows of nodes what cluster.yaml says while no API server is ready', () => {
    const all = { 'cp-0': silentServer, 'cp-1': silentServer, 'cp-2': silentServer };
    const { kubernetes } = report({ kube: kubeFacts({ servers: all }) });
    expect(kubernetes).toMatchObject({ made: true, asked: false, leases: [] });
    expect(kubernetes?.nodes[3]).toMatchObject({ name: 'worker-0', ready: null, problem: null });
  });
});

describe('a cluster that is not made yet', () => {
  it('is not healthy before its nodes are, and no finding misses them', () => {
    const kube = kubeFacts({
      servers: { 'cp-2': silentServer },
      nodes: { 'cp-2': null, 'worker-0': { ready: false, why: 'no network yet' } },
    });
    const r = report({ vault: openVault('founded'), kube });
    expect(told(r)).toEqual([
      'warning status.not-founded -: the first keelson apply of lab is not finished: not all members are secured and checked yet',
    ]);
    expect(r.healthy).toBe(false);
  });
  const bare = { node: { ...controlPlaneNode, kubeconfigs: new Set<string>(), manifests: new Set<string>() } };
  it('misses neither servers nor nodes', () => {
    const r = report({
      vault: openVault('founding'),
      kube: known({ servers: new Map(), cluster: null }),
      facts: { 'cp-0': bare, 'cp-1': bare, 'cp-2': bare, 'worker-0': bare },
      etcd: known({ endpoints: new Map() }),
    });
    expect(r.kubernetes?.made).toBe(false);
    expect(told(r).filter((line) => !line.includes('status.not-founded'))).toEqual([]);
  });
  it('says so where etcd, which is elsewhere, already exists', () => {
    const { view, preflight } = scene({
      hosts: [
        { name: 'etcd-0', address: '10.77.0.10', role: 'etcd' },
        { name: 'cp-0', address: '10.77.0.20', role: 'control-plane' },
      ],
      spec: '  etcd: { topology: external }',
      vault: openVault('handed-over'),
    });
    const r = statusReport({ view, result: none }, preflight, new Date(AT));
    expect(told(r)).toContain(
      'warning status.not-made -: etcd runs, but the Kubernetes cluster of lab does not exist yet',
    );
    expect(r.healthy).toBe(false);
  });
});

describe('certificates of nodes', () => {
  const issuer = createIssuer({
    clock: { now: () => new Date('2025-02-01T00:00:00.000Z'), monotonicMs: () => 0, sleep: () => Promise.resolve() },
  });
  const day = 86_400;
  const leafOf = async (days: number): Promise<string> => {
    const ca = await issuer.createCa({
      commonName: 'kubernetes',
      algorithm: 'ecdsa-p256',
      validitySeconds: 3650 * day,
    });
    const subject = { commonName: 'x', ekus: ['clientAuth'] as const, dns: [], ips: [] };
    return (await issuer.issue({ ...subject, algorithm: 'ecdsa-p256', validitySeconds: days * day }, ca)).certificate;
  };
  const on = (host: string, files: Record<string, string>, served: string | null = null) =>
    new Map<HostId, NodeCertificatesFact>([
      [hostId(host), { files: known(new Map(Object.entries(files))), served: served === null ? null : known(served) }],
    ]);

  it('are shown under the file they lie in, with what the API server shows', () => {
    const certificates = on(
      'cp-0',
      { [API_SERVER_CERTIFICATE]: goodLeaf, '/etc/kubernetes/admin.conf': goodLeaf },
      goodFingerprint,
    );
    const r = report({}, { certificates });
    const ofKubernetes = r.certificates.filter(({ path }) => !path.includes('etcd'));
    expect(ofKubernetes.map(({ host, path, served }) => [host, path, served])).toEqual([
      ['cp-0', API_SERVER_CERTIFICATE, true],
      ['cp-0', '/etc/kubernetes/admin.conf', null],
    ]);
    expect(r.healthy).toBe(true);
  });
  it('are there once, also while the first member is being founded', () => {
    const path = '/etc/kubernetes/pki/etcd/server.crt';
    const certificates = on('cp-0', { [path]: goodLeaf });
    const r = report({ vault: openVault('founding'), facts: { 'cp-0': { files: placed() } } }, { certificates });
    expect(r.certificates.filter((c) => c.host === 'cp-0' && c.path === path)).toHaveLength(1);
  });
  it('that are not those that are shown are an error', () => {
    const r = report({}, { certificates: on('cp-0', { [API_SERVER_CERTIFICATE]: goodLeaf }, 'ab') });
    expect(told(r)).toEqual([
      `error status.certificate-served cp-0: cp-0 serves a certificate that differs from ${API_SERVER_CERTIFICATE}`,
    ]);
  });
  it('that are not served get the advice for their own server: etcd, or the API server', () => {
    const { view, preflight } = scene(runningCluster());
    const other = { is: 'ok', value: 'ab', tookMs: 1 } as const;
    const { findings } = statusReport({ view, result: none }, preflight, new Date(AT), {
      nodeCertificates: on('cp-0', { [API_SERVER_CERTIFICATE]: goodLeaf }, 'ab'),
      served: new Map([[hostId('cp-0'), { client: other, peer: other }]]),
    });
    expect(findings.map(({ message, action }) => `${message}: ${action}`)).toEqual([
      expect.stringMatching(/etcd\/peer\.crt: Run keelson apply: it restarts the etcd members/),
      expect.stringMatching(/from \S+apiserver\.crt: The API server loads/),
    ]);
  });
  it('that expire within thirty days are a warning, and apply renews them', async () => {
    const leaf = await leafOf(365);
    const certificates = on('cp-0', { [API_SERVER_CERTIFICATE]: leaf, '/etc/kubernetes/scheduler.conf': leaf });
    const r = report({}, { certificates, at: '2026-01-12T00:00:00.000Z' });
    expect(told(r).filter((line) => line.includes('certificate'))).toEqual([
      'warning status.certificate-expiring cp-0: apiserver.crt and scheduler.conf on cp-0 expire in 20 days, on 2026-02-01',
    ]);
    expect(r.findings.find((f) => f.code === 'status.certificate-expiring')?.action).toContain('keelson apply');
  });
  it('of a kubelet are its own to renew, which it does late', async () => {
    const certificates = on('worker-0', { [KUBELET_CERTIFICATE]: await leafOf(60) });
    const warned = (at: string): string[] =>
      told(report({}, { certificates, at })).filter((line) => line.includes('certificate'));
    // A quarter of its validity is left, which would be a finding for any other certificate.
    expect(warned('2025-03-19T00:00:00.000Z')).toEqual([]);
    expect(warned('2025-03-29T00:00:00.000Z')).toEqual([
      'warning status.certificate-expiring worker-0: kubelet-client-current.pem on worker-0 expires in 4 days, on 2025-04-02',
    ]);
  });
  it('of an authority are one finding for all control planes', async () => {
    const ca = { '/etc/kubernetes/pki/ca.crt': await leafOf(365) };
    const certificates = new Map([...on('cp-0', ca), ...on('cp-1', ca)]);
    const r = report({}, { certificates, at: '2026-01-12T00:00:00.000Z' });
    expect(told(r).filter((line) => line.includes('certificate'))).toEqual([
      'warning status.certificate-expiring -: the Kubernetes CA’s certificate expires in 20 days, on 2026-02-01',
    ]);
  });
});

describe('what apply would do', () => {
  const step = (kind: string) => plannedStep(kind, { changes: [{ summary: `change of ${kind}` }] });
  it('is not known of the cluster while no API server tells', () => {
    const plan = madePlan(['pod-network', 'worker-join', 'inventory'].map(step));
    const servers = { 'cp-0': silentServer, 'cp-1': silentServer, 'cp-2': silentServer };
    const all = told(report({ kube: kubeFacts({ servers }) }, { plan }));
    expect(all.filter((line) => line.includes('drift'))).toEqual([
      'info status.drift -: apply would write to the vault: change of inventory',
    ]);
  });
  it('is no matter of the vault when a machine leaves', () => {
    const plan = madePlan(['node-drain', 'etcd-member-remove', 'node-deleted', 'inventory'].map(step));
    expect(told(report({}, { plan }))).toEqual([
      'info status.drift -: apply would change in the cluster: change of node-drain, change of etcd-member-remove and change of node-deleted',
      'info status.drift -: apply would write to the vault: change of inventory',
    ]);
  });
  it('is told of the cluster and of the vault apart, and waiting and looking are none of it', () => {
    const looks = { ...step('dns-spread'), changes: [] };
    const plan = madePlan([...['pod-network', 'inventory', 'nodes-ready', 'api-servers-back'].map(step), looks]);
    expect(told(report({}, { plan }))).toEqual([
      'info status.drift -: apply would change in the cluster: change of pod-network',
      'info status.drift -: apply would write to the vault: change of inventory',
    ]);
  });
});

function machineOf(host: string) {
  const fact = scene(runningCluster()).view.facts.hosts.get(hostId(host))?.machine;
  if (fact?.is !== 'known') throw new Error('a scene without machines');
  return fact.value;
}

it('the end of upstream’s support is told three months ahead', () => {
  const at = (day: string) => told(report({}, { at: `${day}T00:00:00Z` })).filter((line) => line.includes('support'));
  expect(at('2027-03-01')).toEqual([]);
  expect(at('2027-04-10')).toEqual([
    'info status.kubernetes-support -: the Kubernetes project ends its support for v1.36.3 on 2027-06-28',
  ]);
  expect(at('2027-07-01')).toEqual([
    'warning status.kubernetes-support -: the Kubernetes project ended its support for v1.36.3 on 2027-06-28',
  ]);
});
