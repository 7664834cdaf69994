import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { fc } from '../../../test/property.ts';
import { renderedManifests } from '../../desired/charts.ts';
import { imagesIn } from '../../desired/images.ts';
import { afterUpgrade } from '../../facts/helm-merge.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { chartObjectChanges } from './chart-objects.ts';
import { deletionOf } from './dropped-objects.ts';

const objectOf = (apiVersion: string, kind: string, fields: object): KubeObject => ({
  apiVersion,
  kind,
  metadata: { name: 'web', namespace: 'web', labels: { app: 'web' }, annotations: { note: 'one' } },
  ...fields,
});
const deployment = (spec: object) => objectOf('apps/v1', 'Deployment', { spec });
const service = (...ports: object[]) => objectOf('v1', 'Service', { spec: { ports } });
const pool = (spec: object) => objectOf('example.com/v1', 'Pool', { spec });

it.each([
  [
    'sets a field again',
    deployment({ replicas: 6 }),
    deployment({ replicas: 1 }),
    deployment({ replicas: 1 }),
    { replicas: 1 },
  ],
  [
    'leaves a field that the chart does not set',
    deployment({ replicas: 6 }),
    deployment({}),
    deployment({}),
    { replicas: 6 },
  ],
  [
    'removes a field that the chart drops',
    deployment({ replicas: 6 }),
    deployment({ replicas: 1 }),
    deployment({}),
    {},
  ],
  [
    'removes a field without a value',
    deployment({ replicas: 6 }),
    deployment({ replicas: null }),
    deployment({ replicas: null }),
    {},
  ],
  [
    'removes the defaults of another strategy',
    deployment({ strategy: { type: 'RollingUpdate', rollingUpdate: {} } }),
    deployment({}),
    deployment({ strategy: { type: 'Recreate' } }),
    { strategy: { type: 'Recreate' } },
  ],
  [
    'merges ports by number',
    service({ port: 80, nodePort: 30080 }, { port: 81 }),
    service({ port: 80 }, { port: 81 }),
    service({ port: 80 }),
    { ports: [{ port: 80, nodePort: 30080 }] },
  ],
  [
    'leaves the edits of a custom resource',
    pool({ a: 6, b: 1 }),
    pool({ a: 1, b: 1 }),
    pool({ a: 1, b: 2 }),
    { a: 6, b: 2 },
  ],
])('helm %s', (_, live, before, after, spec) => {
  expect(afterUpgrade(live, before, after).spec).toEqual(spec);
});

it('helm replaces the pull secrets of a ServiceAccount, and merges those of a pod', () => {
  const [own, both] = [['own'], ['own', 'added']].map((names) => ({
    imagePullSecrets: names.map((name) => ({ name })),
  }));
  const account = (fields = {}) => objectOf('v1', 'ServiceAccount', fields);
  expect(afterUpgrade(account(both), account(own), account(own))).toEqual(account(own));
  const pods = (spec = {}) => deployment({ template: { spec } });
  expect(afterUpgrade(pods(both), pods(own), pods(own))).toEqual(pods(both));
});

const [TCP, UDP] = [{ port: 443 }, { port: 443, protocol: 'UDP' }];
it.each([
  ['adds', [TCP], [TCP], [TCP, UDP], 1],
  ['brings a port and', [], [], [TCP, UDP], 1],
  ['removes', [TCP], [TCP, UDP], [TCP], 1],
  ['keeps', [TCP, UDP], [TCP, UDP], [TCP, UDP], 0],
])('judges a chart that %s a second protocol of a port, as Traefik does for HTTP/3', (_, now, old, next, count) => {
  const pods = (...ports: { port: number }[]) =>
    deployment({
      template: {
        spec: {
          containers: [{ name: 'web', ports: ports.map(({ port, ...rest }) => ({ containerPort: port, ...rest })) }],
        },
      },
    });
  for (const make of [service, pods]) {
    const [live, sent] = [make(...now), make(...next)];
    const fact = { sent, live, dryRun: { is: 'ok', object: sent, made: false } } as const;
    const lines = chartObjectChanges(fact, [{ object: make(...old), where: '' }], String);
    expect(lines.filter(({ summary, risk }) => summary.includes('port 443') && risk === 'disruptive')).toHaveLength(
      count,
    );
  }
});

const container = { name: 'web', image: 'web:1', env: [{ name: 'A', value: 'a' }], ports: [{ containerPort: 80 }] };
const pod = {
  metadata: { annotations: { a: 'b' } },
  spec: { containers: [container], volumes: [{ name: 'a', emptyDir: {} }] },
};
const WHOLE = [
  deployment({ replicas: 2, strategy: { type: 'Recreate' }, template: pod }),
  service({ port: 443 }, { port: 53, protocol: 'UDP' }),
  pool({ sizes: [1, 2], limits: { a: 1 } }),
  objectOf('v1', 'Secret', { data: { a: 'YQ==' }, stringData: { b: 'b' } }),
  objectOf('rbac.authorization.k8s.io/v1', 'RoleBinding', { roleRef: { name: 'view' }, subjects: [{ name: 'team' }] }),
];

/** Makes copies of a value in which any field or item may be null, empty or missing, as templates leave them. */
function withGaps(value: unknown): fc.Arbitrary<unknown> {
  if (typeof value !== 'object' || value === null) return fc.constant(value);
  const fields = Object.entries(value).map(([name, field]) => {
    const isNeeded = ['apiVersion', 'kind', 'metadata', 'name'].includes(name);
    const gap = fc.constantFrom<unknown>(
      null,
      undefined,
      typeof field === 'object' ? (Array.isArray(field) ? [] : {}) : '',
    );
    return fc.tuple(
      fc.constant(name),
      fc.oneof({ arbitrary: withGaps(field), weight: 5 }, { arbitrary: gap, weight: isNeeded ? 0 : 1 }),
    );
  });
  return fc.tuple(...fields).map((all) => {
    const left = all.filter(([, field]) => field !== undefined);
    return Array.isArray(value) ? left.map(([, field]) => field) : Object.fromEntries(left);
  });
}

it.each(WHOLE)(
  'plans each change of a $kind with null, empty and missing fields, and helm’s patch has nothing left to do',
  async (live) => {
    const rendered = withGaps(live).map((object) => renderedManifests(stringify(object), 'web'));
    await fc.assert(
      fc.property(rendered, rendered, (before, after) => {
        const [old, sent] = [before[0]?.object, after[0]?.object];
        fc.pre(old !== undefined && sent !== undefined);
        const object = afterUpgrade(live, old, sent);
        expect(afterUpgrade(object, sent, sent)).toEqual(object);
        const linesOf = (found: KubeObject | null) =>
          chartObjectChanges({ sent, live: found, dryRun: { is: 'ok', object, made: false } }, before, String);
        expect(linesOf(object)).toEqual([]);
        expect(linesOf(null)).toMatchObject([{ summary: expect.stringMatching(/^create /) }]);
        for (const { summary } of linesOf(live)) expect(summary).toMatch(/^change /);
        expect(deletionOf(old, []).summary).toMatch(/^(?:delete|keep) /);
        expect(imagesIn(after).length).toBeLessThan(2);
      }),
      { numRuns: 40 },
    );
  },
);
