import { expect, it } from 'vitest';
import { gatherGrants } from '../../src/facts/live-grants.ts';
import { bindingText, subjectText } from '../../src/model/rbac.ts';
import { otherAdministrators } from '../../src/state/administrators.ts';
import { STACKED } from '../../src/testing/views/nodes.ts';
import { scene } from '../../src/testing/views/scene.ts';
import { binding, clusterRole } from '../scenarios/sim/having.ts';
import { useControlPlane } from './control-plane.ts';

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
