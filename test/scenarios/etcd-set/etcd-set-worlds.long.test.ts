import { describe, expect, it } from 'vitest';
import { parseEtcdCluster } from '../../../src/config/parse.ts';
import { bootstrappedObject } from '../../../src/etcd-cluster/render/bootstrap.ts';
import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import { KUBERNETES } from '../../../src/model/ids.ts';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import {
  apply,
  applyKilled,
  BACKUP,
  begun,
  configOf,
  founded,
  planned,
  readyIn,
  restored,
  textOf,
  titles,
  WITH_BACKUPS,
} from './etcd-set-cases.ts';

// Kubernetes clusters as they are in practice: disks that come late, zones without a node, quotas, policies, meshes, GitOps, and plain mistakes.

const call = { on: KUBERNETES, signal: new AbortController().signal };
const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'etcd', namespace: 'default' };
const LIMITED = ', pods: { labels: { team: storage }, resources: { limits: { cpu: "1", memory: 1Gi } } }';

async function isLeftAlone(sim: SimSet, text: string): Promise<void> {
  expect(titles(await planned(sim, text))).toEqual([]);
  expect(sim.wrong).toEqual([]);
}

const ALL = ['etcd-0', 'etcd-1', 'etcd-2'];

describe('a member of an etcd on Kubernetes', () => {
  it('that serves is left alone, although it once found no data', async () => {
    const sim = await founded();
    for (const pod of ALL) sim.mountLate(pod);
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, textOf({}));
  });

  it('that serves is left alone, although the end of the founding was recorded too early', async () => {
    const parsed = parseEtcdCluster(textOf({}), 'etcd.yaml');
    if (!parsed.ok) throw new Error('the file is wrong');
    const sim = await begun({ from: null });
    const { kube } = sim.start();
    const early = bootstrappedObject(parsed.config, 'none');
    for (const object of [early, ...etcdSetObjects(parsed.config)]) await kube.apply(call, object, { force: true });
    sim.pass(10);
    await kube.remove(call, { apiVersion: 'v1', kind: 'ConfigMap', name: early.metadata.name, namespace: 'default' });
    sim.pass(10);
    expect(await apply(sim, textOf({}))).toBe('done');
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, textOf({}));
  });

  it('waits for a node of its zone, and keeps its volume', async () => {
    const text = textOf({ storage: '{ size: 8Gi, storageClass: zonal }' });
    const sim = await founded(text);
    const bringBack = sim.loseNode('etcd-1');
    expect(titles(await planned(sim, text)).join()).not.toMatch(/replace|take/);
    bringBack();
    sim.pass(5);
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, text);
  });

  it('is replaced in a namespace whose mesh puts its own container first', async () => {
    const text = textOf({ tls: '{ clients: true, peers: true }' });
    const sim = await begun({ from: null });
    sim.rules.mesh = true;
    expect(await apply(sim, text)).toBe('done');
    sim.wipe('etcd-1');
    expect(await apply(sim, text)).toBe('done');
    await isLeftAlone(sim, text);
  });

  it.each([
    ['joins again', true],
    ['joins again, although its container runs at the moment', false],
  ])('that somebody has removed from etcd %s', async (_what, hasEnded) => {
    const sim = await founded();
    const { etcd } = sim.start();
    const through = { host: 'etcd-0', address: '', port: 2379 } as never;
    const listed = await etcd.members(through, call.signal, { linearizable: true });
    const id = listed.is === 'ok' ? (listed.value.members.find(({ name }) => name === 'etcd-1')?.id ?? '') : '';
    await etcd.memberRemove(through, id, call.signal);
    if (hasEnded)
      await sim.start().kube.remove(call, { apiVersion: 'v1', kind: 'Pod', name: 'etcd-1', namespace: 'default' });
    sim.pass(5);
    expect(titles(await planned(sim, textOf({})))[0]).toBe('add etcd-1 to etcd again');
    expect(await apply(sim, textOf({}))).toBe('done');
    await isLeftAlone(sim, textOf({}));
  });
});

