import { expect, it } from 'vitest';
import { nodeDeleted } from '../../src/steps/kubernetes/node/node-deleted.ts';
import { useControlPlane } from './control-plane.ts';
import { objectStep } from './object-steps.ts';
import { NODE, node } from './objects.ts';

const plane = await useControlPlane();

it('the deletion of a Node names its finalizer, and ends with the advised patch', async () => {
  const leaving = node('leaving');
  await plane.create({ ...leaving, metadata: { ...leaving.metadata, finalizers: ['example.com/node'] } });
  const notes: string[] = [];
  const deleting = objectStep(plane, nodeDeleted, {}, [], {}, { host: 'leaving' }).apply((text) => notes.push(text));
  await expect.poll(() => notes).toEqual(['the Node leaving stays because of the finalizer example.com/node']);
  await plane.patch(leaving, { metadata: { finalizers: null } });
  await deleting;
  expect(await plane.list(NODE)).toEqual([]);
});
