import { describe, expect, it } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import { preview } from '../../../src/operations/apply.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import { machinesTarget } from '../../../src/operations/machines-target.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import type { KubeApi } from '../../../src/ports/kube-api.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { portWith } from '../../../src/testing/world.ts';
import { applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const FROM = 'v1.35.4';
const TO = 'v1.36.3';
const at = (version: string, changed: Shape['changed'] = []): Shape => ({
  ...shapeOf('stacked-3+1', 'bundle'),
  version,
  changed,
});

/** What `keelson plan` says beside the steps. */
async function findingsIn(
  sim: SimCluster,
  shape: Shape,
  seen = (object: KubeObject) => object,
): Promise<readonly Finding[]> {
  become(sim, shape);
  const process = sim.process();
  const list: KubeApi['list'] = async (...args) => {
    const page = await process.ports.kube.list(...args);
    return page.is === 'ok' ? { ...page, objects: page.objects.map(seen) } : page;
  };
  const context = portWith<Context>('context', {
    subject: subjectOf(shape),
    ports: { ...process.ports, kube: { ...process.ports.kube, list } },
    machines: portWith('machines', { asked: () => [] }),
    operator: async () => process,
    text: '',
    folder: '.',
  });
  const { result, unfit } = await sim.clock.drive(preview(machinesTarget(context)));
  process.exit();
  const refusals = result.ok ? [] : result.refusals;
  return [...refusals, ...unfit, ...result.warnings];
}

/** The same as `SEVERITY CODE HOST: MESSAGE`. */
async function foundIn(...args: Parameters<typeof findingsIn>): Promise<readonly string[]> {
  return (await findingsIn(...args)).map(
    ({ severity, code, host = '-', message }) => `${severity} ${code} ${host}: ${message}`,
  );
}

const pod = (name: string, change: { labels?: object; alone?: true; emptyDir?: true } = {}) =>
  ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'default',
      labels: { app: name, ...change.labels },
      ...(change.alone === true
        ? {}
        : { ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: name, controller: true }] }),
    },
    spec: { nodeName: 'worker-0', volumes: change.emptyDir === true ? [{ name: 'data', emptyDir: {} }] : [] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  }) as KubeObject;

const budget = (name: string, app: string, status: object) =>
  ({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace: 'default' },
    spec: { selector: { matchLabels: { app } } },
    status,
  }) as KubeObject;

const webhook = (name: string, service: string, change: object = {}) =>
  ({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name },
    webhooks: [
      {
        name: `${name}.example.com`,
        clientConfig: { service: { namespace: 'default', name: service } },
        rules: [{ apiGroups: ['*'], resources: ['*'], operations: ['CREATE'] }],
        ...change,
      },
    ],
  }) as KubeObject;

const service = (name: string) =>
  ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'default' },
    spec: { selector: { app: name } },
  }) as KubeObject;

async function withObjects(...objects: readonly KubeObject[]): Promise<SimCluster> {
  const sim = await runningCluster(at(FROM), 1);
  for (const store of sim.kube.stores()) for (const object of objects) store.put(object, 'kubectl');
  return sim;
}

const FULL = { disruptionsAllowed: 0, expectedPods: 1, desiredHealthy: 1 };

