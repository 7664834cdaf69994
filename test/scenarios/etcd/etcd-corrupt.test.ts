import { describe, expect, it } from 'vitest';
import type { Ports } from '../../../src/engine/types.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { EtcdAdmin } from '../../../src/ports/etcd-admin.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { Restores } from '../sim/restoring.ts';
import { policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const { signal } = new AbortController();

async function steps(sim: SimCluster, shape: Shape): Promise<string[]> {
  const { ports } = sim.process();
  const { result } = await sim.clock.drive(makePlan(subjectOf(shape), ports, { kind: 'apply' }, signal, policy));
  if (!result.ok) return result.refusals.map(({ code }) => code);
  return result.plan.steps.map(({ kind, on }) => `${kind} ${on}`);
}

const members = (sim: SimCluster): HostId[] => [...sim.machines.keys()].filter((id) => !id.startsWith('worker'));
const spoil = (sim: SimCluster, host: HostId | undefined, isNoticed = true): void =>
  sim.etcd.corruption.spoil(host === undefined ? '' : (sim.etcd.data(host)?.memberId ?? ''), isNoticed);

describe.each(['3', 'stacked-3+1'])('an etcd whose members hold different data (%s)', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it.each(['the leader', 'another member'])('takes writes again when %s has begun anew', async (which) => {
    const sim = await runningCluster(shape, 1);
    const leads = (id: HostId): boolean => sim.etcd.raft.leaderFor(id) === id;
    const wrong = members(sim).find((id) => leads(id) === (which === 'the leader'));
    spoil(sim, wrong);
    expect((await steps(sim, shape)).slice(0, 2)).toEqual([
      'etcd-corrupt the operator',
      `etcd-member-replace ${wrong}`,
    ]);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect(sim.etcd.corruption.alarm).toBe(false);
    expect(sim.etcd.serving()).toHaveLength(3);
    expect(await steps(sim, shape)).toEqual([]);
  });

  it('is left alone while no data is that of most members', async () => {
    const sim = await runningCluster(shape, 1);
    for (const one of members(sim).slice(1)) spoil(sim, one);
    expect(await steps(sim, shape)).toEqual(['etcd.corrupt']);
  });

  it('replaces a member that cannot read its data, and keeps one that can after all', async () => {
    const sim = await runningCluster(shape, 1);
    const [, wrong] = members(sim);
    if (wrong === undefined) throw new Error('no such member');
    const before = sim.etcd.data(wrong)?.memberId ?? '';
    sim.etcd.corruption.damage(before);
    const crash = async () => {
      sim.powerOff(wrong);
      sim.powerOn(wrong);
      await sim.clock.advance(60_000);
    };
    await crash();
    expect(await steps(sim, shape)).toContain(`etcd-member-replace ${wrong}`);
    const process = sim.process();
    const { ports } = process;
    // The fault ends when the step compares the others, and before it tries the member again.
    const get: Ports['etcd']['get'] = (...call) => {
      if (call[1] === 'keelson/probe') sim.etcd.corruption.heal();
      return ports.etcd.get(...call);
    };
    const healing = { ...process, ports: { ...ports, etcd: { ...ports.etcd, get } } };
    expect(describeApplied(await sim.clock.drive(apply(healing, shape)))).toBe('done');
    expect(sim.etcd.data(wrong)?.memberId).toBe(before);
    sim.etcd.corruption.damage(before);
    await crash();
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect(sim.etcd.data(wrong)?.memberId).not.toBe(before);
    expect(sim.etcd.serving()).toHaveLength(3);
    expect(await steps(sim, shape)).toEqual([]);
  });
});

