import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { ClusterConfig } from '../../config/schema.ts';
import { firstListening } from '../../kube/endpoint-refuses.ts';
import { kubeconfigServers, uncertifiedName } from './kubeconfig-servers.ts';

const config = ClusterConfig.parse({
  apiVersion: 'keelson.dev/v1alpha1',
  kind: 'Cluster',
  metadata: { name: 'lab' },
  spec: {
    kubernetesVersion: 'v1.36.3',
    etcd: { topology: 'stacked' },
    controlPlane: { loadBalancer: { kind: 'local' }, apiServer: { certSANs: ['api.example.com', '*.example.org'] } },
    hosts: [
      { name: 'worker-0', address: '10.77.0.30', roles: ['worker'] },
      { name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] },
      { name: 'cp-1', address: '10.77.1.20', roles: ['control-plane'] },
    ],
  },
});

it('gives people the control planes of a cluster with local load balancers, and never the loopback', () => {
  expect(kubeconfigServers(config)).toEqual(['https://10.77.0.20:6443', 'https://10.77.1.20:6443']);
});

it.each([
  ['API.example.com', 'https://api.example.com:6443'],
  ['https://k8s.example.org:443/', 'https://k8s.example.org:443'],
  ['127.0.0.1:16443', 'https://127.0.0.1:16443'],
  ['cp-1', 'https://cp-1:6443'],
])('takes --server %s', (given, url) => {
  expect([kubeconfigServers(config, given), uncertifiedName(config, url)]).toEqual([[url], null]);
});

it.each(['', 'http://api.example.com', 'api.example.com:70000', 'api.example.com/api', 'fd00::20'])(
  'refuses --server %j',
  (given) => {
    expect(() => kubeconfigServers(config, given)).toThrow('is no name or address of an API server');
  },
);

it('warns of a name that the certificates lack', () => {
  expect(uncertifiedName(config, 'https://[fd00::20]:6443')).toMatch(/lack fd00::20.*certSANs/);
});

it('passes over a server that is down', async () => {
  const servers = [createServer(), createServer((socket) => socket.destroy())] as const;
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const urls = servers.map((server) => `https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await once(servers[0].close(), 'close');
  expect(await firstListening(urls)).toBe(urls[1]);
  await once(servers[1].close(), 'close');
  expect(await firstListening(urls)).toBeUndefined();
});
