import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { run } from '../../lab/bundle/command.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import { readCharts } from '../../src/operations/open/charts.ts';
import { FREE_TEXT } from '../../src/steps/lib/types.ts';
import { addonsApplied } from '../../src/steps/objects/addons-applied.ts';
import { releasesOfOthers, unlistedReleases } from '../../src/steps/objects/chart-plan.ts';
import { keptObjects } from '../../src/steps/objects/dropped-objects.ts';
import { podNetwork } from '../../src/steps/objects/pod-network.ts';
import { known, openVault } from '../../src/testing/views/scene.ts';
import { useHelm } from '../e2e/charts.ts';
import { ok, useControlPlane } from './control-plane.ts';
import { objectStep } from './object-steps.ts';
import { applyAs, patchAs } from './requests.ts';

// The real helm installs small charts. Each case has a release and a namespace of its own.

await useHelm();
const plane = await useControlPlane();
const { api, call } = plane;
const folder = mkdtempSync(join(tmpdir(), 'keelson-charts-'));
afterAll(() => rmSync(folder, { recursive: true }));
await plane.pool('nodes', 2);

const SETTINGS =
  'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\ndata: { colour: "{{ .Values.colour | default "red" }}" }\n';
const KEY = `apiVersion: v1
kind: Secret
metadata: { name: key }
data: { key: {{ dig "data" "key" (randAlpha 16 | b64enc) (lookup "v1" "Secret" .Release.Namespace "key") }} }
stringData: { password: "{{ .Values.password }}" }
`;
const workload = (kind: string) => `apiVersion: apps/v1
kind: ${kind}
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web }, annotations: { test/ready: "{{ .Values.ready | default "True" }}" } }
    spec: { containers: [{ name: web, image: "web:{{ .Values.tag | default 1 }}" }] }
`;
/** No container runs here, so helm waits for this hook until the test ends it. */
const hook = (event: string) => `{{ if .Values.hook }}
apiVersion: v1
kind: Pod
metadata: { name: hook, annotations: { helm.sh/hook: ${event} } }
spec: { restartPolicy: Never, containers: [{ name: main, image: tool }] }
{{ end }}
`;
const crd = (plural: string, description: string) =>
  stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.com` },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural, kind: `Of${plural}` },
      versions: [
        { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', description } } },
      ],
    },
  });

/** Writes a chart and its values, and returns the step for a cluster.yaml that lists it. */
async function listing(
  name: string,
  files: Record<string, string>,
  values: object = {},
  version = '1.0.0',
  servers = plane,
  params = {},
) {
  const chart = join(folder, name);
  rmSync(chart, { recursive: true, force: true });
  for (const [path, text] of Object.entries({
    'Chart.yaml': stringify({ apiVersion: 'v2', name, version }),
    ...files,
  })) {
    const file = join(chart, /\/|^Chart/.test(path) ? path : `templates/${path}.yaml`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  writeFileSync(`${chart}.yaml`, stringify(values));
  const spec = { addons: [{ chart, name, namespace: name, values: `${chart}.yaml` }] };
  const { config } = (await objectStep(plane, addonsApplied, spec).view()).desired;
  return objectStep(servers, addonsApplied, spec, [], (await readCharts(config, folder)).charts, params);
}

const helm = (namespace: string, ...args: string[]) =>
  run(['helm', ...args, '-n', namespace, '--kubeconfig', plane.kubeconfig]);
const history = async (name: string): Promise<string[]> =>
  JSON.parse(await helm(name, 'history', name, '-o', 'json')).map(({ status }: { status: string }) => status);
const ref = (namespace: string, kind: string, name: string, apiVersion = 'v1') => ({
  apiVersion,
  kind,
  namespace,
  name,
});
const dataOf = async (namespace: string, kind = 'ConfigMap', name = 'settings') =>
  ok(await api.get(call, ref(namespace, kind, name))).object.data as Record<string, string>;

describe.concurrent('a chart', () => {
  it('becomes a release, and keeps its generated key; plans name changed values, but no password', async () => {
    const files = { settings: SETTINGS, key: KEY, web: workload('Deployment') };
    const first = await listing('shop', files, { password: 'first-secret', colour: 'blue' });
    expect(await first.plan()).toEqual([
      'helm installs the release shop/shop: shop 1.0.0',
      'create Secret shop/key',
      'create ConfigMap shop/settings',
      'create Deployment shop/web',
    ]);
    await first.apply();
    expect((await first.view()).facts.kube).toMatchObject({
      value: { cluster: { workloads: [{ name: 'web', ready: 1, addon: true }] } },
    });
    const { key } = await dataOf('shop', 'Secret', 'key');
    expect(await (await listing('shop', files, { colour: 'blue', password: 'first-secret' })).plan()).toEqual([]);

    // Somebody has edited a field that the chart sets.
    await patchAs(plane, 'kubectl-edit', ok(await api.get(call, ref('shop', 'ConfigMap', 'settings'))).object, {
      data: { colour: 'green' },
    });
    const second = await listing('shop', files, { password: 'second-secret', tag: 2 }, '1.1.0');
    const check = await second.check();
    expect(check).toMatchObject({ risk: 'disruptive' });
    const freeText = check.is === 'needed' ? check.changes.flatMap((change) => change[FREE_TEXT] ?? []) : [];
    expect(JSON.stringify([check, freeText])).not.toMatch(new RegExp(`-secret|blue|${key}`));
    expect(freeText).toEqual(expect.arrayContaining(['-  colour: [redacted]', '+  colour: red']));
    for (const line of ['-  colour: (hidden)', '+  colour: (hidden)', 'image: web:2'])
      expect(JSON.stringify(check)).toContain(line);
    expect(await second.plan()).toEqual([
      'helm upgrades the release shop/shop: from shop 1.0.0 to shop 1.1.0',
      'new values for password and tag',
      'the chart’s defaults for colour',
      'change Secret shop/key',
      'change ConfigMap shop/settings',
      'change Deployment shop/web: its pods restart',
    ]);
    await second.apply();
    expect([(await dataOf('shop', 'Secret', 'key')).key, await dataOf('shop')]).toEqual([key, { colour: 'red' }]);
    expect(await history('shop')).toEqual(['superseded', 'deployed']);
  });

  it('shows what helm undoes in the cluster, and not what it leaves', async () => {
    const web = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations:
spec:
  replicas: 1
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - { name: web, image: web, args: null, env: [{ name: A, value: a }{{ if not .Values.lean }}, { name: B, value: b }{{ end }}] }
`;
    const files = { settings: SETTINGS, web };
    const get = async () => ok(await api.get(call, ref('drift', 'Deployment', 'web', 'apps/v1'))).object;
    const first = await listing('drift', files);
    await first.apply();
    const env = ['A', 'B'].map((name) => ({ name, value: name.toLowerCase() }));
    const containers = [
      { name: 'sidecar', image: 'proxy' },
      { name: 'web', image: 'web', env },
    ];
    await patchAs(plane, 'injector', await get(), { spec: { template: { spec: { containers } } } });
    // Argo CD's own server writes to the objects of its chart, which is no takeover.
    const settings = ok(await api.get(call, ref('drift', 'ConfigMap', 'settings'))).object;
    await patchAs(plane, 'argocd-server', settings, { data: { colour: 'green' } });
    const blue = await listing('drift', files, { colour: 'blue' });
    expect((await blue.plan()).slice(2)).toEqual(['change ConfigMap drift/settings']);

    await patchAs(plane, 'autoscaler', await get(), { spec: { replicas: 3 } });
    expect(await first.plan()).toEqual([]);
    expect(await blue.check()).toMatchObject({
      risk: 'disruptive',
      changes: expect.arrayContaining([
        expect.objectContaining({
          summary: 'change Deployment drift/web: some of its pods are deleted',
          diff: expect.arrayContaining(['-  replicas: 3', '+  replicas: 1']),
        }),
      ]),
    });

    const lean = await listing('drift', files, { lean: true });
    const { facts } = await lean.view();
    const cluster = facts.kube.is === 'known' ? facts.kube.value.cluster : null;
    const { dryRun } = cluster?.releases?.get('drift/drift')?.preview?.changes?.at(-1) ?? {};
    await lean.apply();
    expect(dryRun).toHaveProperty('object.spec', (await get()).spec);
  });

  it('opens, changes and closes UDP beside TCP on one port, and keeps the node port, also if helm fails', async () => {
    const ports = (key: string, more = '') =>
      `[{ name: tcp, ${key}: 443 }{{ if .Values.udp }}, { name: udp, ${key}: 443, protocol: UDP${more} }{{ end }}]`;
    const files = {
      service: `apiVersion: v1\nkind: Service\nmetadata: { name: web }\nspec: { type: NodePort, ports: ${ports('port', ', targetPort: {{ .Values.udp }} ')} }\n`,
      web: workload('Deployment').replace('{ name: web, image', `{ name: web, ports: ${ports('containerPort')}, image`),
      wrong:
        '{{ if .Values.wrong }}\napiVersion: v1\nkind: Pod\nmetadata: { name: empty, annotations: { helm.sh/hook: post-upgrade } }\n{{ end }}',
    };
    const apply = async (values: object) => (await listing('ports', files, values)).apply();
    const specOf = async (kind: string, apiVersion?: string) =>
      Object(ok(await api.get(call, ref('ports', kind, 'web', apiVersion))).object.spec);
    const both = async () => [
      (await specOf('Service')).ports,
      (await specOf('Deployment', 'apps/v1')).template.spec.containers[0].ports,
    ];
    await apply({});
    const first = await both();
    const [[tcp], [ofPod]] = first;

    for (const udp of [8443, 9443]) {
      await apply({ udp });
      expect(await both()).toMatchObject([
        [tcp, { protocol: 'UDP', port: 443, targetPort: udp }],
        [ofPod, { protocol: 'UDP', containerPort: 443 }],
      ]);
    }

    expect(await (await listing('ports', files)).plan()).toContainEqual(
      expect.stringMatching(/^warning for Service ports\/web: .* port 443 /),
    );
    await expect(apply({ wrong: true })).rejects.toMatchObject({ code: 'kube.chart' });
    expect(await both()).toEqual(first);
    await apply({});
    expect(await both()).toEqual(first);

    // keelson is killed when helm has ended.
    const installChart: typeof api.installChart = async (...asked) => {
      await api.installChart(...asked);
      throw new Error('killed');
    };
    for (const values of [{ udp: 8443 }, {}]) {
      const doomed = await listing('ports', files, values, '1.0.0', { ...plane, api: { ...api, installChart } });
      await expect(doomed.apply()).rejects.toThrow('killed');
      const next = await listing('ports', files, values);
      expect(await next.plan()).toContainEqual(expect.stringMatching(/^correct port 443 of Deployment ports\/web/));
      await next.apply();
      expect((await both()).map(({ length }) => length)).toEqual('udp' in values ? [2, 2] : [1, 1]);
    }
    expect(await both()).toEqual(first);
  });

  it('is left alone once a GitOps tool applies one of its objects, until it is taken back', async () => {
    await (await listing('synced', { settings: SETTINGS })).apply();
    const metadata = { name: 'settings', namespace: 'synced' };
    const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { colour: 'pink' } };
    const step = await listing('synced', { settings: SETTINGS }, { colour: 'blue' });
    const annotations = { 'argocd.argoproj.io/tracking-id': 'web' };
    await patchAs(plane, 'argocd-controller', settings, { metadata: { annotations } });
    expect(releasesOfOthers(await step.view())).toMatchObject([
      {
        code: 'kube.skipped',
        message: expect.stringContaining('argocd-controller manages its ConfigMap synced/settings'),
      },
    ]);

    await patchAs(plane, 'kubectl-patch', settings, { metadata: { managedFields: [{}] } });
    expect(await step.plan()).toContain('change ConfigMap synced/settings');

    await applyAs(plane, 'kustomize-controller', settings);
    await step.apply();
    expect(await dataOf('synced')).toEqual({ colour: 'pink' });
  });

  it('gets the values of cluster.yaml back after helm upgrade or helm rollback by hand', async () => {
    const step = await listing('edited', { settings: SETTINGS });
    await step.apply();
    for (const args of [
      ['upgrade', 'edited', join(folder, 'edited'), '--set', 'colour=pink'],
      ['rollback', 'edited', '2'],
    ]) {
      await helm('edited', ...args);
      expect(await step.plan()).toEqual(
        expect.arrayContaining([
          expect.stringContaining('was made without keelson'),
          'the chart’s defaults for colour',
        ]),
      );
      await step.apply();
      expect(await dataOf('edited')).toEqual({ colour: 'red' });
    }
  });

  it('keeps a claim that it drops, also of a failed release made by hand', async () => {
    const claim =
      'apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: { name: data }\nspec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }\n';
    await listing('dropped', { settings: SETTINGS, claim });
    // No volume exists for the claim, so helm's wait fails.
    await expect(
      helm('dropped', 'install', 'dropped', join(folder, 'dropped'), '--create-namespace', '--wait', '--timeout=3s'),
    ).rejects.toThrow();
    expect(await history('dropped')).toEqual(['failed']);
    const step = await listing('dropped', { settings: SETTINGS });
    expect(keptObjects(await step.view())).toMatchObject([
      { severity: 'warning', action: expect.stringContaining('--remove PersistentVolumeClaim/dropped/data') },
    ]);
    const data = ref('dropped', 'PersistentVolumeClaim', 'data');
    expect(await step.plan()).toContain(
      'keep PersistentVolumeClaim dropped/data, which no longer belongs to the release',
    );
    await step.apply();
    expect(ok(await api.get(call, data)).object.metadata.deletionTimestamp).toBeUndefined();
  });

  it('changes a custom resource disruptively, keeps it although the plan’s dry run fails, and deletes it only by name', async () => {
    const pool = `{{ if .Values.size }}
apiVersion: example.com/v1
kind: Ofpools
metadata:
  name: one
  annotations:
  labels: { size: "{{ .Values.size }}", helm.sh/chart: "{{ .Chart.Version }}" }
{{ end }}`;
    const files = { 'crds/pools.yaml': crd('pools', ''), settings: SETTINGS, pool };
    const get = () => api.get(call, ref('pools', 'Ofpools', 'one', 'example.com/v1'));
    await (await listing('pools', files, { size: 1 })).apply();
    const { uid } = ok(await get()).object.metadata;
    expect(await (await listing('pools', files, { size: 1 }, '1.0.1')).check()).not.toHaveProperty('risk');
    expect(await (await listing('pools', files, { size: 2 })).check()).toMatchObject({ risk: 'disruptive' });

    const previewChart = vi.fn(api.previewChart).mockRejectedValueOnce(new Error('timeout'));
    await (await listing('pools', files, {}, '1.0.0', { ...plane, api: { ...api, previewChart } })).apply();
    await (await listing('pools', files, { size: 1 })).apply();
    expect(ok(await get()).object.metadata.uid).toBe(uid);

    const named = await listing('pools', files, {}, '1.0.0', plane, { remove: 'Ofpools/pools/one' });
    expect(await named.check()).toMatchObject({
      risk: 'destructive',
      changes: expect.arrayContaining([{ summary: 'delete Ofpools pools/one, with all data in it' }]),
    });
    await named.apply();
    expect((await get()).is).toBe('absent');
  });

  it('does not show the data of a Secret that the API server refuses', async () => {
    const files = {
      key: 'apiVersion: v1\nkind: Secret\nmetadata: { name: key }\ndata: { a: {{ .Values.a }}, b: aHVudGVyMg== }\n',
    };
    await (await listing('leak', files, { a: 'YQ==' })).apply();
    const step = await listing('leak', files, { a: 'hunter-3' });
    const plan = JSON.stringify(await step.check());
    const error = await step.apply().catch((thrown) => JSON.stringify(thrown));
    expect(plan).toContain('warning for Secret leak/key: its dry run fails');
    expect(error).toContain('illegal base64');
    expect(plan + error).not.toMatch(/aHVudGVyMg|hunter/);
  });

  it.for(['install', 'upgrade'])(
    'is continued after keelson was stopped inside an %s, with its hooks',
    async (event) => {
      const [name, files] = [`stopped-${event}`, { settings: SETTINGS, hook: hook(`post-${event}`) }];
      if (event === 'upgrade') await (await listing(name, files)).apply();
      const hookPod = async (): Promise<KubeObject | undefined> =>
        (await plane.list({ apiVersion: 'v1', kind: 'Pod' }, { namespace: name }))[0];
      const killed = new AbortController();
      const doomed = {
        ...plane,
        api: {
          ...api,
          installChart: (_: unknown, request: never) => api.installChart({ ...call, signal: killed.signal }, request),
        },
      };
      const running = (await listing(name, files, { hook: true, colour: 'blue' }, '1.0.0', doomed as never))
        .apply()
        .catch(String);
      await plane.until('the hook runs', async () => (await hookPod()) !== undefined);
      const { uid } = (await hookPod())?.metadata ?? {};
      killed.abort(new Error('killed'));
      expect(await running).toContain('killed');
      expect((await history(name)).at(-1)).toBe(`pending-${event}`);

      const step = await listing(name, files, { hook: true, colour: 'green' });
      expect(await step.plan()).toEqual(
        expect.arrayContaining([expect.stringContaining('was interrupted'), `run the hook Pod ${name}/hook`]),
      );
      const again = step.apply();
      await plane.until('the hook runs again', async () => {
        const pod = await hookPod();
        const isNew = pod !== undefined && pod.metadata.uid !== uid && JSON.stringify(pod.status).includes('Running');
        if (isNew) await plane.patch(pod, { status: { phase: 'Succeeded' } }, 'status');
        return isNew;
      });
      await again;
      expect([await dataOf(name), (await history(name)).at(-1)]).toEqual([{ colour: 'green' }, 'deployed']);
    },
  );

  it('says why helm fails, and is installed once its values are corrected', async () => {
    const service =
      'apiVersion: v1\nkind: Service\nmetadata: { name: web }\nspec: { ports: [{ port: {{ .Values.port }} }] }\n';
    const custom =
      'apiVersion: example.com/v1\nkind: Ofports\nmetadata: { name: one, labels: { port: "{{ .Values.port }}" } }\n';
    const files = { 'crds/ports.yaml': crd('ports', 'ports'), custom, service };
    await expect((await listing('wrong', files, { port: 70_000 })).apply()).rejects.toMatchObject({
      code: 'kube.chart',
      message: expect.stringMatching(
        /^helm cannot install wrong 1.0.0 as wrong\/wrong: .*must be between 1 and 65535/s,
      ),
    });
    await (await listing('wrong', files, { port: 80 })).apply();
    expect(await history('wrong')).toEqual(['deployed']);
    const { labels } = ok(await api.get(call, ref('wrong', 'Ofports', 'one', 'example.com/v1'))).object.metadata;
    expect(labels).toMatchObject({ port: '80' });
  });

  it('upgrades the CRDs that it has brought, and leaves those of others', async () => {
    const files = (text: string) => ({
      'crds/all.yaml': `${crd('owns', text)}---\n${crd('shares', text)}`,
      one: 'apiVersion: example.com/v1\nkind: Ofowns\nmetadata: { name: one }\n',
    });
    await (await listing('other-crds', { 'crds/all.yaml': crd('shares', 'theirs') })).apply();
    await (await listing('crds', files('first'))).apply();
    const step = await listing('crds', files('second'));
    expect(await step.plan()).toEqual([
      'helm upgrades the release crds/crds: crds 1.0.0',
      'change CustomResourceDefinition owns.example.com',
      'leave CustomResourceDefinition shares.example.com as it is; to upgrade it too, first annotate it with keelson.dev/release=crds/crds',
    ]);
    await step.apply();
    const all = await plane.list({ apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' });
    expect(
      all
        .filter(({ metadata }) => /^(?:owns|shares)/.test(metadata.name))
        .map(({ spec }) => /"description":"(\w+)"/.exec(JSON.stringify(spec))?.[1]),
    ).toEqual(['second', 'theirs']);
  });

  it('goes on running under its old name, and the plan says so', async () => {
    const { desired, facts } = await (await listing('renamed', { settings: SETTINGS })).view();
    const addons = [
      'metrics-server',
      ...['old', 'renamed'].map((name) => ({ chart: './web', name, namespace: 'renamed' })),
    ];
    const vault = known({ ...openVault('handed-over'), applied: { spec: { addons } } });
    expect(unlistedReleases({ desired, facts: { ...facts, vault } })).toMatchObject([
      { message: expect.stringMatching(/renamed\/old, .* goes on running/) },
    ]);
  });

  it('is refused before helm runs if somebody else has one of its objects', async () => {
    await plane.create(
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'taken' } },
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings', namespace: 'taken' } },
    );
    expect(await (await listing('taken', { settings: SETTINGS })).plan()).toEqual([
      'kube.foreign: ConfigMap "settings" in namespace "taken" exists, and does not belong to the release taken/taken',
    ]);
  });

  it.for([
    ['flux', 'helm-controller', 'deployed', 'helm-controller manages it'],
    ['busy', 'Helm', 'pending-upgrade', 'somebody else’s helm command has not finished'],
  ] as const)('is left alone while another program has its release: %s', async ([name, manager, status, reason]) => {
    await (await listing(name, { settings: SETTINGS })).apply();
    await helm(name, 'upgrade', name, join(folder, name));
    const record = ok(await api.get(call, ref(name, 'Secret', `sh.helm.release.v1.${name}.v2`))).object;
    await patchAs(plane, manager, record, { metadata: { labels: { status, modifiedAt: '1' } } });
    const step = await listing(name, { settings: SETTINGS }, { colour: 'blue' });
    expect(await step.plan()).toEqual([]);
    expect(releasesOfOthers(await step.view())).toMatchObject([
      { code: 'kube.skipped', message: expect.stringContaining(reason) },
    ]);
  });
});