describe('before another minor version, the plan says', () => {
  it('nothing about a cluster that is well', async () => {
    expect(await foundIn(await withObjects(), at(TO))).toEqual([]);
  });

  it('which pods would never leave their node, and what is lost with others', async () => {
    const sim = await withObjects(
      pod('single'),
      budget('single', 'single', FULL),
      pod('twice'),
      budget('one', 'twice', { ...FULL, disruptionsAllowed: 1 }),
      budget('two', 'twice', { ...FULL, disruptionsAllowed: 1 }),
      pod('by-hand', { alone: true }),
      pod('cache', { emptyDir: true }),
    );
    expect(await foundIn(sim, at(TO))).toEqual([
      'error drain.alone worker-0: no controller would recreate these pods of worker-0: default/by-hand',
      'error drain.budget worker-0: default/twice on worker-0 can never be evicted, because it has several PodDisruptionBudgets: one and two',
      'error drain.budget worker-0: PodDisruptionBudget default/single allows no eviction, because it requires 1 of its 1 pods to be healthy: single on worker-0',
      'warning drain.local-data -: 1 pod loses the data in emptyDir volumes: default/cache on worker-0',
      'warning drain.no-node worker-0: no node is left for the pods of default/cache, default/single and default/twice when worker-0 is drained: they are down until worker-0 is back',
    ]);
    // A patch version moves no pod.
    expect(await foundIn(sim, at('v1.35.5'))).toEqual([]);
    expect(await foundIn(sim, at(FROM))).toEqual([]);
  });

  it('the same to those who ask with keelson check', async () => {
    const sim = await withObjects(pod('by-hand', { alone: true }));
    become(sim, at(TO));
    const process = sim.process();
    const never = new AbortController().signal;
    const report = await sim.clock.drive(checkCluster(subjectOf(at(TO)), process.ports, never, { quick: true }));
    process.exit();
    expect(report.ready).toBe(false);
    expect(report.findings).toContainEqual(expect.objectContaining({ code: 'drain.alone', host: 'worker-0' }));
  });

  it('which webhooks would keep pods from being created', async () => {
    const sim = await withObjects(
      pod('policies'),
      pod('front'),
      service('policies'),
      webhook('policies', 'policies'),
      webhook('lenient', 'policies', { failurePolicy: 'Ignore' }),
      webhook('careful', 'policies', {
        objectSelector: { matchExpressions: [{ key: 'app', operator: 'NotIn', values: ['policies'] }] },
      }),
      webhook('dead', 'gone'),
    );
    expect(await foundIn(sim, at(TO))).toEqual([
      expect.stringMatching(/^error upgrade\.webhook -: webhook dead\.example\.com .* refuses every new pod/),
      expect.stringMatching(/^error upgrade\.webhook worker-0: webhook policies\.example\.com .* its own new pods/),
      expect.stringMatching(
        /^warning upgrade\.webhook worker-0: webhook careful\.example\.com .* no other pod can be created/,
      ),
      expect.stringMatching(/^warning drain\.no-node worker-0: .* default\/front and default\/policies /),
    ]);
  });

  it('which settings the new version does not know', async () => {
    const changed: Shape['changed'] = ['a feature gate that v1.36 no longer has'];
    const sim = await runningCluster(at(FROM, changed), 1);
    expect(await foundIn(sim, at(TO, changed))).toEqual([
      'error upgrade.setting -: spec.controlPlane.apiServer.extraArgs has the feature gate WatchFromStorageWithoutResourceVersion, which v1.36 no longer knows',
    ]);
  });

  it('which APIs clients use that the new version no longer serves', async () => {
    const sim = await withObjects();
    sim.kube.deprecatedUses = [
      { apiVersion: 'example.k8s.io/v1beta1', resource: 'things', removedIn: '1.36' },
      {
        apiVersion: 'example.k8s.io/v1beta1',
        resource: 'things',
        removedIn: '1.36',
        written: [
          { object: 'shop/a', manager: 'helm' },
          { object: 'shop/b', manager: 'helm' },
          { object: 'shop/a', manager: 'flux' },
        ],
      },
      { apiVersion: 'example.k8s.io/v1beta2', resource: 'things', removedIn: '1.37' },
      { apiVersion: 'v1', resource: 'endpoints', removedIn: '' },
    ];
    expect(await foundIn(sim, at(TO))).toEqual([
      'warning upgrade.api -: clients still use things of example.k8s.io/v1beta1, which v1.36 no longer serves: helm has written shop/a and shop/b; flux has written shop/a',
    ]);
    expect(await foundIn(sim, at('v1.35.5'))).toEqual([]);
  });

  it('with which feature gate a program may not start, although it reads it', async () => {
    const changed: Shape['changed'] = ['a feature gate with which v1.35 does not start'];
    const sim = await runningCluster(at('v1.34.2', changed), 1);
    expect(await foundIn(sim, at(FROM, changed))).toEqual([
      'warning upgrade.setting -: spec.controlPlane.apiServer.extraArgs has AllAlpha=true, with which a component of v1.35.4 may fail to start: since v1.35 a component exits if an enabled feature gate depends on a disabled one',
    ]);
  });

  it('which nodes are short of disk', async () => {
    const sim = await withObjects();
    const short = (object: KubeObject): KubeObject => {
      if (object.kind !== 'Node' || !object.metadata.name.endsWith('-0')) return object;
      const status = object.status as { conditions: readonly object[] };
      const conditions = [...status.conditions, { type: 'DiskPressure', status: 'True', message: 'disk pressure' }];
      return { ...object, status: { ...status, conditions } };
    };
    expect(await foundIn(sim, at(TO), short)).toEqual([
      'error upgrade.unhealthy cp-0: node cp-0 is evicting pods, and accepts no new ones: disk pressure',
      'warning upgrade.unhealthy worker-0: node worker-0 is evicting pods, and accepts no new ones: disk pressure',
    ]);
  });

  it('which control plane does not work', async () => {
    const sim = await withObjects();
    const manifest = '/etc/kubernetes/manifests/kube-scheduler.yaml';
    const machine = [...sim.machines.values()].find(({ id }) => id === 'cp-1');
    machine?.files.delete(manifest);
    await sim.clock.advance(60_000);
    expect(await foundIn(sim, at(TO))).toContain(
      'error upgrade.unhealthy cp-1: kube-scheduler on cp-1 does not work: its process does not run',
    );
  });

  it.each(['stacked-1+1', 'stacked-3+1'])(
    'nothing that keeps an interrupted upgrade of %s from going on',
    async (text) => {
      const [from, to] = [FROM, TO].map((version) => ({ ...shapeOf(text, 'bundle'), version })) as [Shape, Shape];
      const sim = await runningCluster(from, 1);
      const servers = [...sim.machines.keys()].filter((id) => id.startsWith('cp-'));
      expect(await applyUntil(sim, to, () => servers.some((id) => sim.kube.server(id).is === 'down'))).toBe(true);
      sim.machines.get(hostId('cp-0'))?.files.delete('/etc/kubernetes/manifests/kube-scheduler.yaml');
      await sim.clock.advance(60_000);
      const found = await findingsIn(sim, to);
      expect(found.filter(({ severity }) => severity === 'error')).toEqual([]);
      // The way back to the old version would be no repair.
      expect(found).toContainEqual(
        expect.objectContaining({
          message: 'kube-scheduler on cp-0 does not work: its process does not run',
          action: expect.stringMatching(/^Run keelson apply: the interrupted upgrade resumes/),
        }),
      );
    },
  );
});
