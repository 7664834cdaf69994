import { expect, it } from 'vitest';
import { KeelsonError } from '../../../model/errors.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { type Workload, workload } from '../../../testing/views/kube-workload.ts';
import { dnsSpread } from './dns-spread.ts';

const step = dnsSpread.bind({}, OPERATOR);

/** Makes a cluster whose CoreDNS runs on the first node alone, because the other nodes joined later. Only `others` can take pods. */
async function begun(...others: string[]): Promise<Workload> {
  const made = workload();
  const labels = { 'k8s-app': 'kube-dns' };
  const metadata = { name: 'coredns', namespace: 'kube-system' };
  const apiVersion = 'apps/v1';
  made.node('cp-0');
  made.store.put({ apiVersion, kind: 'Deployment', metadata, spec: { replicas: 2 } }, 'test');
  made.store.put(
    { apiVersion, kind: 'ReplicaSet', metadata, spec: { replicas: 2, template: { metadata: { labels } } } },
    'test',
  );
  const view = await made.view();
  await made.clock.advance(5_000);
  for (const { name } of view.desired.nodes)
    if (name !== 'cp-0') made.node(name, { unschedulable: !others.includes(name) });
  return made;
}

async function verdict(made: Workload): Promise<string> {
  return step.judge(await made.view()).is;
}

function nodesOf(made: Workload): string[] {
  const pods = made.store.all('Pod').filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return pods.map((pod) => (pod.spec as { nodeName?: string }).nodeName ?? '').sort();
}

it('has one of two pods run elsewhere when another node can take it', async () => {
  const made = await begun('cp-1');
  expect(nodesOf(made)).toEqual(['cp-0', 'cp-0']);
  const view = await made.view();
  const check = step.judge(view);
  expect(check).toMatchObject({ is: 'needed', changes: [{ summary: expect.stringContaining('away from cp-0') }] });
  await made.clock.drive(step.apply(made.world, view));
  expect(made.did).toHaveLength(1);
  expect(nodesOf(made)).toEqual(['cp-0', 'cp-1']);
  expect(await verdict(made)).toBe('satisfied');
});

it('leaves them where no other node can take one', async () => {
  expect(await verdict(await begun())).toBe('satisfied');
});

it('asks once where the scheduler puts them together again', async () => {
  const made = await begun('cp-1');
  const view = await made.view();
  // The node is cordoned between the plan and the eviction.
  made.node('cp-1', { unschedulable: true });
  await made.clock.drive(step.apply(made.world, view));
  made.node('cp-1', { unschedulable: false });
  expect(nodesOf(made)).toEqual(['cp-0', 'cp-0']);
  expect(made.notes).toContain('the scheduler has put it on cp-0 again');
  expect(await verdict(made)).toBe('satisfied');
});

it('is looked at again when nodes are ready that were not', async () => {
  const made = await begun('cp-1');
  made.silence('cp-2');
  expect(step.judge(await made.view())).toEqual({ is: 'needed', changes: [] });
});

it('leaves it where a budget keeps them, and says so', async () => {
  const made = await begun('cp-1');
  const selector = { matchLabels: { 'k8s-app': 'kube-dns' } };
  const metadata = { name: 'dns', namespace: 'kube-system' };
  const kind = 'PodDisruptionBudget';
  made.store.put({ apiVersion: 'policy/v1', kind, metadata, spec: { minAvailable: 2, selector } }, 'test');
  await made.clock.drive(step.apply(made.world, await made.view()));
  expect(made.notes.at(-1)).toContain('disruption budget');
  expect(await verdict(made)).toBe('satisfied');
});

it('does not count pods that a kubelet has ended', async () => {
  const made = await begun('cp-1');
  const metadata = { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } };
  made.pod('ended', 'cp-1', { metadata, status: { phase: 'Failed' } });
  expect(await verdict(made)).toBe('needed');
});

it('has the kubelet probe only the new pod, and keeps waiting for it if that request times out', async () => {
  const made = await begun('cp-1');
  const patches: string[] = [];
  made.speaking.delete('cp-1');
  made.asked = (what) => {
    if (!what.startsWith('patch')) return;
    if (patches.push(what) === 1) throw new KeelsonError('kube.timeout', 'no answer in time');
    made.speaking.add('cp-1');
  };
  await made.clock.drive(step.apply(made.world, await made.view()));
  const [name] = made.podsOn('cp-1');
  expect(patches).toEqual([`patch ${name}`, `patch ${name}`]);
  expect(await verdict(made)).toBe('satisfied');
});
