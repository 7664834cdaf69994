import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../lab/bundle/command.ts';
import { DEFAULT_VERSION } from '../../src/model/kubernetes/minors.ts';
import { addCharts, addonNeeds } from '../../src/operations/bundle/addons.ts';
import { openContext } from '../../src/operations/open/context.ts';
import { validateCluster } from '../../src/operations/validate.ts';
import { useHelm } from '../e2e/charts.ts';

// The real helm fetches and renders charts. These cases need no cluster.

await useHelm();
let folder: string;
const write = (path: string, text: string | Buffer): void => {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
};
const DIGEST = `sha256:${'ab'.repeat(32)}`;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-chart-files-'));
  vi.stubEnv('XDG_CACHE_HOME', join(folder, 'cache'));
  write('web/Chart.yaml', 'apiVersion: v2\nname: web\nversion: 1.2.0\n');
  const image = { type: 'object', additionalProperties: false, properties: { tag: { type: 'string' } } };
  write(
    'web/values.schema.json',
    JSON.stringify({ properties: { replicas: { type: 'integer' }, password: { pattern: '^[a-z]+$' }, image } }),
  );
  write(
    'web/templates/web.yaml',
    `apiVersion: v1
kind: Pod
metadata: { name: web, annotations: { key: {{ randAlpha 9 }} } }
spec:
  initContainers: [{ name: a, image: busybox }]
  containers: [{ name: b, image: "registry.example.com:5000/web:1.2@${DIGEST}" }]
---
apiVersion: batch/v1
kind: Job
metadata: { name: first, annotations: { helm.sh/hook: pre-install } }
spec: { template: { spec: { containers: [{ name: a, image: "tools/migrate:3" }] } } }
---
apiVersion: v1
kind: Pod
metadata: { name: test, annotations: { helm.sh/hook: test } }
spec: { containers: [{ name: a, image: only-for-tests }] }
`,
  );
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

/** Writes cluster.yaml, whose line 8 is the first of `lines`. */
function clusterYaml(lines: string, software = 'source: preinstalled'): { file: string } {
  write(
    'cluster.yaml',
    `apiVersion: keelson.dev/v1alpha1\nkind: Cluster\nmetadata: { name: lab }\nspec:\n  kubernetesVersion: ${DEFAULT_VERSION}\n  etcd: { topology: stacked }
  hosts: [{ name: cp-0, address: 10.0.0.11, roles: [control-plane] }]\n  ${lines}\n  software: { ${software} }\n`,
  );
  return { file: join(folder, 'cluster.yaml') };
}
const addon = (fields: string) => clusterYaml(`addons: [{ name: web, namespace: web, ${fields} }]`);
const problem = (options: { file: string }) =>
  validateCluster(options).then(
    () => 'valid',
    (error) => `${error.code}: ${JSON.stringify(error.toJSON())}`,
  );

it.each([
  ['chart: ./missing.tgz', /cluster\.yaml:8:\d+.*missing\.tgz does not exist/],
  ['chart: ./cluster.yaml', /cluster\.yaml:8:\d+.*is no chart/],
  ['chart: ./web, values: ./missing.yaml', /cluster\.yaml:8:\d+.*missing\.yaml does not exist/],
  ['chart: ./web, version: 1.3.0', /cluster\.yaml:8:\d+.*is not the version of \.\/web, which is 1\.2\.0/],
  ['chart: ./web, version: 1.2.x', /cluster\.yaml:8:\d+.*is no exact version/],
  ['chart: "oci://127.0.0.1:1/web"', /cluster\.yaml:8:\d+.*has no version/],
  ['chart: "oci://127.0.0.1:1/web", version: 1.2.0', /cluster\.yaml:8:\d+.*helm cannot fetch it/],
  ['chart: ./web, repo: x', /cluster\.yaml:8:\d+.*repo/],
  ['chart: jetstack/cert-manager', /cluster\.yaml:8:\d+.*repo: URL, chart: NAME/],
  ['chart: web, repo: "http://127.0.0.1:1"', /cluster\.yaml:8:\d+.*has no version/],
  ['chart: my/web, repo: "http://127.0.0.1:1", version: 1.2.0', /cluster\.yaml:8:\d+.*write the name alone/],
  ['chart: ./web }, { chart: ./web, name: web, namespace: web', /the release web\/web is listed twice/],
])('refuses the entry %s with its line', async (fields, message) => {
  expect(await problem(addon(fields))).toMatch(message);
});

