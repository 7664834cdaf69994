import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { present } from '../sim/versions.ts';
import { adding, cluster, README } from './cluster.ts';

const withAdmins = (names: string, text = README) => adding(`access: { admins: [${names}] }`, text);

function adminsOf(sim: SimCluster): readonly string[] {
  const ref = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRoleBinding', name: 'keelson:admins' };
  return ((present(sim)?.find(ref)?.subjects ?? []) as { name: string }[]).map(({ name }) => name);
}

/** Goes on in a colleague's directory, which has the newest vault, but has applied none of its changes. */
function atOtherDesk(sim: SimCluster): void {
  delete sim.vault.appliedHere;
  sim.desk = 'other-desk';
}

it('an old cluster.yaml does not make a revoked user an administrator again, unless that is meant', async () => {
  const { sim, edit, keelson } = await cluster(withAdmins('lost'));
  expect(sim.vault.applies).toMatchObject({ log: [], lastRun: { command: expect.stringContaining('apply') } });
  edit(withAdmins('fresh'));
  const revoked = await keelson('apply --yes');
  expect(revoked.said).toMatch(/\+ access.admins\[\]: fresh\n\s+- access.admins\[\]: lost/);

  atOtherDesk(sim);
  edit(withAdmins('lost'));
  const others = [
    'rotate etcd-ca --yes',
    'rotate vault',
    'certificates renew --yes',
    'restore --from-member --yes --confirm lab',
  ];
  for (const line of ['plan', 'apply --yes', ...others]) {
    const { code, said } = await keelson(line);
    const text = said.replaceAll(/\s+/g, ' ');
    expect([line, code]).toEqual([line, 5]);
    expect(text).toMatch(/\| access.admins: lost is here, but no longer in the cluster \(change 1, by \w+@\S+ at 20/);
    expect(text).toContain(`run keelson ${line} --revert 1`);
    expect(text).not.toContain('still');
  }
  const status = await keelson('status');
  expect(status.out.split('\n').slice(0, 3).join()).toContain('cluster.yaml lacks changes');
  expect(status.out).not.toMatch(/does not name|keelson apply|apply would/);
  expect((await keelson('reboot --all --dry-run')).code).toBe(0);

  edit(adding('kubelet: { maxPods: 50 }', withAdmins('lost, third')));
  expect((await keelson('apply --yes --revert 2')).code).toBe(5);
  expect(adminsOf(sim)).toEqual(['fresh']);

  edit(withAdmins('lost'));
  expect((await keelson('apply --yes --revert 1')).code).toBe(0);
  expect(adminsOf(sim)).toEqual(['lost']);
  atOtherDesk(sim);
  edit(withAdmins('fresh'));
  expect((await keelson('plan --revert 1')).said).toMatch(/run keelson plan --revert 2$/m);
});

it('an old cluster.yaml neither drops a colleague’s worker nor takes back their kubelet patch', async () => {
  const patched = adding('kubeadm: { patches: ./patches }');
  const patch = (pods: number) => writeFileSync('patches/kubeletconfiguration+merge.yaml', `maxPods: ${pods}\n`);
  const { sim, edit, keelson } = await cluster(README.replace(/.*worker-0.*\n/, ''));
  edit(README);
  expect((await keelson('apply --yes')).code).toBe(0);

  atOtherDesk(sim);
  edit(README.replace(/.*worker-0.*\n/, ''));
  const refused = await keelson('apply --yes');
  expect(refused.code).toBe(5);
  expect(refused.said).toContain('hosts[worker-0] is in the cluster, but not here');
  expect(refused.said).not.toContain('--remove');
  const status = await keelson('status');
  expect(status.out).not.toMatch(/--remove|keelson apply/);
  expect((await keelson('plan --remove worker-0')).code).toBe(0);

  edit(patched);
  mkdirSync('patches');
  for (const pods of [50, 60]) {
    patch(pods);
    expect((await keelson('apply --yes')).code).toBe(0);
  }
  patch(50);
  expect((await keelson('plan')).code).toBe(0);
  atOtherDesk(sim);
  expect((await keelson('plan')).said).toContain('patches/kubeletconfiguration+merge.yaml has a former text here');
});
