import { expect, it, vi } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { apply } from '../../../src/operations/apply.ts';
import { testAfterRun, testPods } from '../../../src/operations/pod-test/operation.ts';
import { reboot } from '../../../src/operations/reboot.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { KubeApi } from '../../../src/ports/kube-api.ts';
import { TEST_LABEL, testPod } from '../../../src/render/test-pod.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { machineOf } from '../busy/behind.ts';
import { runningCluster } from '../sim/founded.ts';
import { targetIn } from '../sim/target.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+3', 'preinstalled');

/** Makes a cluster with CoreDNS pods on cp-0 and worker-0, and adds `settings` to the kubelets' files. */
async function clusterWith(settings: (host: string) => string = () => 'clusterDNS: [10.96.0.10]') {
  const sim = await runningCluster(shape, 1);
  for (const [n, nodeName] of ['cp-0', 'worker-0'].entries()) {
    const metadata = { namespace: 'kube-system', name: `coredns-${n}`, labels: { 'k8s-app': 'kube-dns' } };
    const status = { phase: 'Running', podIP: `10.244.${n}.2`, conditions: [{ type: 'Ready', status: 'True' }] };
    sim.kube.stores()[0]?.put({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName }, status }, 'kubelet');
  }
  for (const machine of sim.machines.values()) {
    const content = `${machine.files.get(paths.nodeKubeletConfig)?.content}${settings(machine.id)}\n`;
    machine.alter(paths.nodeKubeletConfig, { content });
  }
  return sim;
}

async function statusOf(sim: SimCluster) {
  const ports = sim.process().ports;
  const report = await sim.clock.drive(readStatus({ subject: subjectOf(shape), ports }, new AbortController().signal));
  const found = report.findings.filter(({ code }) => code === 'node.network');
  return {
    healthy: report.healthy,
    found: found.map(({ host, message }) => [host, message]),
    action: found[0]?.action,
  };
}

it('a cluster whose pods reach each other is healthy', async () => {
  expect(await statusOf(await clusterWith())).toEqual({ healthy: true, found: [] });
});

it.each([
  ['worker-1', 'worker-1 does not reach the pods on cp-0 and worker-0'],
  ['worker-0', 'no other node reaches the CoreDNS pod on worker-0'],
])('status names %s alone when its pod network is broken', async (host, message) => {
  const sim = await clusterWith();
  sim.kube.withoutPodRoutes.add(host);
  expect(await statusOf(sim)).toEqual({
    healthy: false,
    found: [[host, `${message}: the pod network’s packets (UDP port 8472) do not get through`]],
    action: expect.stringContaining(`delete pod --field-selector spec.nodeName=${host}`),
  });
});

it('silence is only a warning while a NetworkPolicy may cause it', async () => {
  const sim = await clusterWith();
  sim.kube.withoutPodRoutes.add('worker-1');
  const metadata = { namespace: 'kube-system', name: 'dns-for-pods' };
  const enforcer = { ...metadata, name: 'kube-network-policies' };
  sim.kube.stores()[0]?.put({ apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: enforcer }, 'kubectl');
  sim.kube.stores()[0]?.put({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata }, 'kubectl');
  expect(await statusOf(sim)).toMatchObject({ healthy: true, found: [['worker-1', expect.any(String)]] });
});

it('status asks the DNS address that pods get', async () => {
  expect(await statusOf(await clusterWith(() => 'clusterDNS: [10.96.0.3]'))).toEqual({
    healthy: false,
    found: [[undefined, expect.stringMatching(/^pods on cp-0, .* their DNS address 10\.96\.0\.3 does not answer$/)]],
    action: expect.stringContaining('spec.kubelet.clusterDNS to [10.96.0.10]'),
  });
});

it('status names a resolver file that is gone', async () => {
  const file = '/run/systemd/resolve/resolv.conf';
  const sim = await clusterWith((host) => (host === 'worker-2' ? `resolvConf: ${file}` : ''));
  expect(await statusOf(sim)).toMatchObject({
    healthy: false,
    found: [['worker-2', `no new pod starts on worker-2: the kubelet’s resolvConf ${file} is missing`]],
  });
});

it('status names a kubelet that the API server does not reach', async () => {
  const sim = await clusterWith((host) => (host === 'worker-2' ? 'serverTLSBootstrap: true' : ''));
  expect(await statusOf(sim)).toMatchObject({
    healthy: false,
    found: [['worker-2', expect.stringMatching(/^kubectl logs and exec fail on worker-2, .*tls: internal error$/)]],
  });
});

it('status and the pod test name the size above which packets between nodes are lost', async () => {
  const sim = await clusterWith();
  sim.kube.largestPackets.set('worker-1', 1350);
  const message =
    'large packets from pods on worker-1 do not reach cp-0 and worker-0: 1350 bytes arrive, but not the MTU of 1450';
  expect(await statusOf(sim)).toMatchObject({ healthy: false, found: [['worker-1', message]] });
  expect(await podTestOf(sim, ['worker-1'])).toMatchObject({
    passed: false,
    nodes: [{ starts: true, dns: true, otherNodes: false }],
    findings: [{ message }],
  });
});