describe('a restore of an etcd on Kubernetes', () => {
  it('goes to the members whose nodes are there, and apply adds the others', async () => {
    const sim = await founded(WITH_BACKUPS);
    for (const pod of ['etcd-1', 'etcd-2']) sim.loseNode(pod);
    expect(await planned(sim, WITH_BACKUPS)).toEqual(['set.quorum-lost']);
    expect(await restored(sim, WITH_BACKUPS)).toBe('done');
    expect(await readyIn(sim)).toEqual(['etcd-0']);
    expect(await apply(sim, WITH_BACKUPS)).toBe('done');
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, WITH_BACKUPS);
  });

  it('goes to the one node that is left, although pods of members without data want it, too', async () => {
    const sim = await founded(WITH_BACKUPS);
    for (const pod of ['etcd-0', 'etcd-2']) sim.loseNode(pod);
    sim.keepNodes(1);
    expect(await restored(sim, WITH_BACKUPS)).toBe('done');
    expect(await readyIn(sim)).toEqual(['etcd-1']);
  });

  const text = textOf({ more: `${BACKUP}${LIMITED}` });
  const worlds: [string, (sim: SimSet) => unknown][] = [
    ['a quota on limits', (sim) => (sim.rules.quota = true)],
    ['a quota that the members use up', (sim) => (sim.rules.full = true)],
    ['a policy that wants a label', (sim) => (sim.rules.label = 'team')],
    ['a mesh whose container never ends', (sim) => (sim.rules.mesh = true)],
    [
      'another pod with the label of the members',
      (sim) => {
        const metadata = { name: 'etcd-exporter-7c9d-x2x4z', namespace: 'default', labels: { app: 'etcd', team: 'a' } };
        const spec = { containers: [{ name: 'exporter', image: 'exporter:1' }] };
        return sim.start().kube.create(call, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
      },
    ],
    [
      'GitOps that applies the manifests all the time',
      (sim) => sim.reconcile({ replicas: 3, updateStrategy: { rollingUpdate: { partition: 3 } } }),
    ],
  ];
  it.each(worlds)('ends in a namespace with %s', async (_what, make) => {
    const sim = await founded(text);
    await make(sim);
    expect(await restored(sim, text)).toBe('done');
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, text);
  });

  const refused: [string, string, (sim: SimSet) => unknown, RegExp][] = [
    ['the quota takes no pod without limits', WITH_BACKUPS, (sim) => (sim.rules.quota = true), /must specify limits/],
    [
      'the image cannot be had',
      textOf({ more: BACKUP.replace('tools:1', 'nowhere/tools:1') }),
      () => undefined,
      /nowhere\/tools:1: not found/,
    ],
    ['a node takes no further pods', WITH_BACKUPS, (sim) => sim.cordon('etcd-1'), /etcd-1.*no node is available/],
  ];
  it.each(refused)('ends no member when %s', async (_why, file, make, message) => {
    const sim = await founded(file);
    await make(sim);
    expect(await restored(sim, file)).toMatch(message);
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, file);
  });
});

describe('older manifests of an etcd on Kubernetes, applied again', () => {
  const older = async (before: number, now: number): Promise<SimSet> => {
    const sim = await founded(textOf({ replicas: before }));
    expect(await apply(sim, textOf({ replicas: now }))).toBe('done');
    const spec = { replicas: before, updateStrategy: { rollingUpdate: { partition: before } } };
    await sim.start().kube.mergePatch(call, set, { spec });
    sim.pass(30);
    return sim;
  };

  it.each([
    [1, 3],
    [3, 5],
  ])('with %i members, after keelson has made them %i, cost no member', async (before, now) => {
    const sim = await older(before, now);
    const text = textOf({ replicas: now });
    expect(titles(await planned(sim, text))[0]).toBe('restart the members that have lost their pods');
    expect(await apply(sim, text)).toBe('done');
    expect(await readyIn(sim)).toHaveLength(now);
    await isLeftAlone(sim, text);
  });

  const TLS = '{ clients: true, peers: true }';
  const KEELSON = '{ issuer: keelson }';
  /** When each member has started. */
  const startsIn = async (sim: SimSet) => {
    const pods = await sim.start().kube.list(call, { apiVersion: 'v1', kind: 'Pod' }, { limit: 99 });
    return pods.is === 'ok'
      ? pods.objects.map(({ status }) => JSON.stringify(status).match(/startedAt[^}]*/)?.[0])
      : [];
  };

  it.each([
    ['without TLS', textOf({}), textOf({ tls: TLS })],
    ['with TLS', textOf({ tls: TLS }), textOf({})],
    ['with another issuer', textOf({ tls: TLS }), textOf({ tls: KEELSON })],
  ])('%s, restart no member', async (_how, before, now) => {
    const sim = await founded(before);
    expect(await apply(sim, now)).toBe('done');
    const starts = await startsIn(sim);
    sim.kubectlApply(etcdSetObjects(configOf(before)));
    sim.pass(30);
    expect(await apply(sim, now)).toBe('done');
    expect(await startsIn(sim)).toEqual(starts);
    await isLeftAlone(sim, now);
  });

  it.each([
    ['without TLS', textOf({}), textOf({ tls: TLS, replicas: 5 })],
    ['with TLS', textOf({ tls: TLS }), textOf({ replicas: 5 })],
  ])('%s and with fewer members, bring them back as the others are', async (_how, before, now) => {
    const sim = await founded(before);
    expect(await apply(sim, now)).toBe('done');
    sim.kubectlApply(etcdSetObjects(configOf(before)));
    sim.pass(30);
    expect(await apply(sim, now)).toBe('done');
    expect(await readyIn(sim)).toHaveLength(5);
    await isLeftAlone(sim, now);
  });

  it('with another issuer, which has renewed its certificates since, are put right', async () => {
    const sim = await founded(textOf({ tls: TLS }));
    expect(await apply(sim, textOf({ tls: KEELSON }))).toBe('done');
    sim.kubectlApply(etcdSetObjects(configOf(textOf({ tls: TLS }))));
    for (const name of ['etcd-server', 'etcd-client']) {
      const certificate = { apiVersion: 'cert-manager.io/v1', kind: 'Certificate', name, namespace: 'default' };
      await sim.start().kube.mergePatch(call, certificate, { status: { conditions: [{ type: 'Issuing' }] } });
    }
    sim.pass(120);
    expect(await readyIn(sim)).toEqual([]);
    expect(await apply(sim, textOf({ tls: KEELSON }))).toBe('done');
    expect(await readyIn(sim)).toEqual(ALL);
    await isLeftAlone(sim, textOf({ tls: KEELSON }));
  });

  it('leave no volume of a member that left long ago for one that still votes', async () => {
    const sim = await founded();
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim' };
    const metadata = { name: 'etcd-data-etcd-3', namespace: 'default' };
    await sim.start().kube.create(call, { ...claim, metadata, spec: { storageClassName: 'slow' } });
    expect(titles(await planned(sim, textOf({})))).toEqual(['take etcd-3 out of etcd']);
    expect(await apply(sim, textOf({}))).toBe('done');
    await isLeftAlone(sim, textOf({}));
  });

  it('bring pods that are no members, which apply takes away again', async () => {
    const sim = await older(3, 1);
    expect(await apply(sim, textOf({ replicas: 1 }))).toBe('done');
    expect(await readyIn(sim)).toEqual(['etcd-0']);
    await isLeftAlone(sim, textOf({ replicas: 1 }));
  });
});