describe('different data that etcd has not noticed', () => {
  const shape = shapeOf('3', 'preinstalled');
  const ODD = hostId('etcd-1');

  async function spoilt(of = shape, hosts = [ODD]): Promise<SimCluster> {
    const sim = await runningCluster(of, 1);
    for (const host of hosts) spoil(sim, host, false);
    return sim;
  }

  function statusOf(sim: SimCluster, change = (_etcd: EtcdAdmin): Partial<EtcdAdmin> => ({}), of = shape) {
    const { ports } = sim.process();
    const etcd = { ...ports.etcd, ...change(ports.etcd) };
    return sim.clock.drive(readStatus({ subject: subjectOf(of), ports: { ...ports, etcd } }, signal));
  }

  async function rebootRefusals(sim: SimCluster, host: string): Promise<string[]> {
    const intent = { kind: 'reboot', which: 'named', hosts: [hostId(host)] } as const;
    const { result } = await sim.clock.drive(makePlan(subjectOf(shape), sim.process().ports, intent, signal, policy));
    return result.ok ? [] : result.refusals.map(({ code }) => code);
  }

  it('is named by status, stops the restart of a sound member, and is repaired by apply', async () => {
    const sim = await spoilt();
    const { healthy, findings } = await statusOf(sim);
    expect([healthy, findings[0]]).toMatchObject([
      false,
      { host: ODD, message: expect.stringContaining('differs'), action: expect.stringMatching(/^Run keelson apply/) },
    ]);
    expect(await rebootRefusals(sim, 'etcd-0')).toContain('safety.quorum');
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect((await statusOf(sim)).healthy).toBe(true);
  });

  it('names nobody without a majority, and stops restarts but no other plan', async () => {
    const sim = await spoilt(shape, [ODD, hostId('etcd-2')]);
    expect(await statusOf(sim)).toMatchObject({ healthy: false, findings: [{ code: 'etcd.corrupt' }] });
    expect(await rebootRefusals(sim, 'etcd-0')).toEqual(['etcd.corrupt']);
    expect(await steps(sim, shape)).toEqual([]);
  });

  it('names neither of two members', async () => {
    const two = shapeOf('2', 'preinstalled');
    const sim = await spoilt(two);
    const errors = (await statusOf(sim, undefined, two)).findings.filter(({ severity }) => severity === 'error');
    expect(errors.map(({ code, host }) => [code, host])).toEqual([['etcd.corrupt', undefined]]);
  });

  const reporting =
    (more: object) =>
    (etcd: EtcdAdmin): Partial<EtcdAdmin> => ({
      status: async (at, until) => {
        const reply = await etcd.status(at, until);
        return reply.is === 'ok' && at.host === ODD ? { ...reply, value: { ...reply.value, ...more } } : reply;
      },
    });
  const compacted = (etcd: EtcdAdmin): Partial<EtcdAdmin> => ({
    hashKv: async (at, ...rest) => {
      const reply = await etcd.hashKv(at, ...rest);
      return reply.is === 'ok' && at.host === ODD
        ? { ...reply, value: { ...reply.value, compactRevision: '2' } }
        : reply;
    },
  });

  it.each([
    ['has compacted further', compacted],
    ['has another version', reporting({ version: '3.6.9' })],
    ['would stall for long', reporting({ dbSizeInUseBytes: 2 ** 33 })],
  ])('is not assumed of a member that %s', async (_name, change) => {
    expect((await statusOf(await spoilt(), change)).healthy).toBe(true);
  });
});

