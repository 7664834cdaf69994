import { expect, it } from 'vitest';
import { gatherGrants } from '../../src/facts/live-grants.ts';
import { bindingText, subjectText } from '../../src/model/rbac.ts';
import { findOtherBindings } from '../../src/operations/findings/revocation-findings.ts';
import { otherAdministrators } from '../../src/state/control-plane/administrators.ts';
import { rightsRevoked } from '../../src/steps/access/rights-revoked.ts';
import { rightsGiven } from '../../src/steps/objects/rights-given.ts';
import { STACKED } from '../../src/testing/views/nodes.ts';
import { scene } from '../../src/testing/views/scene.ts';
import { binding, clusterRole } from '../scenarios/sim/having.ts';
import { ok, useControlPlane } from './control-plane.ts';
import { objectStep } from './object-steps.ts';
import { patchAs } from './requests.ts';
import { clientOf, issue } from './servers.ts';

const plane = await useControlPlane();

it('Kubernetes’ own bindings make no further administrator, and other roles are judged by their rules', async () => {
  const { desired } = scene({
    hosts: [{ name: 'cp-0', address: '10.77.0.1', role: 'control-plane' }],
    spec: STACKED,
  }).view;
  const others = async () => {
    const grants = await gatherGrants(plane.api, plane.call);
    if (grants === null) throw new Error('the bindings are not listed');
    return otherAdministrators(desired, grants).map((grant) => `${subjectText(grant)} (${bindingText(grant)})`);
  };
  expect(await others()).toEqual([]);
  await plane.create(
    clusterRole('all', '*', '*', '*'),
    binding('support', 'all', 'guest'),
    binding('readers', 'view', 'auditor'),
    binding('default/own', 'admin', 'lead'),
    binding('kube-system/own', 'edit', 'ci'),
  );
  // The controller manager gives the role `edit` its rules.
  await expect.poll(others).toEqual(['User guest (support)', 'User ci (kube-system/own)']);
});

/** Returns those of the users whom the API server lets read or delete ConfigMaps in the namespace. */
async function allowed(users: readonly string[], verb: 'get' | 'delete', namespace: string): Promise<string[]> {
  const ref = { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: 'none' };
  const may = async (commonName: string): Promise<boolean> => {
    const api = clientOf({ ...plane, admin: await issue(plane.ca, { commonName, ekus: ['clientAuth'] }) });
    const answer = await (verb === 'get' ? api.get(plane.call, ref) : api.remove(plane.call, ref)).finally(api.close);
    return answer.is === 'absent';
  };
  const answers = await Promise.all(users.map(may));
  return users.filter((_user, n) => answers[n]);
}

it('revoking takes permissions away and gives those that replace them, and the later step gives the rest', async () => {
  const users = ['oncall', 'leaver', 'demoted', 'by-hand', 'old-ci', 'new-ci', 'newcomer'];
  const before = {
    access: { admins: ['oncall', 'leaver', 'demoted'] },
    namespaces: [{ name: 'shop', editors: ['old-ci'] }],
  };
  await objectStep(plane, rightsGiven, before).apply();
  const edited = binding('keelson:admins', 'cluster-admin', 'oncall', 'leaver', 'demoted', 'by-hand');
  await patchAs(plane, 'kubectl-edit', edited, { subjects: edited.subjects });
  await plane.create(binding('default/kept', 'view', 'leaver'));
  await expect
    .poll(() => allowed(users, 'delete', 'shop'))
    .toEqual(['oncall', 'leaver', 'demoted', 'by-hand', 'old-ci']);

  const after = {
    access: { admins: ['oncall'], viewers: ['demoted', 'newcomer'] },
    namespaces: [{ name: 'shop', editors: ['new-ci'] }],
  };
  const revoking = objectStep(plane, rightsRevoked, after);
  expect(await findOtherBindings(await revoking.view(), plane.api, plane.call.signal)).toMatchObject([
    { message: 'User leaver keeps the permissions of other bindings: default/kept (view)' },
  ]);
  await revoking.apply();
  await expect.poll(() => allowed(users, 'delete', 'shop')).toEqual(['oncall', 'new-ci']);
  await expect.poll(() => allowed(users, 'get', 'shop')).toEqual(['oncall', 'demoted', 'new-ci']);

  await objectStep(plane, rightsGiven, after).apply();
  await expect.poll(() => allowed(users, 'get', 'shop')).toEqual(['oncall', 'demoted', 'new-ci', 'newcomer']);

  // The last name of a binding goes, too.
  await objectStep(plane, rightsRevoked, {}).apply();
  await expect.poll(() => allowed(users, 'get', 'shop')).toEqual([]);
  await objectStep(plane, rightsGiven, {}).apply();
});

it('a ServiceAccount gets its pull secrets and its role, loses the role, and stays', async () => {
  const ref = (name: string) => ({ apiVersion: 'v1', kind: 'ServiceAccount', namespace: 'store', name });
  const secretsOf = async (name: string) => ok(await plane.api.get(plane.call, ref(name))).object.imagePullSecrets;
  const step = (secrets: object, more: object = {}) =>
    objectStep(plane, rightsGiven, {
      namespaces: [
        { name: 'store', serviceAccounts: [{ name: 'deployer' }, { name: 'default', ...secrets }], ...more },
      ],
    });
  const users = ['system:serviceaccount:store:deployer', 'system:serviceaccount:store:default'];
  const first = step({ imagePullSecrets: ['login'] }, { editors: ['serviceaccount:store/deployer'] });
  expect(await first.plan()).toEqual([
    'create namespace store with Pod Security baseline',
    'create ServiceAccount store/deployer',
    'create ServiceAccount store/default with the pull secrets login',
    'editors in store: add store/deployer',
  ]);
  await first.apply();
  await expect.poll(() => allowed(users, 'delete', 'store')).toEqual([users[0]]);

  const account = ok(await plane.api.get(plane.call, ref('default'))).object;
  await patchAs(plane, 'kubectl-patch', account, { imagePullSecrets: [{ name: 'other' }] });
  expect(await first.plan()).toEqual(['pull secrets of ServiceAccount store/default: other -> login']);
  await first.apply();
  expect(await secretsOf('default')).toEqual([{ name: 'login' }]);

  await step({}).apply();
  await expect.poll(() => allowed(users, 'delete', 'store')).toEqual([]);
  await objectStep(plane, rightsGiven, {}).apply();
  expect([await secretsOf('default'), await secretsOf('deployer')]).toEqual([undefined, undefined]);
});
