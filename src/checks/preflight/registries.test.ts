import { expect, it } from 'vitest';
import { registriesProbe } from '../../facts/preflight/registries.ts';
import { hostId } from '../../model/ids.ts';
import { imagePulls } from '../../state/software/image-pulls.ts';
import { CLUSTER_HOSTS, STACKED } from '../../testing/views/nodes.ts';
import { type Scene, scene } from '../../testing/views/scene.ts';
import { pullable } from './registries.ts';

function newCluster(spec: string): Scene {
  return { hosts: CLUSTER_HOSTS, spec: `${STACKED}\n${spec}`, facts: { all: { images: [] } } };
}

function urlsOfProxy(options: Scene): readonly string[] {
  const pulls = imagePulls(scene(options).view, hostId('worker-0'));
  return pulls.find(({ image }) => image.includes('kube-proxy'))?.urls ?? [];
}

/** Returns the findings, when the trial says this about each server of kube-proxy's image. */
function found(said: readonly string[], spec = ''): string[] {
  const urls = urlsOfProxy(newCluster(spec));
  const stdout = urls.map((url, n) => `${url} ${said[n]}\n`).join('');
  const probe = registriesProbe({ urls, proxy: '', isListed: true });
  const { desired } = scene(newCluster(spec)).view;
  const registries = probe.parse([{ exitCode: 0, stdout, stderr: '' }], desired, hostId('worker-0'), {
    sentAt: 0,
    receivedAt: 0,
  });
  const findings = pullable.judge(scene({ ...newCluster(spec), preflight: { 'worker-0': { registries } } }));
  return findings.map(({ severity, message }) => `${severity}: ${message.split(': ')[1]}`);
}

it.each([
  ['silent us-west2-docker.pkg.dev', 'error: registry.k8s.io refers to us-west2-docker.pkg.dev, which does not answer'],
  ['404 registry.k8s.io', 'error: registry.k8s.io has no such image'],
  ['403 registry.k8s.io', 'error: registry.k8s.io answers with HTTP 403'],
  ['401 registry.k8s.io', 'warning: registry.k8s.io has no such image, or shows it only after a login'],
  ['429 registry.k8s.io', 'warning: registry.k8s.io limits the rate of requests'],
])('says why an image does not come: %s', (said, says) => {
  expect(found([said])).toEqual([says]);
});

it('reports a mirror that is down only if the registry fails too', () => {
  const spec = '  registries: [{ name: registry.k8s.io, mirrors: ["https://mirror.example.com"] }]';
  expect(found(['502 mirror.example.com', 'answers'], spec)).toEqual([]);
  expect(found(['502 mirror.example.com', 'silent registry.k8s.io'], spec)).toEqual([
    'error: mirror.example.com answers with HTTP 502, and registry.k8s.io does not answer',
  ]);
});

it('asks Docker Hub for no image if cluster.yaml has an account there', () => {
  const spec = '  controlPlane: { imageRepository: docker.io/ours }\n  registries: [{ name: docker.io, user: us }]';
  const stacked = { ...newCluster(''), spec: `  etcd: { topology: stacked }\n${spec}` };
  const hosts = CLUSTER_HOSTS.filter(({ name }) => name === 'cp-0' || name === 'worker-0');
  expect(urlsOfProxy({ ...stacked, hosts })).toEqual(['https://registry-1.docker.io/v2/']);
});
