import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { planPage } from '../../src/cli/views/html/index.ts';
import { planLines } from '../../src/cli/views/human/plan.ts';
import { plainStyle } from '../../src/cli/views/human/style.ts';
import { EtcdClusterFile } from '../../src/config/etcd-cluster/schema.ts';
import { clusterJsonSchema, etcdClusterJsonSchema, type JsonSchema, schemaAt } from '../../src/config/json-schema.ts';
import { parseConfig, parseEtcdCluster } from '../../src/config/parse.ts';
import { ClusterFile } from '../../src/config/schema.ts';
import { maskOf } from '../../src/desired/chart-mask.ts';
import { type Chart, type HelmRelease, renderedManifests } from '../../src/desired/charts.ts';
import { withPreviews } from '../../src/facts/release-preview.ts';
import type { KubeFacts, View } from '../../src/facts/types.ts';
import { memoryText, nothingRemembered } from '../../src/facts/version-cache.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { apply as applyTo } from '../../src/operations/apply.ts';
import { setTarget } from '../../src/operations/etcd-cluster/target.ts';
import { withFreeText } from '../../src/operations/reports/free-text.ts';
import { planDocument } from '../../src/operations/reports/plan-document.ts';
import type { PlanReport } from '../../src/operations/reports/plan-report.ts';
import { readStatus } from '../../src/operations/status/status.ts';
import type { KubeApi } from '../../src/ports/kube-api.ts';
import { withPatches } from '../../src/render/patches.ts';
import { FREE_TEXT } from '../../src/steps/lib/types.ts';
import { chartChanges } from '../../src/steps/objects/chart-plan.ts';
import { portWith } from '../../src/testing/world.ts';
import { planStored } from '../released/apply-stored.ts';
import { openStoredCluster } from '../released/stored-cluster.ts';
import { contextOf, newSet } from './etcd-set/etcd-set-cases.ts';
import { apply, describeApplied, type SimIntent } from './sim/apply.ts';
import { shapeOf } from './sim/world.ts';

// A marked password in each kind of input appears in no output, and in no unencrypted file. The schemas say which inputs there are: a new field that takes
// free text or a file fails here until one of the clusters below has a password in it.

const MARK = 'hunter2';
/** No pattern recognises this password, so only a terminal and `--diff` may show it. */
const BARE = 'sesame';
const urlWith = (word: string) => `https://me:${word}@example.com/`;
const HEAD = { apiVersion: 'keelson.dev/v1alpha1', metadata: { name: 'etcd' } };

