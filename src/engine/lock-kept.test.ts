import { describe, expect, it } from 'vitest';
import { type HostId, OPERATOR, type RunId, type StepId } from '../model/ids.ts';
import type { LockHolder } from '../ports/host.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { type LockCall, memoryLockHost, memoryLockMachine, unreachable } from '../testing/memory-lock-host.ts';
import { fakeRun } from '../testing/views/engine-fakes.ts';
import { executePlan } from './execute.ts';
import { acquireLock, ensureFence, releaseLock } from './lock.ts';
import { lockKept } from './lock-kept.ts';
import { stealLock } from './steal-lock.ts';

const signal = new AbortController().signal;
const alive = { isDead: () => false };
const clock = manualClock();
const limits = { steps: 1, stepsPerHost: 1, hostReturnMs: 300_000, leftoverMs: 0 };

function owner(run: string): Omit<LockHolder, 'fence'> {
  return {
    run: run as RunId,
    command: 'apply',
    user: 'ann',
    operator: 'desk',
    operatorMachineId: run,
    operatorBootId: 'b',
    pid: 7,
    pidStart: '1',
    since: '',
  };
}

function locks(down: string[] = [], before?: (call: LockCall) => void) {
  const all = ['h1', 'h2', 'h3'].map(memoryLockMachine);
  const hosts = all.map((machine) =>
    memoryLockHost(machine, {
      before: (call, { id }) => {
        before?.(call);
        if (down.includes(id)) throw unreachable(id);
      },
    }),
  );
  return { all, hosts };
}

describe('lockKept', () => {
  it('is content with a majority, and waits for nobody else', async () => {
    const { all, hosts } = locks();
    const { holder } = await acquireLock(hosts, owner('r1'), alive, signal);
    const silent = memoryLockHost(memoryLockMachine('h3'), { before: () => new Promise(() => undefined) });
    const [one, two] = hosts;
    if (one === undefined || two === undefined) throw new Error('no such machine');
    await lockKept({ locks: [one, two, silent], holder, clock, limits }, new Set(), signal)();
    expect(all.map((m) => m.calls.includes('mark'))).toEqual([true, true, false]);
  });

  it('finds the lock lost to the next run, and says whose it is', async () => {
    const { hosts } = locks();
    const { holder } = await acquireLock(hosts, owner('r1'), alive, signal);
    await stealLock(hosts, 'r1' as RunId, { except: [] }, signal);
    const kept = lockKept({ locks: hosts, holder, clock, limits }, new Set(), signal);
    await expect(kept()).rejects.toMatchObject({ code: 'lock.lost' });
    await acquireLock(hosts, owner('r2'), alive, signal);
    await expect(kept()).rejects.toMatchObject({ code: 'lock.lost', message: expect.stringContaining('(r2)') });
  });

  it.each(['still carries our number', 'does not answer'])(
    'finds the lock lost when the last machine %s',
    async (last) => {
      const down: string[] = [];
      const { all, hosts } = locks(down);
      const { holder } = await acquireLock(hosts, owner('r1'), alive, signal);
      for (const machine of all.slice(0, 2)) Object.assign(machine, { fence: holder.fence + 1, holder: null });
      if (last === 'does not answer') down.push('h3');
      // The machines take a while to say who has the lock. The last machine answers meanwhile.
      const turn = () => new Promise((resolve) => setImmediate(resolve));
      const slow = hosts.map((host) => ({
        ...host,
        mark: async (s: AbortSignal) => {
          if (host.id === 'h3') await turn();
          return host.mark(s);
        },
        state: async (s: AbortSignal) => {
          for (let turns = 0; turns < 3; turns += 1) await turn();
          return host.state(s);
        },
      }));
      const kept = lockKept({ locks: slow, holder, clock, limits }, new Set(), signal);
      await expect(kept()).rejects.toMatchObject({ code: 'lock.lost' });
    },
  );

  it.each([
    [20, 'confirms the lock'],
    [100, 'host.timeout'],
  ])('asks machines that are slow %i times in a row until hostReturn has passed: %s', async (times, end) => {
    const { hosts } = locks();
    const { holder } = await acquireLock(hosts, owner('run-a'), alive, signal);
    let asked = 0;
    const slow = hosts.slice(0, 1).map((host) => ({
      ...host,
      mark: async (s: AbortSignal) => {
        asked += 1;
        if (asked <= times) await clock.advance(5_000);
        return host.mark(s);
      },
    }));
    const ended = await lockKept({ locks: slow, holder, clock, limits }, new Set(), signal)().then(
      () => 'confirms the lock',
      (error) => error.code,
    );
    expect(ended).toBe(end);
  });

  it('names a machine that it had, when too few of them answer', async () => {
    const down = ['h1'];
    const { hosts } = locks(down);
    const { holder, taken } = await acquireLock(hosts, owner('r1'), alive, signal);
    down.push('h3');
    const kept = lockKept({ locks: hosts, holder, clock, limits }, new Set(taken), signal);
    await expect(kept()).rejects.toMatchObject({ code: 'host.unreachable', details: { host: 'h3' } });
    down.pop();
    await expect(kept()).resolves.toBeUndefined();
  });

  it('does not rely on what was said before its computer slept', async () => {
    const { hosts } = locks();
    const { holder } = await acquireLock(hosts, owner('r1'), alive, signal);
    const asleep = hosts.map((host) => ({
      ...host,
      mark: async (s: AbortSignal) => {
        const mark = await host.mark(s);
        if (mark.run === 'r1') {
          await stealLock(hosts, 'r1' as RunId, { except: [] }, signal).catch(() => undefined);
          await clock.advance(300_000);
        }
        return mark;
      },
    }));
    await expect(lockKept({ locks: asleep, holder, clock, limits }, new Set(), signal)()).rejects.toMatchObject({
      code: 'lock.lost',
    });
  });

  it('asks once for all that wait, and again for who comes later', async () => {
    let marks = 0;
    const { hosts } = locks([], (call) => {
      if (call === 'mark') marks += 1;
    });
    const { holder } = await acquireLock(hosts, owner('r1'), alive, signal);
    const kept = lockKept({ locks: hosts, holder, clock, limits }, new Set(), signal);
    await Promise.all(Array.from({ length: 50 }, kept));
    expect(marks).toBe(3);
    await kept();
    expect(marks).toBe(6);
  });
});

