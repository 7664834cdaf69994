import { describe, expect, it } from 'vitest';
import type { KubeServerFact, NodeFact, View } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { nodeFact } from '../../../testing/views/facts.ts';
import { answering } from '../../../testing/views/members.ts';
import { goodServer, kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { controlPlaneJoin } from './control-plane-join.ts';

const on = hostId('cp-1');
const step = controlPlaneJoin.bind({ within: '90s' }, on);
const MARK = 'node-role.kubernetes.io/control-plane';
const whole = nodeFact({ manifests: new Set(['etcd', 'kube-apiserver', 'kube-scheduler']), kubeletConfigured: true });
const ended = nodeFact({
  ...whole,
  kubeconfigs: new Set(['kubelet', 'bootstrap-kubelet']),
  kubeletCertificate: true,
});

interface Seen {
  node?: NodeFact;
  labels?: Record<string, string> | null;
  server?: KubeServerFact;
  learner?: boolean;
  external?: boolean;
  phase?: 'founding' | 'handed-over';
}

function viewOf({
  node = whole,
  labels = { [MARK]: '' },
  server = goodServer,
  learner = false,
  external = false,
  phase = 'founding',
}: Seen): View {
  const members = `    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: etcd-1, address: 10.77.0.11, roles: [etcd] }
    - { name: etcd-2, address: 10.77.0.12, roles: [etcd] }`;
  const config = stackedConfig({
    source: 'preinstalled',
    ...(external ? { etcd: '{ topology: external }', hosts: members } : {}),
  });
  return nodesView(config, {
    vault: openVault(phase),
    hosts: { 'cp-1': { node } },
    kube: {
      servers: new Map([[on, server]]),
      cluster: { nodes: new Map(labels === null ? [] : [[on, kubeNode({ labels })]]) },
    },
    etcd: { endpoints: new Map([[on, answering(1, { status: { isLearner: learner } })]]) },
  });
}

function verdict(seen: Seen): unknown {
  const check = step.judge(viewOf(seen));
  return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : check.is;
}

const JOIN = [
  'kubeadm join --control-plane, node cp-1',
  'let the kubelet take over the etcd member that was bootstrapped on cp-1',
];

describe('the verdict', () => {
  it.each<[string, Seen, unknown]>([
    ['nothing is there', { node: nodeFact(), labels: null }, JOIN],
    [
      'the cluster is in use, and gains it',
      { node: nodeFact(), labels: null, phase: 'handed-over' },
      [JOIN[0], 'add cp-1 to etcd, without a vote until it has the data'],
    ],
    ['etcd is elsewhere, and nothing is there', { node: nodeFact(), labels: null, external: true }, [JOIN[0]]],
    ['cut off before the node was marked', { labels: {} }, JOIN],
    ['the node is there, and the machine was wiped', { node: nodeFact() }, JOIN],
    ['whole', {}, 'satisfied'],
    [
      'kubeadm was ended before it had tidied up',
      { node: ended },
      ['remove /etc/kubernetes/bootstrap-kubelet.conf, which is left over from an interrupted join'],
    ],
    ['kubeadm is still at it', { node: { ...ended, kubeadmPids: [4711] } }, 'satisfied'],
    [
      'the kubelet has no certificate yet',
      { node: { ...ended, kubeletCertificate: false, kubeadmPids: [4711] } },
      'satisfied',
    ],
    ['kubeadm has ended, and the kubelet has no certificate', { node: { ...ended, kubeletCertificate: false } }, JOIN],
    // The machine has joined, whatever its health. To join again would disturb it.
    [
      'its API server is starting',
      { server: { is: 'ok', ready: false, failing: ['etcd'], version: '' } },
      ['wait for cp-1: its API server is not ready: etcd'],
    ],
    [
      'its API server is down',
      { server: { is: 'failed', message: 'connection refused' } },
      ['wait for cp-1: connection refused'],
    ],
    ['its member does not vote', { learner: true }, ['wait for cp-1: its etcd: it is a learner']],
    ['etcd is elsewhere', { learner: true, external: true }, 'satisfied'],
  ])('%s', (_when, seen, expected) => expect(verdict(seen)).toEqual(expected));
});

it('joins nothing again that has joined', async () => {
  const touched = new Proxy({}, { get: (_, name) => expect.fail(`it uses ${String(name)}`) }) as StepContext;
  await step.apply(touched, viewOf({ server: { is: 'failed', message: 'connection refused' } }));
});

it('waits for the API server as long as cluster.yaml says', () => {
  expect(step.settleMs).toBe(90_000);
  expect(() => controlPlaneJoin.bind({ within: 'long' }, on)).toThrow('no duration');
});
