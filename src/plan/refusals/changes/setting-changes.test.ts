import { describe, expect, it } from 'vitest';
import type { KubeClusterFact } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import type { InventorySettings } from '../../../ports/vault.ts';
import { filesFact } from '../../../testing/views/facts.ts';
import { goodServer } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { settingChanges } from './setting-changes.ts';

const config = stackedConfig();
const KEPT = `kind: ClusterConfiguration
imageRepository: registry.k8s.io
etcd:
  local:
    dataDir: /var/lib/etcd
`;
const before = { criSocket: 'unix:///run/containerd/containerd.sock' };

interface Seen {
  kept?: string | null;
  kubelet?: string | null;
  port?: string;
  told?: Partial<InventorySettings>;
  /** The kubelet's fields in an apply that was not finished. */
  since?: InventorySettings['kubelet'];
  driver?: 'systemd' | 'cgroupfs';
  /** Further files of the machine, by path. */
  files?: Readonly<Record<string, string>>;
}

function told({
  kept = KEPT,
  kubelet = 'cgroupDriver: systemd\n',
  port = '6443',
  told,
  since = {},
  driver,
  files: more = {},
}: Seen): string[] {
  const vault = openVault('handed-over', {
    inventory: { settings: { ...before, ...told } },
    told: { kubelet: since, kubeProxy: {} },
  });
  const runtime = driver === undefined ? config.spec.runtime : { ...config.spec.runtime, cgroupDriver: driver };
  const text = JSON.stringify({ spec: { containers: [{ command: ['kube-apiserver', `--secure-port=${port}`] }] } });
  const view = nodesView(
    { ...config, spec: { ...config.spec, runtime } },
    {
      vault,
      hosts: { 'cp-0': { files: filesFact({ '/etc/kubernetes/manifests/kube-apiserver.yaml': text, ...more }) } },
      kube: {
        servers: new Map([[hostId('cp-0'), goodServer]]),
        cluster: { kubeadmConfig: kept, kubeletConfig: kubelet },
      },
    },
  );
  return settingChanges(view, { kind: 'apply' }).map(({ code, message }) => `${code}: ${message}`);
}

const SAYS = (where: string, was: string, is: string): string[] => [
  `change.setting: this cluster was made with ${was} for spec.${where}; cluster.yaml says ${is}`,
];

const KEEPS_DNS =
  'change.setting: cluster.yaml no longer sets spec.kubelet.clusterDNS, but the kubelets would keep ["10.96.0.11"], because keelson cannot restore kubeadm’s default';

describe('a setting that nothing applies', () => {
  it.each<[string, Seen, string[]]>([
    ['none is changed', {}, []],
    ['nothing is known', { kept: null }, []],
    [
      'the images’ repository',
      { kept: KEPT.replace('registry.k8s.io', 'old.example/k8s') },
      SAYS('controlPlane.imageRepository', 'old.example/k8s', 'registry.k8s.io'),
    ],
    [
      'names of etcd’s certificates',
      { kept: `${KEPT}    serverCertSANs: [etcd.example.com]\n` },
      SAYS('etcd.serverCertSANs', '["etcd.example.com"]', 'nothing'),
    ],
    ['the API servers’ port', { port: '7443' }, SAYS('controlPlane.apiServerPort', '7443', '6443')],
    ['the cgroup driver', { driver: 'cgroupfs' }, SAYS('runtime.cgroupDriver', 'systemd', 'cgroupfs')],
    [
      'the cgroup driver, while only the nodes tell it',
      { driver: 'cgroupfs', kubelet: null, files: { '/var/lib/kubelet/config.yaml': 'cgroupDriver: systemd\n' } },
      SAYS('runtime.cgroupDriver', 'systemd', 'cgroupfs'),
    ],
    ['the same cgroup driver, named', { driver: 'systemd' }, []],
    ['the pod network', { told: { cni: 'none' } }, SAYS('network.cni.kind', 'none', 'flannel')],
    [
      'the runtime’s socket',
      { told: { criSocket: 'unix:///run/crio/crio.sock' } },
      SAYS('runtime.criSocket', 'unix:///run/crio/crio.sock', before.criSocket),
    ],
    [
      'a kind of load balancer that keelson has made',
      { files: { '/etc/kubernetes/manifests/kube-vip.yaml': '# Written by keelson.\n' } },
      SAYS('controlPlane.loadBalancer.kind', 'kube-vip', 'haproxy-keepalived'),
    ],
    ['a load balancer of somebody else’s', { files: { '/etc/kubernetes/manifests/kube-vip.yaml': 'kind: Pod\n' } }, []],
    ['the same load balancer', { files: { '/etc/keepalived/keepalived.conf': '# Written by keelson.\n' } }, []],
    [
      'a field of the kubelet that kubeadm had worked out',
      { told: { kubelet: { clusterDNS: ['10.96.0.11'], maxPods: 5 } } },
      [KEEPS_DNS],
    ],
    [
      'such a field that an apply has written before it failed',
      { since: { clusterDNS: ['10.96.0.11'] }, kubelet: 'clusterDNS: [10.96.0.11]\n' },
      [KEEPS_DNS],
    ],
    ['such a field with kubeadm’s own value', { told: { kubelet: { clusterDNS: ['10.96.0.10'] } } }, []],
    [
      'such a field whose correction has not reached all nodes',
      { told: { kubelet: { clusterDNS: ['10.96.0.11'] } }, since: { clusterDNS: ['10.96.0.10'] } },
      [KEEPS_DNS],
    ],
    [
      'such a field that it has not come to',
      { since: { clusterDNS: ['10.96.0.11'] }, kubelet: 'clusterDNS: [10.96.0.10]\n' },
      [],
    ],
  ])('is refused: %s', (_what, seen, expected) => expect(told(seen)).toEqual(expected));
});

describe.each(['manifest', 'chart'])('a Cilium from a %s, in a cluster without kube-proxy', (kind) => {
  const configMap = (replaces: string, debug: string) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'cilium-config', namespace: 'kube-system' },
    data: { 'kube-proxy-replacement': replaces, debug },
  });

  function refusals(running: string, wanted: string): readonly string[] {
    const change = { sent: configMap(wanted, 'true'), live: configMap(running, 'false') };
    const manifests = [{ object: change.sent, where: 'cilium.yaml:1' }];
    const preview = { crds: [], dropped: [], changes: [change] };
    const cluster: Partial<KubeClusterFact> =
      kind === 'chart'
        ? { releases: new Map([['kube-system/cilium', { revisions: [], workloads: [], preview }]]) }
        : { changes: new Map([['cilium-config', change]]) };
    const { desired, facts } = nodesView(config, {
      vault: openVault('handed-over', { inventory: { settings: before } }),
      kube: { servers: new Map([[hostId('cp-0'), goodServer]]), cluster: { ...cluster, kubeProxy: null } },
    });
    const spec = { ...config.spec, network: { ...config.spec.network, withoutKubeProxy: true } };
    const edited = { ...desired, config: { ...config, spec }, files: { ...desired.files, manifests } };
    return settingChanges({ desired: edited, facts }, { kind: 'apply' }).map(({ message }) => message);
  }

  it('must go on replacing kube-proxy', () => {
    expect(refusals('true', 'false')).toEqual([expect.stringContaining('would stop replacing kube-proxy')]);
    expect(refusals('true', 'true')).toEqual([]);
  });

  it('can be changed if it already runs without the replacement', () => expect(refusals('false', 'false')).toEqual([]));
});