function clusterWith(word: string) {
  const url = urlWith(word);
  const args = (name: string) => [{ name, value: url }];
  const kubelet = { staticPodURL: url, staticPodURLHeader: { 'X-Own': [word] } };
  const node = { kubelet, containerd: './drop-in.toml' };
  const command = `curl -u me:${word} -H 'Authorization: Bearer ${word}' ${url}?token=${word}`;
  const own = {
    apiServer: args('service-account-jwks-uri'),
    controllerManager: args('cluster-name'),
    scheduler: args('vmodule'),
    etcd: [{ name: 'auth-token', value: word }],
  };
  const spec = {
    kubernetesVersion: 'v1.36.3',
    software: { source: 'preinstalled' },
    ...node,
    kubeProxy: { winkernel: { networkName: url } },
    etcd: { topology: 'stacked', extraArgs: [{ name: 'auth-token', value: word }] },
    controlPlane: {
      apiServer: {
        extraArgs: [
          ...own.apiServer,
          { name: 'authentication-token-webhook-config-file', value: '/etc/kubernetes/files/webhook.yaml' },
        ],
      },
      controllerManager: { extraArgs: own.controllerManager },
      scheduler: { extraArgs: own.scheduler },
      files: { 'webhook.yaml': './webhook.yaml' },
    },
    kubeadm: { patches: './patches' },
    network: { cni: { kind: 'manifest', manifests: ['./network.yaml'] } },
    audit: { space: '1Gi', policy: './audit.yaml' },
    addons: ['./first.yaml', { file: './second.yaml', namespace: 'default' }],
    access: { login: { issuer: 'https://login.example.com', client: 'kubernetes', requiredClaims: { from: url } } },
    backup: { schedule: '6h', to: [{ kind: 'folder', path: '/mnt/backups' }] },
    upgrade: { beforeBatch: command, onDrainedNode: command },
    groups: { web: node },
    hosts: [
      { name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'], patches: './own', extraArgs: own, ...node },
      { name: 'worker-0', address: '10.77.0.30', roles: ['worker'], group: 'web' },
    ],
  };
  return { ...HEAD, kind: 'Cluster', spec };
}

function filesWith(word: string): Record<string, string> {
  const url = urlWith(word);
  const env = [
    { name: 'HTTPS_PROXY', value: url },
    { name: 'API_TOKEN', value: word },
  ];
  const objects = (name: string, ...more: object[]) =>
    [
      { kind: 'Secret', stringData: { word } },
      { kind: 'ConfigMap', data: { url, pin: word.replace(MARK, BARE), ini: `a = 1\npassword = ${word}\n` } },
      ...more,
    ]
      .map((one) => stringify({ apiVersion: 'v1', metadata: { name, namespace: 'kube-system' }, ...one }))
      .join('---\n');
  const pod = (name: string, more = {}) => ({ spec: { containers: [{ name, env, ...more }] } });
  const args = ['--password', word, '-p', word.replace(MARK, BARE)];
  return {
    './cluster.yaml': stringify(clusterWith(word), { aliasDuplicateObjects: false }),
    './drop-in.toml': `[plugins."io.containerd.tracing.processor.v1.otlp"]\nendpoint = "${url}"\ntoken = "${word}"\n`,
    './webhook.yaml': `kind: Config\nusers: [{ name: ${word} }]\n`,
    './audit.yaml': `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{ level: Metadata, users: [${word}] }]\n`,
    './patches/kube-apiserver.yaml': stringify(pod('kube-apiserver')),
    './own/kube-scheduler.json': JSON.stringify(pod('kube-scheduler')),
    './network.yaml': objects('network', {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      spec: { template: pod('agent', { args, image: `agent:${word.slice(-3)}` }) },
    }),
    './first.yaml': objects('first'),
    './second.yaml': objects('second'),
  };
}

function etcdWith(word: string) {
  const annotations = { 'example.com/url': urlWith(word), 'example.com/token': word };
  const spec = {
    replicas: 1,
    version: 'v3.6.8',
    storage: { size: '8Gi' },
    extraArgs: [{ name: 'auth-token', value: word }],
    pods: { annotations },
    access: { type: 'ClusterIP', annotations },
  };
  return { ...HEAD, kind: 'EtcdCluster', spec };
}

/** The inputs that these clusters leave out. */
const LEFT_OUT = [
  // These reasons are written for those who read a plan.
  /\.allow(?:UntestedVersion|EvenMembers)$/,
  // The simulation has no helm, so charts have a case of their own.
  /\.values$/,
  // Only ssh reads the first key, and a CA's key is a `Secret`.
  /\.ssh\.identityFile$|^spec\.pki\.(?:ca|kubernetesCa|frontProxyCa)\.key$/,
  // Software and certificates are public.
  /^spec\.software\.|\.(?:ca|kubernetesCa|frontProxyCa)(?:\.certificate)?$/,
  // These refer to other inputs: an entry of `spec.addons`, and the fields of `spec.hosts`.
  /^spec\.(?:cloudProvider\.addon|hosts\.file)$/,
];

interface Field {
  path: readonly string[];
  schema: JsonSchema;
  /** A document that has the marked URL in this field, and examples in the required fields around it. */
  document: unknown;
}

/** Returns the fields that take text. `*` in a path stands for any index or key. */
function fieldsOf(schema: JsonSchema): readonly Field[] {
  const { anyOf = [], properties = {}, required = [], items, additionalProperties: entry, type } = schema;
  const below = (name: string, inner: JsonSchema, around: (value: unknown) => unknown) =>
    fieldsOf(inner).map((one) => ({ ...one, path: [name, ...one.path], document: around(one.document) }));
  const others = Object.fromEntries(required.map((name) => [name, properties[name]?.examples?.[0]]));
  return [
    ...(type === 'string' || Object.keys(schema).length === 0 ? [{ path: [], schema, document: urlWith(MARK) }] : []),
    ...anyOf.flatMap(fieldsOf),
    ...Object.entries(properties).flatMap(([name, one]) => below(name, one, (value) => ({ ...others, [name]: value }))),
    ...(items === undefined ? [] : below('*', items, (value) => [value])),
    ...(typeof entry === 'object' ? below('*', entry, (value) => ({ a: value })) : []),
  ];
}

function isMarked(value: unknown, [first, ...rest]: readonly string[]): boolean {
  if (first !== undefined)
    return Object.entries(value ?? {}).some(([name, one]) => ['*', name].includes(first) && isMarked(one, rest));
  const files = Object.entries(filesWith(MARK)).filter(([path]) => path.startsWith(String(value)));
  return JSON.stringify([value, files]).includes(MARK);
}

/** Returns the text before each password, in clear or in base64. */
function leaksIn(value: unknown): readonly string[] {
  const parts = JSON.stringify(value).split(new RegExp(`${MARK}|${btoa(MARK).slice(0, 8)}`));
  return [...new Set(parts.slice(0, -1).map((part) => part.slice(-80)))];
}

it.each([
  ['Cluster', clusterJsonSchema(), ClusterFile, parseConfig, clusterWith(MARK)],
  ['EtcdCluster', etcdClusterJsonSchema(), EtcdClusterFile, parseEtcdCluster, etcdWith(MARK)],
] as const)(
  'each field of a %s refuses a password without showing it, or has one below',
  (_kind, root, file, parse, marked) => {
    const ofFile = schemaAt(clusterJsonSchema(), ['spec', 'kubeadm', 'patches'])?.pattern;
    const open = fieldsOf(root).filter(({ path, schema, document }) => {
      const parsed = parse(stringify(document), 'cluster.yaml');
      expect(leaksIn(parsed.ok ? [] : parsed.problems)).toEqual([]);
      const issues = file.safeParse(document).error?.issues ?? [];
      const isRefused = issues.some((issue) => issue.path.every((part, n) => ['*', part].includes(path[n] ?? '')));
      return !isRefused || schema.type === undefined || schema.pattern === ofFile;
    });
    expect(open).not.toEqual([]);
    const unmarked = open.filter(({ path }) => !isMarked(marked, path)).map(({ path }) => path.join('.'));
    expect(unmarked.filter((name) => !LEFT_OUT.some((pattern) => pattern.test(name)))).toEqual([]);
  },
);

/** Collects all that a command tells, with each plan in all its forms. */
function listener() {
  const told: unknown[] = [];
  const keep = (one: unknown): void => void told.push(one);
  const view = { style: plainStyle, columns: 1000, diff: false, verbose: true };
  /** The forms that have free text. */
  const onRequest: unknown[] = [];
  const plan = (report: PlanReport): void => {
    keep([planDocument(report), planLines(report, view), planPage(report, undefined)]);
    onRequest.push(planLines(report, { ...view, diff: true }), planPage(withFreeText(report), undefined));
  };
  return { told, onRequest, request: { plan, event: keep, note: keep, report: async (one: unknown) => keep(one) } };
}

it('a Cluster gets its passwords and then new ones, and keelson neither shows nor stores them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-passwords-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (files: Record<string, string>): void => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
  };
  write(filesWith(`${MARK}-old`));
  const stored = await openStoredCluster(folder);
  const { sim } = stored;
  sim.kube.wholeManifests = true;
  const { told, onRequest, request } = listener();
  const records = new Set<unknown>();
  const event = (one: unknown): void => {
    request.event(one);
    // This record exists only during a run.
    records.add(sim.vault.told);
  };
  const run = async (intent: SimIntent): Promise<void> => {
    await using context = await stored.open('cluster.yaml');
    const options = { subject: context.subject, intent, request: { ...request, event } };
    const applied = await sim.clock.drive(apply(stored.process(context), shapeOf('1', 'preinstalled'), options));
    expect(describeApplied(applied)).toBe('done');
    const files = readdirSync(join(folder, 'vault'), { recursive: true, withFileTypes: true }).filter((one) =>
      one.isFile(),
    );
    told.push(
      ...files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8')),
      await sim.cache.read(),
    );
  };
  const status = async () => {
    await using context = await stored.open('cluster.yaml');
    const { ports, exit } = stored.process(context);
    return await sim.clock
      .drive(readStatus({ subject: context.subject, ports }, new AbortController().signal))
      .finally(exit);
  };
  await run({ kind: 'apply' });
  write(filesWith(`${MARK}-new`));
  told.push(await status());
  await run({ kind: 'apply' });
  await run({ kind: 'reboot', which: 'all', hosts: [] });
  expect(leaksIn([told, onRequest, ...records])).toEqual([]);
  expect(JSON.stringify([told, ...records]).match(new RegExp(`.{0,80}${BARE}`))).toBeNull();
  expect(JSON.stringify(told)).toMatch(/"- +pin: \(hidden\)".*"\+ +pin: \(hidden\)"/);
  expect(JSON.stringify(told)).toMatch(/"\+ +image: agent:new"/);
  expect(JSON.stringify(onRequest)).toContain(`pin: ${BARE}-new`);
  expect(JSON.stringify(told)).toMatch(/"- +value: https:\/\/\[redacted\]@example\.com\/","\+ +value: https/);
  expect(JSON.stringify(told)).toContain('run on this computer: curl -u me:[redacted]');
  const onMachines = JSON.stringify([...sim.machines.values()].map(({ files }) => [...files]));
  expect(onMachines).toContain(urlWith(`${MARK}-new`));
  expect(onMachines).not.toContain('[redacted]');
  expect(await planStored(stored, 'cluster.yaml')).toMatchObject({ plan: { steps: [] } });

  // An earlier version has stored a password.
  const plan = { steps: [{ changes: [{ summary: 'change x', diff: [`+value: ${urlWith(MARK)}`] }] }] };
  write({ 'vault/plans/old.json': JSON.stringify({ keelson: 'plan', version: 1, digest: '', plan }) });
  const { healthy, findings } = await status();
  expect(healthy, JSON.stringify(findings)).toBe(true);
  expect(findings.filter(({ code }) => code === 'status.stored-secrets')).toMatchObject([
    { message: expect.stringMatching(/passwords: \S+old\.json$/), action: expect.stringContaining('delete the files') },
  ]);
});

