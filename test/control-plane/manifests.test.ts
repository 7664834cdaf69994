import { describe, expect, it } from 'vitest';
import { stamped } from '../../src/desired/network.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import { FREE_TEXT } from '../../src/steps/lib/types.ts';
import { addonsApplied } from '../../src/steps/objects/addons-applied.ts';
import { leftToOthers } from '../../src/steps/objects/foreign-objects.ts';
import { podNetwork } from '../../src/steps/objects/pod-network.ts';
import { rightsGiven } from '../../src/steps/objects/rights-given.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import type { ObjectStep } from './object-steps.ts';
import { objectStep } from './object-steps.ts';
import { applyAs, patchAs } from './requests.ts';

// The steps for add-ons, the pod network and namespaces. The cases run in turn, because each is a cluster.yaml for the whole cluster.

const plane = await useControlPlane();
const { api, call } = plane;

const OWN = { addons: ['./own.yaml'] };
const addon = (...objects: readonly KubeObject[]) => objectStep(plane, addonsApplied, OWN, objects);
const network = (...objects: readonly KubeObject[]) =>
  objectStep(plane, podNetwork, { network: { cni: { kind: 'manifest', manifests: ['./own.yaml'] } } }, objects);
const spaces = (...namespaces: readonly object[]) => objectStep(plane, rightsGiven, { namespaces });

const exists = async (object: KubeObject) => (await api.get(call, refOf(object))).is === 'ok';
const live = async (object: KubeObject) => ok(await api.get(call, refOf(object))).object;
const warnings = async (step: ObjectStep) => leftToOthers(await step.view()).map(({ message }) => message);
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
      `create Job default/${name}-2 of ./own.yaml:5`,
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

  it('gets baseline with its first editors if it exists, and keeps that level', async () => {
    await plane.create(namespace('theirs'));
    await spaces({ name: 'earlier' }).apply();
    const step = spaces({ name: 'earlier', editors }, { name: 'theirs', editors });
    expect(await step.plan()).toEqual([
      'change the existing namespace earlier: Pod Security none -> baseline',
      'change the existing namespace theirs: label it as managed by keelson, Pod Security none -> baseline',
      'editors in earlier: add ci',
      'editors in theirs: add ci',
    ]);
    await step.apply();
    expect([await hostPod('earlier'), await hostPod('theirs')]).toEqual(['refused', 'refused']);
  });

  it('does not lose its level with its podSecurity line', async () => {
    await spaces({ name: 'strict', editors, podSecurity: 'restricted' }).apply();
    expect(await spaces({ name: 'strict', editors }).plan()).toEqual([
      'access.editor-root: ci could become root on a node through the namespace strict: it would lose the level restricted',
    ]);
  });

  it('gets no editors without podSecurity if its pods need more than baseline', async () => {
    await plane.create(namespace('agents'));
    const spec = { ...podWith('tool:1'), hostNetwork: true };
    await plane.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'agent', namespace: 'agents' }, spec });
    expect(await spaces({ name: 'agents', editors }).plan()).toEqual([
      expect.stringMatching(/^access\.editor-root: ci could become root .* agent: host namespaces/),
    ]);
  });
});

const map = (name: string, data: object): KubeObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default' },
  data,
});

describe('an object that keelson has not made', () => {
  it.each([
    ['addon', addon],
    ['network', network],
  ])('is not overwritten by the file of %s until somebody hands it over', async (name, listing) => {
    await applyAs(plane, 'terraform', map(name, { a: '1' }));
    const step = listing(map(name, { a: '2' }));
    expect(await step.plan()).toEqual([
      `kube.foreign: keelson does not overwrite objects that it has not created: ConfigMap default/${name} (./own.yaml:1, managed by terraform)`,
    ]);
    expect(await step.check()).toMatchObject({
      finding: {
        action: expect.stringContaining(`kubectl annotate -n default configmap ${name} keelson.dev/applied=`),
      },
    });
    await patchAs(plane, 'kubectl-annotate', map(name, {}), {
      metadata: { annotations: { 'keelson.dev/applied': '' } },
    });
    await step.apply();
    expect((await live(map(name, {}))).data).toEqual({ a: '2' });
  });

  it('may be changed by a file if a controller has created it as its default', async () => {
    await plane.create(map('defaults', {}));
    await patchAs(plane, 'calico-node', map('defaults', {}), { data: { a: '1' } });
    await addon(map('defaults', { a: '2' })).apply();
    expect((await live(map('defaults', {}))).data).toEqual({ a: '2' });
  });

  it('is neither taken by a named add-on, nor deleted if an earlier keelson has taken it', async () => {
    const [listed, unlisted] = [
      objectStep(plane, addonsApplied, { addons: ['node-problem-detector'] }),
      objectStep(plane, addonsApplied, {}),
    ];
    const manifests = (await listed.view()).desired.addons.flatMap((one) => one.manifests);
    const binding = manifests.find(({ object }) => object.kind === 'ClusterRoleBinding')?.object as KubeObject;
    const { name } = binding.metadata;
    await applyAs(plane, 'kubectl', { ...binding, metadata: { name }, subjects: [] });
    expect(await listed.plan()).toEqual([
      expect.stringMatching(/^kube.foreign: .*ClusterRoleBinding .* managed by kubectl/),
    ]);

    for (const { object } of manifests) ok(await api.apply(call, object, { force: true }));
    expect([await listed.plan(), await unlisted.plan()]).toEqual([[], []]);
    expect(await warnings(unlisted)).toEqual([
      `cluster.yaml no longer lists the add-on node-problem-detector, but keelson does not delete it: somebody else has also applied its ClusterRoleBinding ${name} (field manager kubectl)`,
    ]);

    ok(await api.remove(call, refOf(binding)));
    await listed.apply();
    await patchAs(plane, 'kubectl-edit', binding, { subjects: [{ kind: 'User', name: 'somebody' }] });
    await unlisted.apply();
    expect(await exists(binding)).toBe(false);
  });
});

