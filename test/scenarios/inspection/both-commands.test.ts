import { expect, it } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import { hostId } from '../../../src/model/ids.ts';
import { inspectThrough } from '../../../src/operations/unmanaged/inspect.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { adopted, applyIn } from '../adoption/adopting.ts';
import {
  editKubelet,
  editManifest,
  machineIn,
  madeByHand,
  putByHand,
  reachOf,
  restarted,
} from '../adoption/by-hand.ts';
import { statusOf } from '../adoption/owner.ts';
import { issueAsKubeadm } from '../adoption/plain-kubeadm.ts';
import { age } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { byHand } from '../sim/having.ts';
import { shapeOf } from '../sim/world.ts';

async function cluster(): Promise<{ sim: SimCluster; file: string }> {
  const sim = await madeByHand(shapeOf('stacked-1+1', 'preinstalled'));
  return { sim, file: await adopted(sim) };
}

/** Gives the same cluster to both commands, and returns their messages with these codes. */
async function told(sim: SimCluster, file: string, ...codes: readonly string[]) {
  const messages = (all: readonly Finding[]) =>
    all.flatMap(({ code, message }) => (codes.includes(code) ? message : []));
  const status = await statusOf(sim, file);
  const report = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, new AbortController().signal));
  return {
    status: messages(status.findings),
    inspect: messages(report.topics.flatMap(({ findings }) => findings)),
    healthy: [status.healthy, report.healthy],
  };
}

it('both warn of a token without expiry and the CA’s key on a worker, and fail for ignored NetworkPolicies', async () => {
  const { sim, file } = await cluster();
  const codes = ['inspect.credential', 'status.policies-ignored'];
  expect(await told(sim, file, ...codes)).toEqual({ status: [], inspect: [], healthy: [true, true] });
  const metadata = { name: 'bootstrap-token-abcdef', namespace: 'kube-system' };
  byHand(sim, { apiVersion: 'v1', kind: 'Secret', metadata, type: 'bootstrap.kubernetes.io/token', data: {} });
  byHand(sim, {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'deny', namespace: 'a' },
  });
  putByHand(sim, 'worker-0', '/etc/kubernetes/pki/ca.key', 'a copy');
  const { status, inspect, healthy } = await told(sim, file, ...codes);
  expect(status).toEqual([
    expect.stringContaining('a/deny has no effect'),
    expect.stringContaining('the bootstrap token abcdef never expires'),
    expect.stringContaining('CA is on the worker worker-0'),
  ]);
  expect([inspect, healthy]).toEqual([status, [false, false]]);
});

it('both warn of Kubespray’s client key of etcd on a worker, until etcd has a new CA', async () => {
  const { sim, file } = await cluster();
  putByHand(sim, 'worker-0', '/etc/ssl/etcd/ssl/node-worker-0-key.pem', 'a key');
  const { status, inspect } = await told(sim, file, 'inspect.credential');
  expect(status).toEqual([expect.stringContaining('a client key of etcd in /etc/ssl/etcd on the worker worker-0')]);
  expect(inspect).toEqual(status);
  expect(await applyIn(sim, file)).toBe('done');
  do expect(await applyIn(sim, file, { intent: { kind: 'rotate' } })).toBe('done');
  while (sim.vault.rotation);
  expect((await statusOf(sim, file)).findings.map(({ code }) => code)).not.toContain('inspect.credential');
});

it('both name a node that is not Ready, and a Service without an address', async () => {
  const { sim, file } = await cluster();
  const metadata = { name: 'web', namespace: 'default', creationTimestamp: sim.clock.now().toISOString() };
  byHand(sim, { apiVersion: 'v1', kind: 'Service', metadata, spec: { type: 'LoadBalancer' } });
  sim.powerOff(hostId('worker-0'));
  await restarted(sim);
  await sim.clock.advance(180_000);
  sim.kube.settle();
  const { status, inspect } = await told(sim, file, 'status.node-not-ready', 'status.service-waits');
  for (const messages of [status, inspect])
    expect(messages.toSorted()).toEqual([
      expect.stringMatching(/^node worker-0 is not Ready: .*stopped/),
      expect.stringContaining('the Service default/web has waited'),
    ]);
});

