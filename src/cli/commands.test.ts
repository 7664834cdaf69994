import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { noFiles } from '../desired/operator-files.ts';
import { digestOf } from '../model/canonical-json.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import { type HostId, hostId, type RunId } from '../model/ids.ts';
import { Secret } from '../model/secret.ts';
import type { Context, OpenOptions } from '../operations/open/context.ts';
import { awaitHealthy } from '../operations/run/await-healthy.ts';
import type { makePlan, RunRequest, runPlan } from '../operations/run/run.ts';
import type { Plan, PlanResult } from '../plan/types.ts';
import type { LockHolder } from '../ports/host.ts';
import type { Machine } from '../ports/machine.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { memoryLockHost, memoryLockMachine } from '../testing/memory-lock-host.ts';
import { scene } from '../testing/views/scene.ts';
import { portWith } from '../testing/world.ts';
import { type Interruption, interruption } from './interruption.ts';
import { type Io, recorder } from './io.ts';
import { main } from './main.ts';
import type { Prompter } from './prompter.ts';
import { checkReport, refusal, runEvents, plan as somePlan, statusReport } from './testing/reports.ts';

// The operations themselves are replaced. The tests are about what the commands make of their answers.

const hosts = ['etcd-0', 'etcd-1', 'etcd-2'];
const digest = digestOf('configuration');
const sealed = (steps: Plan['steps'], config = digest): Plan => {
  const intent = { kind: 'apply' } as const;
  return {
    digest: digestOf({ intent, config, steps }),
    intent,
    basis: { config, at: '2026-11-21T10:15:00.000Z' },
    steps,
  };
};

const fake = vi.hoisted(() => ({
  closed: 0,
  intents: [] as unknown[],
  approved: [] as unknown[],
  plan: null as unknown,
  run: null as unknown,
  status: null as unknown,
  check: null as unknown,
  unfit: [] as readonly Finding[],
  certificates: null as unknown,
  holder: null as LockHolder | null,
  opened: async (_ask: OpenOptions['askPassword'], _software?: OpenOptions['software']): Promise<object> => ({}),
}));

const somebody: LockHolder = {
  run: '20261121t101500z-3f9a1c' as RunId,
  command: 'apply',
  user: 'ops',
  operator: 'desk',
  operatorMachineId: 'm',
  operatorBootId: 'b',
  pid: 1,
  pidStart: '1',
  since: '2026-11-21T10:15:00.000Z',
  fence: 1,
};

/** A machine whose lock is free unless a test has set a holder. */
function machineOf(name: string): Machine {
  const lock = memoryLockHost({ ...memoryLockMachine(name), fence: 1, holder: fake.holder });
  return portWith('machine', { id: lock.id, lock });
}
const { view } = scene();
const { config } = view.desired;

vi.mock('../operations/open/context.ts', () => ({
  openContext: async ({ former = [], askPassword, software }: OpenOptions): Promise<Partial<Context>> => ({
    ...(await fake.opened(askPassword, software)),
    config,
    subject: { config, configDigest: digest, software: { source: 'preinstalled' }, configuredCa: null, files: noFiles },
    ports: portWith('ports', {
      machines: new Map([...hosts, ...former].map((name) => [hostId(name), machineOf(name)])),
      clock: manualClock('2026-11-21T10:15:00.000Z'),
    }),
    machines: portWith('machines', { asked: () => [] }),
    operator: async () => ({ owner: somebody, isDead: () => false }),
    [Symbol.asyncDispose]: async () => {
      fake.closed += 1;
    },
  }),
}));

vi.mock('../operations/run/run.ts', async (original) => ({
  ...(await original<object>()),
  makePlan: (async (_subject, _ports, intent) => {
    fake.intents.push(intent);
    return { result: fake.plan, view } as Awaited<ReturnType<typeof makePlan>>;
  }) satisfies typeof makePlan,
  runPlan: (async (_subject, _ports, _operator, request) => {
    fake.approved.push(request.approved);
    return (fake.run as (request: RunRequest) => ReturnType<typeof runPlan>)(request);
  }) satisfies typeof runPlan,
}));