describe('a GitOps tool', () => {
  it('has not taken an object over by adding a finalizer', async () => {
    await addon(map('release', { version: '1' })).apply();
    await patchAs(plane, 'helm-controller', map('release', {}), { metadata: { finalizers: ['fluxcd.io/finalizer'] } });
    await addon(map('release', { version: '2' })).apply();
    expect((await live(map('release', {}))).data).toEqual({ version: '2' });
  });

  it('has not taken an object over by writing its results to other fields', async () => {
    await addon(map('application', { version: '1' })).apply();
    await patchAs(plane, 'argocd-application-controller', map('application', {}), { data: { health: 'good' } });
    await addon(map('application', { version: '2' })).apply();
    expect((await live(map('application', {}))).data).toEqual({ version: '2', health: 'good' });
  });

  it.each([
    ['kustomize-controller', (object: KubeObject) => applyAs(plane, 'kustomize-controller', object)],
    [
      'argocd-controller',
      (object: KubeObject) =>
        patchAs(plane, 'argocd-controller', object, {
          metadata: { annotations: { 'argocd.argoproj.io/tracking-id': 'x' } },
        }),
    ],
  ])('keeps what %s has applied, and the plan names the changed manifest', async (name, takeOver) => {
    const [first, next] = [addon(map(name, { version: '1' })), addon(map(name, { version: '2' }))];
    await first.apply();
    await takeOver(map(name, { version: '1' }));
    expect([await warnings(first), await next.plan(), await warnings(next)]).toEqual([
      [],
      [],
      [
        `./own.yaml: keelson skips the manifests of objects that a GitOps tool manages: ConfigMap default/${name} (${name})`,
      ],
    ]);
  });
});

it('a namespace keeps the labels of its file when it gets an entry', async () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted', 'istio-injection': 'enabled' };
  const bank = namespace('bank', labels);
  await addon(bank).apply();
  const spec = { ...OWN, namespaces: [{ name: 'bank', viewers: ['auditor'] }] };
  await objectStep(plane, rightsGiven, spec, [bank]).apply();
  expect((await live(bank)).metadata.labels).toMatchObject(labels);
  expect(await objectStep(plane, addonsApplied, spec, [bank]).plan()).toEqual([]);
});

it('a quota keeps a key that somebody has added, and edited default requests are set again', async () => {
  const step = spaces({ name: 'limited', quota: { cpu: 4 } });
  await step.apply();
  const own = (kind: string): KubeObject => ({
    apiVersion: 'v1',
    kind,
    metadata: { name: 'keelson', namespace: 'limited' },
  });
  await patchAs(plane, 'kubectl-edit', own('ResourceQuota'), { spec: { hard: { 'services.loadbalancers': '1' } } });
  expect(await step.plan()).toEqual([]);
  await patchAs(plane, 'kubectl-edit', own('LimitRange'), {
    spec: { limits: [{ type: 'Container', defaultRequest: { cpu: '2' } }] },
  });
  expect(await step.plan()).toEqual(['default requests of containers in limited: cpu 2 -> 100m']);
  await step.apply();
});

