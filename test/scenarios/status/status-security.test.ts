import { expect, it } from 'vitest';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked, binding, byHand, clusterRole, having } from '../sim/having.ts';
import { shapeOf } from '../sim/world.ts';

const small = shapeOf('stacked-1+1', 'preinstalled');

async function said(sim: SimCluster, subject: Subject, code: string): Promise<readonly string[]> {
  const { findings } = await asked(sim, subject, readStatus);
  return findings.filter((one) => one.code === code).map(({ severity, message }) => `${severity}: ${message}`);
}

it('status warns of administrators that cluster.yaml does not name, until its advice is followed', async () => {
  const sim = await runningCluster(small, 1);
  const subject = having(small, { access: { admins: ['oncall'], editors: ['ci'] } });
  expect(await applied(sim, small, subject)).toBe('done');
  byHand(sim, binding('operator', 'cluster-admin', 'default/operator'));
  expect(await said(sim, subject, 'status.other-administrators')).toEqual([]);

  byHand(sim, binding('keelson:admins', 'cluster-admin', 'oncall', 'intruder'));
  byHand(sim, clusterRole('all', '*', '*', '*'), binding('support', 'all', 'guest'));
  expect(await said(sim, subject, 'status.other-administrators')).toEqual([
    'warning: cluster.yaml does not name these administrators: User intruder (keelson:admins) and User guest (support)',
  ]);

  const named = having(small, { access: { admins: ['oncall', 'guest'] } });
  expect(await applied(sim, small, named)).toBe('done');
  expect(await said(sim, named, 'status.other-administrators')).toEqual([]);
});

it('status advises to delete the binding with which Kubespray lets all kubelets read Secrets', async () => {
  const sim = await runningCluster(small, 1);
  const subjects = [{ kind: 'Group', name: 'system:nodes' }];
  byHand(sim, clusterRole('all', '*', '*', '*'));
  byHand(sim, { ...binding('kubespray:system:node', 'all'), subjects });
  const { findings } = await asked(sim, having(small, {}), readStatus);
  expect(findings.filter(({ code }) => code === 'status.other-administrators')).toMatchObject([
    { action: expect.stringContaining('kubectl delete clusterrolebinding kubespray:system:node') },
  ]);
});

it('status fails for NetworkPolicies that flannel ignores, until a controller enforces them', async () => {
  const sim = await runningCluster(small, 1);
  const errors = () => said(sim, having(small, {}), 'status.policies-ignored');
  expect(await errors()).toEqual([]);
  const metadata = { name: 'deny-all', namespace: 'default' };
  byHand(sim, { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata });
  expect(await errors()).toEqual([
    'error: nothing enforces NetworkPolicies beside flannel, so default/deny-all has no effect',
  ]);

  const containers = [{ name: 'policies', image: 'registry.k8s.io/networking/kube-network-policies:v0.8.0' }];
  byHand(sim, { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec: { template: { spec: { containers } } } });
  expect(await errors()).toEqual([]);
});

it('status fails when anonymous users are administrators', async () => {
  const sim = await runningCluster(small, 1);
  byHand(sim, binding('open', 'cluster-admin', 'system:anonymous'));
  expect(await said(sim, having(small, {}), 'status.open-access')).toEqual([
    'error: anybody who reaches the API is an administrator, through the binding open',
  ]);
});
