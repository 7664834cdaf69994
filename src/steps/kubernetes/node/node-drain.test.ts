import { describe, expect, it } from 'vitest';
import { KeelsonError } from '../../../model/errors.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { DNS_BUDGET, DNS_LABELS } from '../../../render/dns.ts';
import { ownedBy, type Workload, workload } from '../../../testing/views/kube-workload.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodeDrain } from './node-drain.ts';

const GOES = 'worker-9';
const drain = nodeDrain.bind({ host: GOES, machine: 'up' }, OPERATOR);
const giveUp = nodeDrain.bind({ host: GOES, machine: 'away' }, OPERATOR);

/** Makes two nodes, and spreads the pods of `web` over both. */
async function cluster(replicas = 0, keeps?: number): Promise<Workload> {
  const hosts = [{ name: GOES, address: '10.77.0.39', machineId: 'm', roles: ['worker'] }];
  const made = workload(openVault('handed-over', { inventory: { hosts } }));
  made.node('worker-0');
  made.node(GOES);
  if (replicas > 0) made.set('web', replicas, keeps);
  await made.view();
  await made.clock.advance(5_000);
  await made.view();
  return made;
}

async function verdict(made: Workload, step = drain): Promise<unknown> {
  const check = step.judge(await made.view());
  if (check.is === 'needed') return check.changes.map(({ summary }) => summary);
  return check.is === 'blocked' ? [check.finding.code, check.finding.message] : check.is;
}

async function apply(made: Workload, step = drain): Promise<unknown> {
  const view = await made.view();
  made.did.length = 0;
  return made.clock.drive(
    step.apply(made.world, view).then(
      () => 'done',
      (error: unknown) => (error instanceof KeelsonError ? [error.code, error.message] : error),
    ),
    20 * 60_000,
  );
}

const node = (made: Workload) => made.store.find({ apiVersion: 'v1', kind: 'Node', name: GOES });
const evictions = ({ did }: Workload): number => did.filter((what) => what.startsWith('evict')).length;

