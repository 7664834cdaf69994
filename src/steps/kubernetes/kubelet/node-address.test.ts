import { expect, it } from 'vitest';
import { paths } from '../../../desired/paths.ts';
import { hostId } from '../../../model/ids.ts';
import { hasMoved } from '../../../state/nodes/kubelet-flags.ts';
import { filesFact } from '../../../testing/views/facts.ts';
import { joinedNode, kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { worldWith } from '../../../testing/world.ts';
import { nodeAddress } from './node-address.ts';

const on = hostId('worker-0');
const ADDRESS = '10.77.0.30';
const config = stackedConfig({
  hosts: `    - { name: worker-0, address: ${ADDRESS}, roles: [worker] }`,
  source: 'preinstalled',
});
const [SECOND, LOST] = ['192.168.0.5', '10.77.0.97'];

function viewOf(nodeIp: string, flannel: string) {
  const content = `KUBELET_KUBEADM_ARGS="--node-ip=${nodeIp}"\n`;
  const files = filesFact({ [paths.kubeletFlags]: { content, mode: '644' } });
  const annotations = { 'flannel.alpha.coreos.com/public-ip': flannel };
  return nodesView(config, {
    vault: openVault('handed-over'),
    hosts: { [on]: { files, node: joinedNode({ addresses: new Set([ADDRESS, SECOND]) }), units: new Map() } },
    kube: { cluster: { nodes: new Map([[on, kubeNode({ annotations })]]) } },
  });
}

it.each([
  ['its kubelet has a lost address', LOST, ADDRESS, true],
  ['flannel has a lost address', ADDRESS, LOST, true],
  ['an administrator has chosen its second address', SECOND, SECOND, false],
  ['its kubelet chooses an IPv4 address itself', '0.0.0.0', ADDRESS, false],
  ['its kubelet chooses an IPv6 address itself', '::', ADDRESS, false],
])('whether a worker has moved if %s', (_case, nodeIp, flannel, moved) => {
  expect(hasMoved(viewOf(nodeIp, flannel), on)).toBe(moved);
});

it('a refused deletion of the flannel pod ends the step with the API server’s reason', async () => {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'kube-flannel-ds-x' } };
  const world = worldWith({
    kube: {
      list: async () => ({ is: 'ok', objects: [pod], resourceVersion: '1', continue: null }),
      remove: async () => ({ is: 'refused', status: 403, reason: 'Forbidden', message: 'a webhook denied it' }),
    },
  });
  await expect(nodeAddress.bind({}, on).apply(world, viewOf(ADDRESS, LOST))).rejects.toMatchObject({
    code: 'kube.refused',
    message: 'the API server refused to delete the flannel pod of worker-0: a webhook denied it',
  });
});
