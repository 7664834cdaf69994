import { expect, it } from 'vitest';
import { cannotRun } from '../testing/sim/image-programs.ts';
import { minors } from './kubernetes/minors.ts';
import { restoreToolOf } from './restore-tool.ts';

const tags = [...minors.map(({ etcd }) => `${etcd}-0`), '3.5.21-0', '3.6.1-1', '3.6.4-0', 'v3.5.12', 'v3.6.4'];

it.each(tags)('the tool for etcd:%s is in upstream’s image, and can restore', (tag) => {
  const { image, program } = restoreToolOf(`registry.k8s.io/etcd:${tag}`, tag);
  expect(cannotRun(image, [program, 'snapshot', 'restore'])).toBeNull();
});

it.each([
  ['mirror.example:5000/k8s/etcd:3.6.4-0', '3.6.4', 'mirror.example:5000/k8s/etcd:3.6.5-0', 'etcdutl'],
  ['mirror.example/own-name:3.6.4-0@sha256:e36c', '3.6.4', 'mirror.example/own-name:3.6.5-0', 'etcdutl'],
  ['mirror.example:5000/etcd:approved', '3.5.16', 'mirror.example:5000/etcd:approved', 'etcdctl'],
  ['mirror.example:5000/etcd@sha256:e36c', '3.5.16', 'mirror.example:5000/etcd@sha256:e36c', 'etcdctl'],
  ['quay.io/coreos/etcd:v3.5.21', 'v3.5.21', 'quay.io/coreos/etcd:v3.5.21', 'etcdutl'],
])('%s with etcd %s is restored by %s with %s', (own, version, image, program) => {
  expect(restoreToolOf(own, version)).toEqual({ image, program });
});
