import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { defaultNames } from '../../../src/config/fields/disable.ts';
import { newFlannel } from '../../../src/model/components.ts';
import { merge } from '../../../src/render/merge.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { firstFile } from '../../../tools/tour/first-file.ts';
import { subjectIn } from '../../../tools/tour/simulation.ts';
import { Timers } from '../life/timers.ts';
import { age, endedCertificates } from '../sim/ageing.ts';
import { recover } from '../sim/recovering.ts';
import { present } from '../sim/versions.ts';
import { shapeOf } from '../sim/world.ts';
import { adding, cluster, README } from './cluster.ts';

type Cluster = Awaited<ReturnType<typeof cluster>>;

/** The requirements that only the user can meet. The simulation runs no pods of CoreDNS. */
const USERS_OWN = [
  'control-plane.backups',
  'control-plane.restore-tried',
  'control-plane.zones',
  'control-plane.monitoring',
  'workers.enough',
  'people.authentication',
  'people.authorization',
  'limits.dns',
];

async function missing({ keelson }: Cluster): Promise<{ id: string; next: string }[]> {
  const { demands } = JSON.parse((await keelson('production -o json')).out);
  return demands.filter(({ is, id }: { is: string; id: string }) => is === 'missing' && !USERS_OWN.includes(id));
}

const fileWith = (spec: object): string =>
  adding(
    Object.entries(spec)
      .map(([key, value]) => `${key}: ${JSON.stringify(value)}`)
      .join('\n  '),
  );

const planned = async ({ keelson }: Cluster) => (await keelson('plan')).said;

/** Makes a cluster as 0.3.0 did from the README's file. */
async function olderCluster(): Promise<Cluster> {
  const made = await cluster(adding(`disable: [${defaultNames.join(', ')}]\n  kubeProxy: { mode: iptables }`));
  const { sim, edit, files } = made;
  const { defaults: _edition, ...identity } = sim.vault.identity ?? expect.fail('no vault');
  sim.vault.identity = identity;
  for (const machine of sim.machines.values()) {
    const { content } = files(machine.id).get('/etc/keelson/host.json');
    machine.alter('/etc/keelson/host.json', { content: content.replace(/^ *"defaults": 1,\n/m, '') });
  }
  edit(adding('kubeProxy: { mode: iptables }'));
  return made;
}

it('the file of init makes the same cluster as the README’s', () => {
  expect(subjectIn(firstFile()).config.spec).toEqual(subjectIn(README).config.spec);
});

it('the README’s file makes a production cluster, which is healthy after three years without a command', async () => {
  const made = await cluster();
  const { sim, keelson, files } = made;
  const server = files('cp-0').get('/etc/kubernetes/manifests/kube-apiserver.yaml').content;
  for (const flag of ['encryption-provider-config', 'audit-log-path', 'kubelet-certificate-authority'])
    expect(server).toContain(`--${flag}=`);
  expect(files('cp-0').get('/etc/kubernetes/pki/sa.key').content).toContain('BEGIN RSA');
  expect(files('worker-0').get('/etc/containerd/config.toml').content).toContain('image_pull_with_sync_fs = true');
  expect(files('worker-0').get('/var/lib/kubelet/config.yaml').content).toMatch(/systemReserved/);
  expect(files('worker-0').get('/var/lib/kubelet/config.yaml').content).toMatch(/shutdownGracePeriod"?: "?30s/);
  expect(JSON.stringify(present(sim)?.all('DaemonSet'))).toContain(newFlannel.image);
  expect(await missing(made)).toEqual([]);
  expect(await planned(made)).toContain('nothing to do');

  const timers = new Timers(sim, {});
  for (let month = 0; month < 37; month += 1) await age(sim, 30, () => timers.renew());
  timers.backUp();
  sim.stopClients();
  expect(endedCertificates(sim)).toEqual([]);
  const { code, said } = await keelson('status');
  expect({ code, said }).toEqual({ code: 0, said: expect.stringMatching(/^.* healthy/) });
});

it('production names each default that is disabled', async () => {
  const made = await cluster(adding(`disable: [${defaultNames.join(', ')}]`));
  expect((await missing(made)).map(({ id }) => id)).toEqual([
    'control-plane.certificates',
    'control-plane.secrets',
    'control-plane.audit',
    'control-plane.hardening',
    'control-plane.token-key',
    'workers.reserved-memory',
    'workers.graceful-shutdown',
    'workers.synced-pulls',
    'workers.flannel',
    'workers.network-policies',
  ]);
  expect((await made.keelson('production')).said).toMatch(
    /disables it: no machine saves etcd’s data.*\s+remove backups from spec.disable/,
  );
});

it('an older cluster gets renewal and backups without a restart, and the rest by the lines of production', async () => {
  const made = await olderCluster();
  const { keelson, edit, files } = made;
  const { steps } = JSON.parse((await keelson('plan -o json')).out);
  expect(new Set(steps.map(({ risk }: { risk: string }) => risk))).toEqual(new Set(['safe']));
  expect(JSON.stringify(steps, ['title', 'changes', 'summary'])).not.toMatch(/restart/);
  expect((await keelson('apply --yes')).code).toBe(0);
  const timers = [...files('cp-0').keys()].filter((path) => path.endsWith('.timer')).join();
  expect(timers).toMatch(/backup.*renewal|renewal.*backup/);
  expect(files('cp-0').get('/etc/kubernetes/manifests/kube-apiserver.yaml').content).not.toContain('encryption');

  const lines = (await missing(made)).map(({ next }) => parse(next));
  expect(lines).toHaveLength(9);
  const spec = lines.reduce(merge, { kubeProxy: { mode: 'iptables' } });
  edit(fileWith(spec));
  expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
  expect(await missing(made)).toEqual([]);

  const { encryption: _line, ...others } = spec;
  edit(fileWith(others));
  expect(await planned(made)).not.toContain('encryption: change');
  edit(fileWith({ ...others, disable: ['encryption'] }));
  expect(await planned(made)).toContain('encryption: change');
});

it.each([
  ['a new cluster', cluster, 1],
  ['an older cluster', olderCluster, undefined],
])('a recovered vault keeps the defaults of %s', async (_name, make, edition) => {
  const made = await make();
  await made.keelson('apply --yes');
  made.sim.vault = emptyVault();
  const subject = subjectIn(readFileSync('cluster.yaml', 'utf8'));
  await recover(made.sim, shapeOf('stacked-3+1', 'packages'), { subject });
  expect(made.sim.vault.identity?.defaults).toBe(edition);
  expect(await planned(made)).not.toMatch(/restart|decrypt/);
});

it('one line switches each default off in a running cluster, and removing it switches them on again', async () => {
  const made = await cluster();
  const { keelson, edit, files } = made;
  for (const name of defaultNames) {
    edit(adding(`disable: [${name}]`));
    expect(await keelson('plan'), name).toMatchObject({ code: 0 });
  }
  const server = () => files('cp-0').get('/etc/kubernetes/manifests/kube-apiserver.yaml').content;
  const flags = /--(?:audit-log-path|encryption-provider-config|kubelet-certificate-authority)=/g;
  edit(adding(`disable: [${defaultNames.join(', ')}]`));
  expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
  expect(server().match(flags)).toBeNull();
  edit(README);
  expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
  expect(server().match(flags)).toHaveLength(3);
  expect(await missing(made)).toEqual([]);
});
