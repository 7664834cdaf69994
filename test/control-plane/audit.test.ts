import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { auditLines } from '../../src/cli/views/human/audit.ts';
import { plainStyle } from '../../src/cli/views/human/style.ts';
import { parseAuditEvents } from '../../src/facts/audit-events.ts';
import type { RunId } from '../../src/model/ids.ts';
import { ownersOf } from '../../src/model/managed-fields.ts';
import { AUDIT_POLICY } from '../../src/render/audit-policy.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { clientOf, issue } from './servers.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-audit-'));
afterAll(() => rmSync(folder, { recursive: true }));
const [policy, log] = [join(folder, 'policy.yaml'), join(folder, 'audit.log')];
writeFileSync(policy, AUDIT_POLICY);
const plane = await useControlPlane({
  flags: { 'kube-apiserver': [`--audit-policy-file=${policy}`, `--audit-log-path=${log}`] },
});
const { call } = plane;

const RUN = '20260301t100000z-0a1b2c' as RunId;
const map = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'default' } });

function client(operator: string, user = plane.admin) {
  const api = clientOf({ ...plane, admin: user }, operator);
  onTestFinished(api.close);
  return api;
}

/** Returns the events about one object. The API server writes an event after it has answered. */
async function eventsOf(name: string, count: number) {
  const read = () =>
    parseAuditEvents(readFileSync(log, 'utf8').split('\n'), call.on).events.filter((one) => one.name === name);
  await expect.poll(read).toHaveLength(count);
  return read();
}

it.each([
  ['plain', 'dora@laptop'],
  ['unicode', 'Jörg 李🙂@büro'],
  ['signs', 'CORP\\a/b (100%; run x)@pc'],
])('the audit log names the operator and the run, and the field manager stays (%s)', async (name, operator) => {
  const api = client(operator);
  api.nameRun?.(RUN);
  ok(await api.create(call, { ...map(name), data: { a: '1' } }));
  ok(await api.apply(call, { ...map(name), data: { b: '1' } }));
  const { object } = ok(await api.mergePatch(call, refOf(map(name)), { data: { c: '1' } }));
  expect(ownersOf(object).map(({ manager }) => manager)).toEqual(['keelson', 'keelson']);
  api.nameRun?.(undefined);
  ok(await api.remove(call, refOf(object)));

  const events = await eventsOf(name, 4);
  expect(events.map((one) => [one.verb, one.operator, one.run])).toEqual([
    ['create', operator, RUN],
    ['patch', operator, RUN],
    ['patch', operator, RUN],
    ['delete', operator, undefined],
  ]);
  const [, line] = auditLines({ cluster: 'lab', events, truncated: false, controlPlanes: [] }, plainStyle);
  expect(line).toContain(`keelson (${operator})`);
});

it('the operator of another user is not believed', async () => {
  const lead = await issue(plane.ca, { commonName: 'lead', organizations: ['system:masters'], ekus: ['clientAuth'] });
  ok(await client('dora@laptop', lead).create(call, map('other')));
  const [event] = await eventsOf('other', 1);
  expect([event?.user, event?.operator]).toEqual(['lead', undefined]);
});
