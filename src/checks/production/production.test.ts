import { describe, expect, it } from 'vitest';
import { ClusterConfig } from '../../config/schema.ts';
import { desire } from '../../desired/desire.ts';
import { noFiles } from '../../desired/operator-files.ts';
import { gatherGrants } from '../../facts/live-grants.ts';
import { gatherLiveUse, type LiveUse, type NodeUse } from '../../facts/live-use.ts';
import { hostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubePage } from '../../ports/kube-api.ts';
import { apart } from './control-plane.ts';
import { productionDemands } from './index.ts';
import type { ProductionInput } from './types.ts';
import { unlessWaiting } from './waiting.ts';

const now = new Date('2026-12-01T00:00:00Z');

function configOf(spec: object, hosts: readonly (readonly [string, string, string?])[]): ClusterConfig {
  return ClusterConfig.parse({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'lab' },
    spec: {
      kubernetesVersion: 'v1.36.3',
      etcd: { topology: 'stacked' },
      ...spec,
      hosts: hosts.map(([name, role, zone], n) => ({
        name,
        address: `10.77.0.${10 + n}`,
        roles: [role],
        ...(zone === undefined ? {} : { zone }),
      })),
    },
  });
}

const small = configOf({}, [
  ['cp-0', 'control-plane'],
  ['worker-0', 'worker'],
]);
const large = configOf(
  {
    controlPlane: { endpoint: 'api.example.com:6443', loadBalancer: { kind: 'external' } },
    backup: { schedule: '6h', to: [{ kind: 'ssh', url: 'backup@10.0.0.9:/srv/etcd' }] },
    pki: { autoRenew: true },
    hardening: 'cis',
    monitoring: { readers: ['monitoring/prometheus'] },
    access: { login: { issuer: 'https://login.example.com', client: 'kubernetes' }, admins: ['oncall'] },
  },
  [
    ['cp-0', 'control-plane', 'a'],
    ['cp-1', 'control-plane', 'b'],
    ['cp-2', 'control-plane', 'c'],
    ['worker-0', 'worker', 'a'],
  ],
);

/** Judges a cluster of which no machine answers. */
function judged(config: ClusterConfig, more: Partial<ProductionInput> = {}) {
  const unknown = { is: 'unknown', because: 'no answer' } as const;
  const desired = desire(config, { is: 'absent' }, { source: 'preinstalled' }, null, noFiles);
  const view = { desired, facts: { hosts: new Map(), etcd: unknown, kube: unknown, vault: unknown } };
  return productionDemands({ config, view, use: null, grants: null, now, ...more });
}

const missing = (config: ClusterConfig, use: LiveUse | null): readonly string[] =>
  judged(config, { use }).flatMap(({ id, is }) => (is === 'missing' ? [id] : []));

/** These configurations have no defaults, as those of older clusters. */
const NEWER = [
  'control-plane.token-key',
  ...['reserved-memory', 'graceful-shutdown', 'synced-pulls', 'flannel', 'network-policies'].map(
    (id) => `workers.${id}`,
  ),
];

describe('the demands of the page “Production environment”', () => {
  it('name what a small cluster lacks, each with the next step', () => {
    expect(missing(small, null)).toEqual([
      'control-plane.replicated',
      'control-plane.load-balancer',
      'control-plane.etcd',
      'control-plane.backups',
      'control-plane.certificates',
      'control-plane.zones',
      'control-plane.secrets',
      'control-plane.audit',
      'control-plane.hardening',
      'control-plane.monitoring',
      ...NEWER,
      'people.authentication',
      'people.authorization',
    ]);
    const open = judged(small).filter(({ is }) => is === 'missing');
    expect(open.filter(({ next }) => next === undefined)).toEqual([]);
  });

  it('are not missed by a cluster.yaml that follows them, but none is met without a fact', () => {
    expect(judged(large).filter(({ is }) => is === 'met')).toEqual([]);
    expect(missing(large, null)).toEqual(['control-plane.secrets', 'control-plane.audit', ...NEWER]);
  });

  it('know spec.audit, and an admission configuration among the control plane’s files', () => {
    const extraArgs = [{ name: 'admission-control-config-file', value: '/etc/kubernetes/files/admission.yaml' }];
    const controlPlane = { files: { 'admission.yaml': './admission.yaml' }, apiServer: { extraArgs } };
    const config = configOf({ audit: { space: '5Gi' }, controlPlane }, [['cp-0', 'control-plane', 'a']]);
    const both = (of: ClusterConfig) => judged(of).filter(({ id }) => /\.(?:audit|admission)$/.test(id));
    expect(both(config)).toMatchObject([
      { is: 'unknown', found: 'cluster.yaml has it, but cp-0 did not answer' },
      { is: 'unknown' },
    ]);
    expect(both(small)).toMatchObject([{ next: 'audit: { space: 5Gi }' }, { is: 'yours' }]);
  });

  it('name the zone whose loss stops the cluster', () => {
    const config = configOf({}, [
      ['cp-0', 'control-plane', 'a'],
      ['cp-1', 'control-plane', 'a'],
      ['cp-2', 'control-plane', 'b'],
    ]);
    const zones = judged(config).find(({ id }) => id === 'control-plane.zones');
    expect(zones?.found).toBe('the loss of a would take down etcd’s quorum');
  });
});

