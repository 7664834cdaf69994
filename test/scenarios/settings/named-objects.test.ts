import { assert, expect, it } from 'vitest';
import { OLD, oldCluster } from '../busy/play.ts';
import { storeOf } from '../sim/tuned.ts';

it('an object that --remove names reaches the step, stays in a saved plan, and cannot be added to one', async () => {
  const { sim, run, shown } = await oldCluster('stacked-1+1');
  storeOf(sim).remove({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-flannel', name: 'kube-flannel-cfg' });
  await run({ version: OLD, request: { remove: ['Namespace/old'], confirm: async () => false } });
  const { result } = shown[0] ?? {};
  assert(result?.ok);
  expect(result.plan.steps).toMatchObject([{ kind: 'pod-network', params: { remove: 'Namespace/old' } }]);
  expect(result.warnings).toMatchObject([{ message: expect.stringContaining('Namespace/old deletes nothing') }]);
  const saved = { version: OLD, approved: result.plan };
  expect(await run({ ...saved, request: { remove: ['Namespace/new'] } })).toBe(
    'usage: the saved plan does not delete Namespace/new',
  );
  expect(await run(saved)).toBe('done');
});
