import { describe, it } from 'vitest';
import { AWAITED } from '../../src/state/nodes/awaited-pods.ts';
import { ok, type Pool, refOf, useControlPlane } from './control-plane.ts';
import { watchFewestReady } from './fewest-ready.ts';
import { keelsonFor } from './keelson.ts';
import * as make from './objects.ts';
import { NEVER_READY, NODE, POD, type Pod, READY, UNREADY } from './objects.ts';
import { serveWebhook } from './webhook.ts';

const plane = await useControlPlane();
const twoAtOnce = { upgrade: { maxUnavailable: 2 } };

const podsOn = (node: string) => plane.list<Pod>(POD, { fields: `spec.nodeName=${node}` });
const appsOn = async (node: string) => (await podsOn(node)).map(({ metadata }) => metadata.labels?.app);

async function cordoned({ namespace }: Pool): Promise<string[]> {
  const nodes = await plane.list(NODE, { labels: `pool=${namespace}`, fields: 'spec.unschedulable=true' });
  return nodes.map(({ metadata }) => metadata.name);
}

describe.concurrent('pods', () => {
  it('of a Deployment leave each node, and its budget holds at every moment', async ({ expect }) => {
    const pool = await plane.pool('web', 3);
    await pool.create(make.deployment('web', 4), make.budget('web', { minAvailable: 3 }), make.daemonSet('agent'));
    await Promise.all([pool.ready('web', 4), pool.ready('agent', 3)]);
    const fewest = await watchFewestReady(plane, pool.namespace);
    const keelson = await keelsonFor(plane, pool.nodes, twoAtOnce);
    await keelson.drain(pool.nodes, async (node) => expect(await appsOn(node)).toEqual(['agent']));
    expect(fewest()).toEqual({ web: 3, agent: 3 });
    expect((await pool.pods('web')).filter(make.serves)).toHaveLength(4);
    expect(await cordoned(pool)).toEqual([]);
  });

  it('that tolerate the cordon are evicted once, although their replacements come back', async ({ expect }) => {
    const pool = await plane.pool('tolerant', 1);
    await pool.create(make.deployment('operator', 1, { tolerations: [{ operator: 'Exists' }] }));
    const [before] = await pool.ready('operator', 1);
    let during: Pod[] = [];
    await (await keelsonFor(plane, pool.nodes)).drain(pool.nodes, async () => {
      during = await pool.ready('operator', 1);
    });
    const names = (pods: readonly Pod[]) => pods.map(({ metadata }) => metadata.name);
    expect(names(during)).not.toContain(before?.metadata.name);
    expect(names(await pool.pods('operator'))).toEqual(names(during));
  });

  it('of a Job are evicted, and their replacements are not awaited', async ({ expect }) => {
    const pool = await plane.pool('job', 1);
    await pool.create(make.job('report'), make.job('done'));
    const [[done]] = await Promise.all([pool.ready('done', 1), pool.ready('report', 1)]);
    await plane.patch(done as Pod, { status: { ...UNREADY, phase: 'Succeeded' } }, 'status');
    const keelson = await keelsonFor(plane, pool.nodes);
    await keelson.drain(pool.nodes, async (node) => expect(await appsOn(node)).toEqual(['done']));
    expect(keelson.notes.join('\n')).not.toContain('Job');
  });

  it('without a controller are awaited until they complete, or stay if they are accepted', async ({ expect }) => {
    const pool = await plane.pool('alone', 1);
    await pool.create(make.pod('runner', { restartPolicy: 'Never' }), make.pod('debug'));
    const [[runner]] = await Promise.all([pool.ready('runner', 1), pool.ready('debug', 1)]);
    const keelson = await keelsonFor(plane, pool.nodes, { upgrade: { accept: ['alone/*'] } });
    expect(await keelson.check()).toEqual([]);
    const drained = keelson.drain(pool.nodes);
    await expect.poll(() => keelson.notes.join('\n')).toContain('alone/runner waits: it has no controller');
    await plane.patch(runner as Pod, { status: { ...UNREADY, phase: 'Succeeded' } }, 'status');
    await drained;
    expect(await appsOn('alone-0')).toEqual(['debug', 'runner']);
  });

  it('that a budget holds fail the drain, which names the budget and uncordons the node', async ({ expect }) => {
    const pool = await plane.pool('held', 2);
    await pool.create(make.deployment('db', 1), make.budget('db', { minAvailable: 1 }));
    await pool.ready('db', 1);
    await pool.budgetsCounted();
    const keelson = await keelsonFor(plane, pool.nodes);
    keelson.timeOutAt(/needs 1 healthy/);
    await expect(keelson.drain(pool.nodes)).rejects.toMatchObject({
      code: 'drain.budget',
      message: expect.stringContaining('budget db needs 1 healthy pods and has 1'),
    });
    expect(await cordoned(pool)).toEqual([]);
  });

  it('with a CSI volume keep their node until the volume is detached', async ({ expect }) => {
    const pool = await plane.pool('csi', 1);
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
    const containers = [{ name: 'c', image: 'none', volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
    const csi = { driver: 'disks.example.com', volumeHandle: 'disk-1' };
    await pool.create(...make.volume('csi', 'data', { csi }), make.deployment('db', 1, { volumes, containers }));
    const attachments = () => plane.list({ apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment' });
    await expect.poll(attachments).toMatchObject([{ status: { attached: true } }]);
    await pool.ready('db', 1);
    // A CSI attacher keeps its finalizer until the disk is detached.
    const finalize = async (finalizers: readonly string[]) => {
      for (const attachment of await attachments()) await plane.patch(attachment, { metadata: { finalizers } });
    };
    await finalize(['example.com/attacher']);
    const keelson = await keelsonFor(plane, pool.nodes);
    const drained = keelson.drain(pool.nodes, async () => expect(await attachments()).toEqual([]));
    await expect.poll(() => keelson.notes.join('\n')).toContain('detaches its volumes');
    await finalize([]);
    await drained;
  });
});

describe.concurrent('two nodes in one batch', () => {
  const topologyKey = 'kubernetes.io/hostname';
  const term = (app: string) => ({ labelSelector: { matchLabels: { app } }, topologyKey });
  const pair = (podSpec: (app: string) => Record<string, unknown>) => (app: string) => [
    make.deployment(app, 2, podSpec(app)),
  ];
  const antiAffinity = pair((app) => ({
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term(app)] } },
  }));
  const spread = pair((app) => ({
    topologySpreadConstraints: [{ ...term(app), maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }],
  }));
  const hostPorts = pair((app) => ({
    containers: [{ name: 'c', image: 'none', ports: [{ containerPort: 80, hostPort: app === 'db' ? 5432 : 5672 }] }],
  }));

  it.for([
    { name: 'volumes', workload: (app: string, pool: Pool) => make.pinnedStatefulSet(pool.namespace, app, pool.nodes) },
    { name: 'anti-affinity', workload: antiAffinity },
    { name: 'topology-spread', workload: spread },
    { name: 'host-ports', workload: hostPorts },
  ])(
    'take turns when $name and budgets would make them wait for each other',
    async ({ name, workload }, { expect }) => {
      const pool = await plane.pool(name, 2);
      const apps = ['db', 'queue'];
      for (const app of apps) await pool.create(...workload(app, pool), make.budget(app, { maxUnavailable: 1 }));
      for (const app of apps) await pool.ready(app, 2);
      await pool.budgetsCounted();
      const fewest = await watchFewestReady(plane, pool.namespace);
      const keelson = await keelsonFor(plane, pool.nodes, twoAtOnce);
      await keelson.drain(pool.nodes, async (node) => expect(await cordoned(pool)).toEqual([node]));
      expect(fewest()).toEqual({ db: 1, queue: 1 });
      for (const app of apps) expect((await pool.pods(app)).filter(make.serves)).toHaveLength(2);
    },
  );
});

describe.concurrent('a webhook that must admit its own pods', () => {
  it.for([1, 2])('keeps a ready pod when both of its pods are on %i nodes of one batch', async (nodes, { expect }) => {
    const pool = await plane.pool(`hook-${nodes}`, nodes);
    await pool.create(make.deployment('policy', 2), make.deployment('web', 2));
    await Promise.all([pool.ready('policy', 2), pool.ready('web', 2)]);
    await pool.grow(3 - nodes);
    const { requests } = await serveWebhook(plane, pool, 'policy');
    const fewest = await watchFewestReady(plane, pool.namespace);
    await (await keelsonFor(plane, pool.nodes, twoAtOnce)).drain(pool.nodes);
    expect(fewest().policy).toBe(1);
    expect(requests.failed).toBe(0);
    expect((await pool.pods('web')).filter(make.serves)).toHaveLength(2);
  });

  it('keeps a ready pod when one moves to a node that waits for its turn', async ({ expect }) => {
    const pool = await plane.pool('hook-moves', 2);
    const [first, second, third] = ['hook-moves-0', 'hook-moves-1', 'hook-moves-2'];
    await pool.create(make.deployment('policy', 2), make.pod('runner', { nodeName: first, restartPolicy: 'Never' }));
    const [[runner]] = await Promise.all([pool.ready('runner', 1), pool.ready('policy', 2)]);
    await pool.grow(1);
    await pool.create(...make.pinnedStatefulSet(pool.namespace, 'db', [first, third]));
    await pool.ready('db', 2);
    await pool.create(make.budget('db', { maxUnavailable: 1 }));
    await pool.budgetsCounted();
    await serveWebhook(plane, pool, 'policy');
    const fewest = await watchFewestReady(plane, pool.namespace);
    const keelson = await keelsonFor(plane, pool.nodes, { upgrade: { maxUnavailable: 3, accept: ['hook-moves/*'] } });

    // The runner delays the first drain, until the second node waits for the webhook and the third for the budget.
    const drains = [keelson.drain([first])];
    await expect.poll(() => cordoned(pool)).toEqual([first]);
    drains.push(keelson.drain([second, third], async (node) => expect(await cordoned(pool)).toEqual([node])));
    await expect.poll(() => keelson.notes.filter((note) => note.endsWith('waits for its turn'))).toHaveLength(2);
    await plane.patch(runner as Pod, { status: { ...UNREADY, phase: 'Succeeded' } }, 'status');
    await Promise.all(drains);
    expect(fewest().policy).toBe(1);
  });

  it('keeps its last pod while a quota refuses the replacement of another, and the drain says so', async ({
    expect,
  }) => {
    const pool = await plane.pool('hook-quota', 1);
    await pool.create(make.deployment('policy', 2));
    await pool.ready('policy', 2);
    await pool.grow(1);
    await serveWebhook(plane, pool, 'policy');
    const quota = {
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: { name: 'full' },
      spec: { hard: { pods: '1' } },
    };
    await pool.create(quota);
    await expect.poll(() => plane.list(quota, { namespace: pool.namespace })).toMatchObject([{ status: { used: {} } }]);
    const keelson = await keelsonFor(plane, pool.nodes);
    keelson.timeOutAt(/exceeded quota/);
    await expect(keelson.drain(['hook-quota-0'])).rejects.toMatchObject({
      code: 'upgrade.webhook',
      message: expect.stringMatching(/last ready pod .*, and no new pod was created \(.*exceeded quota: full/),
    });
    expect(await pool.ready('policy', 1)).toHaveLength(1);
  });

  it('with one pod is refused by the check, and the drain does not evict it either', async ({ expect }) => {
    const pool = await plane.pool('last-hook', 2);
    await pool.create(make.deployment('policy', 1));
    const [only] = (await pool.ready('policy', 1)) as [Pod];
    const { requests } = await serveWebhook(plane, pool, 'policy');
    const keelson = await keelsonFor(plane, pool.nodes);
    keelson.timeOutAt(/last ready pod/);
    expect(await keelson.check()).toEqual([expect.stringMatching(/^error upgrade\.webhook: .*policy\.example\.com/)]);
    await expect(keelson.drain(pool.nodes)).rejects.toMatchObject({ code: 'upgrade.webhook' });
    expect(await pool.ready('policy', 1)).toMatchObject([{ metadata: { uid: only.metadata.uid } }]);

    // The refusal is justified: after an eviction, Kubernetes cannot create the pod again.
    ok(await plane.api.remove(plane.call, refOf(only)));
    await expect.poll(() => requests.failed).toBeGreaterThan(1);
    await expect.poll(() => pool.pods('policy')).toEqual([]);
  });
});

describe.concurrent('the run stops at the first node after which', () => {
  it('an agent does not become ready again, and continues when it is', async ({ expect }) => {
    const pool = await plane.pool('agent', 2);
    await pool.create(make.daemonSet('cni'));
    await pool.ready('cni', 2);
    const setStatus = async (node: string, status: object) => {
      for (const agent of await podsOn(node)) await plane.patch(agent, { status }, 'status');
    };
    const keelson = await keelsonFor(plane, pool.nodes);
    keelson.timeOutAt(/DaemonSet agent\/cni/);
    const crashing = () => keelson.drain(pool.nodes, (node) => setStatus(node, UNREADY));
    const stopped = { code: 'drain.worse-off', message: expect.stringMatching(/agent-0 .* DaemonSet agent\/cni/) };
    await expect(crashing()).rejects.toMatchObject(stopped);
    expect(await cordoned(pool)).toEqual(['agent-0']);
    // A second run must not take the crashed agent for one that never was ready.
    await expect(crashing()).rejects.toMatchObject(stopped);

    await setStatus('agent-0', READY);
    await (await keelsonFor(plane, pool.nodes)).drain(pool.nodes);
    expect(await cordoned(pool)).toEqual([]);
    expect(JSON.stringify(await plane.list(NODE, { labels: 'pool=agent' }))).not.toContain(AWAITED);
  });

  it('replacements do not become ready', async ({ expect }) => {
    const pool = await plane.pool('stuck', 2);
    const set = make.replicaSet('web', 4);
    await pool.create(set);
    const pods = await pool.ready('web', 4);
    await plane.patch(pool.within(set), { spec: { template: NEVER_READY } });
    const spared = pods.filter(({ spec }) => spec.nodeName === 'stuck-1').length;
    const keelson = await keelsonFor(plane, pool.nodes);
    keelson.timeOutAt(/of 4 ready pods/);
    await expect(keelson.drain(pool.nodes)).rejects.toMatchObject({
      code: 'drain.worse-off',
      message: expect.stringContaining(`ReplicaSet stuck/web has ${spared} of 4 ready pods`),
    });
    expect((await pool.pods('web')).filter(make.serves)).toHaveLength(spared);
  });
});

describe.concurrent('the checks before a drain', () => {
  it('name each pod that the API server would not evict, or that nothing would create again', async ({ expect }) => {
    const pool = await plane.pool('checked', 1);
    await pool.create(
      make.deployment('fine', 2),
      make.budget('fine', { maxUnavailable: '50%' }),
      make.deployment('single', 1),
      make.budget('single', { minAvailable: '100%' }),
      make.deployment('twice', 1),
      make.deployment('cache', 1, { volumes: [{ name: 'tmp', emptyDir: {} }] }),
      make.pod('debug'),
      make.pod('ended'),
    );
    for (const app of ['single', 'twice', 'cache', 'debug']) await pool.ready(app, 1);
    const [[ended]] = await Promise.all([pool.ready('ended', 1), pool.ready('fine', 2)]);
    await plane.patch(ended as Pod, { status: { ...UNREADY, phase: 'Failed' } }, 'status');
    // The controller updates only one of a pod's budgets when the pod changes, so these come last.
    await pool.create(...['a', 'b'].map((name) => make.budget('twice', { minAvailable: 0 }, name)));
    await pool.budgetsCounted();
    expect(await (await keelsonFor(plane, pool.nodes)).check()).toEqual([
      expect.stringMatching(/^error drain\.alone: no controller would recreate .*: checked\/debug$/),
      expect.stringMatching(/^error drain\.budget: checked\/twice-.* several PodDisruptionBudgets: a and b$/),
      expect.stringMatching(/^error drain\.budget: PodDisruptionBudget checked\/single allows no eviction/),
      expect.stringMatching(/^warning drain\.local-data: 1 pod .*checked\/cache-/),
      expect.stringMatching(/^warning drain\.no-node: no node is left for the pods of checked\/cache, checked\/fine, /),
    ]);
  });

  it('name a webhook that has no ready pod', async ({ expect }) => {
    const pool = await plane.pool('hook-down', 1);
    await pool.create(make.deployment('policy', 1));
    const [only] = await pool.ready('policy', 1);
    await serveWebhook(plane, pool, 'policy');
    await plane.patch(only as Pod, { status: UNREADY }, 'status');
    expect(await (await keelsonFor(plane, pool.nodes)).check()).toEqual([
      expect.stringMatching(/^error upgrade\.webhook: .* the Service hook-down\/policy has no pod that is ready$/),
    ]);
    expect((await plane.api.create(plane.call, pool.within(make.pod('new')))).is).toBe('refused');
  });
});
