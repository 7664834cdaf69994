import { expect, it } from 'vitest';
import { apiProblems } from './served-apis.ts';

const of = (apiVersion: string, kind: string, version = 'v1.36.3'): string[] =>
  apiProblems([{ object: { apiVersion, kind, metadata: { name: 'a' } }, where: 'cni.yaml:3' }], version);

it('finds kinds that the version no longer serves, with file and line', () => {
  expect(of('policy/v1beta1', 'PodSecurityPolicy')).toEqual([
    'cni.yaml:3: PodSecurityPolicy a: Kubernetes v1.36.3 has no PodSecurityPolicy in policy/v1beta1, since v1.25; there is no replacement: use a newer release of these manifests',
  ]);
  expect(of('extensions/v1beta1', 'DaemonSet')).toEqual([expect.stringContaining('it is in apps/v1 now')]);
  expect(of('extensions/v1beta1', 'NetworkPolicy')).toEqual([expect.stringContaining('networking.k8s.io/v1 now')]);
  expect(of('flowcontrol.apiserver.k8s.io/v1beta3', 'FlowSchema')).toHaveLength(1);
});

it('says nothing of what is served, and of kinds that the manifests define themselves', () => {
  expect(of('flowcontrol.apiserver.k8s.io/v1beta3', 'FlowSchema', 'v1.31.0')).toEqual([]);
  expect(of('networking.k8s.io/v1beta1', 'ServiceCIDR')).toEqual([]);
  expect(of('apps/v1', 'DaemonSet')).toEqual([]);
  expect(of('cilium.io/v2alpha1', 'CiliumLoadBalancerIPPool')).toEqual([]);
});
