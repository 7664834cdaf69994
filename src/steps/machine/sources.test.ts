import { expect, it } from 'vitest';
import { apply, planOf } from '../../../test/scenarios/sim/apply.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { policy, type Shape, subjectOf } from '../../../test/scenarios/sim/world.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { hostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { makePlan, type Subject } from '../../operations/run/run.ts';
import type { SimCluster } from '../../testing/sim/cluster.ts';

const shape: Shape = { members: 3, source: 'packages' };
const HOSTS = '/etc/containerd/certs.d/registry.k8s.io/hosts.toml';
const VARIABLES = '/etc/keelson/proxy.env';

function subjectWith(more: Partial<ClusterConfig['spec']>): Subject {
  const subject = subjectOf(shape);
  const certificates = { './ca.pem': 'the CA\n' };
  return {
    ...subject,
    config: { ...subject.config, spec: { ...subject.config.spec, ...more } },
    files: { ...subject.files, certificates },
  };
}

const wanted = subjectWith({
  registries: [
    { name: 'registry.k8s.io', mirrors: ['https://mirror.example.com/v2/k8s', 'http://10.0.0.9:5000'] },
    { name: 'mirror.example.com', ca: './ca.pem', user: 'robot$keelson' },
    { name: '*', mirrors: ['https://mirror.example.com'] },
  ],
  proxy: { url: 'http://proxy.example.com:3128', user: "o'ops", except: ['mirror.example.com'] },
});

const run = (sim: SimCluster, subject: Subject) => sim.clock.drive(apply(sim.process(), shape, { subject }));
const text = (sim: SimCluster, path: string): string | undefined =>
  sim.machines.get(hostId('etcd-1'))?.files.get(path)?.content;
const summaries = async (sim: SimCluster, subject: Subject): Promise<string[]> => {
  const shown = await planOf(sim, shape, undefined, subject);
  const steps = 'plan' in shown ? shown.plan.steps : [];
  return steps.filter(({ on }) => on === 'etcd-1').flatMap(({ changes }) => changes.map(({ summary }) => summary));
};
const storing = (sim: SimCluster, host: string, password: string) =>
  sim.clock.drive(sim.process().ports.vault.storeBackupAccess(`login ${host}`, new Secret(password)));

it('without the password of an account nothing is begun', async () => {
  const sim = await runningCluster(shape, 1);
  expect(await run(sim, wanted)).toMatchObject({ is: 'failed', error: { code: 'login.missing' } });
});

it('machines get mirrors, accounts and the proxy, and lose them again', async () => {
  const sim = await runningCluster(shape, 1);
  await storing(sim, 'mirror.example.com', "p'w");
  await storing(sim, 'proxy.example.com:3128', "p'w@1");
  expect((await run(sim, wanted)).is).toBe('done');
  expect(text(sim, HOSTS)).toBe(`# Written by keelson.

[host."https://mirror.example.com/v2/k8s"]
capabilities = ["pull", "resolve"]
override_path = true
ca = "/etc/containerd/certs.d/mirror.example.com/ca.crt"

[host."https://mirror.example.com/v2/k8s".header]
Authorization = "Basic ${btoa("robot$keelson:p'w")}"

[host."http://10.0.0.9:5000"]
capabilities = ["pull", "resolve"]
`);
  expect(text(sim, VARIABLES)).toContain("\nhttps_proxy='http://o%27ops:p%27w%401@proxy.example.com:3128'\n");
  expect(text(sim, VARIABLES)).toMatch(/^no_proxy='localhost,[^']*,mirror\.example\.com'$/m);
  expect(text(sim, '/etc/containerd/certs.d/mirror.example.com/ca.crt')).toBe('the CA\n');
  expect(text(sim, '/etc/containerd/certs.d/_default/hosts.toml')).toContain('[host."https://mirror.example.com"]');
  expect(await summaries(sim, wanted)).toEqual([]);

  const machine = sim.machines.get(hostId('etcd-1'));
  await sim.clock.advance(60_000);
  machine?.putFile(HOSTS, 'server = "https://elsewhere.example.com"\n', '600', sim.clock.now().getTime() / 1000);
  expect(await summaries(sim, wanted)).toEqual([`write ${HOSTS} again: somebody has changed it`]);

  await storing(sim, 'mirror.example.com', 'another');
  expect(await summaries(sim, wanted)).toContain('change /etc/keelson/registries');
  expect((await run(sim, wanted)).is).toBe('done');
  expect(text(sim, HOSTS)).toContain(btoa('robot$keelson:another'));

  const without = subjectWith({});
  expect((await run(sim, without)).is).toBe('done');
  const left = [...(machine?.files.keys() ?? [])].filter((path) =>
    /certs\.d|containerd\.service\.d|registries|proxy/.test(path),
  );
  expect(left).toEqual([]);
  expect(await summaries(sim, without)).toEqual([]);
});

it('the containerd of a bundle is told the directory of the registries, and only if cluster.yaml has some', async () => {
  const bundled: Shape = { members: 3, source: 'bundle' };
  const sim = await runningCluster(bundled, 1);
  expect(text(sim, '/etc/containerd/config.toml')).not.toContain('config_path');
  const { config, ...rest } = subjectOf(bundled);
  const registries = [{ name: '*', mirrors: ['https://mirror.example.com'] }];
  const subject = { ...rest, config: { ...config, spec: { ...config.spec, registries } } };
  expect((await sim.clock.drive(apply(sim.process(), bundled, { subject }))).is).toBe('done');
  expect(text(sim, '/etc/containerd/config.toml')).toContain("config_path = '/etc/containerd/certs.d'\n");
});

it('a containerd that stops reading the directory gets a warning, and blocks only a change of the registries', async () => {
  const sim = await runningCluster(shape, 1);
  const mirrored = (url: string) => subjectWith({ registries: [{ name: '*', mirrors: [url] }] });
  const subject = mirrored('https://mirror.example.com');
  expect((await run(sim, subject)).is).toBe('done');
  const content = `version = 3\n[plugins.'io.containerd.cri.v1.images'.registry]\nconfig_path = '/etc/docker/certs.d'\n`;
  sim.machines.get(hostId('etcd-1'))?.putFile('/etc/containerd/config.toml', content, '644', 0);
  const planning = makePlan(subject, sim.process().ports, { kind: 'apply' }, new AbortController().signal, policy);
  expect((await sim.clock.drive(planning)).result).toMatchObject({
    plan: { steps: [] },
    warnings: [{ code: 'registry.unheard', severity: 'warning', host: 'etcd-1' }],
  });
  const changed = await run(sim, mirrored('https://other.example.com'));
  expect(changed).toMatchObject({ is: 'failed', error: { code: 'registry.unheard' } });
});
