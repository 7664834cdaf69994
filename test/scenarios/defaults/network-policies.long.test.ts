import { expect, it } from 'vitest';
import { adding, cluster } from './cluster.ts';

const switched = (to: boolean): string => adding(`network: { cni: { networkPolicies: ${to} } }`);
const policy = (name: string) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name, namespace: 'shop' },
});

it('status fails for ignored NetworkPolicies, and the plan that enforces them names them', async () => {
  const { edit, keelson, put } = await cluster(switched(false));
  for (const name of ['db', 'deny-all']) put(policy(name));
  const status = await keelson('status');
  expect(status.code).toBe(3);
  expect(status.out).toMatch(/^Cluster lab is not healthy: .*shop\/db and shop\/deny-all have no effect/);
  expect(status.said).toContain('spec.network.cni.networkPolicies');

  edit(switched(true));
  expect((await keelson('status')).code).toBe(3);
  const applied = await keelson('apply --yes');
  expect(applied.said).toContain('begin to enforce the NetworkPolicies shop/db and shop/deny-all');
  expect([applied.code, (await keelson('status')).code]).toEqual([0, 0]);
});

it('a cluster that switches NetworkPolicies off loses kube-router, and then its rules on every node', async () => {
  const { sim, edit, keelson, put } = await cluster(switched(true));
  const withRules = () => [...sim.machines.values()].filter((machine) => sim.kube.networkPods.hasPolicyRules(machine));
  put(policy('deny-all'));
  expect([(await keelson('status')).code, withRules().length]).toEqual([0, 4]);

  edit(switched(false));
  const applied = await keelson('apply --yes');
  expect(applied.said).toContain('stop enforcing the NetworkPolicy shop/deny-all');
  expect([applied.code, withRules()]).toEqual([0, []]);
  expect(JSON.parse((await keelson('plan -o json')).out).steps).toEqual([]);
});