/** Makes a cluster whose CoreDNS pod on worker-0 gets no answer from its name server. */
async function staleCluster(forward: string, resolving: readonly string[]) {
  const sim = await clusterWith();
  for (const host of resolving) machineOf(sim, host).hasNameServer = true;
  sim.kube.staleForwarders.add('10.244.1.2');
  const metadata = { namespace: 'kube-system', name: 'coredns' };
  const data = { Corefile: `.:53 {\n  ${forward}\n}\n` };
  sim.kube.stores()[0]?.put({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data }, 'kubectl');
  return sim;
}

it('status and the pod test name a CoreDNS pod that resolves no outside name, although its node does', async () => {
  const sim = await staleCluster('forward . /etc/resolv.conf', ['cp-0', 'worker-0', 'worker-1']);
  expect((await statusOf(sim)).healthy).toBe(false);
  expect(await podTestOf(sim, ['worker-1'])).toMatchObject({
    passed: false,
    nodes: [{ dns: false }],
    findings: [
      {
        code: 'node.outside-dns',
        message: expect.stringContaining('CoreDNS on worker-0 gets no answer'),
        action: expect.stringContaining('kubectl -n kube-system rollout restart deployment/coredns'),
      },
    ],
  });
  sim.kube.staleForwarders.clear();
  expect((await statusOf(sim)).healthy).toBe(true);
});

it.each([
  ['the site has no name server', 'forward . /etc/resolv.conf', []],
  ['the node of CoreDNS has none', 'forward . /etc/resolv.conf', ['worker-1']],
  ['the Corefile forwards elsewhere', 'forward . 10.0.0.53', ['worker-0', 'worker-1']],
])('outside names need not resolve if %s', async (_name, forward, resolving) => {
  const sim = await staleCluster(forward, resolving);
  expect([(await statusOf(sim)).healthy, (await podTestOf(sim)).passed]).toEqual([true, true]);
});

it('status warns of nodes with different MTUs', async () => {
  const sim = await clusterWith();
  machineOf(sim, 'worker-1').podMtu = 1350;
  expect(await statusOf(sim)).toMatchObject({
    healthy: true,
    found: [[undefined, expect.stringMatching(/: 1450 on cp-0, worker-0 and worker-2; 1350 on worker-1$/)]],
  });
});

it('status names a pod whose host ports have lost their rules', async () => {
  const sim = await clusterWith();
  machineOf(sim, 'worker-1').lostHostPorts = ['ingress|edge-x7|80,443'];
  expect(await statusOf(sim)).toEqual({
    healthy: false,
    found: [['worker-1', expect.stringContaining('ingress/edge-x7 gets no traffic from host port 80 and 443')]],
    action: expect.stringMatching(/kubectl -n ingress delete pod edge-x7$/),
  });
});

const testPodsIn = (sim: SimCluster) =>
  sim.kube
    .stores()[0]
    ?.all('Pod')
    .filter(({ metadata }) => metadata.name.startsWith('keelson-test-'));

function podTestOf(sim: SimCluster, hosts: string[] = [], signal = new AbortController().signal) {
  return sim.clock.drive(testPods({ subject: subjectOf(shape), ports: sim.process().ports }, { hosts, signal }));
}

it('the pod test names a broken node and one that is down, and leaves no pod', async () => {
  const sim = await clusterWith();
  expect(await podTestOf(sim)).toMatchObject({ passed: true, findings: [] });
  sim.kube.withoutPodRoutes.add('worker-1');
  sim.powerOff(hostId('worker-2'));
  expect(await podTestOf(sim)).toMatchObject({
    passed: false,
    nodes: [
      { host: 'cp-0', starts: true, dns: true, otherNodes: true },
      { host: 'worker-0', starts: true, dns: true, otherNodes: true },
      { host: 'worker-1', starts: true, otherNodes: false },
      { host: 'worker-2', starts: null, dns: null, otherNodes: null },
    ],
    findings: [
      { code: 'node.network', host: 'worker-1', action: expect.stringContaining('keelson apply --rebuild worker-1') },
      { code: 'node.untested', host: 'worker-2' },
    ],
  });
  expect(testPodsIn(sim)).toEqual([]);
  await expect(podTestOf(sim, ['worker-9'])).rejects.toMatchObject({ code: 'host.unknown' });
});

