import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { auditNotes } from '../../../src/cli/views/human/audit.ts';
import { AUDIT_VOLUME } from '../../../src/config/fields/component-files.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { type AuditRequest, readAudit } from '../../../src/operations/audit.ts';
import type { ReadHost } from '../../../src/ports/host.ts';
import type { Machine } from '../../../src/ports/machine.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

// The machines' script runs on this computer, with a directory for each control plane.

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'audit-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const at = (second: number): string => `2026-03-01T10:00:${String(second).padStart(2, '0')}.000000Z`;

/** Returns a line of the log, with the fields in the API server's order. */
function event(second: number, more: Record<string, unknown> = {}): string {
  const all = {
    kind: 'Event',
    auditID: `id-${second}`,
    stage: 'ResponseComplete',
    requestURI: '/api',
    verb: 'patch',
    user: { username: 'dora' },
    impersonatedUser: undefined,
    objectRef: { resource: 'pods', namespace: 'shop', name: 'web' },
    responseStatus: { metadata: {}, code: 200 },
    requestObject: undefined,
    requestReceivedTimestamp: at(second),
    stageTimestamp: at(second),
    ...more,
  };
  return `${JSON.stringify(all).replaceAll('&', '\\u0026')}\n`;
}

function log(host: string, name: string, ...lines: readonly string[]): void {
  mkdirSync(join(folder, host), { recursive: true });
  writeFileSync(join(folder, host, name), lines.join(''));
}

let travelled = '';
function audit(request: AuditRequest = {}, away = '') {
  travelled = '';
  const machines = ['cp-0', 'cp-1', 'cp-2'].map(hostId).map((id) => {
    const runAll: ReadHost['runAll'] = async (commands) => {
      if (id === away) throw new KeelsonError('host.unreachable', `no route to ${id}`);
      return commands.map(({ argv: [program, ...words] }) => {
        const own = words.map((word) => (word === AUDIT_VOLUME.mountPath ? join(folder, id) : word));
        const { status, stdout, stderr } = spawnSync(program, own, { encoding: 'utf8' });
        travelled += stdout;
        return { exitCode: status ?? 1, stdout, stderr };
      });
    };
    return [id, { read: { id, runAll } } as Machine] as const;
  });
  const subject = subjectOf(shapeOf('stacked-3+1', 'preinstalled'));
  return readAudit({ subject, ports: { machines: new Map(machines) } }, request, new AbortController().signal);
}

const seconds = async (request: AuditRequest = {}): Promise<number[]> =>
  (await audit(request)).events.map(({ id }) => Number(id.slice('id-'.length)));

it('merges all control planes and their rotated files in the order of time', async () => {
  log('cp-0', 'audit-2026-03-01T10-00-02.000.log', event(1));
  log('cp-0', 'audit-2026-03-01T10-00-05.000.log', event(3), event(4));
  log('cp-0', 'audit.log', event(7), event(8));
  log('cp-1', 'audit.log', event(2), event(6), event(5));
  expect(await seconds()).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  expect(await seconds({ since: new Date(at(3)), until: new Date(at(6)) })).toEqual([3, 4, 5]);
  expect((await audit()).truncated).toBe(false);
  expect(await seconds({ limit: 2 })).toEqual([7, 8]);
  expect(travelled).not.toMatch(/id-[13]"/);
  expect((await audit({ limit: 7 })).truncated).toBe(true);
});

it('does not read files that ended before --since', async () => {
  log('cp-0', 'audit.log', event(9));
  log('cp-0', 'audit-2026-03-01T10-00-02.000.log', event(8));
  utimesSync(join(folder, 'cp-0', 'audit.log'), new Date(at(9)), new Date(at(9)));
  utimesSync(join(folder, 'cp-0', 'audit-2026-03-01T10-00-02.000.log'), new Date(at(2)), new Date(at(2)));
  expect(await seconds({ since: new Date(at(5)) })).toEqual([9]);
});

it('filters on the machines by whole values, and never by a request’s body', async () => {
  const body = JSON.parse(event(59, { verb: 'delete', user: { username: 'r&d' }, data: 'of-the-body' }));
  log(
    'cp-0',
    'audit.log',
    event(1, { verb: 'delete' }),
    event(2, { verb: 'deletecollection', objectRef: { resource: 'secrets', namespace: 'shop-2' } }),
    event(3, { objectRef: { resource: 'namespaces', name: 'shop' }, user: { username: 'r&d' } }),
    event(4, { objectRef: { resource: 'nodes', name: 'shop' }, requestObject: body }),
    event(5, { objectRef: { resource: 'pods', subresource: 'exec' }, impersonatedUser: { username: 'r&d' } }),
  );
  expect(await seconds({ verb: 'delete' })).toEqual([1, 2]);
  expect(
    travelled
      .trim()
      .split('\n')
      .filter((line) => line !== 'absent' && line !== `oldest ${at(1)}`),
  ).toHaveLength(2);
  expect(await seconds({ namespace: 'shop' })).toEqual([1, 3]);
  expect(await seconds({ user: 'r&d' })).toEqual([3, 5]);
  expect(await seconds({ user: 'dor' })).toEqual([]);
  expect(await seconds({ resource: 'pods' })).toEqual([1, 5]);
  expect((await audit({ resource: 'pods/exec' })).events).toMatchObject([{ resource: 'pods/exec', as: 'r&d' }]);
  expect((await audit({ resource: 'nodes' })).events).toMatchObject([{ at: at(4), user: 'dora', code: 200 }]);
  expect(travelled).not.toContain('of-the-body');
});

it('shows a request once, with its answer, and counts damaged lines', async () => {
  const received = event(1, { stage: 'RequestReceived', responseStatus: undefined });
  log('cp-0', 'audit.log', received, event(1), event(2).slice(0, 120), event(3), event(4));
  const { events, controlPlanes } = await audit();
  expect(events).toMatchObject([{ id: 'id-1', code: 200 }, { id: 'id-4' }]);
  expect(controlPlanes[0]).toEqual({ host: 'cp-0', is: 'read', damaged: 1, oldest: at(1) });
});

it('says how far back each log reaches, and when the question goes further back', async () => {
  log('cp-0', 'audit-2026-03-01T10-00-02.000.log', event(1));
  log('cp-0', 'audit.log', event(7));
  // A long request is written when it ends.
  log('cp-1', 'audit.log', event(5, { requestReceivedTimestamp: at(0) }), event(6));
  log('cp-2', 'audit.log');
  const notes = async (request: AuditRequest) => auditNotes(await audit(request), request);
  const oldest = 'Oldest event: 2026-03-01 10:00:01Z on cp-0, 2026-03-01 10:00:05Z on cp-1, none on cp-2.';
  expect(await notes({ since: new Date(at(5)) })).toEqual([oldest]);
  expect(await notes({ since: new Date(at(3)), verb: 'delete' })).toEqual([
    'No event matches.',
    oldest,
    '--since is earlier than the start of the log of cp-1, so events may be missing.',
  ]);
});

it('says which control planes did not answer, and which have no log', async () => {
  await expect(audit()).rejects.toMatchObject({ code: 'usage', action: expect.stringContaining('audit: { space') });
  log('cp-0', 'audit.log', event(1));
  expect(await audit({}, 'cp-1')).toMatchObject({
    events: [{ host: 'cp-0' }],
    controlPlanes: [
      { is: 'read' },
      { host: 'cp-1', is: 'unanswered', error: { code: 'host.unreachable' } },
      { is: 'no-log' },
    ],
  });
});
