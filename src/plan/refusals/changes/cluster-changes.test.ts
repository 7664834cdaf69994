import { describe, expect, it } from 'vitest';
import { kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { hostId } from '../../../model/ids.ts';
import { kubeadmInitConfig } from '../../../render/kubeadm-cluster.ts';
import { goodServer, kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { clusterChanges } from './cluster-changes.ts';
import { endpointChanges } from './endpoint-change.ts';

const config = stackedConfig();

/** The ClusterConfiguration that kubeadm keeps in the cluster. It is the document that kubeadm was given. */
const kept = kubeadmInitConfig({
  node: { nodeName: 'cp-0', criSocket: '', labels: {}, kubeletExtraArgs: [], ignorePreflightErrors: [] },
  advertiseAddress: '10.77.0.20',
  bindPort: 6443,
  cluster: kubeadmClusterOf(config),
  cgroupDriver: 'systemd',
  kubelet: {},
  kubeProxy: {},
})
  .split('---\n')
  .find((text) => text.includes('kind: ClusterConfiguration'));

function told(kubeadmConfig: string | null = null): string[] {
  const servers = new Map([[hostId('cp-0'), goodServer]]);
  const view = nodesView(config, { kube: { servers, cluster: { kubeadmConfig } } });
  return [clusterChanges, endpointChanges]
    .flatMap((refuse) => refuse(view, { kind: 'apply' }))
    .map(({ code, message }) => `${code}: ${message}`);
}

describe('what the whole cluster was told', () => {
  it('is what cluster.yaml says', () => {
    expect(kept).toContain('podSubnet: 10.244.0.0/16');
    expect(told(kept)).toEqual([]);
  });

  it.each([
    [
      'podSubnet: 10.244.0.0/16',
      'podSubnet: 10.245.0.0/16',
      'change.network: the network of pods of this cluster is 10.245.0.0/16; spec.network.podSubnet says 10.244.0.0/16',
    ],
    [
      'dnsDomain: cluster.local',
      'dnsDomain: k.example',
      'change.network: the DNS domain of this cluster is k.example; spec.network.dnsDomain says cluster.local',
    ],
    [
      'controlPlaneEndpoint: 10.77.0.100:8443',
      'controlPlaneEndpoint: 10.77.0.101:8443',
      'change.endpoint: the endpoint of this cluster is 10.77.0.101:8443; spec.controlPlane.endpoint says 10.77.0.100:8443',
    ],
  ])('may not differ: %s', (ours, theirs, says) => {
    expect(told(kept?.replace(ours, theirs))).toEqual([says]);
  });

  it.each([null, '', 'kind: [', 'kind: Other\nnetworking: { podSubnet: 10.1.0.0/16 }'])(
    'is not known from %j, and nothing is said of it',
    (text) => {
      expect(told(text)).toEqual([]);
    },
  );
});

it('an endpoint stays for a Ready Node that cluster.yaml does not list', () => {
  const kubeadmConfig = kept?.replace('Endpoint: 10.77.0.100', 'Endpoint: 10.77.0.101') ?? null;
  const refusals = (ready: boolean) => {
    const cluster = { kubeadmConfig, nodes: new Map([['scaled-0', kubeNode({ ready })]]) };
    const view = nodesView(config, { vault: openVault('handed-over'), kube: { cluster } });
    return endpointChanges(view, { kind: 'apply' }).map(({ message }) => message);
  };
  expect(refusals(true)).toEqual([
    'scaled-0, which cluster.yaml does not list, would lose the old endpoint 10.77.0.101',
  ]);
  expect(refusals(false)).toEqual([]);
});
