import { describe, expect, it } from 'vitest';
import { paths } from '../../../desired/paths.ts';
import type { NodeFact, View } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import { filesFact, nodeFact } from '../../../testing/views/facts.ts';
import { kubeNode } from '../../../testing/views/nodes.ts';
import { openVault, unit } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import type { BoundStep } from '../../lib/types.ts';
import { kubeletConfig } from './kubelet-config.ts';
import { nodeKubelet } from './node-kubelet.ts';
import { nodeKubeletConfig } from './node-kubelet-config.ts';

const on = hostId('cp-0');
const THERE = `failSwapOn: false
kind: KubeletConfiguration
rotateCertificates: true
`;
const KUBELET = 'kubelet.service';

interface Seen {
  wanted?: Readonly<Record<string, unknown>>;
  before?: Readonly<Record<string, unknown>>;
  /** The settings of an apply that came to no end. */
  since?: Readonly<Record<string, unknown>>;
  text?: string;
  kept?: string;
  node?: Partial<NodeFact>;
  active?: string;
  /** The time when the file was written. The kubelet was started at 100. */
  written?: number;
  registered?: boolean;
}

function viewOf(seen: Seen): View {
  const { wanted = {}, before = {}, text = THERE, kept = text, node = {}, active = 'active', written = 50 } = seen;
  const config = stackedConfig({ source: 'preinstalled' });
  const state = nodeFact({ kubeletConfigured: true, kubeconfigs: new Set(['kubelet']), ...node });
  const files = filesFact({ [paths.nodeKubeletConfig]: { content: text, mode: '644', mtime: written } });
  const nodes = new Map(seen.registered === false ? [] : [['cp-0', kubeNode()]]);
  return nodesView(
    { ...config, spec: { ...config.spec, kubelet: wanted } },
    {
      vault: openVault('handed-over', {
        inventory: { settings: { kubelet: before } },
        ...(seen.since === undefined ? {} : { told: { kubelet: seen.since, kubeProxy: {} } }),
      }),
      hosts: { 'cp-0': { files, node: state, units: new Map([[KUBELET, { ...unit(active), startedAt: 100 }]]) } },
      kube: { cluster: { nodes, kubeletConfig: kept } },
    },
  );
}

function verdict(step: BoundStep, seen: Seen): unknown {
  const check = step.judge(viewOf(seen));
  if (check.is !== 'needed') return check.is;
  const lines = check.changes.flatMap(({ diff = [] }) => diff.filter((line) => /^[+-]/.test(line)));
  return [check.risk ?? step.risk, ...check.changes.map(({ summary }) => summary), ...lines];
}

const CHANGE = [`change ${paths.nodeKubeletConfig}`, `restart ${KUBELET} (containers keep running)`];

describe('a node’s kubelet', () => {
  const step = nodeKubeletConfig.bind({}, on);
  it.each<[string, Seen, unknown]>([
    ['all is as wanted', { wanted: { failSwapOn: false } }, 'satisfied'],
    ['a field is new', { wanted: { maxPods: 20 } }, ['disruptive', ...CHANGE, '+maxPods: 20']],
    [
      'somebody has deleted a field',
      { wanted: { maxPods: 20 }, before: { maxPods: 20 } },
      ['disruptive', ...CHANGE, '+maxPods: 20'],
    ],
    [
      'a field was left out by kubeadm',
      {
        wanted: { podsPerCore: 0, enforceNodeAllocatable: [] },
        before: { podsPerCore: 0, enforceNodeAllocatable: [] },
      },
      'satisfied',
    ],
    [
      'a field is new that kubeadm would leave out',
      { wanted: { enforceNodeAllocatable: [] } },
      ['disruptive', ...CHANGE, '+enforceNodeAllocatable: []'],
    ],
    [
      'a field of an apply that failed is wanted no more',
      { since: { failSwapOn: false } },
      ['disruptive', ...CHANGE, '-failSwapOn: false'],
    ],
    [
      'what kubeadm has worked out is named no more',
      { before: { clusterDNS: [] }, text: `clusterDNS: [a]\n${THERE}` },
      'satisfied',
    ],
    ['a field is wanted no more', { before: { failSwapOn: false } }, ['disruptive', ...CHANGE, '-failSwapOn: false']],
    [
      'kubeadm gives the field another value by itself',
      { before: { rotateCertificates: false }, text: THERE.replace('true', 'false') },
      ['disruptive', ...CHANGE, '-rotateCertificates: false', '+rotateCertificates: true'],
    ],
    ['it was not started since', { written: 200 }, ['disruptive', `restart ${KUBELET} (containers keep running)`]],
    ['it is no node yet', { wanted: { maxPods: 20 }, registered: false }, 'satisfied'],
    ['kubeadm works on it', { wanted: { maxPods: 20 }, node: { kubeadmPids: [1] } }, 'satisfied'],
  ])('when %s', (_when, seen, expected) => expect(verdict(step, seen)).toEqual(expected));
});

describe('what kubeadm keeps for kubelets', () => {
  const step = kubeletConfig.bind({}, on);
  it.each<[string, Seen, unknown]>([
    ['it says so already', { wanted: { failSwapOn: false } }, 'satisfied'],
    [
      'a field is new',
      { wanted: { maxPods: 20 } },
      ['safe', 'change ConfigMap kube-system/kubelet-config', '+maxPods: 20'],
    ],
  ])('when %s', (_when, seen, expected) => expect(verdict(step, seen)).toEqual(expected));
});

describe('a kubelet that does not run', () => {
  const step = nodeKubelet.bind({}, on);
  it.each<[string, Seen, unknown]>([
    ['it runs', {}, 'satisfied'],
    ['it was stopped', { active: 'inactive' }, ['safe', `start ${KUBELET}`]],
    [
      'it ends of what cluster.yaml said before',
      { active: 'activating', since: { failSwapOn: false } },
      ['safe', CHANGE[0], `start ${KUBELET}`, '-failSwapOn: false'],
    ],
    ['the machine is no node yet', { active: 'inactive', node: { kubeconfigs: new Set() } }, 'satisfied'],
    ['kubeadm configures it', { active: 'inactive', node: { kubeadmPids: [7] } }, 'satisfied'],
  ])('when %s', (_when, seen, expected) => expect(verdict(step, seen)).toEqual(expected));
});
