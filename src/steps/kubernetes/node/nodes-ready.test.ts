import { expect, it } from 'vitest';
import { OPERATOR } from '../../../model/ids.ts';
import { machineFacts } from '../../../testing/views/facts.ts';
import { workload } from '../../../testing/views/kube-workload.ts';
import { kubeFacts, runningCluster } from '../../../testing/views/nodes.ts';
import { scene } from '../../../testing/views/scene.ts';
import { awaitedNodes, nodesReady } from './nodes-ready.ts';

it('calls no node missing while no API server answers, and says when a machine has too much to do', () => {
  const lost = { is: 'failed', message: 'no answer in time' } as const;
  const kube = kubeFacts({ servers: { 'cp-0': lost, 'cp-1': lost, 'cp-2': lost } });
  const said = (load: number): string[] => {
    const machine = machineFacts({ machineId: 'machine-0', hostname: 'cp-0', load, cpus: 2 });
    const { view } = scene(runningCluster({ kube, facts: { 'cp-0': { machine } } }));
    return awaitedNodes(view).map(({ why }) => why);
  };
  expect(said(1)).toEqual(['the API server does not answer just now']);
  expect(said(80)).toEqual([
    'the API server does not answer just now; the machine cp-0 is overloaded (load 80 on 2 cores)',
  ]);
  const missing = kubeFacts({ nodes: { 'worker-0': null } });
  expect(awaitedNodes(scene(runningCluster({ kube: missing })).view)).toMatchObject([
    { why: 'worker-0 has not joined' },
  ]);
});

it('does not count a Ready Node from a backup until the kubelet of the new machine has reported', () => {
  const machine = machineFacts({ machineId: 'new', bootId: 'new-1', hostname: 'cp-0' });
  const said = (machineId: string, bootId: string): string[] => {
    const kube = kubeFacts({ nodes: { 'cp-0': { machineId, bootId } } });
    return awaitedNodes(scene(runningCluster({ kube, facts: { 'cp-0': { machine } } })).view).map(({ why }) => why);
  };
  expect(said('lost', 'lost-1')).toEqual([
    'the kubelet of cp-0 has not reported yet: its Node still describes an old machine',
  ]);
  expect([said('new', 'new-1'), said('new', 'new-2')]).toEqual([[], []]);
});

it('polls only the Nodes, and turns to another API server when the first one fails', async () => {
  const made = workload();
  for (const { name } of (await made.view()).desired.nodes) made.node(name);
  made.silence('cp-2');
  const waiting = nodesReady.bind({ within: '1m' }, OPERATOR).apply(made.world, await made.view());
  await made.clock.advance(1_000);
  const asked = new Set<string>();
  made.asked = (what) => asked.add(what);
  await made.clock.advance(1_000);
  expect([...asked]).toEqual(['list Node']);
  made.asked = (_what, { on }) => {
    if (on === 'cp-0') throw new Error('connection refused');
  };
  made.node('cp-2');
  await expect(made.clock.drive(waiting)).resolves.toBeUndefined();
});
