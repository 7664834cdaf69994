import { expect, it } from 'vitest';
import { defaultImages } from '../../../src/model/components.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { asked } from '../sim/having.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

// The simulated bundle has no kube-router, like one that an older keelson has made.

const shape = shapeOf('stacked-1+1', 'bundle');
const IMAGE = defaultImages['kube-router'];
const MESSAGE = `the bundle holds no image ${IMAGE}, with which cp-0 and worker-0 would enforce NetworkPolicies`;

function enforcing(): Subject {
  const subject = subjectOf(shape);
  const config = structuredClone(subject.config);
  config.spec.network.cni.networkPolicies = true;
  return { ...subject, config };
}

it('a new cluster is refused if its bundle lacks the image that enforces NetworkPolicies', async () => {
  expect(await planOf(newCluster(shape, 1), shape, undefined, enforcing())).toMatchObject({
    refusals: [{ code: 'check.images', message: MESSAGE, action: expect.stringContaining(`--image ${IMAGE}`) }],
  });
});

it('a running cluster keeps its flannel pods until the bundle has that image', async () => {
  const sim = await runningCluster(shape, 1);
  const subject = enforcing();
  const { result } = await asked(sim, subject, ({ ports }, signal) =>
    makePlan(subject, ports, { kind: 'apply' }, signal),
  );
  expect(JSON.stringify(result)).toContain(MESSAGE);
  expect(result.ok && result.plan.steps.map(({ kind }) => kind)).toEqual(['inventory']);
});
