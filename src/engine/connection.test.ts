import { describe, expect, it } from 'vitest';
import type { FactRef, View } from '../facts/types.ts';
import { KeelsonError } from '../model/errors.ts';
import { type HostId, hostId } from '../model/ids.ts';
import type { EtcdFailure } from '../ports/etcd-admin.ts';
import type { Machine } from '../ports/machine.ts';
import { memoryLockHost, memoryLockMachine, unreachable } from '../testing/memory-lock-host.ts';
import { answering, silent } from '../testing/views/members.ts';
import { goodFacts, hostFacts, known, scene, unasked } from '../testing/views/scene.ts';
import { portWith } from '../testing/world.ts';
import { isUnanswered, maybeUnreachable, unreachableAmong } from './connection.ts';

const [h1, h2, h3] = ['h1', 'h2', 'h3'].map(hostId) as [HostId, HostId, HostId];

/** A view with all facts of h1 known, the units of h2 unknown, and the member of h3 as given. */
function view(reason?: EtcdFailure): View {
  const endpoint = reason === undefined ? answering(2) : silent(2, reason);
  const well = scene({ etcd: known({ endpoints: new Map([[h3, endpoint]]) }) }).view;
  const seen = (host: HostId) => hostFacts(goodFacts(host));
  const hosts = new Map([
    [h1, seen(h1)],
    [h2, { ...seen(h2), units: unasked }],
    [h3, seen(h3)],
  ]);
  return { ...well, facts: { ...well.facts, hosts } };
}

describe('suspects', () => {
  it.each<[string, readonly FactRef[] | 'all', EtcdFailure | undefined, HostId[]]>([
    ['a machine one of whose facts is unknown', 'all', undefined, [h2]],
    ['only among the facts asked for', [{ on: h2, fact: 'files' }], undefined, []],
    ['only among the facts asked for', [{ on: h2, fact: 'units' }], undefined, [h2]],
    ['a machine whose member could not be reached', ['etcd'], 'unreachable', [h3]],
    ['a machine whose member could not be reached', 'all', 'unreachable', [h2, h3]],
    ['no machine that answered that nothing listens', ['etcd'], 'refused', []],
    ['no machine for its member when etcd was not asked for', ['vault'], 'unreachable', []],
  ])('are %s', (_name, refs, reason, expected) => {
    expect([...maybeUnreachable(view(reason), refs)]).toEqual(expected);
  });
});

describe('unreachableAmong', () => {
  it('names those that do not answer; a machine that answers with an error is there', async () => {
    const errors = new Map([
      [h1, null],
      [h2, unreachable(h2)],
      [h3, new KeelsonError('host.sudo', 'no')],
    ]);
    const machines = new Map(
      [...errors].map(([id, error]) => {
        const before = () => {
          if (error !== null) throw error;
        };
        return [id, portWith<Machine>('machine', { id, lock: memoryLockHost(memoryLockMachine(id), { before }) })];
      }),
    );
    expect(await unreachableAmong([h1, h2, h3, hostId('unknown')], machines, new AbortController().signal)).toEqual([
      h2,
    ]);
  });
});

describe('isUnanswered', () => {
  it.each([
    ['host.unreachable', true],
    ['host.timeout', true],
    ['host.command-late', false],
    ['host.command-failed', false],
    ['host.key-changed', false],
    ['lock.lost', false],
  ] as const)('%s: %s', (code, expected) => {
    expect(isUnanswered(new KeelsonError(code, 'x'))).toBe(expected);
  });
});