describe('of a machine that is up', () => {
  it('cordons, evicts, waits until the pods are gone, and does nothing again', async () => {
    const made = await cluster(4);
    const [first, second] = made.podsOn(GOES).map((name) => `default/${name}`);
    expect(await verdict(made)).toEqual([`cordon ${GOES}`, `evict ${first}, ${second}`]);
    expect(await apply(made)).toBe('done');
    expect(made.did).toEqual([`patch ${GOES}`, `evict ${first}`, `evict ${second}`]);
    expect(made.notes[0]).toBe(`2 pods are ending: ${first}, ${second}`);
    expect([made.podsOn(GOES), made.podsOn('worker-0').length]).toEqual([[], 4]);
    expect(await verdict(made)).toBe('satisfied');
    expect(await apply(made)).toBe('done');
    expect(made.did).toEqual([]);
  });

  it('says so when the pods have nowhere to go', async () => {
    const made = await cluster(4);
    const nowhere = { effect: 'no node is left for pods that tolerate no taint: they wait until one joins' };
    const view = await made.view();
    expect(drain.judge(view)).toMatchObject(nowhere);
    const [first, ...rest] = view.desired.nodes;
    const open = { ...view, desired: { ...view.desired, nodes: [{ ...first, taints: [] }, ...rest] } };
    expect(drain.judge(open as typeof view)).not.toHaveProperty('effect');
    made.change(GOES, { spec: { taints: [{ key: 'dedicated', effect: 'NoSchedule' }] } });
    expect(drain.judge(await made.view())).not.toHaveProperty('effect');
  });

  it('leaves what a DaemonSet or the kubelet would start again, and what has come to its end', async () => {
    const made = await cluster();
    made.pod('flannel', GOES, ownedBy('DaemonSet'));
    made.pod('static', GOES, { metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } });
    made.pod('job', GOES, { ...ownedBy('Job'), status: { phase: 'Succeeded' } });
    expect(await apply(made)).toBe('done');
    expect([evictions(made), await verdict(made)]).toEqual([0, 'satisfied']);
    expect(made.podsOn(GOES)).toEqual(['flannel', 'static', 'job']);
  });

  it('gives up after the time of cluster.yaml, and names pod, namespace and budget', async () => {
    const made = await cluster(2, 2);
    const [name] = made.podsOn(GOES);
    const begin = made.clock.monotonicMs();
    expect(await apply(made)).toEqual([
      'drain.budget',
      `1 pod is still on ${GOES} after 10m: default/${name}: Cannot evict pod as it would violate the pod's disruption budget. The disruption budget web-budget needs 2 healthy pods and has 2 currently`,
    ]);
    expect(made.clock.monotonicMs() - begin).toBe(600_000);
    expect(made.podsOn(GOES)).toEqual([name]);
    // No new pod comes meanwhile, and the step goes on where it stopped.
    expect(await verdict(made)).toEqual([`evict default/${name}`]);
  });

  it('ends its wait for a budget when it is interrupted, and goes on later', async () => {
    const made = await cluster(2, 2);
    const [name] = made.podsOn(GOES);
    const cancel = new AbortController();
    const begin = made.clock.monotonicMs();
    void made.clock.sleep(20_000).then(() => cancel.abort('interrupted'));
    expect(await apply({ ...made, world: { ...made.world, idle: cancel.signal } })).toMatchObject({
      cause: 'interrupted',
    });
    expect(made.clock.monotonicMs() - begin).toBe(20_000);
    expect(await verdict(made)).toEqual([`evict default/${name}`]);
  });

  it('names a pod that never ends where no budget holds it', async () => {
    const made = await cluster(2);
    const [name] = made.podsOn(GOES);
    made.speaking.delete(GOES);
    expect(await apply(made)).toEqual([
      'drain.late',
      `1 pod is still on ${GOES} after 10m: default/${name}: it has not stopped yet`,
    ]);
    expect(evictions(made)).toBe(1);
  });

  it('does not wait for a kubelet that has been silent for a minute: what is on its machine is ended there', async () => {
    const made = await cluster(4);
    const began = made.clock.monotonicMs();
    made.silence(GOES);
    expect(await apply(made)).toBe('done');
    const waited = made.clock.monotonicMs() - began;
    expect([evictions(made), made.podsOn(GOES).length, waited >= 60_000, waited < 120_000]).toEqual([2, 2, true, true]);
    expect(made.notes.at(-1)).toContain(
      `the kubelet of ${GOES} is silent, and does not terminate these pods: default/web-`,
    );
    expect(await verdict(made)).toBe('satisfied');
  });

  it('does not wait for a kubelet that cannot end its pods, as with a broken container runtime', async () => {
    const made = await cluster(4);
    const began = made.clock.monotonicMs();
    made.speaking.delete(GOES);
    made.change(GOES, { status: { conditions: [{ type: 'Ready', status: 'False', message: 'runtime is down' }] } });
    expect(await apply(made)).toBe('done');
    const waited = made.clock.monotonicMs() - began;
    expect([evictions(made), made.podsOn(GOES).length, waited >= 60_000, waited < 120_000]).toEqual([2, 2, true, true]);
    expect(made.notes.at(-1)).toContain(
      `the kubelet of ${GOES} is not ready, and does not terminate these pods: default/web-`,
    );
    expect(await verdict(made)).toBe('satisfied');
  });

  it('waits until its volumes are detached, for a while: those of DaemonSets stay', async () => {
    const made = await cluster(4);
    const volume = { apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment' };
    made.store.put({ ...volume, metadata: { name: 'held' }, spec: { nodeName: GOES } }, 'test');
    const began = made.clock.monotonicMs();
    expect(await apply(made)).toBe('done');
    expect(made.notes.at(-1)).toBe('waiting: the cluster detaches its volumes');
    expect(made.clock.monotonicMs() - began).toBeGreaterThanOrEqual(60_000);
    made.store.remove({ ...volume, name: 'held' });
    const again = made.clock.monotonicMs();
    expect([await apply(made), made.clock.monotonicMs() - again]).toEqual(['done', 0]);
  });

  it('refuses to lose a pod that nobody would make anew, before anything is done', async () => {
    const made = await cluster(2);
    made.pod('alone', GOES);
    const message = `no controller would recreate these pods of ${GOES}: default/alone`;
    expect(await verdict(made)).toEqual(['drain.alone', message]);
    // The pod may have come after the plan. Then nothing at all is evicted.
    expect(await apply(made)).toEqual(['drain.alone', message]);
    expect(evictions(made)).toBe(0);
  });

  it('evicts no more than eight at a time', async () => {
    const made = await cluster(40);
    let [running, most] = [0, 0];
    const { evict } = made.api;
    Object.assign(made.api, {
      evict: async (...given: Parameters<typeof evict>) => {
        running += 1;
        most = Math.max(most, running);
        const answer = await evict(...given);
        running -= 1;
        return answer;
      },
    });
    expect(await apply(made)).toBe('done');
    expect([evictions(made), most]).toEqual([20, 8]);
  });

  it('asks another API server when one goes away', async () => {
    const made = await cluster(4);
    const view = await made.view();
    const asked: string[] = [];
    made.asked = (what, { on }) => {
      asked.push(on);
      if (on === 'cp-0' && what.startsWith('list')) throw new KeelsonError('kube.unreachable', 'cp-0 is off');
    };
    await made.clock.drive(drain.apply(made.world, view));
    expect(made.podsOn(GOES)).toEqual([]);
    expect([...new Set(asked)]).toEqual(['cp-0', 'cp-1']);
    expect(made.notes[0]).toBe('waiting for an API server: cp-0 is off');
  });

  it('is satisfied where the node is gone, or is another machine’s by now', async () => {
    const made = await cluster();
    const old = nodeDrain.bind({ host: GOES, machine: 'up', machineId: 'the-old-one' }, OPERATOR);
    expect(await verdict(made, old)).toBe('satisfied');
    made.store.remove({ apiVersion: 'v1', kind: 'Node', name: GOES });
    expect(await verdict(made)).toBe('satisfied');
  });
});

