import { describe, expect, it } from 'vitest';
import { stamped } from '../../src/desired/network.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import { addonsApplied } from '../../src/steps/objects/addons-applied.ts';
import { podNetwork } from '../../src/steps/objects/pod-network.ts';
import { rightsGiven } from '../../src/steps/objects/rights-given.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { objectStep } from './object-steps.ts';

// The steps for add-ons, the pod network and namespaces. The cases run in turn, because each is a cluster.yaml for the whole cluster.

const plane = await useControlPlane();
const { api, call } = plane;

const OWN = { addons: ['./own.yaml'] };
const addon = (...objects: readonly KubeObject[]) => objectStep(plane, addonsApplied, OWN, objects);
const network = (...objects: readonly KubeObject[]) =>
  objectStep(plane, podNetwork, { network: { cni: { kind: 'manifest', manifests: ['./own.yaml'] } } }, objects);
const spaces = (...namespaces: readonly object[]) => objectStep(plane, rightsGiven, { namespaces });

const exists = async (object: KubeObject) => (await api.get(call, refOf(object))).is === 'ok';
const podWith = (image: string) => ({ containers: [{ name: 'main', image }] });

function job(name: string, hook: string, image = 'tool:1'): KubeObject {
  const metadata = { name, namespace: 'default', annotations: { 'helm.sh/hook': hook } };
  const spec = { template: { spec: { ...podWith(image), restartPolicy: 'Never' } } };
  return { apiVersion: 'batch/v1', kind: 'Job', metadata, spec };
}

describe.each([
  ['addon', addon],
  ['network', network],
])('Helm’s hooks in the file of %s', (name, listing) => {
  it('are applied only if they run at an installation or an upgrade', async () => {
    const hooks = ['pre-delete', 'test, post-rollback', 'post-install,pre-delete'].map((hook, n) =>
      job(`${name}-${n}`, hook),
    );
    expect(await listing(...hooks).plan()).toEqual([
      `apply Job default/${name}-2 of ./own.yaml:5`,
      `skip Job default/${name}-0 of ./own.yaml:1: it is a pre-delete hook`,
      `skip Job default/${name}-1 of ./own.yaml:3: it is a test, post-rollback hook`,
    ]);
    await listing(...hooks).apply();
    expect(await Promise.all(hooks.map(exists))).toEqual([false, false, true]);
  });

  it('are deleted if an earlier keelson has started them, and stay if Helm has', async () => {
    const [ours, helms] = [job(`${name}-ours`, 'pre-delete'), job(`${name}-helms`, 'pre-delete')];
    ok(await api.apply(call, stamped({ object: ours, where: '' }).object));
    await plane.create(helms);
    expect(await listing(ours, helms).plan()).toEqual([
      `delete Job default/${name}-ours of ./own.yaml:1: it is a pre-delete hook, which an earlier keelson has started`,
    ]);
    await listing(ours, helms).apply();
    expect([await exists(ours), await exists(helms)]).toEqual([false, true]);
  });
});

const namespace = (name: string, labels = {}): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name, labels },
});

describe('a namespace for editors', () => {
  /** Returns the API server's answer to a pod that mounts a control plane's keys. */
  async function hostPod(namespace: string): Promise<string> {
    const spec = { ...podWith('tool:1'), volumes: [{ name: 'keys', hostPath: { path: '/etc/kubernetes' } }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'host', namespace }, spec };
    return (await api.create(call, pod, { dryRun: true })).is;
  }
  const editors = ['ci'];

  it('refuses host paths if keelson has created it, until its entry allows them', async () => {
    await spaces({ name: 'shop', editors }, { name: 'led', admins: ['lead'] }).apply();
    expect([await hostPod('shop'), await hostPod('led')]).toEqual(['refused', 'refused']);
    await spaces({ name: 'shop', editors, podSecurity: 'privileged' }).apply();
    expect(await hostPod('shop')).toBe('ok');
  });

  it('keeps its level if it exists', async () => {
    await plane.create(namespace('theirs'));
    await spaces({ name: 'earlier' }).apply();
    await spaces({ name: 'earlier', editors }, { name: 'theirs', editors }).apply();
    expect([await hostPod('earlier'), await hostPod('theirs')]).toEqual(['ok', 'ok']);
  });
});
