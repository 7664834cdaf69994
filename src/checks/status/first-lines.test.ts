import { expect, it } from 'vitest';
import { kubeletExit } from '../../diagnosis/component-cause.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import { nodeLogsIn } from '../../diagnosis/node-logs.ts';
import { gatherNewPods } from '../../facts/new-pods.ts';
import { hostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { type StatusExtras, statusReport } from '../../operations/status/status.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { joinedNode, kubeFacts, runningCluster } from '../../testing/views/nodes.ts';
import { madePlan, plannedStep } from '../../testing/views/plan.ts';
import { AT, type Scene, scene, unit } from '../../testing/views/scene.ts';
import { portWith } from '../../testing/world.ts';

function first(change: Scene, extras: StatusExtras = {}, result = madePlan()) {
  const { view, preflight } = scene(runningCluster(change));
  const { findings, healthy } = statusReport({ view, result }, preflight, new Date(AT), extras);
  return { healthy, ...findings[0] };
}

const notReady = (why: string, silent = false) => kubeFacts({ nodes: { 'worker-0': { ready: false, silent, why } } });
const withCni = (...files: string[]) => ({ 'worker-0': { node: joinedNode({ cniFiles: new Set(files) }) } });

it.each([
  [[], '/etc/cni/net.d on worker-0 has no CNI configuration'],
  [['10-flannel.conflist'], 'has not loaded /etc/cni/net.d/10-flannel.conflist'],
])('a node without a pod network is explained by its CNI files: %j', (files, says) => {
  const kube = notReady('reason:NetworkPluginNotReady message:cni plugin not initialized');
  expect(first({ kube, facts: withCni(...files) })).toMatchObject({
    message: expect.stringContaining(says),
    action: expect.stringContaining('delete pod --field-selector spec.nodeName=worker-0'),
  });
});

it('another program’s CNI file that comes first is named', () => {
  expect(first({ facts: withCni('05-podman.conflist', '10-flannel.conflist') }).message).toContain('05-podman');
  expect(first({ facts: withCni('00-multus.conf', '10-flannel.conflist') })).toEqual({ healthy: true });
});

it('a masked kubelet is called so', () => {
  const units = new Map([['kubelet.service', { ...unit('inactive'), loaded: false, masked: true as const }]]);
  expect(first({ facts: { 'worker-0': { units } } }).action).toContain('systemctl unmask kubelet.service');
});

it('a file that differs on a failing machine is named with the failure', () => {
  const changes = [{ summary: 'change /var/lib/kubelet/config.yaml' }, { summary: 'restart kubelet.service' }];
  const plan = madePlan([plannedStep('node-kubelet', { on: hostId('worker-0'), changes })]);
  expect(first({ kube: notReady('no status', true) }, {}, plan).message).toBe(
    'node worker-0 is not Ready: no status. On worker-0, apply would change /var/lib/kubelet/config.yaml',
  );
});

it('a program is quoted by its error, also if a line of its standard output comes after it', () => {
  const error = "/etc/coredns/Corefile:12 - Error during parsing: Unknown directive 'proxy'";
  expect(exitReason([error, 'maxprocs: Leaving GOMAXPROCS=2: CPU quota undefined'])).toBe(error);
});

it('a kubelet that cannot use kubelet.conf is quoted by that error', () => {
  const why = 'unable to read existing bootstrap client config from /etc/kubernetes/kubelet.conf: yaml: line 3';
  const log = `kubelet|E0102 08:00:00.1 1 bootstrap.go:242] "Unhandled Error" err="${why}" logger="UnhandledError"
kubelet|E0102 08:00:00.2 1 run.go:72] "command failed" err="failed to run Kubelet: unable to load bootstrap kubeconfig: stat"`;
  expect(kubeletExit(nodeLogsIn(log))).toBe(why);
});

/** Returns the first finding for a pod that has lacked a condition for some seconds, and has these events. */
async function withPod(type: string, seconds: number, errors: readonly string[], message = '') {
  const lastTransitionTime = new Date(Date.parse(AT) - seconds * 1000).toISOString();
  const containerStatuses = [{ name: 'web', state: { waiting: { message } } }];
  const status = { conditions: [{ type, status: 'False', message, lastTransitionTime }], containerStatuses };
  const metadata = { namespace: 'shop', name: 'web' };
  const objects: KubeObject[] = [
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: 'worker-0' }, status },
    ...errors.map((error, n) => ({
      apiVersion: 'v1',
      kind: 'Event',
      metadata,
      reason: 'FailedCreatePodSandBox',
      message: `Failed to create pod sandbox: rpc error: code = Unknown desc = failed for sandbox "a${n}": ${error}`,
    })),
  ];
  const kube = portWith<KubeApi>('kube', {
    create: async (_call, object) => ({ is: 'ok', object }),
    list: async (_call, { kind }) => ({
      is: 'ok',
      objects: objects.filter((one) => one.kind === kind),
      resourceVersion: '1',
      continue: null,
    }),
  });
  const call = { on: hostId('cp-0'), signal: new AbortController().signal };
  return first({}, { newPods: await gatherNewPods(kube, call, Date.parse(AT)) });
}

const SANDBOX = 'PodReadyToStartContainers';

it('a sandbox’s error counts after a minute, and a lack of addresses at once', async () => {
  const full = 'no IP addresses available in range set: 10.244.1.1-10.244.1.254';
  expect(await withPod(SANDBOX, 15, [full])).toEqual({ healthy: true });
  expect(await withPod(SANDBOX, 15, [full, full])).toMatchObject({
    healthy: false,
    message: expect.stringContaining(full),
    action: expect.stringContaining('/var/lib/cni/networks'),
  });
  expect((await withPod(SANDBOX, 90, [`${'wrapped: '.repeat(60)}too many open files`])).message).toMatch(/open files$/);
  expect(await withPod(SANDBOX, 15, ['agent is starting', 'agent is starting'])).toEqual({ healthy: true });
  expect(await withPod(SANDBOX, 90, ['failed to reserve sandbox name'])).toEqual({ healthy: true });
  expect(await withPod(SANDBOX, 90, ['container init was OOM-killed'])).toEqual({ healthy: true });
});

it('a node whose snapshots are gone is quoted, and gets the general remedy', async () => {
  const gone =
    'failed to stat parent: stat /var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/1/fs: no such file or directory';
  const told = { message: expect.stringContaining(gone), action: expect.stringContaining('apply --rebuild worker-0') };
  expect(await withPod(SANDBOX, 90, [gone])).toMatchObject(told);
  expect(await withPod('ContainersReady', 90, [], gone)).toMatchObject(told);
  expect(await withPod('ContainersReady', 90, [], 'secret "db" not found')).toEqual({ healthy: true });
});

it('a pod that no node takes is named, unless its own demands are the reason', async () => {
  const told = (why: string) => withPod('PodScheduled', 40, [], `0/4 nodes are available: ${why}. preemption: no`);
  expect((await told('4 Too many pods')).message).toBe(
    'no node takes shop/web: 0/4 nodes are available: 4 Too many pods',
  );
  expect(await told("4 node(s) didn't match Pod's node affinity/selector")).toEqual({ healthy: true });
});
