import { expect, it } from 'vitest';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { configOf, shapeOf } from '../sim/world.ts';

it('the removal of a worker names the finalizer that keeps its Node, and ends without it', async () => {
  const [before, after] = [shapeOf('stacked-1+2', 'preinstalled'), shapeOf('stacked-1+1', 'preinstalled')];
  const sim = await runningCluster(before, 1);
  const store = sim.kube.stores()[0] ?? expect.unreachable();
  const find = () => store.find({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' });
  const setFinalizers = (finalizers?: string[]) => {
    const node = find() ?? expect.unreachable();
    store.put({ ...node, metadata: { ...node.metadata, finalizers } }, 'kubectl');
  };
  const remove = async () => describeApplied(await sim.clock.drive(apply(sim.process(), after), 3_600_000));
  setFinalizers(['wrangler.cattle.io/node']);
  sim.reconfigure(configOf(after));
  expect(await remove()).toMatch(
    /^kube\.refused: the Node worker-1 stays because of the finalizer wrangler\.cattle\.io\/node/,
  );
  setFinalizers(undefined);
  expect([await remove(), find()]).toEqual(['done', undefined]);
});