describe('a member that exits', () => {
  const shape = shapeOf('3', 'preinstalled');
  const fatal = (error: string) => JSON.stringify({ level: 'fatal', msg: 'discovery failed', error });
  const PROTO = 'proto: cannot parse invalid wire-format data';

  async function damaged(error: string, ...names: readonly string[]): Promise<SimCluster> {
    const sim = await runningCluster(shape, 1);
    sim.etcd.corruption.lastLine = fatal(error);
    for (const host of names.map(hostId)) {
      sim.etcd.corruption.damage(sim.etcd.data(host)?.memberId ?? '');
      sim.powerOff(host);
      sim.powerOn(host);
    }
    await sim.clock.advance(60_000);
    return sim;
  }

  it('rejoins if it cannot decode its log, and its data is set aside', async () => {
    const sim = await damaged(PROTO, 'etcd-1');
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect(sim.etcd.serving()).toHaveLength(3);
    expect(sim.machines.get(hostId('etcd-1'))?.files.has('/var/lib/etcd/.etcd-before-removed/member')).toBe(true);
  });

  it('rejoins after an unknown message only when the operator has moved its data away', async () => {
    const sim = await damaged('something new', 'etcd-1');
    expect(await steps(sim, shape)).toEqual(['etcd-member-run etcd-1']);
    sim.machines.get(hostId('etcd-1'))?.move('/var/lib/etcd/member', '/var/lib/etcd-member.old');
    await sim.clock.advance(60_000);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect([sim.etcd.serving().length, await steps(sim, shape)]).toEqual([3, []]);
  });

  async function fromMember(sim: SimCluster, ...destroyed: readonly string[]) {
    const restoring = new Restores(sim).run(sim.process(), shape, policy, destroyed.map(hostId), {
      file: '--from-member',
    });
    const ended = await sim.clock.drive(restoring, 3_600_000);
    return { ended, said: JSON.stringify([...sim.journals.values()]) };
  }

  it.each([PROTO, 'something new'])('is passed over by restore --from-member, which says “%s”', async (error) => {
    const { ended, said } = await fromMember(await damaged(error, 'etcd-0', 'etcd-1'));
    expect(describeApplied(ended)).toBe('done');
    for (const name of ['etcd-0', 'etcd-1'])
      expect(said).toContain(`${name} alone either, so the restore does not use its data: discovery failed: ${error}`);
  });

  it.each(['bind: address already in use', 'failed to repair WAL: no space left on device'])(
    'stops restore --from-member, also the second time, if its log says “%s”',
    async (error) => {
      const sim = await damaged(error, 'etcd-0', 'etcd-1');
      for (const _run of [1, 2])
        expect(describeApplied((await fromMember(sim)).ended)).toContain(`does not start: discovery failed: ${error}`);
    },
  );

  it('is read from its database alone if its WAL is unusable, and wins over a whole but older member', async () => {
    const sim = await runningCluster(shape, 1);
    const [old, last, lost] = [hostId('etcd-0'), hostId('etcd-1'), hostId('etcd-2')];
    sim.powerOff(old);
    await sim.clock.advance(30_000);
    expect(sim.etcd.clientPut(last, 'newest', 'there')).toBe(true);
    sim.etcd.corruption.lastLine = 'panic: state.commit 170 is out of range [0, 140]';
    sim.etcd.corruption.damage(sim.etcd.data(last)?.memberId ?? '', 'wal');
    for (const host of [last, lost]) sim.powerOff(host);
    for (const host of [old, last]) sim.powerOn(host);
    await sim.clock.advance(60_000);
    const { ended, said } = await fromMember(sim, lost);
    expect(describeApplied(ended)).toBe('done');
    expect(said).toContain('data of etcd-1: state.commit 170 is out of range [0, 140]');
    expect(said).toContain('database of etcd-1 alone: writes that were only in its WAL are lost');
    expect(sim.etcd.data(old)?.log.map(({ key }) => key)).toContain('newest');
  });

  it('keeps its data if no member can be read, and the same command reads it after a repair', async () => {
    const sim = await damaged('something new', 'etcd-0', 'etcd-1', 'etcd-2');
    expect(JSON.stringify((await fromMember(sim)).ended)).toContain(
      'Keep /var/lib/etcd on etcd-0, etcd-1 and etcd-2 as it is',
    );
    for (const name of ['etcd-1', 'etcd-2']) sim.powerOff(hostId(name));
    sim.etcd.corruption.heal();
    expect(describeApplied((await fromMember(sim, 'etcd-1', 'etcd-2')).ended)).toBe('done');
  });
});