// There is no cluster that could be written to.
vi.mock('../operations/run/write-probe.ts', () => ({ isDisturbing: () => false, startProbe: undefined }));
// There is no etcd that could give a backup.
vi.mock('../operations/backup/before-reset.ts', () => ({ saveBeforeReset: async () => null }));
// There is no load balancer that could be asked.
vi.mock('../operations/findings/virtual-ip-unique.ts', () => ({ mustBeHeldOnce: async () => undefined }));
// There is no cluster that could become healthy.
vi.mock('../operations/run/await-healthy.ts', () => ({ awaitHealthy: vi.fn(async () => []), unsettled: () => null }));
vi.mock('../operations/status/status.ts', () => ({ readStatus: async () => fake.status }));
vi.mock('../operations/status/production.ts', () => ({
  readProduction: async () => ({ cluster: 'lab', at: '2026-11-21T10:15:00.000Z', demands: [] }),
}));
vi.mock('../operations/credentials/certificates.ts', () => ({ readCertificates: async () => fake.certificates }));
vi.mock('../operations/check.ts', () => ({
  runCheck: async () => fake.check,
  unfitFindings: async () => fake.unfit,
}));

const good = (plan: Plan): PlanResult => ({ ok: true, plan, warnings: [] });
const full = sealed(somePlan.steps);
const none = sealed([]);

const folder = mkdtempSync(join(tmpdir(), 'keelson-commands-'));
afterAll(() => rmSync(folder, { recursive: true }));

beforeEach(() => {
  Object.assign(fake, {
    closed: 0,
    intents: [],
    approved: [],
    plan: good(full),
    status: statusReport,
    check: checkReport,
    unfit: [],
    holder: null,
  });
  fake.opened = async () => ({});
  fake.run = async ({ emit }: RunRequest) => {
    for (const { seq, at, run, ...body } of runEvents())
      emit({ seq, at, run, ...(body.type === 'run.finished' ? { type: 'run.finished', outcome: 'done' } : body) });
    return { outcome: 'done' };
  };
});

interface Ran {
  code: number;
  out: string;
  err: string;
}

async function keelson(
  argv: readonly string[],
  answers: Partial<Prompter> | null = null,
  ending: Interruption = interruption(),
): Promise<Ran> {
  const [stdout, stderr] = [recorder(), recorder()];
  const io: Io = {
    stdout,
    stderr,
    readStdin: async () => '',
    interactive: answers !== null,
    env: {},
    now: () => new Date('2026-11-21T10:15:00.000Z'),
    monotonicMs: () => 0,
  };
  const unasked = () => Promise.reject(new Error('a question'));
  const code = await main(argv, io, ending, { confirm: unasked, text: unasked, password: unasked, ...answers });
  return { code, out: stdout.text(), err: stderr.text() };
}

const ranNothing = (): void => expect(fake.approved).toEqual([]);

