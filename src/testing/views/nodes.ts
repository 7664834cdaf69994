import { etcdCa } from '../../desired/certificates.ts';
import { clusterKeyFiles, controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { paths } from '../../desired/paths.ts';
import type { FilesFact, KubeClusterFact, KubeNodeFact, KubeServerFact, NodeFact, View } from '../../facts/types.ts';
import { hostId } from '../../model/ids.ts';
import { goodLeaf, placed } from './certificates.ts';
import { file, filesFact, nodeFact } from './facts.ts';
import { answering, listed } from './members.ts';
import { AT, known, openVault, runsEtcd, type Scene } from './scene.ts';

// Hand-written facts of a healthy cluster with three stacked control planes and one worker. Each test overrides the part that it is about.

export const CLUSTER_HOSTS = [
  { name: 'cp-0', address: '10.77.0.20', role: 'control-plane' },
  { name: 'cp-1', address: '10.77.0.21', role: 'control-plane' },
  { name: 'cp-2', address: '10.77.0.22', role: 'control-plane' },
  { name: 'worker-0', address: '10.77.0.30', role: 'worker' },
] as const;
const CONTROL_PLANES = ['cp-0', 'cp-1', 'cp-2'];

export const STACKED = `  etcd: { topology: stacked }
  controlPlane: { endpoint: "api.example.com:6443", loadBalancer: { kind: external } }`;

export function kubeNode(change: Partial<KubeNodeFact> = {}): KubeNodeFact {
  return {
    uid: 'u',
    resourceVersion: '1',
    ready: true,
    silent: false,
    why: 'kubelet is posting ready status',
    pressures: [],
    troubles: [],
    cores: 2,
    labels: {},
    annotations: { 'keelson.dev/network-seen': 'u' },
    taints: [],
    unschedulable: false,
    podCidr: '',
    kubeletVersion: 'v1.36.3',
    machineId: '',
    ...change,
  };
}

export const goodServer = { is: 'ok', ready: true, failing: [], version: 'v1.36.3' } satisfies KubeServerFact;

interface KubeChange {
  servers?: Readonly<Record<string, KubeServerFact>>;
  /** Overrides for Nodes, by name. `null` removes a Node. */
  nodes?: Readonly<Record<string, Partial<KubeNodeFact> | null>>;
  cluster?: Partial<KubeClusterFact>;
}

/** Returns the cluster's facts as read from an API server. There are no nodes unless `change` gives some. */
export function kubeCluster(change: Partial<KubeClusterFact> = {}): KubeClusterFact {
  return {
    through: hostId('cp-0'),
    nodes: new Map(),
    leases: new Map(),
    pods: new Map(),
    lacking: [],
    joinTokens: [],
    kubeadmConfig: null,
    kubeletConfig: null,
    kubeProxy: null,
    applied: new Map(),
    rights: new Map(),
    workloads: [],
    dns: null,
    ...change,
  };
}

/** Returns the facts from the API servers. If no API server is ready, `cluster` is null. */
export function kubeFacts({ servers = {}, nodes = {}, cluster = {} }: KubeChange = {}): View['facts']['kube'] {
  const all = new Map(CONTROL_PLANES.map((name) => [hostId(name), servers[name] ?? goodServer]));
  const names = [...new Set([...CLUSTER_HOSTS.map(({ name }) => name), ...Object.keys(nodes)])];
  const lease = { holder: 'cp-1_0f1e', renewedAt: AT, seconds: 15 };
  const ready = [...all.values()].some((server) => server.is === 'ok' && server.ready);
  return known({
    servers: all,
    cluster: ready
      ? kubeCluster({
          nodes: new Map(
            names.flatMap((name) => {
              const change = nodes[name];
              return change === null ? [] : [[name, kubeNode(change)] as const];
            }),
          ),
          leases: new Map([
            ['kube-controller-manager', lease],
            ['kube-scheduler', lease],
          ]),
          ...cluster,
        })
      : null,
  });
}

export function joinedNode(change: Partial<NodeFact> = {}): NodeFact {
  const joined = { kubeconfigs: new Set(['kubelet']), kubeletConfigured: true, kubeletCertificate: true };
  return nodeFact({ ...joined, ...change });
}

export const controlPlaneNode = joinedNode({
  kubeconfigs: new Set(['kubelet', 'admin', 'controller-manager', 'scheduler']),
  manifests: new Set(['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler']),
});

const controlPlaneLeaves = () =>
  placed(goodLeaf, Object.fromEntries(controlPlaneCertificateFiles.map(({ certPath }) => [certPath, goodLeaf])));

/** Returns a node's files, with those that `status` looks for only on a machine that the vault knows. */
export function installedFiles(role: 'control-plane' | 'worker'): FilesFact {
  const files = role === 'worker' ? filesFact() : controlPlaneLeaves();
  const keys = [...clusterKeyFiles.flatMap((pair) => [pair.public, pair.key]), etcdCa.keyPath];
  const more = [paths.nodeKubeletConfig, paths.kubeletFlags, paths.kubernetesCa, ...(role === 'worker' ? [] : keys)];
  const text = new Map(files.text)
    .set(paths.nodeKubeletConfig, 'kind: KubeletConfiguration\n')
    .set(paths.kubeletFlags, 'KUBELET_KUBEADM_ARGS=""\n');
  return { ...files, text, at: new Map([...files.at, ...more.map((path) => [path, file()] as const)]) };
}

type Facts = NonNullable<Scene['facts']>;

/** Returns the scene of a healthy, running cluster, with the given overrides. */
export function runningCluster({ facts = {}, ...change }: Scene = {}): Scene {
  const runs = runsEtcd({ files: controlPlaneLeaves() });
  const list = CONTROL_PLANES.map((name, n) => listed(n, { name, ...urls(n) }));
  const own: Facts = Object.fromEntries(
    CLUSTER_HOSTS.map(({ name, role }) => [
      name,
      { ...(role === 'worker' ? { node: joinedNode() } : { node: controlPlaneNode, ...runs }), ...facts[name] },
    ]),
  );
  return {
    hosts: CLUSTER_HOSTS,
    spec: STACKED,
    vault: openVault('handed-over'),
    etcd: known({ endpoints: new Map(CONTROL_PLANES.map((name, n) => [hostId(name), answering(n, { list })])) }),
    kube: kubeFacts(),
    ...change,
    facts: own,
  };
}

function urls(n: number) {
  return { peerUrls: [`https://10.77.0.2${n}:2380`], clientUrls: [`https://10.77.0.2${n}:2379`] };
}
