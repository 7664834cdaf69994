import { expect, it } from 'vitest';
import { planPage } from '../../src/cli/views/html/index.ts';
import { planLines } from '../../src/cli/views/human/plan.ts';
import { fieldLines } from '../../src/cli/views/human/plan-summary.ts';
import { plainStyle } from '../../src/cli/views/human/style.ts';
import { preview } from '../../src/operations/apply.ts';
import { fieldChanges } from '../../src/operations/reports/field-changes.ts';
import type { PlanReport } from '../../src/operations/reports/plan-report.ts';
import { textOf } from '../pages/samples.ts';
import { runningCluster } from './sim/founded.ts';
import { targetOf } from './sim/target.ts';
import { type Shape, shapeOf } from './sim/world.ts';

const shape = shapeOf('stacked-3+8', 'preinstalled');

const shown = (report: PlanReport, diff = false): string =>
  planLines(report, { style: plainStyle, columns: 120, diff, verbose: false }).join('\n');

it('a plan begins with the changed fields and the disruptions, and shows equal workers once', async () => {
  const sim = await runningCluster(shape, 1);
  const changed: Shape = { ...shape, changed: ['an argument of etcd', 'a field of the kubelet'] };
  const report = await sim.clock.drive(preview(targetOf(sim, changed)));
  const text = shown(report);
  expect(text.split('\n\n').slice(1, 3).join('\n\n')).toMatchInlineSnapshot(`
    "Changed in cluster.yaml
      + kubelet.maxPods: 50
      + etcd.extraArgs[snapshot-count]: 5000

    Steps that are not safe
      ! restart etcd on cp-0, cp-1 and cp-2 with new arguments
      ! run the kubelet of cp-0 to cp-2, worker-0 to worker-7 (11 machines) as configured"
  `);
  for (const one of [text, shown(report, true)])
    expect(one).toMatch(/^worker-1 to worker-7 \(7 machines\): the same as worker-0, steps [\d-]+ \[disruptive\]$/m);
  expect(textOf(planPage(report, undefined))).toMatch(
    /Changed in cluster\.yaml .*kubelet\.maxPods – 50 .*Steps in order/,
  );
});

it('changes of permissions have a section of their own, and their HTML report is not green', async () => {
  const sim = await runningCluster(shape, 1);
  const report = await sim.clock.drive(preview(targetOf(sim, { ...shape, changed: ['people and namespaces'] })));
  expect(shown(report).split('\n\n').slice(1, 3).join('\n\n')).toMatchInlineSnapshot(`
    "Changed in cluster.yaml
      + access.admins: [oncall]
      + access.viewers: [auditor, ci]
      + namespaces[shop]: {editors: [ci], quota: {cpu: 4, memory: 8Gi}}
      + namespaces[payments]: {admins: [payments-lead], podSecurity: restricted}

    Changes of permissions
      + create namespace shop with Pod Security baseline
      + create namespace payments with Pod Security restricted
      ~ admins everywhere: add oncall
      ~ viewers everywhere: add auditor, ci
      ~ editors in shop: add ci
      ~ admins in payments: add payments-lead"
  `);
  expect(textOf(planPage(report, undefined))).toMatch(
    /all safe; permissions change .*Changes of permissions .*add oncall/,
  );
});

it('a plan that only repairs drift says that cluster.yaml has not changed', async () => {
  const sim = await runningCluster(shape, 1);
  for (const machine of sim.machines.values()) machine.alter('/etc/sysctl.d/99-keelson.conf', { content: '' });
  expect(shown(await sim.clock.drive(preview(targetOf(sim, shape))))).toContain('cluster.yaml has not changed since');
});

const workers = (from: number, to: number, more = {}) =>
  Array.from({ length: to - from }, (_, n) => ({
    name: `worker-${from + n}`,
    address: `10.0.0.${from + n}`,
    roles: ['worker'],
    labels: {},
    ...more,
  }));

it.each([
  [
    'a value',
    { kubernetesVersion: 'v1.36.3' },
    { kubernetesVersion: 'v1.37.3' },
    ['kubernetesVersion|v1.36.3|v1.37.3'],
  ],
  ['an empty section that switches something on', {}, { monitoring: {} }, ['monitoring||{}']],
  ['a new section', {}, { access: { admins: ['oncall'], viewers: [] } }, ['access.admins||[oncall]']],
  ['an empty list', { hosts: workers(0, 1) }, { hosts: workers(0, 1, { taints: [] }) }, ['hosts[worker-0].taints||[]']],
  ['a removed field', { kubelet: { maxPods: 50 } }, { kubelet: {} }, ['kubelet.maxPods|50|']],
  [
    'a named entry, in a list with another order',
    { namespaces: [{ name: 'a' }, { name: 'b', podSecurity: 'restricted' }] },
    { namespaces: [{ name: 'b', podSecurity: 'privileged' }, { name: 'a' }, { name: 'c' }] },
    ['namespaces[b].podSecurity|restricted|privileged', 'namespaces[c]||{}'],
  ],
  [
    'one new machine',
    { hosts: workers(0, 1) },
    { hosts: workers(0, 2) },
    ['hosts[worker-1]||{address: 10.0.0.1, roles: [worker]}'],
  ],
  [
    'many machines',
    { hosts: workers(0, 100) },
    { hosts: [...workers(0, 100, { labels: { pool: 'web' } }), ...workers(100, 200)] },
    [
      'hosts[worker-0 to worker-99 (100 machines)].labels.pool||web',
      'hosts[worker-100 to worker-199 (100 machines)]||{roles: [worker]}',
    ],
  ],
])('the summary names %s', (_what, before, after, expected) => {
  const lines = fieldLines(fieldChanges({ spec: before }, { spec: after }));
  expect(lines.map((line) => [line.field, line.before, line.after].join('|'))).toEqual(expected);
});

it('the HTML report hides the values of arguments that are named like secrets', async () => {
  const sim = await runningCluster(shape, 1);
  const report = await sim.clock.drive(preview(targetOf(sim, { ...shape, changed: ['a field of the kubelet'] })));
  const given = (value: string) => ({ spec: { etcd: { extraArgs: [{ name: 'auth-token', value }] } } });
  const page = textOf(planPage({ ...report, changes: fieldChanges(given('old-one'), given('new-one')) }, undefined));
  expect(page).toContain('etcd.extraArgs[auth-token] [redacted] [redacted]');
});

it('the upgrade of a cluster with a bundle names no package repository', async () => {
  const old = { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' };
  const sim = await runningCluster(old, 1);
  const text = shown(await sim.clock.drive(preview(targetOf(sim, { ...old, version: 'v1.36.3' }))));
  expect(text).toContain('~ kubernetesVersion');
  expect(text).not.toContain('software.repository');
});