describe('plan', () => {
  it('tells pending changes by the exit code only when asked to', async () => {
    expect((await keelson(['plan'])).code).toBe(0);
    expect((await keelson(['plan', '--detailed-exitcode'])).code).toBe(2);
    fake.plan = good(none);
    expect((await keelson(['plan', '--detailed-exitcode'])).code).toBe(0);
  });
  it('ends with 1 when steps wait, for a file or for a machine', async () => {
    for (const code of ['config.unreadable', 'host.unreachable'] as const) {
      fake.plan = { ...good(full), warnings: [{ ...refusal, code, severity: 'warning', waiting: ['a step'] }] };
      expect((await keelson(['plan', '--detailed-exitcode'])).code).toBe(1);
    }
  });
  it('ends with 5 when it is refused, and the document says why', async () => {
    fake.plan = { ok: false, refusals: [refusal], warnings: [] };
    const { code, out } = await keelson(['plan', '--detailed-exitcode', '-o', 'json']);
    expect(code).toBe(5);
    expect(JSON.parse(out)).toMatchObject({
      kind: 'Plan',
      digest: null,
      steps: [],
      refusals: [{ code: 'safety.quorum' }],
    });
  });
  it('shows what apply would refuse it for, and the steps all the same', async () => {
    const unfit: Finding = {
      code: 'check.swap',
      severity: 'error',
      host: hostId('etcd-1'),
      message: 'swap is on',
      action: 'x',
    };
    fake.unfit = [unfit];
    const { code, out } = await keelson(['plan', '--detailed-exitcode', '-o', 'json']);
    expect(code).toBe(3);
    const document = JSON.parse(out);
    expect(document.refusals).toEqual([unfit]);
    expect(document.steps).toHaveLength(full.steps.length);
    const shown = (await keelson(['plan'])).out;
    expect(shown).toMatch(/keelson apply refuses this plan until these are fixed\n {2}✖ etcd-1: swap is on/);
  });
  it('has everything in its document', async () => {
    const { out } = await keelson(['plan', '-o', 'json']);
    expect(JSON.parse(out)).toEqual({
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'Plan',
      cluster: 'lab',
      ...JSON.parse(JSON.stringify(full)),
      warnings: [],
      refusals: [],
    });
  });
  it('says who is at work while it shows something to do, and so does status', async () => {
    fake.holder = somebody;
    const who =
      'ops@desk runs apply (20261121t101500z-3f9a1c) since 2026-11-21 10:15:00Z: the state shown here may still change';
    expect((await keelson(['plan'])).err).toContain(who);
    expect((await keelson(['status'])).err).toContain(who);
    expect((await keelson(['plan', '-o', 'json'])).err).toBe('');
    fake.plan = good(none);
    expect((await keelson(['plan'])).err).toBe('');
  });
  it('closes the cluster however it ends', async () => {
    await keelson(['plan']);
    fake.plan = null;
    await keelson(['plan']);
    expect(fake.closed).toBe(2);
  });
});

describe('a password for sudo', () => {
  it.each(['human', 'json', 'yaml'])(
    'is asked for at a terminal with -o %s, and standard output stays clean',
    async (format) => {
      const asked: string[] = [];
      fake.opened = async (ask) => {
        await ask?.('sudo password: ');
        return {};
      };
      const password = async (question: string) => {
        asked.push(question);
        return new Secret('geheim');
      };
      const { code, out } = await keelson(['status', '-o', format], { password });
      expect([code, asked]).toEqual([3, ['sudo password: ']]);
      if (format === 'json') expect(JSON.parse(out).kind).toBe('Status');
      expect(out).not.toContain('geheim');
    },
  );
  it('is not asked for off a terminal', async () => {
    let given: unknown = null;
    fake.opened = async (ask) => {
      given = ask;
      return {};
    };
    await keelson(['status', '-o', 'json']);
    expect(given).toBeUndefined();
  });
});

