import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';
import * as z from 'zod';
import { fileValues } from '../../cli/completion/values.ts';
import { run } from '../../cli/testing/run.ts';
import { configDigest } from '../../config/digest.ts';
import { clusterJsonSchema } from '../../config/json-schema.ts';
import { readConfig } from './context.ts';
import { readForPlans } from './operator-files.ts';

vi.mock('node:dns/promises', () => ({
  lookup: async (name: string) => (name === 'cp.example.com' ? [{ address: '10.77.0.20', family: 4 }] : []),
}));

const folder = mkdtempSync(join(tmpdir(), 'keelson-hosts-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, 'cluster.yaml');

const list = [
  { name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] },
  { name: 'worker-0', address: '10.77.0.30', roles: ['worker'], labels: { gpu: 'true', on: 'yes' } },
];
const map = Object.fromEntries(list.map(({ name, ...rest }) => [name, rest]));
const json = (value: unknown, indent: string | number = 2) => `${JSON.stringify(value, null, indent)}\n`;
const output = (value: unknown) => ({ sensitive: false, type: ['tuple', []], value });
const SECRET = 'hunter2';
const others = { key: { ...output(SECRET.repeat(2000)), sensitive: true }, unset: output(null) };

function cluster(hosts: string): string {
  return `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  hosts: ${hosts}
  # The comment stays.
  kubernetesVersion: v1.36.3
  etcd: { topology: stacked }
`;
}

function given(content: string | Buffer, hosts = '{ file: ./hosts.json }'): void {
  writeFileSync(file, cluster(hosts));
  writeFileSync(join(folder, 'hosts.json'), content);
}

async function refusal(): Promise<string> {
  const { code, err } = await run(['validate', '-f', file]);
  expect(code).toBe(1);
  expect(err).not.toContain(SECRET);
  return err.replaceAll(`${folder}/`, '');
}

const inline = await readConfig({ file, text: cluster(JSON.stringify(list)) });

describe('machines from a file give the configuration of inline ones', () => {
  const windows = `\ufeff${json({ hosts: output(map) }).replaceAll('\n', '\r\n')}`;
  it.each<[string, string | Buffer, string?]>([
    ['a list', json(list)],
    ['a map by name', json(map)],
    ['YAML', stringify(map)],
    ['YAML with the key hosts', stringify({ hosts: list })],
    ['all outputs', json({ ...others, hosts: output(list) })],
    ['the only output', json({ machines: output(map) })],
    ['one output with its wrapper', json(output(list))],
    ['a named output', json({ ...others, machines: output(map) }), '{ file: hosts.json, output: machines }'],
    ['unset attributes', json(list.map((host) => ({ ...host, zone: null, ssh: { user: null } })))],
    ['tabs', json(list, '\t')],
    ['a DNS name', json(list).replace('10.77.0.20', 'cp.example.com')],
    ['UTF-8 with a byte order mark', windows],
    ['UTF-16 of PowerShell', Buffer.from(windows, 'utf16le')],
    ['UTF-16, big-endian', Buffer.from(windows, 'utf16le').swap16()],
    ['a reference on several lines', json(list), '\n    file: ./hosts.json'],
  ])('%s', async (_name, content, reference) => {
    given(content, reference);
    const { config, text } = await readConfig({ file });
    expect(configDigest(config)).toBe(configDigest(inline.config));
    // Backups hold this text. It needs no other file, and has nothing of the other outputs.
    expect((await readConfig({ file: '/nowhere/cluster.yaml', text })).config).toEqual(inline.config);
    expect(text).toContain('# The comment stays.');
    expect(text).not.toContain(SECRET);
  });

  it('also if cluster.yaml is JSON on standard input', async () => {
    given(json(list));
    const hosts = { file: relative(process.cwd(), join(folder, 'hosts.json')) };
    const spec = { kubernetesVersion: 'v1.36.3', etcd: { topology: 'stacked' }, hosts };
    const { config, text } = await readConfig({ file: '-', text: JSON.stringify({ ...inline.config, spec }) });
    expect(config).toEqual(inline.config);
    expect((await readConfig({ file, text })).config).toEqual(inline.config);
  });
});

it.each([
  ['', 'hosts.json:1:1: spec.hosts: is empty'],
  ['# none\n---\n', 'hosts.json:1:1: spec.hosts: is empty'],
  ['{}\n', 'hosts.json:1:1: spec.hosts: lists no machine'],
  [json({ hosts: output([]) }), 'hosts.json:8:14: spec.hosts: lists no machine'],
  [json({ hosts: output(null) }), 'hosts.json:8:14: spec.hosts: is neither a list nor a map of machines'],
  [json(others), 'has no output "hosts"; set spec.hosts.output to one of "key", "unset"'],
  [json({ password: SECRET }), 'hosts.json:2:3: spec.hosts: has an entry that is no machine'],
  [json(list).replace('10.77.0.30', '10.77.0.300'), 'hosts.json:11:16: spec.hosts[1].address:'],
  [stringify(map).replace('worker-0', 'Worker_0'), 'hosts.json:5:1: spec.hosts[1].name: "Worker_0"'],
  [stringify(map).replace('worker-0', 'cp-0'), 'hosts.json:5:1: spec.hosts[0]: is given twice'],
  [
    stringify(list).replace('address', 'adress'),
    'hosts.json:2:3: spec.hosts[0].adress: is not a field; did you mean address?',
  ],
  [`${stringify(list)}  zone:\n`, 'spec.hosts[1].zone: is empty'],
  [
    json(list).replace('10.77.0.20', 'gone.example.com'),
    'hosts.json:4:16: spec.hosts[0].address: "gone.example.com" has no address',
  ],
])('a wrong file is named with its line: %#', async (content, message) => {
  given(content);
  expect(await refusal()).toContain(message);
});

it('JSON that is cut off anywhere is refused', async () => {
  const whole = JSON.stringify({ hosts: output(map) }, null, 1);
  for (let end = 0; end < whole.length; end += 1) {
    given(whole.slice(0, end));
    await expect(readConfig({ file }), `at ${end}`).rejects.toThrow(
      /hosts\.json:\d+:\d+: spec\.hosts: is (?:empty|cut off)/,
    );
  }
});

it.each([
  ['{ file: ./gone.json }', 'cluster.yaml:5: spec.hosts.file: gone.json does not exist'],
  ['{ file: ./hosts.json, ouput: a }', 'cluster.yaml:5:32: spec.hosts.ouput: is not a field; did you mean output?'],
  ['{ output: a }', 'spec.hosts.file: is missing'],
  ['./hosts.json', 'write hosts: { file: "./hosts.json" }'],
  ['{ file: ./hosts.json }\n  kubelet: { maxPods: -1 }', 'cluster.yaml:6:23: spec.kubelet.maxPods'],
])('a problem of cluster.yaml keeps its line there: %s', async (hosts, message) => {
  given(json(list), hosts);
  expect(await refusal()).toContain(message);
});

it('the shell completes the names of these machines', async () => {
  given(json(map));
  expect((await fileValues.hosts(file)).map(({ value }) => value)).toEqual(['cp-0', 'worker-0']);
});

it('editors accept both forms, and nothing else', () => {
  // The patterns are left out, because zod compiles them without Unicode classes.
  const text = JSON.stringify(clusterJsonSchema(), (key, value) => (key === 'pattern' ? undefined : value));
  const schema = z.fromJSONSchema(JSON.parse(text));
  const takes = (hosts: unknown) =>
    schema.safeParse({ ...inline.config, spec: { kubernetesVersion: 'v1.36.3', hosts } }).success;
  expect([list, { file: './hosts.json', output: 'a' }, { path: './hosts.json' }, 'hosts.json'].map(takes)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

it('a plan names the file and the line in which a sysctl or a module was written', async () => {
  given(`${list.map((host) => `- ${JSON.stringify({ modules: ['typo'], ...host })}`).join('\n')}\n`);
  writeFileSync(file, `${cluster('{ file: ./hosts.json }')}  sysctls: { vm.typo: 1 }\n`);
  const { placeOf } = await readForPlans(await readConfig({ file }), file);
  expect(placeOf?.(['spec', 'sysctls', 'vm.typo'])).toMatch(`${file}:9:`);
  expect(placeOf?.(['spec', 'hosts', 1, 'modules', 0])).toMatch(`${folder}/hosts.json:2:`);
});
