import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { type Component, componentManifests, nextManifest, staticPodComponents } from '../../../desired/components.ts';
import type { ComponentsFact, KubeServerFact, NodeFact, View } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import { othersServe } from '../../../plan/rules/others-serve.ts';
import { manualClock } from '../../../testing/manual-clock.ts';
import { filesFact, nodeFact } from '../../../testing/views/facts.ts';
import { goodServer, kubeNode } from '../../../testing/views/nodes.ts';
import { plannedStep } from '../../../testing/views/plan.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { done, worldWith } from '../../../testing/world.ts';
import { awaitComponent, controlPlaneComponent } from './control-plane-component.ts';

const on = hostId('cp-1');
const MARK = { 'node-role.kubernetes.io/control-plane': '' };
const API: Component = 'kube-apiserver';
const step = controlPlaneComponent.bind({ component: API }, on);

const textOf = (name: Component, ...more: string[]): string =>
  JSON.stringify({ spec: { containers: [{ command: [name, ...more] }] } });
const digestOf = (...argv: string[]): string =>
  createHash('sha256')
    .update(argv.map((argument) => `${argument}\0`).join(''))
    .digest('hex');

const made: ComponentsFact = {
  is: 'made',
  texts: Object.fromEntries(staticPodComponents.map((name) => [name, textOf(name)])) as Record<Component, string>,
  config: '',
  stamp: 's',
};
const whole: Partial<NodeFact> = {
  manifests: new Set(['etcd', ...staticPodComponents]),
  kubeconfigs: new Set(['admin', 'kubelet', 'scheduler']),
  kubeletConfigured: true,
  componentArguments: new Map(staticPodComponents.map((name) => [name, [digestOf(name)]])),
};

const onDisk = Object.fromEntries(staticPodComponents.map((name) => [componentManifests[name], textOf(name)]));

interface Seen {
  files?: Readonly<Record<string, string>>;
  node?: Partial<NodeFact>;
  components?: ComponentsFact;
  labels?: Record<string, string>;
  servers?: Readonly<Record<string, KubeServerFact>>;
  answers?: boolean;
  phase?: 'founding' | 'handed-over';
}

const away: KubeServerFact = { is: 'failed', message: 'connection refused' };

function viewOf({
  files = onDisk,
  node = {},
  labels = MARK,
  answers = true,
  phase = 'handed-over',
  ...seen
}: Seen): View {
  const names = ['cp-0', 'cp-1', 'cp-2'];
  const servers = new Map(names.map((name) => [hostId(name), seen.servers?.[name] ?? goodServer]));
  const nodes = new Map(names.map((name) => [name, kubeNode({ labels: name === 'cp-1' ? labels : MARK })]));
  const other = { node: nodeFact(whole) };
  return nodesView(stackedConfig({ source: 'preinstalled' }), {
    vault: openVault(phase),
    hosts: {
      'cp-0': other,
      'cp-1': {
        files: filesFact(files),
        node: nodeFact({ ...whole, ...node }),
        components: seen.components ?? made,
      },
      'cp-2': other,
    },
    kube: { servers, cluster: answers ? { nodes } : null },
  });
}

function verdict(seen: Seen): unknown {
  const check = step.judge(viewOf(seen));
  return check.is === 'needed' ? [check.risk, ...check.changes.map(({ summary }) => summary)] : check.is;
}

const PATH = componentManifests[API];
const { [PATH]: _, ...without } = onDisk;
const none = new Map([...(whole.componentArguments ?? [])].filter(([name]) => name !== API));
const old = new Map([...none, [API, [digestOf(API, '--profiling=true')]]]) as NodeFact['componentArguments'];

describe('the verdict', () => {
  it.each<[string, Seen, unknown]>([
    ['all is as kubeadm makes it', {}, 'satisfied'],
    [
      'cluster.yaml says something else',
      { files: { ...onDisk, [PATH]: textOf(API, '--profiling=true') }, node: { componentArguments: old } },
      ['disruptive', `change ${PATH}`, 'restart kube-apiserver with the arguments of its manifest'],
    ],
    [
      'its manifest was edited, and it does not run, but may at any moment',
      { files: { ...onDisk, [PATH]: textOf(API, '--profiling=true') }, node: { componentArguments: none } },
      ['disruptive', `change ${PATH}`, 'start kube-apiserver'],
    ],
    [
      'its manifest was taken away',
      { files: without, node: { componentArguments: none } },
      ['safe', `create ${PATH} (600)`, 'start kube-apiserver'],
    ],
    [
      'a process of before goes on',
      { node: { componentArguments: old } },
      ['disruptive', 'restart kube-apiserver with the arguments of its manifest'],
    ],
    // The process may only be starting. Other steps tell what is not ready.
    ['it does not run', { node: { componentArguments: none } }, 'satisfied'],
    [
      'a run was cut off before it started it again',
      { files: { ...onDisk, [nextManifest(API)]: 'x' } },
      ['disruptive', 'restart kube-apiserver'],
    ],
    [
      'a run was cut off, and it does not run',
      { files: { ...onDisk, [nextManifest(API)]: 'x' }, node: { componentArguments: none } },
      ['safe', `remove ${nextManifest(API)}, left by an interrupted run`],
    ],
    ['it has not joined yet', { files: without, labels: {} }, 'satisfied'],
    ['the cluster is not made yet', { files: without, phase: 'founding' }, 'satisfied'],
    ['kubeadm works on it', { files: without, node: { kubeadmPids: [1] } }, 'satisfied'],
    [
      'no API server answers, and its manifest is gone',
      { files: without, answers: false, node: { componentArguments: none } },
      ['safe', `create ${PATH} (600)`, 'start kube-apiserver'],
    ],
    ['the machine has no kubeadm', { files: without, components: { is: 'no-kubeadm' } }, 'satisfied'],
    ['kubeadm refuses', { components: { is: 'failed', output: 'error: bad\n' } }, 'blocked'],
  ])('%s', (_when, seen, expected) => expect(verdict(seen)).toEqual(expected));

  it('gives kubeadm’s own reason', () => {
    const output =
      'error: taints.value is no string\nTo see the stack trace of this error execute with --v=5 or higher\n';
    const check = step.judge(viewOf({ components: { is: 'failed', output } }));
    expect(check.is === 'blocked' && check.finding.message).toMatch(
      / from the settings in cluster\.yaml: taints\.value is no string$/,
    );
  });
});

