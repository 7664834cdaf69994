import { expect, it } from 'vitest';
import { systemClock } from '../../src/operations/open/local.ts';
import { deletePods } from '../../src/steps/rotation/restart-pods.ts';
import { worldWith } from '../../src/testing/world.ts';
import { refOf, useControlPlane } from './control-plane.ts';
import * as make from './objects.ts';
import { serveWebhook } from './webhook.ts';

const plane = await useControlPlane();

it('the pods of a DaemonSet are deleted only when a webhook answers for their replacements', async () => {
  const pool = await plane.pool('network', 2);
  await pool.create(make.daemonSet('flannel'), make.pod('policy'));
  const [before, [policy]] = await Promise.all([pool.ready('flannel', 2), pool.ready('policy', 1)]);
  await serveWebhook(plane, pool, 'policy');
  await plane.patch(policy as make.Pod, { status: make.UNREADY }, 'status');
  const remaining = async () =>
    (await pool.pods('flannel'))
      .filter(make.serves)
      .filter((pod) => before.some((old) => old.metadata.uid === pod.metadata.uid));

  const notes: string[] = [];
  const world = worldWith({ kube: plane.api, clock: systemClock, note: (text) => notes.push(text) });
  const deleted = deletePods(world, plane.call, refOf(pool.within(make.daemonSet('flannel'))));
  await expect
    .poll(() => notes.join('\n'))
    .toContain('the webhook policy.example.com must admit new pods of DaemonSet network/flannel, and does not answer');
  expect(await remaining()).toHaveLength(2);

  await plane.patch(policy as make.Pod, { status: make.READY }, 'status');
  await deleted;
  expect(await remaining()).toEqual([]);
  await pool.ready('flannel', 2);
});
