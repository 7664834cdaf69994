import { describe, expect, it } from 'vitest';
import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import type { StaticPodFact } from '../../facts/static-pods.ts';
import { hostId } from '../../model/ids.ts';
import { statusReport } from '../../operations/status/status.ts';
import { CONTROL_PLANE_LABEL } from '../../state/control-plane/control-plane.ts';
import { controlPlaneNode, kubeFacts, runningCluster, STACKED } from '../../testing/views/nodes.ts';
import { madePlan } from '../../testing/views/plan.ts';
import { AT, type Scene, scene, unit } from '../../testing/views/scene.ts';

const PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'haproxy', 'keepalived'];
const OWN = `  etcd: { topology: stacked }
  controlPlane:
    endpoint: "10.77.0.100:8443"
    loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100, runAs: static-pod }`;

const turned = (ready: boolean, secondsAgo: number): StaticPodFact => ({
  ready,
  since: new Date(Date.parse(AT) - secondsAgo * 1000).toISOString(),
});

/** The findings about cp-1. All its static pods have been ready for an hour, except those in `pods`; null removes a pod. */
function told(
  pods: Readonly<Record<string, StaticPodFact | null>>,
  { troubles = [], ...change }: Scene & { troubles?: readonly PodTrouble[] } = {},
) {
  const all = Object.entries({ ...Object.fromEntries(PODS.map((name) => [name, turned(true, 3600)])), ...pods });
  const there = all.flatMap(([name, fact]) => (fact === null ? [] : [[`${name}-cp-1`, fact] as const]));
  const labels = { [CONTROL_PLANE_LABEL]: '' };
  const node = { ...controlPlaneNode, manifests: new Set([...controlPlaneNode.manifests, ...PODS]) };
  const { view, preflight } = scene(
    runningCluster({
      kube: kubeFacts({ nodes: { 'cp-1': { labels } } }),
      ...change,
      facts: { 'cp-1': { node, ...change.facts?.['cp-1'] } },
    }),
  );
  const staticPods = new Map([[hostId('cp-1'), new Map(there)]]);
  const { healthy, findings } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), {
    staticPods,
    troubles,
  });
  const own = findings.filter(({ code }) => code === 'status.component' || code === 'status.load-balancer');
  return { healthy, own, told: own.map((f) => `${f.severity} ${f.code} ${f.host}: ${f.message}`) };
}

const dead = turned(false, 180);

describe('a component that only stands by', () => {
  it('is told of when it is not ready, with its reason', () => {
    const why = 'its container kube-scheduler exits (exit code 1): unknown flag: --nonsense';
    const action = 'Correct that flag, then run the same command again.';
    const pod = 'kube-system/kube-scheduler-cp-1';
    const trouble: PodTrouble = {
      node: 'cp-1',
      pod,
      uid: 'u',
      owned: false,
      why,
      action,
      lasting: true,
      certain: false,
    };
    const found = told({ 'kube-scheduler': dead, 'kube-controller-manager': dead }, { troubles: [trouble] });
    expect(found.healthy).toBe(false);
    expect(found.told).toEqual([
      'error status.component cp-1: kube-controller-manager on cp-1 is not ready: its kubelet does not say why',
      `error status.component cp-1: kube-scheduler on cp-1 is not ready: ${why}`,
    ]);
    expect(found.own.map((f) => f.action)).toEqual([
      'If this lasts, run keelson apply --rebuild cp-1, which installs the node again and keeps the data of its volumes.',
      'Correct that flag. If that does not help, run keelson apply --rebuild cp-1.',
    ]);
  });

  it('is told of when the kubelet cannot read its manifest', () => {
    expect(told({ 'kube-scheduler': null }).told).toEqual([
      'error status.component cp-1: kube-scheduler on cp-1 is not ready: its kubelet has not created the pod from its manifest',
    ]);
  });

  it.each<[string, Parameters<typeof told>]>([
    ['it is ready', [{}]],
    ['it was started a moment ago', [{ 'kube-scheduler': turned(false, 60) }]],
    ['its API server has just come back', [{ 'kube-scheduler': dead, 'kube-apiserver': turned(true, 60) }]],
    ['its machine is back and has not said more', [{ 'kube-scheduler': dead, 'kube-apiserver': dead }]],
    [
      'its process runs, and the API does not show its pod',
      [
        { 'kube-scheduler': null },
        {
          facts: {
            'cp-1': { node: { ...controlPlaneNode, componentArguments: new Map([['kube-scheduler', ['x']]]) } },
          },
        },
      ],
    ],
    [
      'kubeadm is at work there',
      [{ 'kube-scheduler': dead }, { facts: { 'cp-1': { node: { ...controlPlaneNode, kubeadmPids: [7] } } } }],
    ],
    [
      'its manifest is missing, which is told of',
      [
        { 'kube-scheduler': null },
        { facts: { 'cp-1': { node: { ...controlPlaneNode, manifests: new Set(['kube-apiserver']) } } } },
      ],
    ],
    [
      'its kubelet is stopped, which is told of',
      [{ 'kube-scheduler': dead }, { facts: { 'cp-1': { units: new Map([['kubelet.service', unit('inactive')]]) } } }],
    ],
    [
      'its node is not Ready, which is told of',
      [{ 'kube-scheduler': dead }, { kube: kubeFacts({ nodes: { 'cp-1': { ready: false } } }) }],
    ],
    [
      'its API server is not ready, which is told of',
      [
        { 'kube-scheduler': dead },
        { kube: kubeFacts({ servers: { 'cp-1': { is: 'ok', ready: false, failing: ['etcd'], version: '' } } }) },
      ],
    ],
    ['its machine is out of reach, which is told of', [{ 'kube-scheduler': dead }, { away: ['cp-1'] }]],
  ])('is not when %s', (_when, seen) => expect(told(...seen).told).toEqual([]));
});

describe('a load balancer that runs as static pods', () => {
  it('is told of when one of them does not run', () => {
    const { told: found } = told({ keepalived: turned(false, 30) }, { spec: OWN });
    expect(found).toEqual([
      'error status.load-balancer cp-1: keepalived on cp-1 is not ready: its kubelet does not say why',
    ]);
  });
  it('is nobody’s business where it is the user’s', () => {
    expect(told({ keepalived: turned(false, 30) }, { spec: STACKED }).told).toEqual([]);
  });
});
