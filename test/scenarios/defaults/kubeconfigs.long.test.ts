import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { grantsIn } from '../../../src/model/rbac.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { accessIn } from '../../e2e/api-client.ts';
import { present } from '../sim/versions.ts';
import { adding, cluster } from './cluster.ts';

type Cluster = Awaited<ReturnType<typeof cluster>>;

/** Whether a binding makes the user or a group of the file's certificate an administrator. */
function isAdministrator({ sim }: Cluster, file: string): boolean {
  const { subject } = new X509Certificate(accessIn(readFileSync(file, 'utf8')).cert);
  const names = subject.split('\n').map((part) => part.replace(/^\w+=/, ''));
  return (present(sim)?.all('ClusterRoleBinding') ?? [])
    .flatMap(grantsIn)
    .some((grant) => grant.role.name === 'cluster-admin' && names.includes(grant.subject.name));
}

async function ends({ keelson }: Cluster, code: number, line: string): Promise<string> {
  const ran = await keelson(line);
  expect(ran.code, ran.said).toBe(code);
  return ran.said;
}

const REVOKED = /! The restore has revoked the files .*\n {2}next: keelson kubeconfig.*\n {2}next: keelson status/;

it('--user makes no administrator, and git takes no key', async () => {
  const lab = await cluster();
  execFileSync('git', ['init', '--quiet']);
  const refusal = (await ends(lab, 1, 'kubeconfig --user alice')).replace(/\s+/g, ' ');
  expect(existsSync('lab.kubeconfig')).toBe(false);
  lab.edit(adding(/Add (.*) below spec/.exec(refusal)?.[1] ?? ''));
  await ends(lab, 0, 'apply --yes');
  await ends(lab, 0, 'kubeconfig --user alice --out alice');
  expect(isAdministrator(lab, 'alice')).toBe(false);

  await ends(lab, 0, 'kubeconfig');
  await ends(lab, 0, 'certificates client metrics');
  const taken = execFileSync('git', ['ls-files', '--others', '--exclude-standard'], { encoding: 'utf8' });
  expect(taken).toContain('cluster.yaml');
  expect(taken).not.toMatch(/alice|kubeconfig|\.key/);
});

it('a revoked kubeconfig stays revoked after a restore of an earlier backup', async () => {
  const lab = await cluster();
  await ends(lab, 0, 'kubeconfig --out lost');
  await ends(lab, 0, 'kubeconfig --out colleague');
  expect([isAdministrator(lab, 'lost'), isAdministrator(lab, 'colleague')]).toEqual([true, true]);
  await ends(lab, 0, 'plan --detailed-exitcode');
  for (const report of ['status', 'production'])
    expect((await lab.keelson(report)).said).not.toContain('keelson:kubeconfigs');
  await ends(lab, 0, 'backup create --out a.backup');

  expect(await ends(lab, 0, 'kubeconfig --revoke --out new')).toContain('are revoked');
  expect([isAdministrator(lab, 'lost'), isAdministrator(lab, 'new')]).toEqual([false, true]);

  const before = { ...lab.sim.vault };
  const restored = await ends(lab, 0, 'restore a.backup --yes --confirm lab');
  expect(restored.replace(/\s+/g, ' ')).toContain('Run keelson kubeconfig for a new one');
  expect(restored).toMatch(REVOKED);
  expect(isAdministrator(lab, 'lost')).toBe(false);
  await ends(lab, 0, 'kubeconfig');
  expect([isAdministrator(lab, 'lost'), isAdministrator(lab, 'lab.kubeconfig')]).toEqual([false, true]);
  await ends(lab, 0, 'plan --detailed-exitcode');

  lab.sim.vault = { ...before };
  await ends(lab, 0, 'kubeconfig --out fetched');
  expect([isAdministrator(lab, 'lost'), isAdministrator(lab, 'fetched')]).toEqual([false, true]);
  lab.sim.vault = before;
  withoutVersions(lab.sim);
  expect(await ends(lab, 1, 'kubeconfig --out old')).toContain('If the vault is an old copy');
  expect(isAdministrator(lab, 'lab.kubeconfig')).toBe(true);
});

it('a revoked kubeconfig stays revoked in a cluster that is rebuilt from an earlier backup', async () => {
  const lab = await cluster();
  await ends(lab, 0, 'kubeconfig --out lost');
  await ends(lab, 0, 'backup create --out a.backup');
  await ends(lab, 0, 'kubeconfig --revoke');
  lab.sim.stopClients();
  lab.sim.ending = true;
  for (const host of lab.sim.machines.keys()) {
    lab.sim.replace(host);
    lab.sim.powerOn(host);
  }
  expect(await ends(lab, 0, 'restore a.backup --yes --confirm lab')).toMatch(REVOKED);
  expect(isAdministrator(lab, 'lost')).toBe(false);
  await ends(lab, 0, 'kubeconfig');
  expect(isAdministrator(lab, 'lab.kubeconfig')).toBe(true);
});

it('a restore says that it has revoked a kubeconfig that is newer than the backup', async () => {
  const lab = await cluster();
  await ends(lab, 0, 'backup create --out a.backup');
  await ends(lab, 0, 'kubeconfig');
  expect(await ends(lab, 0, 'restore a.backup --yes --confirm lab')).toMatch(REVOKED);
  expect(isAdministrator(lab, 'lab.kubeconfig')).toBe(false);
});

it('one API server is enough, and without any the error leads to --super-admin', async () => {
  const lab = await cluster();
  lab.sim.stopClients();
  lab.sim.powerOff(hostId('cp-0'));
  await lab.sim.clock.advance(60_000);
  await ends(lab, 0, 'kubeconfig');
  expect(isAdministrator(lab, 'lab.kubeconfig')).toBe(true);
  for (const host of ['cp-1', 'cp-2']) lab.sim.powerOff(hostId(host));
  expect(await ends(lab, 1, 'kubeconfig --revoke')).toMatch(/no API server answers.*--super-admin/s);
  await ends(lab, 0, 'kubeconfig --super-admin');
});

it('the log and the report of the pipeline’s plan show no value of an add-on', async () => {
  const metadata = { name: 'app', namespace: 'default' };
  const addon = (hook: string) =>
    writeFileSync('app.yaml', JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { hook } }));
  const lab = await cluster();
  addon('https://hooks.example.com/old');
  lab.edit(adding('addons: [./app.yaml]'));
  await ends(lab, 0, 'apply --yes');
  addon('https://hooks.example.com/sesame');
  const script = readFileSync(join(import.meta.dirname, '../../../examples/clusters-in-git/clusters.sh'), 'utf8');
  const said = await ends(lab, 0, `plan${script.includes('--diff') ? ' --diff' : ''} --html plan.html`);
  for (const text of [said, readFileSync('plan.html', 'utf8')]) {
    expect(text).toContain('ConfigMap');
    expect(text).not.toContain('sesame');
  }
});