describe('apply', () => {
  it('runs what was shown, and sums up', async () => {
    const { code, out, err } = await keelson(['apply', '--yes']);
    expect(code).toBe(0);
    expect(fake.approved).toEqual([full]);
    expect(err).toContain('Plan for cluster lab: 4 steps');
    expect(err).toContain('[etcd-1] 10:15:07Z done: let the kubelet run etcd on etcd-1');
    expect(out).toContain('next: keelson status');
  });
  it('logs the start of a step only with -v', async () => {
    const start = '[etcd-1] 10:15:03Z start: let the kubelet run etcd on etcd-1';
    expect((await keelson(['apply', '--yes'])).err).not.toContain(start);
    expect((await keelson(['apply', '--yes', '-v'])).err).toContain(start);
  });
  it('leaves safe steps out of the plan only in a log with --yes', async () => {
    const safe = /^ +\d+ {2}mark etcd-0 /m;
    const { err } = await keelson(['apply', '--yes']);
    expect(err).not.toMatch(safe);
    expect(err).toMatch(/\[disruptive\].*-v lists them all/s);
    for (const flags of [[], ['--yes', '-v'], ['--yes', '--diff']])
      expect((await keelson(['apply', ...flags])).err).toMatch(safe);
  });
  it('takes no lock for an empty plan, and asks nothing', async () => {
    fake.plan = good(none);
    const { code, out } = await keelson(['apply']);
    expect({ code, out }).toEqual({ code: 0, out: 'Nothing to do: everything is already right.\n' });
    ranNothing();
  });
  it('says in JSON what the final wait has left, and ends with 0', async () => {
    vi.mocked(awaitHealthy).mockResolvedValueOnce([refusal]);
    const { code, out } = await keelson(['apply', '--yes', '-o', 'json']);
    expect([code, JSON.parse(out).unhealthy]).toEqual([0, [refusal]]);
  });
  it('does the rest when a worker is away, and ends with its error', async () => {
    const away: Finding = { ...refusal, code: 'host.unreachable', severity: 'warning', host: hostId('worker-1') };
    fake.plan = { ...good(none), warnings: [{ ...away, message: 'no answer' }] };
    const nothing = await keelson(['apply']);
    expect(nothing).toMatchObject({ code: 1, out: 'Nothing to do on the machines that can be reached.\n' });
    expect(nothing.err).toMatch(/error\[host\.unreachable\]: no answer\n {2}on worker-1\n {2}next: /);
    ranNothing();
    const since = { ...away, host: hostId('worker-2') };
    fake.plan = { ...good(full), warnings: [away] };
    fake.run = async ({ leftOut }: RunRequest) => {
      leftOut?.([away, since]);
      return { outcome: 'done' };
    };
    const some = await keelson(['apply', '--yes']);
    expect(some).toMatchObject({
      code: 1,
      err: expect.stringContaining('2 machines could not be reached: worker-1, worker-2'),
    });
    expect(fake.approved).toHaveLength(1);
  });
  it('changes nothing without a yes', async () => {
    expect(await keelson(['apply'])).toMatchObject({ code: 1, err: expect.stringContaining('Give --yes.') });
    expect((await keelson(['apply'], { confirm: async () => false })).code).toBe(1);
    expect((await keelson(['apply', '-o', 'json'], { confirm: async () => true })).code).toBe(1);
    ranNothing();
    expect((await keelson(['apply'], { confirm: async () => true })).code).toBe(0);
  });
  it('ends with 5 when the plan is refused', async () => {
    fake.plan = { ok: false, refusals: [{ ...refusal, code: 'safety.data-gone' }], warnings: [] };
    expect(await keelson(['apply', '--yes'])).toMatchObject({
      code: 5,
      err: expect.stringContaining('error[safety.data-gone]'),
    });
    ranNothing();
  });
  it('asks nobody about machines that are not fit', async () => {
    fake.unfit = [{ ...refusal, code: 'safety.twin' }];
    expect((await keelson(['apply'], { confirm: () => Promise.reject(new Error('asked')) })).code).toBe(5);
    ranNothing();
  });
  it('shows and asks nothing while another run is at work', async () => {
    fake.holder = somebody;
    for (const command of ['apply', 'reset']) {
      const asked = {
        confirm: () => Promise.reject(new Error('asked')),
        text: () => Promise.reject(new Error('asked')),
      };
      const { code, err } = await keelson([command], asked);
      expect({ command, code }).toEqual({ command, code: 4 });
      expect(err).toContain('ops@desk runs apply (20261121t101500z-3f9a1c) since 2026-11-21 10:15:00Z');
      expect(err).not.toContain('for cluster lab');
    }
    ranNothing();
    fake.plan = good(none);
    expect((await keelson(['apply'])).code).toBe(0);
  });
  it('ends with 4 when the lock is held', async () => {
    fake.run = async () => {
      throw new KeelsonError('lock.held', 'the cluster is locked: ops@desk runs apply');
    };
    expect(await keelson(['apply', '--yes'])).toMatchObject({ code: 4, err: expect.stringContaining('ops@desk') });
  });
  it('ends with 1 and names machine and step when one failed, after the summary', async () => {
    fake.run = async ({ emit }: RunRequest) => {
      for (const event of runEvents()) emit(event);
      return {
        outcome: 'failed',
        error: new KeelsonError('step.not-settled', 'no answer', {
          host: 'etcd-0' as HostId,
          step: 'run etcd member etcd-0',
        }),
      };
    };
    const { code, out, err } = await keelson(['apply', '--yes', '-o', 'json']);
    expect(code).toBe(1);
    expect(JSON.parse(out)).toMatchObject({ kind: 'Run', outcome: 'failed' });
    const lines = err
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(lines.slice(0, -1)).toEqual(JSON.parse(JSON.stringify(runEvents())));
    expect(lines.at(-1)).toMatchObject({
      kind: 'Error',
      error: { code: 'step.not-settled', host: 'etcd-0', step: 'run etcd member etcd-0' },
    });
  });
  it('ends with 130 after a signal, and says what it does', async () => {
    const ending = interruption();
    fake.run = async ({ signals }: RunRequest) => {
      ending.signalled();
      expect([signals.cancel.aborted, signals.stop.aborted]).toEqual([true, false]);
      ending.signalled();
      expect(signals.stop.aborted).toBe(true);
      return { outcome: 'cancelled', error: new KeelsonError('interrupted', 'interrupted') };
    };
    const { code, err } = await keelson(['apply', '--yes'], null, ending);
    expect(code).toBe(130);
    expect(err).toContain('stopping at the next safe boundary; press again to stop at once');
    expect(err).toContain('stopping at once');
  });
  it('ends with 1 after --timeout, and says what the last step waited for', async () => {
    const waited = new KeelsonError('interrupted', 'interrupted while waiting: etcd-0 is not ready', { step: 'wait' });
    fake.run = ({ signals }: RunRequest) =>
      new Promise((resolve) => {
        signals.cancel.addEventListener('abort', () => resolve({ outcome: 'cancelled', error: waited }));
      });
    const { code, err } = await keelson(['apply', '--yes', '--timeout', '300ms']);
    expect(code).toBe(1);
    expect(err).toContain(
      'error[timeout]: not done within --timeout 300ms: interrupted while waiting: etcd-0 is not ready\n  in “wait”\n',
    );
  });
});

