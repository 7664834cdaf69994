import { setTimeout } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { KubeApi } from '../../src/ports/kube-api.ts';
import { listAll, listFacts } from '../../src/ports/kube-list.ts';
import { evictionContract } from '../contract/kube-eviction.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { deployment, node } from './objects.ts';
import { applyAs } from './requests.ts';

// etcd is compacted every two seconds instead of every five minutes, so that a continue token expires soon.
const plane = await useControlPlane({ flags: { 'kube-apiserver': ['--etcd-compaction-interval=2s'] } });
const { api, call } = plane;
const CONFIG_MAP = { apiVersion: 'v1', kind: 'ConfigMap' };

function configMap(name: string, data: object = {}, labels = {}): KubeObject {
  return { ...CONFIG_MAP, metadata: { name, namespace: 'default', labels }, data };
}

describe('a list of several pages', async () => {
  const names = Array.from({ length: 510 }, (_, n) => `paged-${String(n).padStart(3, '0')}`);
  const selection = { labels: 'paged' };
  await plane.create(...names.map((name) => configMap(name, {}, { paged: 'yes' })));

  it('has each object once', async () => {
    const listed = await listFacts(api, call, CONFIG_MAP, selection, ({ metadata }) => [metadata.name]);
    expect(listed).toEqual({ is: 'ok', objects: names });
  });

  it('begins again when its continue token has expired, and shows the newer state', async () => {
    const answers: string[] = [];
    const slow: KubeApi['list'] = async (...request) => {
      if (answers.length === 1) {
        ok(await api.remove(call, refOf(configMap('paged-000'))));
        await plane.until('the token expires', async () => (await api.list(...request)).is === 'expired');
      }
      const page = await api.list(...request);
      answers.push(page.is);
      return page;
    };
    const { objects } = ok(await listAll({ list: slow }, call, CONFIG_MAP, selection));
    expect(answers.slice(0, 3)).toEqual(['ok', 'expired', 'ok']);
    expect(objects.map(({ metadata }) => metadata.name)).toEqual(names.slice(1));
  });
});

describe('server-side apply of a whole object', () => {
  const plain = deployment('agent', 0);
  const tuned = deployment('agent', 0, { priorityClassName: 'system-node-critical', dnsPolicy: 'Default' });
  const podSpec = ({ spec }: KubeObject) => (spec as { template: { spec: object } }).template.spec;

  it('removes what kubectl has set, as the preview shows, and keeps its labels', async () => {
    await applyAs(plane, 'kubectl', { ...tuned, metadata: { name: 'agent', labels: { team: 'a' } } });
    expect(podSpec(ok(await api.preview(call, plain)).object)).toMatchObject({ dnsPolicy: 'Default' });

    const shown = ok(await api.preview(call, plain, { whole: true })).object;
    expect(podSpec(ok(await api.get(call, refOf(plain))).object)).toMatchObject({ dnsPolicy: 'Default' });
    // The Deployment's controller writes its status, which is a conflict for a caller that has read the object before.
    await plane.until('the apply succeeds', async () => (await api.apply(call, plain, { whole: true })).is === 'ok');
    const { object } = ok(await api.get(call, refOf(plain)));

    expect(podSpec(object)).toMatchObject({ dnsPolicy: 'ClusterFirst' });
    expect(podSpec(object)).not.toHaveProperty('priorityClassName');
    expect(object.metadata.labels).toEqual({ team: 'a' });
    expect(object.spec).toEqual(shown.spec);
  });
});

describe('with the real controllers', () => {
  evictionContract(async () => {
    await plane.create(node('worker-0'));
    return { api, on: call.on, image: 'none', pause: () => setTimeout(500) };
  });
});