it('the pod test of one worker runs no command on the other workers', async () => {
  const sim = await clusterWith();
  const { ports } = sim.process();
  const asked = [...ports.machines].map(([id, { read }]) => ({ id, runAll: vi.spyOn(read, 'runAll') }));
  const request = { hosts: ['worker-1'], signal: new AbortController().signal };
  const report = await sim.clock.drive(testPods({ subject: subjectOf(shape), ports }, request));
  expect(report.nodes).toEqual([{ host: 'worker-1', starts: true, dns: true, otherNodes: true }]);
  expect(asked.filter(({ runAll }) => runAll.mock.calls.length > 0).map(({ id }) => id)).toEqual(['worker-1']);
});

it('an interrupted pod test deletes its pods', async () => {
  const sim = await clusterWith();
  sim.kube.withoutPodRoutes.add('worker-1');
  const interruption = new AbortController();
  const before = sim.clock.sleep(10_000).then(() => {
    const { length } = testPodsIn(sim) ?? [];
    interruption.abort();
    return length;
  });
  await expect(podTestOf(sim, [], interruption.signal)).rejects.toThrow();
  expect([await before, testPodsIn(sim)]).toEqual([4, []]);
});

it('a reboot tests the pods of the rebooted node, and of no other', async () => {
  const sim = await runningCluster(shape, 1);
  const metadata = { namespace: 'kube-system', name: 'coredns-0', labels: { 'k8s-app': 'kube-dns' } };
  const status = { phase: 'Running', podIP: '10.244.0.2', conditions: [{ type: 'Ready', status: 'True' }] };
  sim.kube.stores()[0]?.put({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: 'cp-0' }, status }, 'kubelet');
  sim.kube.withoutPodRoutes.add('worker-1');
  const notes: string[] = [];
  const request = { confirm: async () => true, note: (text: string) => notes.push(text) };
  const target = () => targetIn(sim.process(), subjectOf(shape), { testAfterRun });
  await sim.clock.drive(reboot(target(), { ...request, hosts: ['worker-0'] }));
  await sim.clock.drive(apply(target(), request));
  expect(notes).toEqual(['Starting a test pod on worker-0.', 'The pod test has passed.']);
  await expect(sim.clock.drive(reboot(target(), { ...request, hosts: ['worker-1'] }))).rejects.toMatchObject({
    code: 'node.network',
    message:
      'all steps are done, but worker-1 does not reach the pods on cp-0: the pod network’s packets (UDP port 8472) do not get through',
  });
});

it('a pod that a killed test has left is not awaited after a drain', async () => {
  const sim = await runningCluster(shape, 1);
  const [store] = sim.kube.stores();
  const uid = store?.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-0' })?.metadata.uid ?? '';
  store?.put(testPod({ name: 'worker-0', uid }, 'pause', 'killed'), 'keelson');
  await sim.clock.advance(5_000);
  const request = { confirm: async () => true, hosts: ['worker-0'] };
  await sim.clock.drive(reboot(targetIn(sim.process(), subjectOf(shape)), request));
  expect(testPodsIn(sim)).toEqual([]);
});

function podTestWith(sim: SimCluster, change: (kube: KubeApi) => Partial<KubeApi>) {
  const { ports } = sim.process();
  const opened = { subject: subjectOf(shape), ports: { ...ports, kube: { ...ports.kube, ...change(ports.kube) } } };
  return sim.clock.drive(testPods(opened, { signal: new AbortController().signal }));
}

it('the pod test waits for an API server that is not ready for a moment', async () => {
  const sim = await clusterWith();
  const late = { is: 'ok', ready: false, status: 500, failing: [], passing: [] } as const;
  const tested = podTestWith(sim, (kube) => ({ readyz: vi.fn(kube.readyz).mockResolvedValueOnce(late) }));
  expect(await tested).toMatchObject({ passed: true, findings: [] });
});

it('a creation that times out leaves no pod of the slower ones', async () => {
  const sim = await clusterWith();
  const tested = podTestWith(sim, (kube) => ({
    create: async (call, pod) => {
      if (pod.metadata.name.endsWith('cp-0')) throw new KeelsonError('kube.timeout', 'no answer in time');
      await sim.clock.sleep(5_000);
      return kube.create(call, pod);
    },
  }));
  await expect(tested).rejects.toMatchObject({ code: 'kube.timeout' });
  await sim.clock.advance(10_000);
  expect(testPodsIn(sim)).toEqual([]);
});

it('an init container that a webhook has added does not fail the node', async () => {
  const sim = await clusterWith();
  const containerStatuses = [{ state: { waiting: { reason: 'PodInitializing' } } }];
  const status = { phase: 'Pending', podIP: '10.244.0.250', containerStatuses };
  const tested = podTestWith(sim, (kube) => ({
    list: async (call, kind, selection) => {
      const listed = await kube.list(call, kind, selection);
      if (listed.is !== 'ok' || selection?.labels?.startsWith(TEST_LABEL) !== true) return listed;
      return { ...listed, objects: listed.objects.map((pod) => ({ ...pod, status })) };
    },
  }));
  expect(await tested).toMatchObject({ passed: true, findings: [] });
});