describe('a first apply that failed for a mistake in etcd.yaml', () => {
  const mistakes: [string, string, string][] = [
    ['an image that no registry has', textOf({ more: ', image: { repository: nowhere/etcd }' }), textOf({})],
    [
      'too much memory',
      textOf({ more: ', pods: { resources: { requests: { memory: 900Gi } } }' }),
      textOf({ more: ', pods: { resources: { requests: { memory: 1Gi } } }' }),
    ],
    [
      'a storage class that makes no volumes',
      textOf({ storage: '{ size: 8Gi, storageClass: empty }' }),
      textOf({ storage: '{ size: 8Gi, storageClass: fast }' }),
    ],
    [
      'a storage class instead of the default one',
      textOf({ storage: '{ size: 8Gi, storageClass: empty }' }),
      textOf({}),
    ],
  ];
  /** Applies until nothing more is written, and the members do not come. */
  const waits = async (sim: SimSet, text: string): Promise<void> => {
    await applyKilled(sim, text, 6);
    sim.pass(30);
    expect(titles(await planned(sim, text))).toContain('wait until all members are ready');
  };

  it.each(mistakes)('ends when the file is mended: %s', async (_what, wrong, right) => {
    const sim = await begun({ from: null });
    await waits(sim, wrong);
    expect(await apply(sim, right)).toBe('done');
    await isLeftAlone(sim, right);
  });

  it('ends with certificates of keelson when those of cert-manager have not come', async () => {
    const sim = await begun({ from: null });
    await applyKilled(sim, textOf({ tls: '{ clients: true, peers: true }' }), 9);
    const right = textOf({ tls: '{ issuer: keelson }' });
    expect(await apply(sim, right)).toBe('done');
    // What the first issuer has left goes when the etcd is founded.
    expect(await apply(sim, right)).toBe('done');
    await isLeftAlone(sim, right);
  });

  it('ends with one member when three have found one node', async () => {
    const sim = await begun({ from: null });
    sim.keepNodes(1);
    await waits(sim, textOf({}));
    expect(await apply(sim, textOf({ replicas: 1 }))).toBe('done');
    await isLeftAlone(sim, textOf({ replicas: 1 }));
  });
});

it('a restore that ended before it replaced data keeps no further members from joining', async () => {
  const wanted = WITH_BACKUPS.replace('replicas: 3', 'replicas: 5');
  for (const at of [14, 16, 17]) {
    const sim = await founded(WITH_BACKUPS);
    await restored(sim, WITH_BACKUPS, sim.start(at));
    sim.pass(30);
    expect(await apply(sim, wanted)).toBe('done');
    expect(await readyIn(sim)).toHaveLength(5);
  }
});