describe('the rule that others go on', () => {
  const planned = plannedStep('control-plane-component', { on, params: { component: API }, title: step.title });
  const told = (seen: Seen, change: object = {}): string[] =>
    othersServe({ ...planned, ...change }, viewOf(seen)).map(({ message }) => message);

  it('lets one go while all others serve', () => {
    expect(told({})).toEqual([]);
  });

  it('stops it while another one does not, unless it serves nobody itself', () => {
    expect(told({ servers: { 'cp-2': away } })).toEqual([
      '“run kube-apiserver on cp-1 as configured” would stop a kube-apiserver while the one on cp-2 does not work: connection refused',
    ]);
    expect(told({ servers: { 'cp-1': away, 'cp-2': away } })).toEqual([]);
  });

  it('holds for etcd’s member, which takes the API server beside it away', () => {
    expect(told({ servers: { 'cp-2': away } }, { kind: 'etcd-member-run', params: {} })).toHaveLength(1);
    expect(told({ servers: { 'cp-2': away } }, { kind: 'node-kubelet-config', params: {} })).toEqual([]);
  });

  it('looks at the processes of what has no port of its own', () => {
    const params = { component: 'kube-scheduler' };
    expect(told({ servers: { 'cp-2': away } }, { params })).toEqual([]);
  });
});

describe('an API server that has been restarted four times before', () => {
  const BACK_OFF = String.raw`pods|E0104 09:57:01.000000 812 pod_workers.go:1324] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"kube-apiserver\" with CrashLoopBackOff: \"back-off 5m0s restarting failed container=kube-apiserver\"" pod="kube-system/kube-apiserver-cp-1"`;

  /** Waits for a server whose process shows its arguments only after `startMs`. */
  function awaited(
    runs: boolean,
    silentFor = 5,
    seen: Seen = {},
    { startMs = 60_000, kubeletSays = '' } = {},
  ): Promise<void> {
    const clock = manualClock();
    const words = [
      'runs|etcd',
      ...(runs ? ['runs|kube-apiserver'] : []),
      `silent|kube-apiserver|${silentFor}`,
      'log|kube-apiserver|4|Error: no such flag',
      'log|kube-controller-manager|4|leaderelection lost',
      kubeletSays,
    ];
    const run = async ({ builder }: { builder: string }) => {
      const state = clock.monotonicMs() > startMs ? `process=1|${API}\narguments=1|${digestOf(API)}\n` : '';
      return { ...done(), stdout: builder === 'node-words' ? words.join('\n') : builder === 'node-state' ? state : '' };
    };
    const world = worldWith({
      clock,
      host: { id: on, run, runAll: (commands) => Promise.all(commands.map(run)) },
      kube: { readyz: async () => ({ is: 'ok', status: 200, ready: true, passing: [], failing: [] }) },
    });
    return clock.drive(awaitComponent(world, viewOf(seen), on, API, digestOf(API)));
  }

  it('may take its time while it runs', async () => {
    await expect(awaited(true)).resolves.toBeUndefined();
  });

  it('may wait for the kubelet’s back-off, if no container has started since keelson stopped it', async () => {
    await expect(awaited(false, 37)).resolves.toBeUndefined();
  });

  it('may wait for the longest back-off, but only if the kubelet reports one, and not for ever', async () => {
    const late = (startMs: number, kubeletSays: string) => awaited(false, 900, {}, { startMs, kubeletSays });
    await expect(late(310_000, BACK_OFF)).resolves.toBeUndefined();
    await expect(late(310_000, '')).rejects.toMatchObject({ code: 'kube.component-down' });
    await expect(awaited(true, 900, {}, { startMs: 310_000, kubeletSays: BACK_OFF })).rejects.toThrow();
    await expect(late(500_000, BACK_OFF)).rejects.toMatchObject({ code: 'kube.component-down' });
  });

  it('is not blamed on cluster.yaml if the kubelet has stopped', async () => {
    const kubeletSays = 'kubelet-is|activating\nkubelet|E0104 09:57:01.0 8 run.go:72] "command failed" err="no CRI"';
    await expect(awaited(false, 900, {}, { startMs: 310_000, kubeletSays })).rejects.toMatchObject({
      message: expect.stringContaining('the kubelet does not run (activating): no CRI'),
      action: expect.not.stringMatching(/cluster\.yaml|spec\./),
    });
  });

  it('may wait for the back-off in a repeated run too, which finds it stopped', async () => {
    await expect(awaited(false, 37, { node: { componentArguments: new Map() } })).resolves.toBeUndefined();
  });

  it('is named as the cause when it does not run', async () => {
    await expect(awaited(false)).rejects.toThrow('kube-apiserver on cp-1 exits as soon as it starts: no such flag');
  });
});
