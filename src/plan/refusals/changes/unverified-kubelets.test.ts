import { expect, it } from 'vitest';
import { KUBELET } from '../../../desired/units.ts';
import { nodeFact } from '../../../facts/kube.ts';
import type { UnitFacts } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { unverifiedKubelets } from './unverified-kubelets.ts';

const on = hostId('worker-0');
const ADDRESS = '10.77.0.30';
const plain = stackedConfig({
  hosts: `    - { name: worker-0, address: ${ADDRESS}, roles: [worker] }`,
  source: 'preinstalled',
});
const config = { ...plain, spec: { ...plain.spec, hardening: 'cis' as const } };

it.each([
  [[ADDRESS, 'fd00::30'], [], null],
  [['192.168.0.5'], [], 'worker-0 is called at 192.168.0.5, which is not its address in cluster.yaml'],
  [[ADDRESS], ['--tls-cert-file=/etc/ssl/kubelet.crt'], 'worker-0 has its own --tls-cert-file'],
  [[ADDRESS], ['--cert-dir', '/srv/pki'], 'worker-0 has its own --cert-dir'],
  [[ADDRESS], ['--cert-dir=/var/lib/kubelet/pki'], null],
])('spec.hardening for a node with the addresses %j and the flags %j', (ips, flags, reason) => {
  const addresses = [{ type: 'Hostname', address: on }, ...ips.map((address) => ({ type: 'InternalIP', address }))];
  const node = nodeFact({ apiVersion: 'v1', kind: 'Node', metadata: { name: on }, status: { addresses } });
  const view = nodesView(config, {
    vault: openVault('handed-over'),
    hosts: { [on]: { units: new Map([[KUBELET, { argv: ['kubelet', ...flags] } as unknown as UnitFacts]]) } },
    kube: { cluster: { nodes: new Map([[on, node]]) } },
  });
  const messages = unverifiedKubelets(view, { kind: 'apply' }).map(({ message }) => message);
  expect(messages).toEqual(reason === null ? [] : [expect.stringContaining(reason)]);
});
