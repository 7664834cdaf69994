import { expect, it } from 'vitest';
import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import type { KubeWorkloadFact } from '../../facts/types.ts';
import { statusReport } from '../../operations/status/status.ts';
import { kubeFacts, runningCluster } from '../../testing/views/nodes.ts';
import { madePlan } from '../../testing/views/plan.ts';
import { AT, scene, unit } from '../../testing/views/scene.ts';

const proxy = (ready: number): KubeWorkloadFact => ({
  kind: 'DaemonSet',
  namespace: 'kube-system',
  name: 'kube-proxy',
  wanted: 4,
  ready,
});
const dns = (ready: number): KubeWorkloadFact => ({
  kind: 'Deployment',
  namespace: 'kube-system',
  name: 'coredns',
  wanted: 2,
  ready,
});
const trouble = (pod: string): PodTrouble => ({
  node: 'worker-0',
  pod,
  uid: pod,
  owned: true,
  why: 'its container kube-proxy exits (exit code 1): no such flag',
  action: 'Correct that flag, then run the same command again.',
  lasting: true,
  certain: false,
});

const SPEC = `  etcd: { topology: stacked }
  controlPlane: { endpoint: "api.example.com:6443", loadBalancer: { kind: external } }`;

interface Seen {
  workloads?: readonly KubeWorkloadFact[];
  troubles?: readonly PodTrouble[];
  lost?: boolean;
}

function told({ workloads = [], troubles = [], lost = false }: Seen) {
  const kube = kubeFacts({ cluster: { workloads }, nodes: lost ? { 'worker-0': { ready: false } } : {} });
  const { view, preflight } = scene({ ...runningCluster({ kube }), spec: SPEC });
  const { findings, healthy } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { troubles });
  const own = findings.filter(({ code }) => code === 'status.workload');
  return {
    healthy,
    told: own.map(({ severity, message }) => `${severity} ${message}`),
    actions: own.map((f) => f.action),
  };
}

it.each<[string, Seen, string[]]>([
  ['all are ready', { workloads: [proxy(4), dns(2)] }, []],
  ['one of two CoreDNS is', { workloads: [proxy(4), dns(1)] }, []],
  [
    'one of two CoreDNS is, and the other one ends again and again',
    { workloads: [dns(1)], troubles: [{ ...trouble('kube-system/coredns-1'), node: 'cp-0', why: 'Loop detected' }] },
    ['error 1 of 2 pods of coredns is ready. The pod kube-system/coredns-1 on cp-0: Loop detected'],
  ],
  ['none is', { workloads: [dns(0)] }, ['error none of the 2 pods of coredns is ready']],
  ['a node has none', { workloads: [proxy(3)] }, ['error kube-proxy is ready on 3 of 4 nodes']],
  ['the node itself is lost', { workloads: [proxy(3)], lost: true }, []],
])('%s', (_, seen, findings) => {
  const { healthy, told: found } = told(seen);
  expect(found).toEqual(findings);
  if (seen.lost !== true) expect(healthy).toBe(!findings.some((line) => line.startsWith('error')));
});

it('is not healthy without CoreDNS either while the first apply has not come to its end', () => {
  const { view, preflight } = scene({
    ...runningCluster({ kube: kubeFacts({ cluster: { workloads: [dns(0)] } }) }),
    spec: SPEC,
  });
  const founded = {
    ...view,
    desired: { ...view.desired, cluster: { ...view.desired.cluster, phase: 'founded' as const } },
  };
  const { findings, healthy } = statusReport({ view: founded, result: madePlan() }, preflight, new Date(AT));
  expect(findings).toContainEqual(expect.objectContaining({ code: 'status.workload', severity: 'error' }));
  expect(healthy).toBe(false);
});

it('gives the reason of a pod, and names the others', () => {
  const troubles = [trouble('kube-system/kube-proxy-1'), trouble('kube-system/kube-proxy-2'), trouble('a/web-1')];
  const found = told({ workloads: [proxy(2)], troubles });
  expect(found.told).toEqual([
    'error kube-proxy is ready on 2 of 4 nodes. The pod kube-system/kube-proxy-1: its container kube-proxy exits (exit code 1): no such flag; alike with kube-system/kube-proxy-2',
  ]);
  expect(found.actions).toEqual(['Correct that flag. If that does not help, run keelson apply --rebuild worker-0.']);
});

it('gives the reason of the pod that keeps a node from being Ready', () => {
  const spec = `  etcd: { topology: stacked }
  controlPlane: { endpoint: "api.example.com:6443", loadBalancer: { kind: external } }`;
  const notReady = (silent: boolean) => {
    const kube = kubeFacts({ nodes: { 'worker-0': { ready: false, silent, why: 'cni plugin not initialized' } } });
    const { view, preflight } = scene({ ...runningCluster({ kube }), spec });
    const troubles = [{ ...trouble('kube-flannel/kube-flannel-ds-1'), why: 'no image' }];
    const { findings } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { troubles });
    return findings.find(({ code }) => code === 'status.node-not-ready');
  };
  expect(notReady(false)).toMatchObject({
    message:
      'node worker-0 is not Ready: the pod kube-flannel/kube-flannel-ds-1: no image. The kubelet says: cni plugin not initialized',
    action: 'Correct that flag. If that does not help, run keelson apply --rebuild worker-0.',
  });
  // What the API shows of a silent node's pods is old.
  expect(notReady(true)?.message).toBe('node worker-0 is not Ready: cni plugin not initialized');
});

it('a DaemonSet that lacks a pod is an effect of a stopped kubelet, whose node still seems Ready', () => {
  const kube = kubeFacts({ cluster: { workloads: [proxy(3)] } });
  const { view, preflight } = scene({
    ...runningCluster({ kube, facts: { 'worker-0': { units: new Map([['kubelet.service', unit('inactive')]]) } } }),
    spec: SPEC,
  });
  const { findings } = statusReport({ view, result: madePlan() }, preflight, new Date(AT));
  expect(findings.slice(0, 2)).toMatchObject([
    { code: 'status.kubelet', host: 'worker-0' },
    { code: 'status.workload', cause: { code: 'status.kubelet' } },
  ]);
});

it('CoreDNS that no node takes is an effect of the nodes that are not Ready', () => {
  const kube = kubeFacts({ cluster: { workloads: [dns(0)] }, nodes: { 'worker-0': { ready: false } } });
  const { view, preflight } = scene({ ...runningCluster({ kube }), spec: SPEC });
  const troubles = [{ ...trouble('kube-system/coredns-1'), node: '', why: 'FailedScheduling: untolerated taint' }];
  const { findings } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { troubles });
  expect(findings).toMatchObject([
    { code: 'status.node-not-ready', effects: 'DNS lookups fail' },
    { code: 'status.workload', cause: { code: 'status.node-not-ready' } },
  ]);
});
