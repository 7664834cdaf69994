import { describe, expect, it } from 'vitest';
import { DNS } from '../../../facts/kube-dns.ts';
import { hostId, OPERATOR } from '../../../model/ids.ts';
import { DNS_BUDGET, DNS_LABELS } from '../../../render/dns.ts';
import { type Workload, workload } from '../../../testing/views/kube-workload.ts';
import { anyServer } from '../../drain/any-server.ts';
import { evictPods } from '../../drain/evict-pods.ts';
import { dnsSized } from './dns-sized.ts';

const step = dnsSized.bind({}, OPERATOR);
const metadata = { name: 'coredns', namespace: 'kube-system' };

/** Makes a cluster with the nodes of cluster.yaml. Both pods of CoreDNS run on cp-0. */
async function begun(): Promise<Workload> {
  const made = workload();
  made.node('cp-0');
  made.store.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 2 } }, 'kubeadm');
  const spec = { replicas: 2, template: { metadata: { labels: DNS_LABELS } } };
  made.store.put({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata, spec }, 'kubeadm');
  const view = await made.view();
  await made.clock.advance(5_000);
  for (const { name } of view.desired.nodes) made.node(name);
  return made;
}

/** Runs the step if it is needed, and returns what the plan has shown. */
async function applied(made: Workload): Promise<readonly string[]> {
  const view = await made.view();
  const check = step.judge(view);
  if (check.is !== 'needed') return [];
  await made.clock.drive(step.apply(made.world, view));
  expect(step.judge(await made.view()).is).toBe('satisfied');
  return check.changes.map(({ summary }) => summary);
}

/** Adds or deletes workers until the cluster has this many nodes. */
async function resize(made: Workload, nodes: number): Promise<void> {
  for (const { metadata: node } of made.store.all('Node'))
    if (node.name.startsWith('more-')) made.store.remove({ apiVersion: 'v1', kind: 'Node', name: node.name });
  for (let n = made.store.all('Node').length; n < nodes; n++) made.node(`more-${n}`);
  await applied(made);
}

const replicasOf = ({ store }: Workload): unknown => Object(store.find(DNS)?.spec).replicas;
const scale = ({ store }: Workload, replicas: number) => store.mergePatch(DNS, { spec: { replicas } });
const budgetsOf = ({ store }: Workload): string[] => store.all('PodDisruptionBudget').map((one) => one.metadata.name);

function addBudget({ store }: Workload, spec: object): void {
  store.put({ ...DNS_BUDGET, metadata: { ...metadata, name: 'theirs' }, spec }, 'a user');
}

describe('the number of pods', () => {
  it('follows the nodes, up and down, but is never lower than somebody has set', async () => {
    const made = await begun();
    const seen = [];
    for (const nodes of [32, 33, 100, 20]) seen.push(await resize(made, nodes).then(() => replicasOf(made)));
    scale(made, 4);
    for (const nodes of [20, 100, 20]) seen.push(await resize(made, nodes).then(() => replicasOf(made)));
    expect(seen).toEqual([2, 3, 7, 2, 4, 7, 4]);
  });

  it('follows the cores', async () => {
    const made = await begun();
    await applied(made);
    for (const name of ['cp-0', 'cp-1', 'cp-2']) made.change(name, { status: { capacity: { cpu: '320' } } });
    expect(await applied(made)).toEqual([
      expect.stringMatching(/^scale from 2 to 4 pods, for \d nodes with 960 cores$/),
    ]);
  });

  it('is at least two, unless somebody has switched CoreDNS off', async () => {
    const made = await begun();
    scale(made, 1);
    await applied(made);
    expect(replicasOf(made)).toBe(2);
    scale(made, 0);
    await applied(made);
    expect([replicasOf(made), budgetsOf(made)]).toEqual([0, []]);
  });
});

describe('the budget', () => {
  it.each([
    ['labels', { matchLabels: DNS_LABELS }, ['theirs']],
    ['an expression', { matchExpressions: [{ key: 'k8s-app', operator: 'Exists' }] }, ['theirs']],
    ['an empty selector', {}, ['theirs']],
    ['the labels of other pods', { matchLabels: { app: 'other' } }, ['keelson-coredns', 'theirs']],
  ])('beside a budget of the user with %s', async (_name, selector, left) => {
    const made = await begun();
    await applied(made);
    expect(budgetsOf(made)).toEqual(['keelson-coredns']);
    addBudget(made, { minAvailable: 1, selector });
    await applied(made);
    expect(budgetsOf(made)).toEqual(left);
  });
});

describe('a drain of the node with both pods', () => {
  /** Drains cp-0, and returns how long that took. */
  async function drain(made: Workload): Promise<number> {
    const view = await made.view();
    made.node('cp-0', { unschedulable: true });
    const began = made.clock.monotonicMs();
    await made.clock.drive(
      evictPods(made.world, view, {
        node: 'cp-0',
        purpose: 'reboot',
        ask: anyServer(made.world, view, hostId('cp-0')),
      }),
    );
    expect(made.podsOn('cp-0')).toEqual([]);
    return made.clock.monotonicMs() - began;
  }
  const cordonAll = (made: Workload): void => {
    for (const { metadata: node } of made.store.all('Node')) made.node(node.name, { unschedulable: true });
  };

  it('takes one after the other', async () => {
    const made = await begun();
    await applied(made);
    expect(await drain(made)).toBeLessThan(15_000);
    expect(made.notes.join()).toContain('keelson-coredns needs 1 healthy pods');
    expect(made.did.filter((what) => what.startsWith('remove'))).toEqual([]);
  });

  it('ends after a minute when no other node can run them', async () => {
    const made = await begun();
    await applied(made);
    cordonAll(made);
    const tookMs = await drain(made);
    expect(tookMs).toBeGreaterThanOrEqual(60_000);
    expect(tookMs).toBeLessThan(75_000);
    expect(budgetsOf(made)).toEqual(['keelson-coredns']);
  });

  it('is not blocked by a second budget that the user has added since the last apply', async () => {
    const made = await begun();
    await applied(made);
    addBudget(made, { minAvailable: 1, selector: { matchLabels: DNS_LABELS } });
    expect(await drain(made)).toBeLessThan(20_000);
    expect(budgetsOf(made)).toEqual(['theirs']);
  });

  it('never overrules the budget of the user', async () => {
    const made = await begun();
    await applied(made);
    addBudget(made, { minAvailable: 2, selector: { matchLabels: DNS_LABELS } });
    await expect(drain(made)).rejects.toMatchObject({ code: 'drain.budget' });
    expect(made.podsOn('cp-0')).toHaveLength(2);
  });
});
