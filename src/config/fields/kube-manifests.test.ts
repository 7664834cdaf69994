import { describe, expect, it } from 'vitest';
import { KeelsonError } from '../../model/errors.ts';
import { readKubeManifests } from './kube-manifests.ts';

function problemsOf(text: string): string[] {
  try {
    readKubeManifests(text, 'cni.yaml');
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    expect(error).toMatchObject({ code: 'kube.manifest', details: { where: 'cni.yaml' } });
    return error.message.split('\n').slice(1);
  }
  return [];
}

const configMap = (name: string, rest = '') => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n${rest}`;

describe('readKubeManifests', () => {
  it('reads all documents with their places, and leaves empty ones out', () => {
    const text = `# a comment alone\n---\n${configMap('a')}---\n---\n\n${configMap('b', 'data: {x: "1"}\n')}---\n# end\n`;
    expect(readKubeManifests(text, 'cni.yaml')).toEqual([
      { object: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } }, where: 'cni.yaml:3' },
      {
        object: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'b' }, data: { x: '1' } },
        where: 'cni.yaml:10',
      },
    ]);
    expect(readKubeManifests('', 'cni.yaml')).toEqual([]);
  });

  it('takes a list apart', () => {
    const item = (name: string) => `- apiVersion: v1\n  kind: Namespace\n  metadata: {name: ${name}}\n`;
    const read = readKubeManifests(`apiVersion: v1\nkind: List\nitems:\n${item('a')}${item('b')}`, 'l.yaml');
    expect(read.map(({ object, where }) => [object.metadata.name, where])).toEqual([
      ['a', 'l.yaml:4'],
      ['b', 'l.yaml:7'],
    ]);
  });

  it('takes typed lists apart, whose items need not say what they are', () => {
    const item = '- metadata: {name: a}\n  roleRef: {kind: Role}\n';
    const text = `apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBindingList\nmetadata: {}\nitems:\n${item}`;
    expect(readKubeManifests(text, 'l.yaml')).toEqual([
      {
        object: {
          apiVersion: 'rbac.authorization.k8s.io/v1',
          kind: 'RoleBinding',
          metadata: { name: 'a' },
          roleRef: { kind: 'Role' },
        },
        where: 'l.yaml:5',
      },
    ]);
  });

  it('takes annotations and labels without a value', () => {
    const text = 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  annotations:\n    b:\n  labels: { c: ~ }\n';
    const [read] = readKubeManifests(text, 'a.yaml');
    expect(read?.object.metadata).toEqual({ name: 'a', annotations: { b: '' }, labels: { c: '' } });
  });

  it('reads objects in JSON that follow each other', () => {
    const one = (name: string) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
    const text = `${JSON.stringify(one('a'), null, 2)}\n${JSON.stringify(one('b'))}\n${JSON.stringify(one('c'))}\n`;
    expect(readKubeManifests(text, 'a.json').map(({ object, where }) => [object.metadata.name, where])).toEqual([
      ['a', 'a.json:1'],
      ['b', 'a.json:8'],
      ['c', 'a.json:9'],
    ]);
  });

  it('reads JSON', () => {
    const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'a' } };
    expect(readKubeManifests(JSON.stringify(object, null, 2), 'a.json')).toEqual([{ object, where: 'a.json:1' }]);
  });

  it.each([
    ['0644', 420],
    ['0o644', 420],
    ['644', 644],
    ['0', 0],
    ['08', 8],
    ['"0644"', '0644'],
    ['yes', true],
    ['Off', false],
    ['"yes"', 'yes'],
    ['y', 'y'],
    ['true', true],
    ['1:30', '1:30'],
    ['2026-01-01', '2026-01-01'],
    ['~', null],
  ])('reads %s as kubectl does', (written, value) => {
    const [read] = readKubeManifests(configMap('a', `spec: {value: ${written}}\n`), 'a.yaml');
    expect(read?.object.spec).toEqual({ value });
  });

  it('has keys that are text, anchors and merge keys', () => {
    const text = configMap('a', 'base: &base {on: 1, 1: x}\nspec:\n  <<: *base\n  other: *base\n');
    const base = { on: 1, 1: 'x' };
    expect(readKubeManifests(text, 'a.yaml')[0]?.object).toMatchObject({ base, spec: { ...base, other: base } });
  });

  // The expected values are those of `kubectl label --local -f FILE a=b -o json`.
  it.each([
    ['a: first\n  b: 1\n  a: last', { a: 'last', b: 1 }],
    ['a: &first { x: 1 }\n  a: { z: 2 }\n  b: *first', { a: { z: 2 }, b: { x: 1 } }],
    ['list:\n  - args: [\n    "-v",\n    2\n    ]\n    b: 1', { list: [{ args: ['-v', 2], b: 1 }] }],
    ['a: {\nb: [1,\n# "\n2], c: one\ntwo\n}\n  d: [\n3]', { a: { b: [1, 2], c: 'one two' }, d: [3] }],
    ["a: \"one\n  two\n\nthree\\\nfour\"\n  b: 'it''s\r\nso'", { a: 'one two\nthreefour', b: "it's so" }],
    ['a: [\n1]\n  b: |\n    "x\n    [y\n  c: d"\n   [e\n  f: "\n"', { a: [1], b: '"x\n[y\n', c: 'd" [e', f: ' ' }],
  ])('reads %j as kubectl does, and keeps the lines', (written, value) => {
    const read = readKubeManifests(`${configMap('a', `spec:\n  ${written}\n`)}---\n${configMap('b')}`, 'a.yaml');
    expect(read[0]?.object.spec).toEqual(value);
    expect(read[1]?.where).toBe(`a.yaml:${written.split('\n').length + 7}`);
  });

  it('checks the last of two equal labels', () => {
    const labelled = (first: string, last: string) =>
      configMap('a', `  labels:\n    app: ${first}\n    app: ${last}\n`);
    expect(readKubeManifests(labelled('1', 'web'), 'a.yaml')[0]?.object.metadata.labels).toEqual({ app: 'web' });
    expect(problemsOf(labelled('web', '1'))).toEqual([
      'cni.yaml:7: ConfigMap a: metadata.labels.app is not text; put it in quotes',
    ]);
  });

  it.each(['"one', '[one'])('names the place where %s is not closed', (value) => {
    const [first] = problemsOf(configMap('a', `data:\n  a: ${value}\n  b: two\n  c: three\n  d: "four"\n`));
    expect(first).toMatch(/^cni\.yaml:[67]: /);
  });

  it('names what is wrong, each with its line', () => {
    const text = [
      'kind: ConfigMap',
      'metadata:',
      '  labels:',
      '    a: true',
      '    b: "x"',
      '---',
      'apiVersion: /v1',
      'kind: daemonset',
      'metadata:',
      '  name: 12',
      '  namespace: Kube System',
      '---',
      '- a list',
      '---',
      'just text',
    ].join('\n');
    expect(problemsOf(text)).toEqual([
      'cni.yaml:1: ConfigMap: apiVersion is missing; for example apps/v1',
      'cni.yaml:3: ConfigMap: metadata.name is missing; for example kube-flannel',
      'cni.yaml:4: ConfigMap: metadata.labels.a is not text; put it in quotes',
      'cni.yaml:7: daemonset: apiVersion cannot be "/v1"; for example apps/v1',
      'cni.yaml:8: daemonset: kind cannot be "daemonset"; for example DaemonSet',
      'cni.yaml:10: daemonset: metadata.name is not text; put it in quotes',
      'cni.yaml:11: daemonset: metadata.namespace cannot be "Kube System"; for example kube-system',
      'cni.yaml:13: is not an object',
      'cni.yaml:15: is not an object',
    ]);
  });

  it('names what is no YAML, a key or an object that is given twice, and aliases to nothing', () => {
    expect(problemsOf(`${configMap('a')}---\na: [1\n`)).toEqual([expect.stringMatching(/^cni\.yaml:\d: /)]);
    expect(problemsOf(configMap('a', 'data: {}\ndata: {}\n'))).toEqual([
      'cni.yaml:6: has a field twice; if another object begins here, put a line --- before it',
    ]);
    expect(problemsOf(`${configMap('a')}---\n${configMap('a')}`)).toEqual([
      'cni.yaml:6: ConfigMap a: is also at cni.yaml:1',
    ]);
    expect(problemsOf(configMap('a', 'data: *nothing\n'))).toEqual([
      'cni.yaml:5: the alias *nothing refers to nothing: &nothing is not defined above it',
    ]);
  });

  it('does not unfold without end', () => {
    const levels = Array.from(
      { length: 12 },
      (_, i) => `l${i + 1}: &l${i + 1} [${Array(10).fill(`*l${i}`).join(', ')}]`,
    );
    expect(problemsOf(configMap('a', `l0: &l0 [x]\n${levels.join('\n')}\n`))).toEqual([
      expect.stringContaining('Excessive alias count'),
    ]);
    expect(problemsOf('x'.repeat(16 * 1024 * 1024 + 1))).toEqual(['cni.yaml: is too long for a manifest']);
  });

  it('shows the first of many problems', () => {
    const problems = problemsOf(Array(25).fill('a: 1\n').join('---\n'));
    expect(problems).toHaveLength(21);
    expect(problems.at(-1)).toBe('and 55 more');
  });
});

it.each([
  ['a chart’s template', configMap('{{ .Values.name }}', ''), 'list the output of helm template'],
  ['a kustomization', 'apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n', 'is for Kustomize'],
])('%s is refused with the way out', (_what, text, told) => {
  expect(problemsOf(text)).toEqual([expect.stringContaining(told)]);
});