it.each([
  ['# sizes\nreplicas: two\nimage:\n  tga: "1"\n', /^kube\.chart.*values\.yaml:2: replicas: /],
  ['# sizes\nreplicas: 2\nimage:\n  tga: "1"\n', /^kube\.chart.*values\.yaml:4: image\.tga: /],
  ['replicas: 2\nimage: [\n', /^kube\.chart.*values\.yaml:\d: /],
  ['password: Hunter2\n', /^(?!.*Hunter2).*values\.yaml:1: password: /],
  ['password: ENC[AES256_GCM,data:YQ==]\nsops:\n  mac: ENC[AES256_GCM,data:Yg==]\n', /values\.yaml is still encrypted/],
  ['- replicas\n', /values\.yaml:1: has no values/],
  [Buffer.from('\ufeffreplicas: 2\n', 'utf16le'), /^config\.encoding.*values\.yaml:1: is not UTF-8/],
  ['\ufeffreplicas: 2\r\n', /^valid$/],
  ['# nothing yet\n', /^valid$/],
])('reads the values %j', async (text, message) => {
  write('values.yaml', text);
  expect(await problem(addon('chart: ./web, values: ./values.yaml'))).toMatch(message);
});

it('warns of a key that the values have twice, and takes its last value', async () => {
  write('values.yaml', 'replicas: two\nimage: {}\nreplicas: 2\n');
  const { warnings } = await validateCluster(addon('chart: ./web, values: ./values.yaml'));
  expect(warnings).toMatchObject([{ message: expect.stringContaining('values.yaml:3: repeats a key') }]);
});

it('renders a chart that demands an API, and warns unless an earlier entry defines it', async () => {
  write(
    'web/templates/demand.yaml',
    '{{ if not (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") }}{{ fail "install monitoring.coreos.com/v1 first" }}{{ end }}',
  );
  write(
    'crds.yaml',
    'apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: { name: probes.monitoring.coreos.com }\nspec: { group: monitoring.coreos.com }\n',
  );
  const chart = 'chart: ./web, name: web, namespace: web';
  const warnings = async (lines: string) => (await validateCluster(clusterYaml(lines))).warnings;
  expect(await warnings(`addons: [./crds.yaml, { ${chart} }]`)).toBeUndefined();
  expect(await warnings(`addons: [./crds.yaml]\n  network: { cni: { kind: chart, ${chart} } }`)).toMatchObject([
    { message: expect.stringContaining('needs the API monitoring.coreos.com/v1') },
  ]);
});

it('warns about a pod network whose chart has another subnet, in the shape of Calico’s operator', async () => {
  write(
    'web/templates/installation.yaml',
    'apiVersion: operator.tigera.io/v1\nkind: Installation\nmetadata: { name: default }\nspec: { calicoNetwork: { ipPools: [{ cidr: 192.168.0.0/16 }] } }\n',
  );
  const options = clusterYaml(
    'network: { cni: { kind: chart, chart: ./web, name: calico, namespace: tigera-operator } }',
  );
  expect((await validateCluster(options)).warnings?.[0]?.message).toMatch(
    /web\/templates\/installation\.yaml: Installation default: .* is 192\.168\.0\.0\/16/,
  );
});

it.each([
  ['10.0.0.99', ['k8sServiceHost is 10.0.0.99, but the API is at 10.0.0.11']],
  ['10.0.0.11', []],
  ['api.example.com', []],
])('judges %s as Cilium’s address of the API', async (value, messages) => {
  const containers = [{ name: 'agent', env: [{ name: 'KUBERNETES_SERVICE_HOST', value }] }];
  const agent = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'cilium' },
    spec: { template: { spec: { containers } } },
  };
  write('web/templates/agent.yaml', JSON.stringify(agent, null, 1));
  const { warnings = [] } = await validateCluster(
    clusterYaml('network: { cni: { kind: chart, chart: ./web, name: cilium, namespace: kube-system } }'),
  );
  expect(warnings.map(({ message }) => message.split('cilium: ').at(-1))).toEqual(messages);
});

it('gives saved plans a digest that changes with the values, and not with generated keys or comments', async () => {
  const digest = async (values: string) => {
    write('values.yaml', values);
    await using context = await openContext(addon('chart: ./web, values: ./values.yaml'));
    return context.subject.configDigest;
  };
  const first = await digest('replicas: 2\n');
  expect(await digest('# two\nreplicas: 2\n')).toBe(first);
  expect(await digest('replicas: 3\n')).not.toBe(first);
});

it('needs helm only for a chart, and not for commands that change no settings', async () => {
  vi.stubEnv('PATH', '/usr/bin/none');
  expect(await problem(clusterYaml('addons: [metrics-server]'))).toBe('valid');
  expect(await problem(addon('chart: ./web'))).toMatch(/^kube\.chart.*helm is not on the PATH/);
  vi.unstubAllEnvs();
  vi.stubEnv('PATH', '/usr/bin:/bin');
  for (const options of [{ lenient: true }, { software: 'if-readable' }] as const) {
    await using context = await openContext({ ...addon('chart: ./missing.tgz'), ...options });
    expect(context.subject.files?.charts).toBeUndefined();
  }
});