describe('a running cluster', () => {
  const node = (name: string, memory: string, spec = {}): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name },
    spec,
    status: { allocatable: { cpu: '3920m', memory }, conditions: [{ type: 'Ready', status: 'True' }] },
  });
  const pod = (namespace: string, nodeName: string, memory: string, labels = {}): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'one', namespace, labels },
    spec: { nodeName, containers: [{ resources: { requests: { cpu: '500m', memory } } }, {}] },
  });
  const binding = (name: string, role: string, subject: string): KubeObject => ({
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { name: role },
    subjects: [{ kind: 'User', name: subject }],
  });
  const objects = [
    node('cp-0', '4Gi', { taints: [{ effect: 'NoSchedule' }] }),
    node('worker-0', '8Gi'),
    node('worker-1', '4Gi'),
    pod('shop', 'worker-0', '5Gi'),
    pod('search', 'worker-1', '512Mi'),
    pod('kube-system', 'worker-1', '128Mi', { 'k8s-app': 'kube-dns' }),
    { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'own', namespace: 'search' } },
    binding('cluster-admin', 'cluster-admin', 'system:masters'),
    binding('keelson:admins', 'cluster-admin', 'oncall'),
    binding('dashboard', 'cluster-admin', 'guest'),
    binding('reader', 'view', 'guest'),
  ];
  const kube = {
    list: async (_call: unknown, { kind }: { kind: string }): Promise<KubePage> => ({
      is: 'ok',
      objects: objects.filter((object) => object.kind === kind),
      resourceVersion: '1',
      continue: null,
    }),
  } as unknown as KubeApi;

  const call = { on: hostId('cp-0'), signal: new AbortController().signal };

  it('adds up more pods than one list may hold, and suggests a quota above their requests', async () => {
    const page = Array.from({ length: 500 }, () => pod('shop', 'worker-0', '1Gi'));
    const list: KubeApi['list'] = async (asked, kind, query) => {
      if (kind.kind !== 'Pod') return kube.list(asked, kind, query);
      const next = Number(query.continue ?? 0) + 1;
      return { is: 'ok', objects: page, resourceVersion: '1', continue: next < 50 ? String(next) : null };
    };
    const demands = judged(large, { use: await gatherLiveUse({ ...kube, list }, call) });
    expect(demands.find(({ id }) => id === 'workers.size')?.found).toContain('25000 pods of at most 150000');
    // The second container of each pod has no requests, and will count with 100m and 128Mi.
    expect(demands.find(({ id }) => id === 'limits.namespaces')?.next).toMatch(/cpu: 3000[01], memory: 56250Gi/);
  });

  it('answers with figures', async () => {
    const demands = judged(large, { use: await gatherLiveUse(kube, call), grants: await gatherGrants(kube, call) });
    const found = (id: string) => demands.find((one) => one.id === id)?.found;
    expect(found('workers.enough')).toBe(
      'without worker-0, pods request 141 % of the remaining memory, and 38 % of the remaining CPUs',
    );
    expect(found('limits.namespaces')).toBe('no quota in shop');
    expect(found('people.administrators')).toBe('others have full permissions, too: User guest (dashboard)');
    expect(found('limits.dns')).toBe('CoreDNS has 1 pod for 3 nodes; 2 would be right');
  });

  const demandOf = (id: string, ...nodes: readonly Partial<NodeUse>[]) => {
    const usual = { room: { cpu: 4, memory: 8 }, asked: { cpu: 2, memory: 1 }, takesPods: true, pods: 1, cores: 4 };
    const all = nodes.map((one, n) => ({ name: `worker-${n}`, troubles: [], ...usual, ...one }));
    const use = { nodes: all, unlimited: [], podSecurity: new Map(), dnsPods: 2 };
    return judged(large, { use }).find((one) => one.id === id);
  };

  it('names the worker whose loss hurts most, even if another one has more memory', () => {
    const fast = { room: { cpu: 32, memory: 4 }, asked: { cpu: 20, memory: 1 } };
    expect(demandOf('workers.enough', {}, fast, {})).toMatchObject({
      is: 'missing',
      found: 'without worker-1, pods request 19 % of the remaining memory, and 300 % of the remaining CPUs',
    });
  });

  it('names sick nodes', () => {
    expect(demandOf('workers.health', {}, {})?.is).toBe('yours');
    expect(demandOf('workers.health', {}, { troubles: ['KernelDeadlock'] })).toMatchObject({
      is: 'missing',
      found: 'trouble on worker-1 (KernelDeadlock)',
    });
  });
});

it('an audit log counts only when no API server waits for its flag', () => {
  const verdict = (line: string) => {
    const waiting = [{ kind: 'control-plane-component', title: 'restart', changes: [{ summary: '', diff: [line] }] }];
    return unlessWaiting('control-plane.audit', { is: 'met', found: '' }, waiting).is;
  };
  expect([verdict('+    - --audit-policy-file=/a'), verdict('+    - --profiling=false')]).toEqual(['missing', 'met']);
});

it('leaves control planes with the role worker to the user, with advice that fits the file', () => {
  const first = (change: object) => {
    const hosts = small.spec.hosts.map((host, n) => (n === 0 ? { ...host, ...change } : host));
    return apart({ ...small, spec: { ...small.spec, hosts } });
  };
  expect(first({ roles: ['control-plane', 'worker'] })).toMatchObject({
    is: 'yours',
    next: expect.stringContaining('roles: [control-plane]'),
  });
  expect(first({ taints: [] })).toMatchObject({ is: 'missing', next: expect.stringContaining('taints: []') });
});
