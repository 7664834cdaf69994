import { expect, it } from 'vitest';
import { kubeProxyFieldProblem } from '../../config/fields/kube-proxy-fields.ts';
import { patchTargets } from '../../config/fields/kubeadm-patches.ts';
import { kubeletFieldProblem } from '../../config/fields/kubelet-fields.ts';
import { lastStop } from '../../desired/etcd-versions.ts';
import { minorOf } from '../version.ts';
import { goneFrom, minors, OLDEST_ADOPTED } from './minors.ts';
import { namesIn } from './record.ts';

// These tests fail after a new record is added, until the hand-written tables know what it brings.

it('no minor version is left out', () => {
  expect(minors.map(({ release }) => minorOf(release))).toEqual(minors.map((_, n) => OLDEST_ADOPTED + n));
});

it.each(minors)('cluster.yaml accepts each field and patch target of $release', (minor) => {
  const unknown = (names: string, problemOf: typeof kubeletFieldProblem) =>
    namesIn(names).filter((name) => problemOf(name, null)?.code === 'config.unknown-key');
  expect(unknown(minor.kubeletFields, kubeletFieldProblem)).toEqual([]);
  expect(unknown(minor.proxyFields, kubeProxyFieldProblem)).toEqual([]);
  expect(patchTargets).toEqual(expect.arrayContaining([...namesIn(minor.patchTargets)]));
});

it('each minor version of etcd that an upgrade leaves has its required patch version', () => {
  const left = minors.filter(({ etcd }) => minorOf(etcd) < minorOf(minors.at(-1)?.etcd ?? ''));
  expect(left.filter(({ etcd }) => lastStop(etcd) === null)).toEqual([]);
});

it('a name is gone since the first version without it, and stays gone in an unknown version', () => {
  const since = (version: string) => goneFrom(({ gates }) => gates, version).get('SidecarContainers');
  expect(['v1.36.3', 'v1.37.0', 'v1.99.0'].map(since)).toEqual([undefined, 37, 37]);
});
