import { expect, it } from 'vitest';
import { KUBELET_CERTIFICATE } from '../../../src/desired/node-certificates.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import { manualClock } from '../../../src/testing/manual-clock.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const issuer = createIssuer({ clock: { ...manualClock(), now: () => new Date('2020-01-01') } });
const ca = await issuer.createCa({ commonName: 'kubernetes', algorithm: 'ecdsa-p256', validitySeconds: 86_400 });
const { certificate: ended } = await issuer.issue(
  { commonName: 'system:node', ekus: ['clientAuth'], dns: [], ips: [], algorithm: 'ecdsa-p256', validitySeconds: 60 },
  ca,
);

/** Switches machines off, and on again when the certificates of their kubelets have ended. */
async function sleepTooLong(sim: SimCluster, hosts: readonly HostId[]): Promise<void> {
  for (const id of hosts) {
    const machine = sim.machines.get(id);
    // The kubelets of an external etcd belong to no cluster, and have no certificate.
    if (machine?.files.has(KUBELET_CERTIFICATE)) machine.putFile(KUBELET_CERTIFICATE, ended, '600', 0);
    sim.powerOff(id);
    sim.powerOn(id);
  }
  await sim.clock.advance(120_000);
}

it.each([
  ['a worker', 'stacked-1+1', (id: string) => id.startsWith('worker')],
  ['all machines', 'stacked-3+1', () => true],
  ['all machines, beside an external etcd', 'external-3+1+1', () => true],
])('%s with kubelets whose certificates have ended come back (%s)', async (_what, text, concerns) => {
  const shape = shapeOf(text, 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const hosts = [...sim.machines.keys()].filter(concerns);
  await sleepTooLong(sim, hosts);
  const ill = () => [...sim.machines.values()].filter(({ units }) => units.get('kubelet.service')?.state !== 'active');
  expect(ill().length).toBeGreaterThan(0);
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect(ill()).toEqual([]);
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('nothing-to-do');
});

it.each(['worker-0', 'cp-0'])(
  'status names the lost certificate of the kubelet on %s, and apply issues one',
  async (host) => {
    const shape = shapeOf('stacked-1+1', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const opened = () => ({ subject: subjectOf(shape), ports: sim.process().ports });
    const status = () => sim.clock.drive(readStatus(opened(), new AbortController().signal));
    sim.machines.get(host as HostId)?.files.delete(KUBELET_CERTIFICATE);
    expect((await status()).findings[0]).toMatchObject({
      host,
      message: expect.stringContaining(`${KUBELET_CERTIFICATE} is missing`),
      action: expect.stringContaining('keelson apply'),
    });
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect((await status()).healthy).toBe(true);
  },
);

it('a kubelet.conf that names a certificate in another place has not lost it', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const files = sim.machines.get('worker-0' as HostId)?.files;
  const kubeconfig = files?.get('/etc/kubernetes/kubelet.conf');
  if (files === undefined || kubeconfig === undefined) throw new Error('worker-0 has not joined');
  const content = `${kubeconfig.content}  user:\n    client-certificate: /etc/ssl/node.pem\n`;
  files.set('/etc/kubernetes/kubelet.conf', { ...kubeconfig, content });
  files.delete(KUBELET_CERTIFICATE);
  await sim.clock.drive(apply(sim.process(), shape));
  expect(files.has(KUBELET_CERTIFICATE)).toBe(false);
});

it('apply gives a worker its lost ca.crt back', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const files = sim.machines.get('worker-0' as HostId)?.files ?? expect.unreachable();
  const { content } = files.get('/etc/kubernetes/pki/ca.crt') ?? expect.unreachable();
  files.delete('/etc/kubernetes/pki/ca.crt');
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect(files.get('/etc/kubernetes/pki/ca.crt')?.content).toBe(content);
});

it('status names a control plane that signs tokens with another key, and apply replaces it', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const opened = () => ({ subject: subjectOf(shape), ports: sim.process().ports });
  const status = () => sim.clock.drive(readStatus(opened(), new AbortController().signal));
  const files = sim.machines.get('cp-2' as HostId)?.files;
  const other = files?.get('/etc/kubernetes/pki/front-proxy-ca.key');
  if (other !== undefined) files?.set('/etc/kubernetes/pki/sa.key', other);
  sim.powerOff('cp-2' as HostId);
  sim.powerOn('cp-2' as HostId);
  await sim.clock.advance(60_000);
  const loadedKeys = () => new Set([...sim.kube.tokenKeys().values()].map((keys) => JSON.stringify(keys))).size;
  expect(loadedKeys()).toBe(2);
  expect((await status()).findings[0]).toMatchObject({
    host: 'cp-2',
    message: expect.stringContaining('sa.key on cp-2 differs from that on cp-0 and cp-1'),
  });
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect([(await status()).healthy, loadedKeys()]).toEqual([true, 1]);
});
