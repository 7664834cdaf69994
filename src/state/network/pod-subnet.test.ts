import { expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { nodeFact } from '../../testing/views/facts.ts';
import { kubeNode } from '../../testing/views/nodes.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { formerSubnet } from './pod-subnet.ts';

const on = hostId('cp-0');

/** `podCidr` is the node's. It is null when there is no node, and undefined while no API server tells. */
function why(podCidr: string | null | undefined, ...podSubnets: string[]): string | null {
  return whyWith({ 'flannel.alpha.coreos.com/backend-type': 'vxlan' }, podCidr, podSubnets);
}

function whyWith(annotations: Record<string, string>, podCidr: string | null | undefined, podSubnets: string[]) {
  const nodes = new Map(podCidr == null ? [] : [['cp-0', kubeNode({ podCidr, annotations })]]);
  const cluster = podCidr === undefined ? null : { nodes };
  return formerSubnet(
    nodesView(stackedConfig({ source: 'preinstalled' }), {
      hosts: { 'cp-0': { node: nodeFact({ podSubnets: new Set(podSubnets) }) } },
      kube: { cluster },
    }),
    on,
  );
}

it('tells of pods whose addresses are not those of their node, and of nothing else', () => {
  const [own, former] = ['10.244.6.1/24', '10.244.1.1/24'];
  expect(why('10.244.6.0/24', own)).toBeNull();
  expect(why('10.244.6.0/24')).toBeNull();
  expect(why('', former)).toBeNull();
  expect(why('fd00::/64', former)).toBeNull();
  expect(why(undefined, former)).toBeNull();
  expect(why('10.244.6.0/24', former)).toContain(`addresses of ${former}, and the node has ${own}`);
  // flannel has the new subnet, and its bridge still has the old one.
  expect(why('10.244.6.0/24', own, former)).toContain(`addresses of ${former}`);
  expect(why(null, former)).toContain('the node was deleted');
});

it('tells of a Node that was made again with the same subnet, which flannel does not notice', () => {
  expect(whyWith({}, '10.244.6.0/24', ['10.244.6.1/24'])).toContain('flannel has not announced the node');
  expect(whyWith({}, '10.244.6.0/24', [])).toBeNull();
});