it('the cache leaves out etcd’s manifest if the patch of another component has a password', () => {
  const cached = (content: string): string => {
    const config = withPatches('', [{ name: 'kube-apiserver.yaml', content }]);
    const manifests = [{ is: 'made', by: 'host', text: 'kind: Pod', stamp: '1', config }] as const;
    return memoryText(new Map([[hostId('cp-0'), { ...nothingRemembered, manifests }]]));
  };
  expect(cached('value: 1')).toContain('#patch');
  expect(cached(`value: ${urlWith(MARK)}`)).not.toContain('#patch');
});

it('an EtcdCluster gets its passwords and then new ones, and keelson does not show them', async () => {
  const sim = newSet();
  const { told, onRequest, request } = listener();
  for (const word of [`${MARK}-old`, `${MARK}-new`]) {
    const target = setTarget(contextOf(sim.start(), JSON.stringify(etcdWith(word))));
    expect(await applyTo(target, { ...request, confirm: async () => true, skipBackup: true })).toMatchObject({
      outcome: 'done',
    });
  }
  expect(leaksIn([told, onRequest])).toEqual([]);
  expect(JSON.stringify(told)).toContain('--auth-token=[redacted]');
});

it('the plan for a chart shows neither its old values nor its new ones, but the chart’s own changes', async () => {
  const rendered = (word: string, level: string) =>
    stringify({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'web' },
      data: { file: `kept: ${MARK}-kept\nword: ${word}\nlevel: ${level}\n`, encoded: btoa(word) },
    });
  const valuesWith = (word: string) => ({ sources: [{ word, kept: `${MARK}-kept` }] });
  const [old, now] = [`${MARK}-old`, `${MARK}-new`];
  const packed = gzipSync(JSON.stringify({ config: valuesWith(old), manifest: rendered(old, 'info') }));
  const record = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'v1' },
    data: { release: btoa(packed.toString('base64')) },
  };
  const chart: Chart = {
    title: 'web 2.0.0',
    path: './web',
    sha256: '',
    digest: 'new',
    values: new Secret(''),
    mask: maskOf(valuesWith(now)),
    settings: new Map(),
    manifests: renderedManifests(rendered(now, 'warn'), 'web'),
    crds: [],
    hooks: [],
  };
  const entry = { chart: './web', name: 'web', namespace: 'web' };
  const release: HelmRelease = { id: 'web/web', entry, field: [], isPodNetwork: false, chart };
  // A failed revision has left a third value in the cluster.
  const live = parse(rendered(old, 'info').replace(btoa(old), `${MARK}-failed`));
  const kube = portWith<KubeApi>('kube', {
    get: async (_call, { kind }) => ({ is: 'ok', object: kind === 'Secret' ? record : live }),
    preview: async (_call, object) => ({ is: 'ok', object, made: false }),
    previewChart: async () => ({ is: 'failed', message: `cannot replace "${old}" with "${now}"` }),
  });
  const releases = new Map([[release.id, { revisions: [{ number: 1, status: 'deployed', record }], workloads: [] }]]);
  const facts = { cluster: { releases } } as unknown as KubeFacts;
  const value = await withPreviews(facts, null, [release], kube, new AbortController().signal);
  const view = { desired: { software: { source: 'preinstalled' } }, facts: { kube: { is: 'known', value } } } as View;
  const changes = chartChanges(view, release, []);
  expect(leaksIn([changes, changes.map((change) => change[FREE_TEXT])])).toEqual([]);
  expect(changes.at(-1)?.diff).toEqual(expect.arrayContaining(['-  file: (hidden)', '+  file: (hidden)']));
  expect(changes.at(-1)?.[FREE_TEXT]).toEqual(
    expect.arrayContaining(['-    word: [redacted]', '+    word: [redacted]', '-    level: info', '+    level: warn']),
  );
});
