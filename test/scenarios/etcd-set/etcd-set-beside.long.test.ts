import { describe, expect, it } from 'vitest';
import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import { OWNER } from '../../../src/etcd-cluster/render/names.ts';
import { KUBERNETES } from '../../../src/model/ids.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import { Secret } from '../../../src/model/secret.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import { makeKeyPair } from '../../../src/pki/keys.ts';
import { manualClock } from '../../../src/testing/manual-clock.ts';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import {
  apply,
  BACKUP,
  begun,
  configOf,
  founded,
  planned,
  restored,
  textOf,
  titles,
  tracked,
  WITH_BACKUPS,
} from './etcd-set-cases.ts';

const call = { on: KUBERNETES, signal: new AbortController().signal };
const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'etcd', namespace: 'default' };

/** Founds an etcd with the rendered manifests, as kubectl and GitOps do. */
async function foundedByKubectl(text: string): Promise<SimSet> {
  const sim = await begun({ from: null });
  sim.kubectlApply(etcdSetObjects(configOf(text)));
  sim.pass(30);
  return sim;
}

async function podSpecOf(sim: SimSet): Promise<Readonly<Record<string, unknown>>> {
  const got = await sim.start().kube.get(call, set);
  if (got.is !== 'ok') throw new Error('there is no StatefulSet');
  return (got.object.spec as { template: { spec: Readonly<Record<string, unknown>> } }).template.spec;
}

describe('an etcd that kubectl has founded', () => {
  const withMore = textOf({
    tls: '{ clients: true, peers: true }',
    more: ', pods: { priorityClassName: important }',
  });

  it('needs nothing but the end of its founding', async () => {
    const sim = await foundedByKubectl(withMore);
    expect(titles(await planned(sim, withMore))).toEqual(['forbid members to start without data']);
  });

  it('with manifests of an earlier version, which have no label of keelson’s own, is not changed for that', async () => {
    const sim = await begun({ from: null });
    const unmarked = ({ metadata, ...object }: KubeObject): KubeObject => {
      const { [OWNER]: _owner, ...labels } = metadata.labels ?? {};
      return { ...object, metadata: { ...metadata, labels } } as KubeObject;
    };
    sim.kubectlApply(etcdSetObjects(configOf(withMore)).map(unmarked));
    sim.pass(30);
    expect(titles(await planned(sim, withMore))).toEqual(['forbid members to start without data']);
  });

  it('loses what is taken out of the configuration later', async () => {
    const sim = await foundedByKubectl(withMore);
    expect(await apply(sim, withMore)).toBe('done');
    const before = JSON.stringify(await podSpecOf(sim));
    expect(await apply(sim, textOf({}))).toBe('done');
    const after = JSON.stringify(await podSpecOf(sim));
    for (const taken of ['important', 'etcd-client-tls', 'etcd-server-tls'])
      expect([taken, before.includes(taken), after.includes(taken)]).toEqual([taken, true, false]);
    expect(titles(await planned(sim, textOf({})))).toEqual([]);
  });
});