it('a chart with a DaemonSet is installed while a node is down', async () => {
  const [node] = await plane.list({ apiVersion: 'v1', kind: 'Node' });
  await plane.patch(node as KubeObject, { status: { conditions: [{ type: 'Ready', status: 'False' }] } }, 'status');
  await (await listing('agents', { web: workload('DaemonSet') }, { ready: 'False' })).apply();
  expect(await history('agents')).toEqual(['deployed']);
});

it('a pod network’s chart keeps the subnet that it runs with, and is not replaced by another chart', async () => {
  const pool = (cidr: string) => ({
    config: `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: cilium-config }\ndata: { cluster-pool-ipv4-cidr: ${cidr} }\n`,
  });
  const network = async (name: string, chart: string) => {
    const spec = { network: { cni: { kind: 'chart', chart: join(folder, chart), name, namespace: name } } };
    const { config } = (await objectStep(plane, podNetwork, spec).view()).desired;
    return objectStep(plane, podNetwork, spec, [], (await readCharts(config, folder)).charts);
  };
  await listing('fitting', pool('10.244.0.0/16'));
  await (await network('fitting', 'fitting')).apply();
  await listing('fitting', pool('10.0.0.0/8'));
  expect(await (await network('fitting', 'fitting')).plan()).toEqual([
    expect.stringMatching(/^kube\.manifest: .* is 10\.0\.0\.0\/8/),
  ]);

  await helm('older', 'install', 'older', join(folder, 'fitting'), '--create-namespace');
  await (await network('older', 'fitting')).apply();
  await listing('another', pool('10.244.0.0/16'));
  expect(await (await network('older', 'another')).plan()).toEqual([
    expect.stringMatching(/^config\.cni: .* has the chart fitting 1\.0\.0/),
  ]);
});

it('a pod network in the shape of Calico’s operator gets its CRDs before its chart, and its uninstall hook does not run', async () => {
  const installation = 'apiVersion: example.com/v1\nkind: Ofinstallations\nmetadata: { name: default }\n';
  await listing('operator', { installation, hook: hook('pre-delete'), web: workload('Deployment') }, { hook: true });
  const chart = join(folder, 'operator');
  const spec = {
    network: {
      cni: {
        kind: 'chart',
        manifests: ['./own.yaml'],
        chart,
        name: 'calico',
        namespace: 'calico',
        values: `${chart}.yaml`,
      },
    },
  };
  const { config } = (await objectStep(plane, podNetwork, spec).view()).desired;
  const step = objectStep(
    plane,
    podNetwork,
    spec,
    [parse(crd('installations', ''))],
    (await readCharts(config, folder)).charts,
  );
  expect(await step.plan()).toEqual([
    'create CustomResourceDefinition installations.example.com of ./own.yaml:1',
    'helm installs the release calico/calico: operator 1.0.0',
    'create Deployment calico/web',
    'create Ofinstallations calico/default',
  ]);
  await step.apply();
  expect((await api.get(call, ref('calico', 'Pod', 'hook'))).is).toBe('absent');
});