describe('the cordon', () => {
  it('is marked as keelson’s, but not where somebody else has cordoned before', async () => {
    const made = await cluster();
    await apply(made);
    expect([node(made)?.spec, node(made)?.metadata.annotations]).toEqual([
      { unschedulable: true },
      { 'keelson.dev/leaving': 'unschedulable' },
    ]);
    const other = await cluster();
    other.node(GOES, { unschedulable: true });
    await apply(other);
    expect(node(other)?.metadata.annotations).toBeUndefined();
  });
});

describe('of a machine that is down', () => {
  it('says so to the cluster, which gives its pods up', async () => {
    const made = await cluster(4);
    made.pod('alone', GOES);
    made.silence(GOES);
    expect(await verdict(made, giveUp)).toEqual([
      'cordon, and taint node.kubernetes.io/out-of-service=nodeshutdown:NoExecute',
      'lose default/alone: no controller recreates them',
    ]);
    expect(await apply(made, giveUp)).toBe('done');
    // keelson deletes no pod itself: the cluster does what the taint means.
    expect(made.did).toEqual([`patch ${GOES}`]);
    expect([made.podsOn(GOES), made.podsOn('worker-0').length]).toEqual([[], 4]);
    expect(node(made)?.metadata.annotations).toEqual({ 'keelson.dev/leaving': 'unschedulable,out-of-service' });
    expect(await verdict(made, giveUp)).toBe('satisfied');
  });

  it('is not believed as long as its kubelet reports', async () => {
    const made = await cluster(2);
    expect(await apply(made, giveUp)).toEqual([
      'drain.alive',
      `${GOES} cannot be reached over SSH, but its kubelet still reports to the API server. Its pods are still running, so keelson does not remove it as a dead machine`,
    ]);
    expect(made.did).toEqual([]);
  });

  it('waits until the control plane misses it, too', async () => {
    const made = await cluster(2);
    const view = await made.view();
    const work = made.clock.drive(giveUp.apply(made.world, view));
    await made.clock.idle();
    expect(made.did).toEqual([]);
    made.silence(GOES);
    await work;
    expect(made.podsOn(GOES)).toEqual([]);
  });

  it('goes on without those that stay all the same', async () => {
    const made = await cluster();
    made.silence(GOES);
    made.store.put(
      {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'VolumeAttachment',
        metadata: { name: 'held' },
        spec: { nodeName: GOES },
      },
      'test',
    );
    const begin = made.clock.monotonicMs();
    expect(await apply(made, giveUp)).toBe('done');
    expect(made.clock.monotonicMs() - begin).toBe(90_000);
  });
});

it('says what is lost with a machine whose place another one takes', async () => {
  const old = { name: 'cp-1', address: '10.77.0.21', machineId: 'old', roles: ['control-plane'], replaced: true };
  const made = workload(openVault('handed-over', { inventory: { hosts: [old] } }));
  const step = nodeDrain.bind({ host: 'cp-1', machine: 'away', machineId: 'old' }, OPERATOR);
  made.node('cp-1', { machineID: 'old' });
  made.pod('alone', 'cp-1');
  expect(await verdict(made, step)).toContain('lose default/alone: no controller recreates them');
  made.node('cp-1', { machineID: 'new' });
  expect(await verdict(made, step)).toBe('satisfied');
  // keelson does not ask for the pods of a node that is wanted.
  expect((await made.view()).facts.kube).toMatchObject({ value: { cluster: { pods: new Map() } } });
});

it('takes only params that name a node and what became of its machine', () => {
  expect(() => nodeDrain.bind({ host: GOES, machine: 'off' }, OPERATOR)).toThrow('param machine');
  expect(() => nodeDrain.bind({ machine: 'up' }, OPERATOR)).toThrow('no name of a machine');
  expect(() => nodeDrain.bind({ host: GOES, machine: 'up', machineId: '' }, OPERATOR)).toThrow('no machine id');
});

it('keeps the last ready pod of CoreDNS while its replacement crashes, and quotes that one', async () => {
  const made = await cluster();
  const place = { namespace: 'kube-system', labels: DNS_LABELS };
  made.store.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { ...place, name: 'coredns' } }, 'test');
  made.store.put(DNS_BUDGET, 'test');
  made.pod('coredns-old', GOES, { metadata: { ...place, ...ownedBy('ReplicaSet').metadata } });
  const state = { waiting: { reason: 'CrashLoopBackOff' } };
  const status = { phase: 'Running', containerStatuses: [{ name: 'coredns', restartCount: 3, state }] };
  made.pod('coredns-new', 'worker-0', { metadata: place, status });
  const text = "/etc/coredns/Corefile:12 - Error during parsing: Unknown directive 'forwrad'";
  Object.assign(made.api, {
    evict: async () => ({ is: 'blocked', message: 'The disruption budget keelson-coredns needs 1 healthy pods' }),
    podLog: async () => ({ is: 'ok', text }),
  });
  expect(await apply(made)).toEqual(['drain.budget', expect.stringMatching(/coredns-new .* worker-0: .*'forwrad'$/)]);
  expect(made.podsOn(GOES)).toEqual(['coredns-old']);
});
