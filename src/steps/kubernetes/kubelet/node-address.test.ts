import { expect, it, vi } from 'vitest';
import { paths } from '../../../desired/paths.ts';
import type { Note } from '../../../model/events.ts';
import { hostId } from '../../../model/ids.ts';
import type { KubePatched } from '../../../ports/kube-api.ts';
import { hasMoved } from '../../../state/nodes/kubelet-flags.ts';
import { configOf } from '../../../testing/views/config.ts';
import { filesFact } from '../../../testing/views/facts.ts';
import { joinedNode, kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { done, worldWith } from '../../../testing/world.ts';
import { nodeAddress } from './node-address.ts';

const on = hostId('worker-0');
const ADDRESS = '10.77.0.30';
const config = stackedConfig({
  hosts: `    - { name: worker-0, address: ${ADDRESS}, roles: [worker] }`,
  source: 'preinstalled',
});
const [SECOND, LOST] = ['192.168.0.5', '10.77.0.97'];

function viewOf(nodeIp: string, flannel: string, tunnels = {}, cluster = {}) {
  const content = `KUBELET_KUBEADM_ARGS="--node-ip=${nodeIp}"\n`;
  const files = filesFact({ [paths.kubeletFlags]: { content, mode: '644' } });
  const annotations = { 'flannel.alpha.coreos.com/public-ip': flannel, ...tunnels };
  return nodesView(config, {
    vault: openVault('handed-over'),
    hosts: { [on]: { files, node: joinedNode({ addresses: new Set([ADDRESS, SECOND]) }), units: new Map() } },
    kube: { cluster: { nodes: new Map([[on, kubeNode({ annotations })]]), ...cluster } },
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

it('kube-proxy restarts once the Node has its new address, also if the kubelet has chosen that address itself', async () => {
  const reports = [LOST, LOST, ADDRESS];
  const seen: string[] = [];
  const world = worldWith({
    clock: { monotonicMs: () => 0, sleep: async () => {} },
    host: {
      run: async ({ builder }) => {
        seen.push(builder);
        return done();
      },
    },
    kube: {
      get: async () => {
        const address = reports.shift() ?? ADDRESS;
        seen.push(address);
        const addresses = [
          { type: 'InternalIP', address },
          { type: 'ExternalIP', address: '203.0.113.7' },
        ];
        return { is: 'ok', object: { apiVersion: 'v1', kind: 'Node', metadata: { name: on }, status: { addresses } } };
      },
      list: async () => ({ is: 'ok', objects: [], resourceVersion: '1', continue: null }),
    },
  });
  const view = viewOf(ADDRESS, LOST, {}, { kubeProxy: { config: '', changed: '', rolled: '', runs: '' } });
  const step = nodeAddress.bind({}, on);
  expect(step.judge(view)).toMatchObject({
    changes: [{ summary: 'restart the node’s flannel pod' }, { summary: 'restart the node’s kube-proxy' }],
  });
  await step.apply(world, view);
  expect(seen).toEqual([LOST, LOST, ADDRESS, 'restart-network-pods']);
});

const V4 = { 'flannel.alpha.coreos.com/backend-data': '{"VNI":1,"VtepMAC":"8e:11:15:48:2c:50"}' };
const BOTH = { ...V4, 'flannel.alpha.coreos.com/backend-v6-data': '{"VNI":1,"VtepMAC":"62:4f:b0:93:1a:3d"}' };

/** Moves the worker. The API server first gives these answers to patches. Returns the Node's annotations when the flannel pod is deleted. */
async function annotationsAtRestart(
  tunnels: Record<string, string>,
  answers: KubePatched[] = [],
  note: Note = () => {},
) {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'kube-flannel-ds-x' } };
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: on, annotations: tunnels } };
  let atRestart: Record<string, string> | undefined;
  const world = worldWith({
    note,
    kube: {
      get: async () => ({ is: 'ok', object: node }),
      mergePatch: async (_call, _ref, patch) => {
        const answer = answers.shift();
        if (answer === undefined) Object.assign(node.metadata, Object(patch).metadata);
        return answer ?? { is: 'ok', object: node };
      },
      list: async () => ({ is: 'ok', objects: [pod], resourceVersion: '1', continue: null }),
      remove: async () => {
        atRestart = node.metadata.annotations;
        return { is: 'ok', pending: true };
      },
    },
  });
  await nodeAddress.bind({}, on).apply(world, viewOf(ADDRESS, LOST, tunnels));
  return atRestart;
}

it('flannel on a dual-stack node finds other text with the same meaning for both IP families, also after a conflict', async () => {
  const found = await annotationsAtRestart(BOTH, [{ is: 'conflict', message: 'the object has been modified' }]);
  for (const [key, json] of Object.entries(BOTH)) {
    expect(found?.[key]).not.toBe(json);
    expect(JSON.parse(found?.[key] ?? '')).toEqual(JSON.parse(json));
  }
});

it('flannel restarts although a webhook refuses the annotations, and a warning names the repair', async () => {
  const refused = { is: 'refused', status: 500, reason: 'InternalError', message: 'failed calling webhook' } as const;
  const note = vi.fn();
  expect(await annotationsAtRestart(BOTH, [refused], note)).toEqual(BOTH);
  expect(note).toHaveBeenCalledWith(
    expect.stringMatching(/failed calling webhook.*delete pod -l app=flannel/),
    'important',
  );
});

it('a node with one IP family keeps its annotations', async () => {
  expect(await annotationsAtRestart(V4)).toEqual(V4);
});

it.each([
  ['a lost one', 'fd00:77::97', true],
  ['its present one', 'fd00:77::30', false],
])('a worker whose address is IPv6 goes by flannel’s IPv6 address: %s', (_case, announced, moved) => {
  const ofIpv6 = configOf(`apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane: { endpoint: "[fd00:77::20]:6443" }
  network: { podSubnet: "fd00:10:244::/56,10.244.0.0/16", serviceSubnet: "fd00:10:96::/112,10.96.0.0/12" }
  hosts:
    - { name: cp-0, address: "fd00:77::20", secondaryAddress: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: "fd00:77::30", secondaryAddress: ${ADDRESS}, roles: [worker] }
`);
  const annotations = {
    'flannel.alpha.coreos.com/public-ip': ADDRESS,
    'flannel.alpha.coreos.com/public-ipv6': announced,
  };
  const node = joinedNode({ addresses: new Set([ADDRESS, 'fd00:77::30']) });
  const view = nodesView(ofIpv6, {
    vault: openVault('handed-over'),
    hosts: { [on]: { files: filesFact({}), node, units: new Map() } },
    kube: { cluster: { nodes: new Map([[on, kubeNode({ annotations })]]) } },
  });
  expect(hasMoved(view, on)).toBe(moved);
  expect(nodeAddress.bind({}, on).judge(view).is).toBe(moved ? 'needed' : 'satisfied');
});