describe('a run whose lock was released while its computer slept', () => {
  it('writes nothing more, on whichever way', async () => {
    const { plan, world } = fakeRun({
      first: { on: 'h1' },
      second: { on: 'operator', needs: ['first'], hidesErrors: true },
      third: { on: 'operator', needs: ['second'], risk: 'destructive' },
    });
    world.fate = (what) => {
      if (what === 'first')
        for (const { lock } of world.machines.values()) Object.assign(lock, { fence: 6, holder: null });
      return 'ok';
    };
    const never = new AbortController().signal;
    const ended = await world.clock.drive(executePlan(plan, world.deps, { cancel: never, stop: never }));
    expect(ended).toMatchObject({ outcome: 'failed', error: { code: 'lock.lost' } });
    expect(ended.steps.get('third' as StepId)).toBeUndefined();
    expect(world.writes().filter((line) => line.includes(OPERATOR))).toEqual([]);
  });
});

describe('unlock beside a run that takes the lock at that moment', () => {
  it('leaves the new run its lock and its commands', async () => {
    const plain = locks(['h3']);
    await acquireLock(plain.hosts, owner('r1'), alive, signal);
    // A machine that is off keeps the unlock waiting; meanwhile r1 ends, and r2 begins.
    const slow = plain.all.map((machine) =>
      memoryLockHost(machine, {
        before: async (call, { id }) => {
          if (id !== 'h3') return;
          if (call === 'state') {
            await releaseLock(plain.hosts, 'r1' as RunId, signal);
            await acquireLock(plain.hosts, owner('r2'), alive, signal);
            plain.all[0]?.units.push({ name: 'keelson-r2-join.service', state: 'running' });
          }
          throw unreachable(id);
        },
      }),
    );
    const report = await stealLock(slow, 'r1' as RunId, { except: ['h3' as HostId] }, signal);
    expect(report.hosts.map((h) => h.is)).toEqual(['held-by-another', 'held-by-another', 'unreachable']);
    expect(plain.all[0]).toMatchObject({ holder: { run: 'r2' }, units: [{ state: 'running' }] });
    await expect(acquireLock(plain.hosts, owner('r3'), alive, signal)).rejects.toMatchObject({ code: 'lock.held' });
  });
});

describe('two runs with the same number', () => {
  it('never share a machine: who comes second is told who holds it', async () => {
    const down = ['h3'];
    const { hosts } = locks(down);
    const apply = await acquireLock(hosts, owner('apply'), alive, signal);
    down.pop();
    const [, , third] = hosts;
    if (third === undefined) throw new Error('no such machine');
    // Takes the lock as `reset --except h1 --except h2` does.
    const reset = await acquireLock([third], owner('reset'), alive, signal);
    expect(reset.fence).toBe(apply.fence);
    await expect(ensureFence(third, apply.holder, signal)).rejects.toMatchObject({
      code: 'lock.lost',
      message: expect.stringContaining('(reset)'),
    });
    await releaseLock([third], 'reset' as RunId, signal);
    await expect(ensureFence(third, apply.holder, signal)).resolves.toBeUndefined();
  });
});
