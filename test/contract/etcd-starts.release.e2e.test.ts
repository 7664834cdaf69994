import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { createLab, type Lab } from '../../lab/index.ts';
import { desire } from '../../src/desired/desire.ts';
import { hostId } from '../../src/model/ids.ts';
import { apply } from '../scenarios/sim/apply.ts';
import { configOf, newCluster } from '../scenarios/sim/world.ts';
import { playEtcdStarts } from './handler-cases.ts';
import { realSubject, simulatedSubject } from './handler-subject.ts';

// Compares how etcd starts and ends in the simulation with a real machine, where kubelets take their time.
const shape = { members: 1, source: 'preinstalled', version: defaultKubernetesVersion } as const;

let lab: Lab;
beforeAll(async () => {
  const { dir } = await ensureBundle();
  lab = await createLab({
    name: 'e2e-etcd-starts',
    machines: [{ name: 'etcd-0' }],
    software: 'preinstalled',
    bundle: dir,
  });
});
afterAll(() => lab?.down());

it('etcd with and without data, and what it leaves', async () => {
  const machine = lab.machine('etcd-0');
  const config = configOf(shape);
  const hosts = config.spec.hosts.map((h) => ({ ...h, address: machine.address }));
  const desired = desire(
    { ...config, spec: { ...config.spec, hosts } },
    { is: 'absent' },
    { source: 'preinstalled' },
    null,
  );
  await machine.writeFile('/root/kubeadmcfg.yaml', desired.hosts.get(hostId('etcd-0'))?.kubeadmConfig.founding ?? '');
  for (const phase of ['etcd-ca', 'etcd-server', 'etcd-peer', 'etcd-healthcheck-client']) {
    await machine.exec(['kubeadm', 'init', 'phase', 'certs', phase, '--config', '/root/kubeadmcfg.yaml']);
  }
  const real = await playEtcdStarts(realSubject(machine));

  const sim = newCluster(shape, 1);
  await sim.clock.drive(apply(sim.process(), shape));
  sim.machines.get(hostId('etcd-0'))?.remove('/etc/kubernetes/manifests/etcd.yaml');
  await sim.clock.advance(10_000);
  sim.wipe(hostId('etcd-0'), '/var/lib/etcd');
  expect(await playEtcdStarts(simulatedSubject(sim, 'etcd-0'))).toEqual(real);
});