describe('the plan', () => {
  function web(image: string, labels = {}, replicas = 2): KubeObject {
    const template = { metadata: { labels: { app: 'web' } }, spec: podWith(image) };
    const spec = { replicas, selector: { matchLabels: { app: 'web' } }, template };
    return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web', namespace: 'default', labels }, spec };
  }
  /** Returns the risk, the plan's lines, and the changed lines of their diffs. */
  async function shown(step: ObjectStep): Promise<string[]> {
    const check = await step.check();
    if (check.is !== 'needed') return [check.is];
    const lines = check.changes.flatMap(({ summary, diff = [] }) => [
      summary,
      ...diff.filter((line) => /^[+-]/.test(line)),
    ]);
    return [check.risk ?? 'safe', ...lines.map((line) => line.replace(/^([+-])[ -]+/, '$1 '))];
  }

  it('shows old and new values, and is disruptive only if pods restart or go', async () => {
    const title = 'Deployment default/web of ./own.yaml:1';
    expect(await shown(addon(web('web:1')))).toEqual(['safe', `create ${title}`]);
    await addon(web('web:1')).apply();
    for (const listing of [addon, network])
      expect(await shown(listing(web('web:2')))).toEqual([
        'disruptive',
        `change ${title}: its pods restart`,
        '- image: web:1',
        '+ image: web:2',
      ]);
    expect(await shown(addon(web('web:1', { team: 'a' })))).toEqual([
      'safe',
      `change ${title}`,
      '+ labels:',
      '+ team: a',
    ]);
    expect(await shown(addon(web('web:1', {}, 1)))).toEqual([
      'disruptive',
      `change ${title}: some of its pods are deleted`,
      '- replicas: 2',
      '+ replicas: 1',
    ]);
  });

  it('names the keys of a Secret, and never its data', async () => {
    const secret = (password: string) => ({
      ...map('login', {}),
      kind: 'Secret',
      metadata: { name: 'login', namespace: 'default', annotations: { copy: password } },
      stringData: { user: 'the-user', password },
    });
    await addon(secret('first-word')).apply();
    expect(await shown(addon(secret('next-word')))).toEqual([
      'disruptive',
      'change Secret default/login of ./own.yaml:1',
      '- password: (hidden)',
      '+ password: (hidden, new value)',
    ]);
    const all = JSON.stringify(await addon(secret('next-word')).check());
    for (const text of ['the-user', 'first-word', 'next-word'])
      expect(all).not.toMatch(new RegExp(`${text}|${btoa(text)}`));
  });

  it('hides a private key in another kind', async () => {
    const keyed = (line: string) =>
      map('keyed', {
        'a.key': `-----BEGIN EC PRIVATE KEY-----\n${line}\n-----END EC PRIVATE KEY-----\n`,
        line: line[0],
      });
    await addon(keyed('first')).apply();
    const check = await addon(keyed('second')).check();
    const onTerminal = JSON.stringify(check.is === 'needed' && check.changes.map((change) => change[FREE_TEXT]));
    expect(onTerminal).toContain('line: s');
    expect(JSON.stringify([check, onTerminal])).not.toMatch(/first|second/);
  });

  it('names who gets a role by a file, and what the API server refuses', async () => {
    const binding = {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRoleBinding',
      metadata: { name: 'support' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'User', name: 'vendor' }],
    };
    expect(await addon(binding, map('wrong', { 'a b': '1' })).plan()).toEqual([
      'create ClusterRoleBinding support of ./own.yaml:1: the role cluster-admin for vendor',
      'create ConfigMap default/wrong of ./own.yaml:3',
      expect.stringMatching(/^warning for ConfigMap default\/wrong: its dry run fails: .*Invalid value: "a b"/),
    ]);
  });

  it('runs a Job again when its pod has changed', async () => {
    await addon(job('migrate', 'post-upgrade')).apply();
    const next = addon(job('migrate', 'post-upgrade', 'tool:2'));
    expect(await shown(next)).toEqual([
      'disruptive',
      'replace Job default/migrate of ./own.yaml:1: it runs again, and its running pods are deleted',
    ]);
    await next.apply();
    expect(JSON.stringify(await live(job('migrate', '')))).toContain('tool:2');
  });

  it('keeps a Job whose successor the API server would refuse', async () => {
    const old = job('kept', 'post-upgrade');
    await addon(old).apply();
    const { uid } = (await live(old)).metadata;
    for (const one of [old, job('kept', 'post-upgrade', 'tool:2')]) {
      const wrong = addon({ ...one, metadata: { ...one.metadata, labels: { version: '1.2+build' } } });
      await expect(wrong.apply()).rejects.toThrow('1.2+build');
      expect((await live(old)).metadata.uid).toBe(uid);
    }
  });

  it('shows no value that others have added to an object', async () => {
    await addon(map('shared', { a: '1', z: '1' })).apply();
    await patchAs(plane, 'kubectl-edit', map('shared', {}), { data: { password: 'only-live' } });
    const check = JSON.stringify(await addon(map('shared', { a: '2', z: '1' })).check());
    expect([check.includes('only-live'), check.includes('z: ')]).toEqual([false, true]);
  });

  it('warns when running pods violate a new Pod Security level or quota', async () => {
    await plane.create(namespace('used'));
    const containers = [{ name: 'main', image: 'tool:1', resources: { requests: { cpu: '20' } } }];
    await plane.create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'large', namespace: 'used' },
      spec: { containers },
    });
    await spaces({ name: 'used', podSecurity: 'baseline', quota: { cpu: 40, pods: 9 } }).apply();
    expect(await spaces({ name: 'used', podSecurity: 'restricted', quota: { cpu: 16 } }).plan()).toEqual([
      'change the existing namespace used: Pod Security baseline -> restricted',
      'warning for Namespace used: existing pods in namespace "used" violate the new PodSecurity enforce level "restricted:latest"',
      expect.stringMatching(/^warning for Namespace used: large: allowPrivilegeEscalation/),
      'quota in used: cpu 40 -> 16, pods 9 -> none',
      'warning for ResourceQuota used/keelson: requests.cpu is at 20 already, above 16, so new pods are refused, also after a drain',
    ]);
  });
});