describe('an upgrade that comes to no end', () => {
  it('is taken back while members still run the version of before', async () => {
    const before = textOf({}).replace('v3.6.8', 'v3.5.32');
    const sim = await founded(before);
    expect(await apply(sim, textOf({ more: ', image: { repository: nowhere/etcd }' }))).toMatch(/^failed/);
    expect(await apply(sim, before)).toBe('done');
    expect(titles(await planned(sim, before))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });
});

describe('a CA that cert-manager has renewed', () => {
  const text = textOf({ tls: '{ issuer: { kind: ClusterIssuer, name: company } }' });
  const secrets = ['etcd-server-tls', 'etcd-client-tls'];
  const restarts = [2, 1, 0].map((n) => `restart etcd-${n}, so that it trusts the renewed CA`);

  const encoded = (text: string) => Buffer.from(text).toString('base64');

  /** Puts another CA into the certificates. */
  async function renewed(sim: SimSet, ca: string, certificates = secrets, leaf = ca): Promise<void> {
    const { kube } = sim.start();
    for (const name of certificates)
      await kube.mergePatch(
        call,
        { apiVersion: 'v1', kind: 'Secret', name, namespace: 'default' },
        { data: { 'ca.crt': encoded(ca), 'tls.crt': encoded(leaf) } },
      );
    sim.pass(120);
  }

  /** The simulation begins at midnight, and certificates are valid from five minutes before they are made. */
  async function caMadeAt(time: string, keys = makeKeyPair('ecdsa-p256')): Promise<string> {
    const own = createIssuer({ clock: manualClock(`2026-01-01T${time}Z`), makeKeyPair: () => keys });
    const { certificate } = await own.createCa({ commonName: 'ca', algorithm: 'ecdsa-p256', validitySeconds: 86_400 });
    return certificate;
  }

  it('with another key is trusted after the next apply, and etcd serves again', async () => {
    const sim = await founded(text);
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:08:20'));
    expect(titles(await planned(sim, text))).toEqual([...restarts, 'wait until all members are ready']);
    expect(await apply(sim, text)).toBe('done');
    expect(titles(await planned(sim, text))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });

  it('that is older than the members, as a company’s may be, is trusted after the next apply', async () => {
    const sim = await founded(text);
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:00:01'), secrets, await caMadeAt('00:08:20'));
    expect(await apply(sim, text)).toBe('done');
    expect(titles(await planned(sim, text))).toEqual([]);
  });

  it('with another key, for peers alone, is trusted after the next apply', async () => {
    const plain = textOf({ tls: '{ clients: false, issuer: { kind: ClusterIssuer, name: company } }' });
    const sim = await founded(plain);
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:08:20'), ['etcd-server-tls']);
    expect(await apply(sim, plain)).toBe('done');
    expect(titles(await planned(sim, plain))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });

  it('with another key, for clients alone, costs etcd no quorum', async () => {
    const sim = await founded(text);
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:08:20'), ['etcd-client-tls']);
    const bringBack = sim.loseNode('etcd-0');
    expect(await planned(sim, text)).toEqual(['set.others-not-ready']);
    bringBack();
    sim.pass(5);
    // Other settings wait until all members accept keelson's certificate.
    const changed = text.replace('tls:', 'heartbeatIntervalMs: 200, tls:');
    expect(titles(await planned(sim, changed))).not.toContain('change StatefulSet etcd');
    expect(await apply(sim, changed)).toBe('done');
    expect(titles(await planned(sim, changed))).toEqual([]);
  });

  it('with the same key is trusted before its old certificate ends, and no member is away meanwhile', async () => {
    const keys = makeKeyPair('ecdsa-p256');
    const sim = await founded(text);
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:08:20', keys));
    expect(await apply(sim, text)).toBe('done');
    sim.pass(300);
    await renewed(sim, await caMadeAt('00:16:40', keys));
    expect(titles(await planned(sim, text))).toEqual(restarts);
    expect(await apply(sim, text)).toBe('done');
    expect(titles(await planned(sim, text))).toEqual([]);
  });
});

describe('volumes that do not grow', () => {
  it('get no larger database', async () => {
    const storage = (size: string) => `{ size: ${size}, storageClass: elastic }`;
    const sim = await founded(textOf({ storage: storage('8Gi') }));
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name: 'etcd-data-etcd-1', namespace: 'default' };
    const status = {
      capacity: { storage: '8Gi' },
      allocatedResourceStatuses: { storage: 'ControllerResizeInfeasible' },
    };
    await sim.start().kube.mergePatch(call, claim, { status });
    const larger = textOf({ storage: storage('32Gi'), more: ', quotaBackendBytes: 8Gi' });
    expect(await apply(sim, larger)).toMatch(/^failed: volume etcd-data-etcd-1 was not expanded: it has 8Gi/);
    const pod = await sim
      .start()
      .kube.get(call, { apiVersion: 'v1', kind: 'Pod', name: 'etcd-2', namespace: 'default' });
    expect(JSON.stringify(pod)).toContain(`--quota-backend-bytes=${2 * 2 ** 30}`);
  });
});

describe('volumes of another user', () => {
  it('end the founding at once, and are named with their cure', async () => {
    const sim = await begun({ from: null });
    sim.rules.owner = 0;
    const process = sim.start();
    expect(await apply(sim, textOf({}), process)).toMatch(/^failed: etcd-\d may not write to its volume/);
    expect(process.clock.monotonicMs()).toBeLessThan(60_000);
    sim.rules.owner = 1000;
    expect(await apply(sim, textOf({ more: ', pods: { user: 1000 }' }))).toBe('done');
  });

  it('can get the right owner, and the next apply waits for no kubelet', async () => {
    const sim = await begun({ from: null });
    sim.rules.owner = 0;
    expect(await apply(sim, textOf({}))).toMatch(/may not write to its volume/);
    sim.rules.owner = null;
    const process = sim.start();
    const before = process.clock.monotonicMs();
    expect(await apply(sim, textOf({}), process)).toBe('done');
    expect(process.clock.monotonicMs() - before).toBeLessThan(60_000);
  });
});

describe('a further member whose volume belongs to another user', () => {
  it('is named at once, and joins when the volume is its own', async () => {
    const sim = await founded();
    sim.rules.owner = 0;
    const process = sim.start();
    const before = process.clock.monotonicMs();
    expect(await apply(sim, textOf({ replicas: 5 }), process)).toMatch(/^failed: etcd-3 may not write to its volume/);
    expect(process.clock.monotonicMs() - before).toBeLessThan(60_000);
    sim.rules.owner = null;
    expect(await apply(sim, textOf({ replicas: 5 }))).toBe('done');
    expect(titles(await planned(sim, textOf({ replicas: 5 })))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });
});

describe('a namespace that takes no pods without limits', () => {
  it('is named as the reason why members do not start', async () => {
    const sim = await begun({ from: null });
    sim.rules.quota = true;
    expect(await apply(sim, textOf({}))).toContain('must specify limits.memory');
  });
});

describe('a namespace whose pods may call nobody', () => {
  const denied = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'default-deny', namespace: 'default' },
    spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
  };

  it('lets members reach one another, as long as it is so', async () => {
    const sim = await founded();
    sim.kubectlApply([denied]);
    expect(titles(await planned(sim, textOf({})))).toEqual(['create NetworkPolicy etcd-egress']);
    expect(await apply(sim, textOf({}))).toBe('done');
    await sim.start().kube.remove(call, { ...denied, name: 'default-deny' });
    expect(titles(await planned(sim, textOf({})))).toEqual(['remove NetworkPolicy etcd-egress']);
  });

  it('lets backups reach members and targets, as long as there are backups', async () => {
    const sim = await founded(WITH_BACKUPS);
    sim.kubectlApply([denied]);
    const both = ['etcd-egress', 'etcd-backup'].map((name) => `create NetworkPolicy ${name}`);
    expect(titles(await planned(sim, WITH_BACKUPS))).toEqual(both);
    expect(await apply(sim, WITH_BACKUPS)).toBe('done');
    expect(titles(await planned(sim, textOf({})))).toContain('remove NetworkPolicy etcd-backup');
    expect(await apply(sim, textOf({}))).toBe('done');
    expect(titles(await planned(sim, textOf({})))).toEqual([]);
  });
});

describe('an etcd that Argo CD tracks by label', () => {
  it('is keelson’s own, and stays tracked', async () => {
    const sim = await begun({ from: null });
    sim.kubectlApply(etcdSetObjects(configOf(textOf({}))).map(tracked));
    sim.pass(30);
    expect(await apply(sim, textOf({}))).toBe('done');
    expect(await apply(sim, textOf({ more: ', heartbeatIntervalMs: 200' }))).toBe('done');
    const got = await sim.start().kube.get(call, set);
    const { labels = {} } = got.is === 'ok' ? got.object.metadata : {};
    expect(labels['app.kubernetes.io/instance']).toBe('platform');
  });
});

describe('a restore of an etcd on Kubernetes', () => {
  it('refuses the backup of another etcd with the same name', async () => {
    const sim = await founded(WITH_BACKUPS);
    const own = 'u';
    expect(await restored(sim, WITH_BACKUPS, sim.start(), { clusterUid: 'another' })).toBe('restore.other-cluster');
    expect(await restored(sim, WITH_BACKUPS, sim.start(), { clusterUid: own })).toBe('done');
  });

  it.each(['3.5.21', '3.6.4'])(
    'works with the image of %s that Kubernetes built, which has no etcdutl',
    async (version) => {
      const image = `image: { repository: registry.k8s.io/etcd, tag: ${version}-0 }`;
      const text = textOf({ version: `v${version}`, more: `${BACKUP}, ${image}` });
      const sim = await founded(text);
      expect(await restored(sim, text, sim.start(), { etcdVersion: version })).toBe('done');
    },
  );

  it('takes the backup of the etcd that was reset before', async () => {
    const sim = await founded(WITH_BACKUPS);
    const retired = { folder: 'retired-before', isThere: true };
    expect(await restored(sim, WITH_BACKUPS, sim.start(), { clusterUid: 'before', retired })).toBe('done');
  });
});

it('gives backups the SSH key of before, too: targets may not know the new one yet', async () => {
  const sim = await founded(WITH_BACKUPS);
  const { vault, kube } = sim.start();
  for (const [name, key] of Object.entries({ 'ssh-before': 'old', ssh: 'new' }))
    await vault.storeBackupAccess(name, new Secret(key));
  expect(titles(await planned(sim, WITH_BACKUPS))).toEqual(['schedule backups']);
  expect(await apply(sim, WITH_BACKUPS)).toBe('done');
  const secret = { apiVersion: 'v1', kind: 'Secret', name: 'etcd-backup', namespace: 'default' };
  const got = await kube.get(call, secret);
  expect(got).toMatchObject({ object: { data: { 'ssh-before': btoa('old'), ssh: btoa('new') } } });
});