it('takes the named version from a repository, once', async () => {
  await run(['helm', 'package', 'web'], { cwd: folder });
  await run(['helm', 'package', 'web', '--version=1.3.0'], { cwd: folder });
  await run(['helm', 'repo', 'index', '.'], { cwd: folder });
  const asked: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    asked.push(url);
    response.end(readFileSync(join(folder, basename(url))));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const repo = `http://127.0.0.1:${(server.address() as AddressInfo).port}/charts`;
  const options = addon(`repo: "${repo}", chart: web, version: 1.2.0`);
  expect(await problem(options)).toBe('valid');
  expect((await addonNeeds(options)).charts).toHaveLength(1);
  expect(asked).toEqual(['/charts/index.yaml', '/charts/web-1.2.0.tgz']);
});

const CRD =
  'apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: { name: pools.example.com }\n';
const withCrds = (fields: string, software?: string) =>
  clusterYaml(`network: { cni: { kind: chart, name: web, namespace: web, ${fields} } }`, software);

it('takes only the CRDs of a pod network’s second chart, and a change of them is a change of the release', async () => {
  write('kinds/Chart.yaml', 'apiVersion: v2\nname: kinds\nversion: 1.2.0\n');
  const chart = async (text: string) => {
    write('kinds/templates/all.yaml', `${text}---\napiVersion: v1\nkind: ConfigMap\nmetadata: { name: other }\n`);
    await using context = await openContext(withCrds('chart: ./web, crds: ./kinds, version: 1.2.0'));
    return context.subject.files?.charts?.['web/web'];
  };
  const first = await chart(CRD);
  expect(first?.crds.map(({ object }) => object.metadata.name)).toEqual(['pools.example.com']);
  expect((await chart(`${CRD}spec: {}\n`))?.digest).not.toBe(first?.digest);
});

it.each([
  ['chart: ./web, crds: ./web', /cluster\.yaml:8:\d+: spec\.network\.cni\.crds: has no CRDs/],
  ['chart: ./web, crds: ./missing', /cluster\.yaml:8:\d+: spec\.network\.cni\.crds: .*missing/],
  ['chart: ./web, crds: ./kinds, version: 1.2.0', /is not the version of \.\/kinds, which is 1\.1\.0/],
  ['chart: ./web, crds: "oci://127.0.0.1/kinds"', /spec\.network\.cni\.crds: has no version/],
])('refuses %s', async (fields, message) => {
  write('kinds/Chart.yaml', 'apiVersion: v2\nname: kinds\nversion: 1.1.0\n');
  expect(await problem(withCrds(fields))).toMatch(message);
});

it('puts a chart of CRDs into a bundle too', async () => {
  write('kinds/Chart.yaml', 'apiVersion: v2\nname: kinds\nversion: 1.2.0\n');
  write('kinds/templates/all.yaml', CRD);
  await run(['helm', 'package', 'web', 'kinds'], { cwd: folder });
  await run(['helm', 'repo', 'index', '.'], { cwd: folder });
  const server = createServer(({ url = '' }, response) => response.end(readFileSync(join(folder, basename(url)))));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const repo = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = withCrds(
    `repo: "${repo}", chart: web, crds: kinds, version: 1.2.0`,
    'source: bundle, bundle: ./bundle',
  );
  const { charts } = await addonNeeds(options).finally(() => server.close());
  await addCharts(join(folder, 'bundle'), charts);
  rmSync(join(folder, 'cache'), { recursive: true });
  expect([charts.length, await problem(options)]).toEqual([2, 'valid']);
});

it('takes a chart from its server once, and a bundle takes it along with its images', async () => {
  await run(['helm', 'package', 'web'], { cwd: folder });
  let requests = 0;
  const server = createServer((_, response) => {
    requests += 1;
    response.end(readFileSync(join(folder, 'web-1.2.0.tgz')));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/web-1.2.0.tgz`;
  const options = clusterYaml(
    `addons: [{ chart: "${url}", name: web, namespace: web }]`,
    'source: bundle, bundle: ./bundle',
  );

  const { images, charts } = await addonNeeds(options);
  expect(images).toEqual([
    'docker.io/library/busybox:latest',
    `registry.example.com:5000/web@${DIGEST}`,
    'docker.io/tools/migrate:3',
  ]);
  expect(await problem(options)).toBe('valid');
  await addCharts(join(folder, 'bundle'), charts);
  rmSync(join(folder, 'cache'), { recursive: true });
  expect([await problem(options), requests]).toEqual(['valid', 1]);
});
