import { expect, it } from 'vitest';
import { hostId } from '../model/ids.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import { readApiPods, readApiUsers } from './kube-localhost.ts';

const call = { on: hostId('cp-0'), signal: new AbortController().signal };
const isOld = (host: string, port: string) => `${host}:${port}` === 'old.example:8443';
const metadata = { namespace: 'net', name: 'agent' };
const from = (key: string) => ({ valueFrom: { configMapKeyRef: { name: 'api', key } } });
const [HOST, PORT] = [{ value: 'old.example' }, { value: '8443' }];

function podSpec(host: object, port: object) {
  const env = [
    { name: 'KUBERNETES_SERVICE_HOST', ...host },
    { name: 'KUBERNETES_SERVICE_PORT', ...port },
  ];
  return { hostNetwork: true, containers: [{ env }] };
}

function apiWith(...objects: object[]): KubeApi {
  return Object({
    list: async () => ({ is: 'ok', objects, continue: null }),
    get: async () => ({ is: 'ok', object: { data: { host: HOST.value, port: PORT.value } } }),
  });
}

it.each([
  [from('host'), PORT, ['ConfigMap net/api']],
  [from('host'), from('port'), ['ConfigMap net/api']],
  [HOST, from('port'), ['DaemonSet net/agent']],
  [from('host'), { value: '9443' }, []],
])('the host %j and the port %j have the users %j', async (host, port, names) => {
  const kube = apiWith({ metadata, spec: { template: { spec: podSpec(host, port) } } });
  expect((await readApiUsers(kube, call, isOld, ['DaemonSet'])).map(({ name }) => name)).toEqual(names);
});

it('a pod uses the old endpoint until it ends', async () => {
  const pod = { metadata, spec: podSpec(HOST, PORT) };
  const kube = apiWith(
    pod,
    { ...pod, status: { phase: 'Failed' } },
    { metadata, spec: podSpec({ value: 'new.example' }, PORT) },
  );
  expect(await readApiPods(kube, call, isOld)).toEqual(['Pod net/agent']);
});