it('both name certificates that expire soon', async () => {
  const { sim, file } = await cluster();
  await age(sim, 345);
  const { status, inspect } = await told(sim, file, 'status.certificate-expiring');
  for (const messages of [status, inspect])
    expect(messages).toContainEqual(expect.stringMatching(/on cp-0 expire in 19 days, on /));
});

it('both name damaged certificates, a missing kubelet.conf and a requested reboot', async () => {
  const { sim, file } = await cluster();
  const codes = ['status.certificate-damaged', 'status.kubeconfig-missing', 'status.reboot-asked', 'check.address'];
  expect(await told(sim, file, ...codes, 'node.network')).toEqual({ status: [], inspect: [], healthy: [true, true] });
  for (const name of ['front-proxy-client', 'etcd/peer'])
    putByHand(sim, 'cp-0', `/etc/kubernetes/pki/${name}.crt`, 'x');
  machineIn(sim, 'worker-0').files.delete('/etc/kubernetes/kubelet.conf');
  machineIn(sim, 'worker-0').rebootFor = ['libc6'];
  const { status, inspect, healthy } = await told(sim, file, ...codes);
  expect(status.toSorted()).toEqual([
    '/etc/kubernetes on worker-0 has no kubelet.conf',
    expect.stringContaining('front-proxy-client.crt on cp-0 cannot be used'),
    expect.stringContaining('peer.crt on cp-0 cannot be used'),
    'worker-0 asks for a reboot for libc6',
  ]);
  expect([inspect.toSorted(), healthy]).toEqual([status.toSorted(), [false, false]]);
});

it('both name a lost kubelet certificate and a missing resolvConf', async () => {
  const { sim, file } = await cluster();
  expect(await applyIn(sim, file)).toBe('done');
  await editKubelet(sim, 'cp-0', { resolvConf: '/etc/lost.conf' });
  control(machineIn(sim, 'worker-0'), 'stop', 'kubelet.service', sim.clock.wallMs());
  machineIn(sim, 'worker-0').files.delete('/var/lib/kubelet/pki/kubelet-client-current.pem');
  const { status, inspect } = await told(sim, file, 'status.certificate-damaged', 'node.network');
  for (const messages of [status, inspect])
    expect(messages.toSorted()).toEqual([
      expect.stringContaining('resolvConf /etc/lost.conf is missing'),
      expect.stringContaining('the kubelet on worker-0 cannot start without its client certificate'),
    ]);
});

it('both name the expiry of a kubelet’s serving certificate that the API server verifies', async () => {
  const sim = await madeByHand(shapeOf('stacked-1+1', 'preinstalled'));
  const { content = '' } = machineIn(sim, 'cp-0').files.get('/etc/kubernetes/pki/apiserver.crt') ?? {};
  putByHand(sim, 'worker-0', '/var/lib/kubelet/pki/kubelet.crt', content);
  await editManifest(sim, 'cp-0', 'kube-apiserver', ({ command }) =>
    command.push('--kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt'),
  );
  const file = await adopted(sim);
  await age(sim, 345);
  const { status, inspect } = await told(sim, file, 'status.certificate-expiring');
  for (const messages of [status, inspect])
    expect(messages).toContainEqual(expect.stringContaining('kubelet.crt on worker-0 expires in 19 days'));
});

it('inspect calls a cluster of keelson healthy', async () => {
  const sim = await runningCluster(shapeOf('stacked-1+1', 'preinstalled'), 1);
  // The simulated kubeadm writes kubeconfigs without a client certificate.
  await sim.clock.drive(issueAsKubeadm(sim, machineIn(sim, 'cp-0'), undefined));
  const report = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, new AbortController().signal));
  const found = report.topics.slice(0, 3).flatMap(({ findings }) => findings);
  expect([report.healthy, found.filter(({ severity }) => severity === 'error')]).toEqual([true, []]);
});

it('inspect names another program’s CNI file', async () => {
  const { sim, file } = await cluster();
  putByHand(sim, 'worker-0', '/etc/cni/net.d/05-podman.conflist', '{}');
  expect((await told(sim, file, 'check.cni')).inspect).toEqual([expect.stringContaining('05-podman.conflist')]);
});