it('a quota adds no default request that the namespace’s own LimitRange gives', async () => {
  const step = spaces({ name: 'ranged', quota: { cpu: 4, memory: '8Gi' } });
  await step.apply();
  const range = (name: string, limits: readonly object[] = []): KubeObject => ({
    apiVersion: 'v1',
    kind: 'LimitRange',
    metadata: { name, namespace: 'ranged' },
    spec: { limits },
  });
  await plane.create(range('memory', [{ type: 'Container', default: { memory: '64Mi' } }]));
  await step.apply();
  expect((await live(range('keelson'))).spec).toEqual({
    limits: [{ type: 'Container', defaultRequest: { cpu: '100m' } }],
  });
  await plane.create(range('cpu', [{ type: 'Container', max: { cpu: '50m' } }]));
  await step.apply();
  expect(await Promise.all(['keelson', 'memory', 'cpu'].map((name) => exists(range(name))))).toEqual([
    false,
    true,
    true,
  ]);
});

it('an object waits for a webhook that was applied just before it', async () => {
  const template = { metadata: { labels: { app: 'hook' } }, spec: podWith('hook:1') };
  const server = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'hook', namespace: 'default' },
    spec: { selector: { matchLabels: { app: 'hook' } }, template },
  };
  const hook = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'starting' },
    webhooks: [
      {
        name: 'starting.example.com',
        clientConfig: { service: { namespace: 'default', name: 'hook' } },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'], operations: ['CREATE'] }],
        objectSelector: { matchLabels: { checked: 'yes' } },
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
      },
    ],
  };
  const pool = { ...map('pool', {}), metadata: { name: 'pool', namespace: 'default', labels: { checked: 'yes' } } };
  await plane.create(hook);
  await plane.until('the webhook is called', async () => (await api.preview(call, pool)).is === 'refused');
  const notes: string[] = [];
  const applied = addon(server, pool).apply((note) => notes.push(note));
  await expect.poll(() => notes[0]).toMatch(/^waiting for the new pods: .*failed calling webhook/);
  ok(await api.remove(call, refOf(hook)));
  await applied;
  expect(await exists(pool)).toBe(true);
});

describe('a file whose objects state no namespace', () => {
  const account = (name: string): KubeObject => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } });
  const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata: { name: 'tool' } };

  it('is refused until its entry has one', async () => {
    const file = [namespace('tool'), account('tool'), role];
    expect(await addon(...file).plan()).toEqual([
      'config.addon: ./own.yaml has objects that state no namespace: ServiceAccount tool (./own.yaml:3)',
    ]);
    const step = objectStep(plane, addonsApplied, { addons: [{ file: './own.yaml', namespace: 'tool' }] }, file);
    expect(await step.plan()).toEqual([
      'create Namespace tool of ./own.yaml:1',
      'create ServiceAccount tool/tool of ./own.yaml:3',
      'create ClusterRole tool of ./own.yaml:5',
    ]);
    await step.apply();
    expect(await exists({ ...account('tool'), metadata: { name: 'tool', namespace: 'tool' } })).toBe(true);
  });

  it('stays in default if an earlier keelson has put it there', async () => {
    ok(await api.apply(call, stamped({ object: account('earlier'), where: '' }).object));
    expect(await addon(account('earlier')).plan()).toEqual([]);
    await addon(account('earlier'), account('later')).apply();
  });
});