describe('apply, when one plan is not enough', () => {
  const step = full.steps[0] as Plan['steps'][number];
  const later = { when: 'an API server is ready', hosts: [] };
  const partial = { ...sealed([{ ...step, title: 'wait until an API server is ready' }]), later };
  const done = async ({ emit }: RunRequest) => {
    for (const event of runEvents()) emit(event.type === 'run.finished' ? { ...event, outcome: 'done' } : event);
    return { outcome: 'done' };
  };
  const stale = async () => {
    throw new KeelsonError('plan.stale', 'the machines have changed, and these steps are now needed too: “start etcd”');
  };

  it('shows the plan as it is now, and asks again, when more is needed once the lock is held', async () => {
    fake.plan = good(partial);
    fake.run = async () => {
      fake.plan = good(full);
      fake.run = done;
      return stale();
    };
    const asked: string[] = [];
    const { code, err } = await keelson(['apply'], { confirm: async (question) => asked.push(question) > 0 });
    expect(code).toBe(0);
    expect(err).toContain(
      'Nothing was changed yet: the machines have changed, and these steps are now needed too: “start etcd”.',
    );
    expect(asked).toHaveLength(2);
    expect(fake.approved).toEqual([partial, full]);
  });
  it('gives up when the machines change each time', async () => {
    fake.run = stale;
    expect(await keelson(['apply', '--yes'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('error[plan.stale]'),
    });
    expect(fake.approved).toHaveLength(6);
  });
  it('goes on with what an API server that is back tells, and writes one document', async () => {
    fake.plan = good(partial);
    fake.run = async (request: RunRequest) => {
      fake.plan = good(full);
      fake.run = done;
      return done(request);
    };
    const { code, out } = await keelson(['apply', '--yes', '-o', 'json']);
    expect(code).toBe(0);
    expect(fake.approved).toEqual([partial, full]);
    expect(JSON.parse(out)).toMatchObject({ kind: 'Run', outcome: 'done' });
  });
  it('sums up the first run when nothing is left for a second', async () => {
    fake.plan = good(partial);
    fake.run = async (request: RunRequest) => {
      fake.plan = good(none);
      return done(request);
    };
    const { code, out } = await keelson(['apply', '--yes', '-o', 'json']);
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({ kind: 'Run', outcome: 'done' });
    expect(fake.approved).toEqual([partial]);
  });
  it('runs no more than a plan file holds', async () => {
    fake.plan = good(partial);
    const file = join(folder, 'partial.plan');
    await keelson(['plan', '--out', file]);
    fake.run = done;
    expect((await keelson(['apply', file, '--yes'])).code).toBe(0);
    expect(fake.approved).toMatchObject([{ digest: partial.digest }]);
  });
});

describe('apply PLANFILE', () => {
  const file = join(folder, 'change.plan');
  it('runs a plan that still fits, also when a part of it is done', async () => {
    await keelson(['plan', '--out', file]);
    fake.plan = good(sealed(full.steps.slice(1)));
    expect((await keelson(['apply', file, '--yes'])).code).toBe(0);
    expect(fake.approved).toEqual([full]);
  });
  it.each([
    [
      'a step is needed that it does not hold',
      () =>
        sealed([
          ...full.steps,
          { ...(full.steps[0] as Plan['steps'][number]), id: 'f'.repeat(16) as Plan['steps'][number]['id'] },
        ]),
    ],
    ['the configuration is another', () => sealed(full.steps, digestOf('another configuration'))],
  ])('is refused before anybody is asked when %s', async (_when, fresh) => {
    await keelson(['plan', '--out', file]);
    fake.plan = good(fresh());
    expect(await keelson(['apply', file], { confirm: () => Promise.reject(new Error('asked')) })).toMatchObject({
      code: 1,
      err: expect.stringContaining('error[plan.stale]'),
    });
    ranNothing();
  });
  it('is refused when somebody has edited it', async () => {
    await keelson(['plan', '--out', file]);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('disruptive', 'safe'));
    expect(await keelson(['apply', file, '--yes'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('error[plan.stale]'),
    });
    ranNothing();
  });
});

describe('reset', () => {
  it('needs the cluster’s name, for which --yes does not stand', async () => {
    expect((await keelson(['reset', '--yes'])).err).toContain('Give --confirm lab.');
    expect((await keelson(['reset', '--confirm', 'production'])).err).toContain('the cluster is called lab');
    expect((await keelson(['reset'], { text: async () => 'la' })).code).toBe(1);
    ranNothing();
    expect((await keelson(['reset'], { text: async () => 'lab' })).code).toBe(0);
    expect((await keelson(['reset', '--confirm', 'lab'])).code).toBe(0);
  });
  it('means the whole cluster, the cluster without some, or the named machines', async () => {
    const confirmed = ['reset', '--confirm', 'lab'];
    await keelson(confirmed);
    await keelson([...confirmed, '--except', 'etcd-1']);
    await keelson([...confirmed, 'etcd-7']);
    expect(fake.intents).toEqual([
      { kind: 'reset', scope: 'cluster', hosts, except: [] },
      { kind: 'reset', scope: 'cluster', hosts: ['etcd-0', 'etcd-2'], except: ['etcd-1'] },
      { kind: 'reset', scope: 'hosts', hosts: ['etcd-7'], except: [] },
    ]);
    expect((await keelson([...confirmed, '--except', 'nobody'])).err).toContain(
      'nobody is not one of etcd-0, etcd-1, etcd-2',
    );
    expect((await keelson([...confirmed, 'etcd-7', '--except', 'etcd-1'])).code).toBe(1);
  });
});

describe('health', () => {
  it('status ends with 3 when the cluster is not healthy', async () => {
    expect((await keelson(['status'])).code).toBe(3);
    fake.status = { ...statusReport, healthy: true };
    expect((await keelson(['status'])).code).toBe(0);
  });
  it('check ends with 3 when the machines are not ready', async () => {
    expect((await keelson(['check'])).code).toBe(3);
    fake.check = { ...checkReport, ready: true };
    expect((await keelson(['check'])).code).toBe(0);
  });
  it('documents are the reports', async () => {
    expect(JSON.parse((await keelson(['status', '-o', 'json'])).out)).toEqual({
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'Status',
      ...statusReport,
    });
    expect(JSON.parse((await keelson(['check', '-o', 'json'])).out)).toEqual({
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'CheckReport',
      ...checkReport,
    });
  });
});

describe('--html', () => {
  const emptyFolder = (): string => mkdtempSync(join(folder, 'pages-'));

  it.each([
    ['plan --detailed-exitcode', 2, 'Plan'],
    ['status', 3, 'Status'],
    ['status -o json', 3, 'Status'],
    ['production', 0, 'Readiness for production'],
  ])('of %s writes a page, and changes neither the output nor the exit code', async (line, code, title) => {
    const own = emptyFolder();
    const file = join(own, 'page.html');
    const { out } = await keelson(line.split(' '));
    const err = line.includes('json') ? '' : `The HTML report is written to ${file}.\n`;
    // The second time, the page replaces the first one.
    for (const _time of [1, 2]) expect(await keelson([...line.split(' '), '--html', file])).toEqual({ code, out, err });
    expect(readFileSync(file, 'utf8')).toContain(`<title>${title}: Cluster lab,`);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(readdirSync(own)).toEqual(['page.html']);
  });

  it('is written by status --watch, without a note', async () => {
    const file = join(emptyFolder(), 'page.html');
    const ending = interruption();
    const watching = keelson(['status', '--watch', '--html', file], null, ending);
    await expect.poll(() => readFileSync(file, 'utf8')).toContain('Degraded');
    ending.signalled();
    expect(await watching).toMatchObject({ code: 3, err: '' });
  });

  it('writes the page of a refused plan, too', async () => {
    fake.plan = { ok: false, refusals: [refusal], warnings: [] };
    const file = join(emptyFolder(), 'page.html');
    expect((await keelson(['plan', '--html', file])).code).toBe(5);
    expect(readFileSync(file, 'utf8')).toContain('safety.quorum');
  });

  it('refuses a file that it cannot or must not write, before the cluster is opened', async () => {
    const own = emptyFolder();
    const config = join(own, 'cluster.yaml');
    writeFileSync(config, 'kind: Cluster\n');
    const cases = [
      [[join(own, 'missing/page.html')], 'a directory on its path does not exist'],
      [[own], 'it is a directory'],
      [[join(own, 'new/')], 'names a directory'],
      [[join(config, 'page.html')], 'a part of its path is a file'],
      [[config], 'is not a report of keelson'],
      [['-'], 'needs the name of a file'],
      [[join(own, 'x'), '--out', join(own, 'x')], '--out and --html both name'],
    ] as const;
    for (const [args, why] of cases) {
      const { code, out, err } = await keelson(['plan', '--html', ...args]);
      expect({ code, out }).toEqual({ code: 1, out: '' });
      expect(err).toMatch(new RegExp(`^error\\[output.page\\]: .*${why}`));
    }
    expect(fake.closed).toBe(0);
    expect(readdirSync(own)).toEqual(['cluster.yaml']);
    expect(readFileSync(config, 'utf8')).toBe('kind: Cluster\n');
  });

  it('still prints the result when the directory has gone meanwhile', async () => {
    const own = emptyFolder();
    const { out } = await keelson(['status']);
    fake.opened = async () => {
      rmSync(own, { recursive: true });
      return {};
    };
    const err = expect.stringContaining('error[output.page]');
    expect(await keelson(['status', '--html', join(own, 'page.html')])).toEqual({ code: 1, out, err });
  });
});

it('certificates fails only when there is a machine, and none could be asked', async () => {
  const none = { cluster: 'lab', at: '', certificates: [] };
  fake.certificates = none;
  expect((await keelson(['certificates'])).code).toBe(0);
  fake.certificates = { ...none, unread: [{ ...refusal, code: 'host.unreachable', message: 'no answer' }] };
  const { code, out } = await keelson(['certificates']);
  expect(code).toBe(1);
  expect(out).toMatch(/^No certificate could be read\.\nCould not be read\n {2}. (?:\S+: )?no answer\n/);
});

it('who only looks sees the machines also without the bundle', async () => {
  const asked: unknown[] = [];
  fake.opened = async (_ask, software) => {
    asked.push(software);
    return {};
  };
  for (const command of ['check', 'status']) await keelson([command]);
  expect(asked).toEqual(['if-readable', 'if-readable']);
});

describe('machines that leave the cluster', () => {
  const names = ['worker-8', 'worker-9'].map(hostId);
  const leaves = (...hosts: readonly HostId[]): void => {
    const leaving = hosts.map((host) => ({
      host,
      address: '10.0.0.9',
      role: 'worker' as const,
      answers: true,
      replaced: false,
    }));
    fake.plan = good({ ...full, leaving });
  };
  it('are not covered by --yes, and the refusal has the command to repeat', async () => {
    leaves('worker-8' as HostId);
    const { code, err } = await keelson(['apply', '--yes', '--skip-backup']);
    expect([code, err]).toEqual([
      5,
      expect.stringContaining('run keelson apply --yes --skip-backup --remove worker-8'),
    ]);
    expect((await keelson(['apply', '--yes', '--remove', 'wroker-8'])).code).toBe(5);
    ranNothing();
    expect((await keelson(['apply', '--yes', '--remove', 'worker-8', '--remove', 'gone'])).code).toBe(0);
    expect(fake.approved).toHaveLength(1);
  });
  it('have to be named each when there are more', async () => {
    leaves(...names);
    const { code, err } = await keelson(['apply', '--yes', '--remove', 'worker-9']);
    expect(code).toBe(5);
    expect(err).toMatch(/--yes does not cover this: worker-8 leaves/);
    expect(err).toContain('--remove worker-9 --remove worker-8');
    ranNothing();
    expect((await keelson(['apply', '--yes', '--remove', 'worker-9', '--remove', 'worker-8'])).code).toBe(0);
  });
  it('may not be named when they stay', async () => {
    leaves(...names);
    expect((await keelson(['apply', '--yes', '--remove', 'etcd-0'])).err).toContain('cluster.yaml lists it');
    ranNothing();
  });
  it('are typed at a terminal, unless they were named', async () => {
    leaves(...names);
    const asked: string[] = [];
    const answers = (typed: (question: string) => string): Partial<Prompter> => ({
      // A typed name is an answer, so that nothing more is asked.
      confirm: () => Promise.reject(new Error('asked again')),
      text: async (question, _initial, check) => {
        asked.push(question);
        expect(check?.('worker-7')).toContain('Ctrl-C');
        return typed(question);
      },
    });
    expect(
      (
        await keelson(
          ['apply', '--remove', 'worker-8'],
          answers(() => 'worker-9'),
        )
      ).code,
    ).toBe(0);
    expect(asked).toEqual([
      'Type worker-9 to apply this plan, and to take that machine out of the cluster permanently',
    ]);
    fake.approved.length = 0;
    expect(
      (
        await keelson(
          ['apply'],
          answers(() => 'yes'),
        )
      ).code,
    ).toBe(1);
    ranNothing();
  });
  it('are shown before everything else, and in the document', async () => {
    leaves('worker-8' as HostId);
    const { err } = await keelson(['apply', '--yes']);
    expect(err).toMatch(
      /^Plan for cluster lab: .*\n\nTaken out of the cluster permanently\n {2}- worker-8 10\.0\.0\.9, worker \[destructive\]/,
    );
    expect(JSON.parse((await keelson(['plan', '-o', 'json'])).out).leaving).toEqual([
      { host: 'worker-8', address: '10.0.0.9', role: 'worker', answers: true, replaced: false },
    ]);
  });
});
