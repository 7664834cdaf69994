import { describe, expect, it } from 'vitest';
import { rankByCause } from '../../../checks/causes.ts';
import { asKeelsonError } from '../../../model/errors.ts';
import type { RunEvent } from '../../../model/events.ts';
import { finding } from '../../../model/finding.ts';
import { type HostId, hostId, OPERATOR, type RunId, type StepId } from '../../../model/ids.ts';
import type { LockReport } from '../../../operations/lock.ts';
import type { KubernetesReport } from '../../../operations/report-types.ts';
import { listedRun, type RunReport, reportOf } from '../../../operations/reports/run-report.ts';
import type { PlannedStep } from '../../../plan/types.ts';
import {
  checkReport,
  clusterStatusReport,
  emptyReport,
  healthyReport,
  plan,
  planReport,
  refusal,
  refusedReport,
  runEvents,
  statusReport,
  warning,
} from '../../testing/reports.ts';
import { certificatesLines } from './certificates.ts';
import { checkLines } from './check.ts';
import { errorLines } from './error.ts';
import { lockLines } from './lock.ts';
import { planLines } from './plan.ts';
import { runLines, runListLines, summaryLines } from './runs.ts';
import { statusLines } from './status.ts';
import { makeStyle, plainStyle } from './style.ts';
import { width } from './text.ts';

const at = { style: plainStyle, columns: 100, rows: Number.POSITIVE_INFINITY };
const text = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');
const listLines = (runs: readonly RunReport[], columns: number): string[] =>
  runListLines(runs.map(listedRun), plainStyle, columns);
const golden = (name: string): string => `./__golden__/${name}.txt`;

describe('plan', () => {
  it('tells host by host what happens, what is disturbed and how much quorum is left', async () => {
    await expect(text(planLines(planReport, { ...at, diff: false, verbose: false }))).toMatchFileSnapshot(
      golden('plan'),
    );
  });
  it('shows contents with --diff and reasons with -v', async () => {
    await expect(text(planLines(planReport, { ...at, diff: true, verbose: true }))).toMatchFileSnapshot(
      golden('plan-diff'),
    );
  });
  it('says what a step does to what runs, where its changes do not', () => {
    const [first] = plan.steps;
    if (first === undefined) throw new Error('the plan of this test is empty');
    const steps = [{ ...first, effect: 'nothing is restarted' }];
    const report: typeof planReport = { ...planReport, result: { ok: true, plan: { ...plan, steps }, warnings: [] } };
    const lines = planLines(report, { ...at, diff: false, verbose: false });
    expect(lines).toContain('        nothing is restarted');
  });
  it('says of each machine that leaves what it has', () => {
    const leaving = (['etcd', 'worker', 'load-balancer'] as const).map((role) => ({
      host: `${role}-9` as HostId,
      address: '10.77.0.99',
      role,
      answers: true,
      replaced: false,
    }));
    const result = { ok: true as const, plan: { ...plan, leaving }, warnings: [] };
    const shown = text(planLines({ ...planReport, result }, { ...at, columns: 140, diff: false, verbose: false }));
    expect(shown).toMatch(/etcd-9 .*: its member leaves etcd, and/);
    expect(shown).toMatch(/worker-9 .*: its pods move, and/);
    expect(shown).toMatch(/load-balancer-9 .*: another one takes the virtual IP, and/);
  });
  it('says that another one follows, and for whom nothing is done before', () => {
    const hosts = ['worker-7', 'worker-8'].map(hostId);
    const shown = (waiting: readonly HostId[]): string[] => {
      const later = { when: 'an API server is ready', hosts: waiting };
      const result = { ok: true as const, plan: { ...plan, later }, warnings: [] };
      return planLines({ ...planReport, result }, { ...at, diff: false, verbose: false });
    };
    expect(shown(hosts)).toContain(
      'Another plan follows when an API server is ready. Waiting for it: worker-7, worker-8.',
    );
    expect(shown([])).toContain('Another plan may follow when an API server is ready.');
  });
  it('says why it is refused', async () => {
    await expect(text(planLines(refusedReport, { ...at, diff: false, verbose: false }))).toMatchFileSnapshot(
      golden('plan-refused'),
    );
  });
  it('tells the same safe work on another machine in one line, and in full with -v', () => {
    const [first] = plan.steps;
    if (first === undefined) throw new Error('the plan of this test is empty');
    const again = [1, 2].map((n) => ({
      ...first,
      id: `again-${n}` as StepId,
      on: `etcd-${n}` as HostId,
      title: first.title.replace('etcd-0', `etcd-${n}`),
      // The third machine has one line more, so that its step is not the same.
      changes:
        n === 1
          ? first.changes
          : [{ summary: 'create /etc/keelson/host.json (644)', diff: ['+{', '+', '+}'] }, ...first.changes.slice(1)],
    }));
    const report = {
      ...planReport,
      result: { ok: true as const, plan: { ...plan, steps: [first, ...again] }, warnings: [] },
    };
    const brief = planLines(report, { ...at, diff: false, verbose: false });
    expect(brief).toContain('etcd-1 10.77.0.11: the same as etcd-0, step 2');
    expect(brief).toContain('etcd-2 10.77.0.12');
    expect(text(planLines(report, { ...at, diff: false, verbose: true }))).not.toContain('the same as');
  });
  it('tells the same work on a thousand machines in one line', () => {
    const [first] = plan.steps;
    if (first === undefined) throw new Error('the plan of this test is empty');
    const names = [...Array.from({ length: 997 }, (_, n) => `worker-${n}`), 'db-7', 'db-9'];
    const steps = names.map((name) => ({
      ...first,
      id: `step-${name}` as StepId,
      on: name as HostId,
      title: first.title.replace('etcd-0', name),
    }));
    const report = { ...planReport, result: { ok: true as const, plan: { ...plan, steps }, warnings: [] } };
    const brief = planLines(report, { ...at, diff: false, verbose: false });
    expect(brief).toContain('worker-1 to worker-996, db-7, db-9 (998 machines): the same as worker-0, steps 2-999');
    expect(brief.length).toBeLessThan(20);
  });
  it('tells a reset of machines alike once, with its risk', () => {
    const clear = [0, 1, 2].map((n) => ({
      ...(plan.steps[0] as PlannedStep),
      id: `clear-${n}` as StepId,
      on: `etcd-${n}` as HostId,
      title: `remove what keelson set up on etcd-${n}`,
      risk: 'destructive' as const,
      // The third machine has a change of its own, so that it is shown in full.
      changes: [{ summary: 'remove /var/lib/etcd' }, ...(n === 2 ? [{ summary: 'remove /opt/more' }] : [])],
    }));
    const intent = { kind: 'reset' as const, scope: 'cluster' as const, hosts: [], except: [] };
    const result = { ok: true as const, plan: { ...plan, intent, steps: clear }, warnings: [] };
    const brief = planLines({ ...planReport, intent, result }, { ...at, diff: false, verbose: false });
    expect(brief).toContain('etcd-1 10.77.0.11: the same as etcd-0, step 2 [destructive]');
    expect(brief).toContain('        - remove /opt/more');
    const retire = { ...(plan.steps[0] as PlannedStep), id: 'retire' as StepId, on: OPERATOR };
    const whole = {
      ...result,
      plan: { ...result.plan, steps: [...clear, { ...retire, title: 'put the records aside' }] },
    };
    const shown = planLines({ ...planReport, intent, result: whole }, { ...at, diff: false, verbose: false });
    const numbers = shown.flatMap((line) => /^ +(\d+) {2}/.exec(line)?.[1] ?? []);
    expect(numbers.at(-1)).toBe('4');
    expect(numbers).toEqual([...numbers].sort());
    // In an apply, steps that are not safe are never folded.
    const applied = planLines({ ...planReport, result }, { ...at, diff: false, verbose: false });
    expect(text(applied)).not.toContain('the same as');
  });
  it.each([60, 80, 120])('keeps to %i columns, wrapped beneath its own beginning', (columns) => {
    const lines = planLines(planReport, { ...at, columns, diff: false, verbose: true });
    expect(lines.filter((line) => width(line) > columns)).toEqual([]);
    if (columns === 60)
      expect(text(lines)).toContain(
        '        waits for step 2; then 2 of 3 members of etcd stay\n        up, 2 needed\n',
      );
  });
  it('is one line when there is nothing to do', () => {
    expect(planLines(emptyReport, { ...at, diff: false, verbose: false })).toEqual([
      'Plan for cluster lab: nothing to do.',
    ]);
  });
});

describe('status', () => {
  it('shows members, quorum, certificates and findings', async () => {
    await expect(text(statusLines(statusReport, { ...at, verbose: false }))).toMatchFileSnapshot(golden('status'));
  });
  it('shows every certificate with -v', async () => {
    await expect(text(statusLines(statusReport, { ...at, columns: 140, verbose: true }))).toMatchFileSnapshot(
      golden('status-verbose'),
    );
  });
  it('shows API servers, nodes and who is at work', async () => {
    await expect(text(statusLines(clusterStatusReport, { ...at, verbose: false }))).toMatchFileSnapshot(
      golden('status-cluster'),
    );
  });
  it('names the running version first when cluster.yaml has another one', () => {
    const [first] = statusLines(
      { ...healthyReport, kubernetesVersion: 'v1.37.0' },
      { ...at, columns: 200, verbose: false },
    );
    expect(first).toContain('Kubernetes v1.36.3 (cluster.yaml: v1.37.0)');
  });
  it('fits a terminal of 80 columns and 24 lines for a healthy cluster of four machines', () => {
    const lines = statusLines(healthyReport, { ...at, columns: 80, rows: 24, verbose: false });
    expect(lines[0]).toMatch(/^Cluster lab: healthy; it tolerates 1 failure/);
    expect(lines.length).toBeLessThan(24);
    expect(lines.filter((line) => line.includes('2027-11-21'))).toHaveLength(1);
    expect(lines.filter((line) => width(line) > 80)).toEqual([]);
  });
  it('repeats whether the cluster works, and what to do, where the first lines scroll away', () => {
    const lines = statusLines(statusReport, { ...at, columns: 80, rows: 24, verbose: true });
    const verdict = lines.slice(0, 4);
    expect(verdict).toEqual([
      'Cluster lab is degraded: etcd-2 does not answer',
      '  etcd works with 2 of 3 members; one more failure stops it.',
      '  next for etcd-2: Check that the machine is up.',
      '  Kubernetes v1.36.3, 2026-11-21 10:15:00Z',
    ]);
    expect(lines.slice(-4)).toEqual(verdict);
    expect(statusLines(statusReport, { ...at, verbose: true }).slice(-4)).not.toEqual(verdict);
  });
  it('moves the verdict to the end where the first lines scroll away, and does not repeat it without -v', () => {
    const shown = text(statusLines(statusReport, { ...at, rows: 10, verbose: false }));
    expect(shown).toMatch(/^etcd external\n[\s\S]*\nCluster lab is degraded: .*(?:\n {2}.*){3}\n?$/);
    expect(shown.match(/etcd-2 does not answer/g)).toHaveLength(1);
  });
  it('names a version without support once', () => {
    const findings = [finding('status.kubernetes-support', 'warning', 'the support for v1.36.3 has ended')];
    const shown = text(statusLines({ ...healthyReport, findings }, { ...at, verbose: false }));
    expect(shown.match(/has ended|next:|status\.kubernetes-support/g)).toHaveLength(3);
  });
  it('gives advice once for machines that fail with different words', () => {
    const away = (name: string, why: string) =>
      finding('host.unreachable', 'error', `${name}: ${why}`, { host: name as HostId, action: `Bring ${name} back.` });
    const findings = [away('etcd-1', 'no route'), away('etcd-2', 'timed out')];
    const lines = statusLines({ ...statusReport, findings }, { ...at, verbose: false });
    expect(lines.filter((line) => /no route|timed out|Bring/.test(line))).toEqual([
      'Cluster lab is degraded: etcd-1: no route',
      '  ✖ etcd-2: timed out',
      '  next, likewise for etcd-2: Bring etcd-1 back.',
    ]);
  });
  it('names the refusal to a person who cannot open the newest vault, and blames no API server', () => {
    const findings = rankByCause(
      [
        finding('status.no-api-server', 'error', 'no API server is ready'),
        finding('vault.identity-wrong', 'error', 'you are no recipient'),
      ],
      [],
    );
    const kubernetes = { ...(clusterStatusReport.kubernetes as KubernetesReport), asked: false };
    const shown = text(statusLines({ ...clusterStatusReport, kubernetes, findings }, { ...at, verbose: false }));
    expect(shown).toMatch(/^Cluster lab is not known to be healthy: you are no recipient\n {2}next: /);
    expect(shown).not.toMatch(/API server/i);
  });
  it('begins with the cause and its effects, and lists these only with -v', () => {
    const host = 'cp-0' as HostId;
    const message = 'the disk of cp-0 is full (/var/lib, 0 MiB free)';
    const findings = rankByCause(
      [
        finding('status.quorum-lost', 'error', 'the quorum is lost'),
        finding('status.no-api-server', 'error', 'no API server is ready'),
        finding('status.member-down', 'error', 'member cp-0 is not healthy', { host }),
        { ...finding('check.disk-space', 'error', message, { host, action: 'Free space on cp-0.' }), part: 'disk' },
      ],
      [host],
    );
    const shown = (verbose: boolean) => statusLines({ ...clusterStatusReport, findings }, { ...at, verbose });
    expect(shown(false).slice(0, 3)).toEqual([
      `Cluster lab is down: ${message}`,
      '  so etcd cannot write, and no API server is ready. Pods that run keep running.',
      '  next: Free space on cp-0.',
    ]);
    expect(shown(false).at(-1)).toBe('  3 more findings follow from these: -v shows all.');
    expect(text(shown(false))).not.toContain('the quorum is lost');
    expect(text(shown(true))).toContain('the quorum is lost');
  });
  it('names machines that have not joined yet, and calls none of them ill', () => {
    const { kubernetes } = healthyReport;
    if (kubernetes === undefined) throw new Error('the report is of etcd alone');
    const name = 'worker-1' as HostId;
    const nodes = kubernetes.nodes.flatMap((n) =>
      n.name === 'worker-0' ? [n, { ...n, name, host: name, ready: false }] : [n],
    );
    const findings = [{ ...warning, severity: 'info' as const, host: name, action: 'Run keelson apply.' }];
    const report = { ...healthyReport, notJoined: [name], kubernetes: { ...kubernetes, nodes }, findings };
    const [first, ...rest] = statusLines(report, { ...at, columns: 140, verbose: false });
    expect(first).toContain('healthy; it tolerates 1 failure; worker-1 has not joined yet');
    expect(rest[0]).toBe('  next for worker-1: Run keelson apply.');
    expect(text(rest)).not.toMatch(/worker-1 +worker/);
  });
  it('spells taints out with -v', () => {
    const shown = text(statusLines(clusterStatusReport, { ...at, columns: 140, verbose: true }));
    expect(shown).toMatch(/cp-0 .*node-role\.kubernetes\.io\/control-plane NoSchedule/);
  });
  it('shows what cluster.yaml says while no API server tells, and nothing of a cluster that is to be made', () => {
    const { kubernetes } = clusterStatusReport;
    if (kubernetes === undefined) throw new Error('the report is of etcd alone');
    const nodes = kubernetes.nodes.slice(0, 1).map((n) => ({ ...n, ready: null, taints: [], kubeletVersion: null }));
    const silent = { ...kubernetes, asked: false, nodes, leases: [] };
    const shown = (report: typeof kubernetes): string =>
      text(statusLines({ ...clusterStatusReport, kubernetes: report }, { ...at, verbose: false }));
    expect(shown(silent)).toMatch(/The API could not be asked, so[\s\S]*cp-0 +control-plane +not known +- +-\n/);
    const servers = kubernetes.servers.map((server) => ({ ...server, ready: false }));
    expect(shown({ ...silent, servers })).toContain('No API server is ready, so');
    expect(shown({ ...silent, made: false })).toContain('Cluster lab: Kubernetes not made yet');
    expect(shown({ ...silent, made: false })).not.toContain('API SERVER');
  });
  it('never passes on what would move the cursor', () => {
    for (const verbose of [false, true])
      for (const report of [statusReport, clusterStatusReport])
        expect(text(statusLines(report, { ...at, verbose }))).not.toContain('\u001b');
  });
  it.each([60, 80, 120])('keeps to %i columns, rows by themselves where there is no space for a table', (columns) => {
    for (const verbose of [false, true]) {
      const lines = [statusReport, clusterStatusReport].flatMap((r) => statusLines(r, { ...at, columns, verbose }));
      expect(lines.filter((line) => width(line) > columns)).toEqual([]);
    }
    const shown = text(statusLines(statusReport, { ...at, columns, verbose: false }));
    // Columns that can be spared go first.
    expect(shown.includes('RAFT INDEX')).toBe(columns > 60);
    expect(shown).toMatch(/\n {2}etcd-0 +(?:10\.77\S+ +)?voter +healthy/);
    const wide = text(statusLines(statusReport, { ...at, columns, verbose: true }));
    expect(/\n {2}etcd-0\n {4}path +\/etc/.test(wide)).toBe(columns < 120);
  });
  it('says that the quorum is lost', () => {
    const { etcd } = statusReport;
    const lost = {
      ...statusReport,
      etcd: { ...etcd, leader: null, quorum: { ...etcd.quorum, healthy: 1, unknown: 0, held: false } },
    };
    const shown = text(statusLines(lost, { ...at, verbose: false }));
    expect(shown).toContain('quorum lost: 1 of 3 voters healthy, 2 needed');
    expect(shown).toContain('Cluster lab is down: ');
  });
  it('names an old vault first, and does not take it for an outage', () => {
    const { etcd } = statusReport;
    const findings = rankByCause(
      [
        finding('status.quorum-lost', 'error', 'the quorum is lost'),
        finding('safety.vault-old', 'error', 'the vault is an old copy', { action: 'Use the newest copy.' }),
      ],
      [],
    );
    const old = { ...statusReport, findings, etcd: { ...etcd, quorum: { ...etcd.quorum, healthy: 0, held: false } } };
    const shown = text(statusLines(old, { ...at, verbose: false }));
    expect(shown).toMatch(
      /^Cluster lab is not known to be healthy: the vault is an old copy\n {2}next: Use the newest copy/,
    );
  });
  it('speaks of no lost quorum while the cluster is being founded', () => {
    const { etcd } = statusReport;
    const shown = (phase: typeof etcd.phase): string => {
      const quorum = { ...etcd.quorum, healthy: 0, unknown: 0, held: null };
      const members = etcd.members.map((m) => ({ ...m, healthy: false, health: 'ill' as const }));
      const report = { ...statusReport, findings: [], etcd: { ...etcd, phase, quorum, members, leader: null } };
      return text(statusLines(report, { ...at, verbose: false }));
    };
    expect(shown('founding')).toContain('Cluster lab: bootstrap not finished');
    expect(shown('founding')).toContain('quorum: none now, the bootstrap is not finished; 0 of 3 voters healthy');
    expect(shown('new')).toContain('Cluster lab: not founded');
    expect(shown('new')).toContain('quorum: none yet; 2 of 3 voters will be needed');
    expect(shown('new')).not.toMatch(/\bill\b/);
  });
  it('tells what is ill from what is not known', () => {
    const { etcd } = statusReport;
    const shown = (report: typeof statusReport): string => text(statusLines(report, { ...at, verbose: false }));
    const whole = { ...etcd, quorum: { ...etcd.quorum, healthy: 3, unknown: 0, tolerates: 1 } };
    expect(shown({ ...statusReport, etcd: whole })).toContain('Cluster lab is not known to be healthy');
    const ill = { ...whole, members: etcd.members.map((m) => (m.healthy ? m : { ...m, health: 'ill' as const })) };
    expect(shown({ ...statusReport, etcd: ill })).toContain('Cluster lab is not healthy');
    const unsure = { ...etcd, quorum: { ...etcd.quorum, healthy: 0, unknown: 3, held: null } };
    expect(shown({ ...statusReport, etcd: unsure })).toContain('quorum: not known; 0 of 3 voters healthy, 3 not known');
  });
  it('takes one line for a member that nothing is known of', () => {
    const { etcd } = statusReport;
    const away = {
      health: 'unknown',
      healthy: false,
      problems: ['the machine cannot be looked at', 'it was not asked'],
    };
    const members = etcd.members.map((m) => ({ ...m, ...away }) as typeof m);
    const lines = statusLines({ ...statusReport, findings: [], etcd: { ...etcd, members } }, { ...at, verbose: false });
    expect(lines.filter((line) => line.includes('was not asked'))).toEqual(
      members.map((m) => `  ! ${m.name}: the machine cannot be looked at; it was not asked`),
    );
  });
});

it('certificates take one line each at 80 columns', () => {
  const path = '/etc/kubernetes/pki/etcd/healthcheck-client.crt';
  const one = { usedBy: 'health checks of etcd', renewedBy: 'apply' as const, path };
  const certificates = healthyReport.certificates.map((certificate) => ({
    ...certificate,
    ...one,
    host: 'cp-0' as HostId,
  }));
  const report = { cluster: 'lab', at: healthyReport.at, certificates };
  const lines = certificatesLines(report, plainStyle, 80);
  expect(lines).toHaveLength(certificates.length + 1);
  expect(lines[1]).toContain(path);
  expect(certificatesLines(report, plainStyle, 140)[0]).toContain('RENEWED BY');
});

it('check tells what is the same on several machines once', () => {
  const findings = [0, 1, 2].map((n) => ({
    ...warning,
    host: `etcd-${n}` as HostId,
    message: `swap is on, on etcd-${n}`,
  }));
  const shown = text(checkLines({ ...checkReport, findings }, plainStyle, 100));
  expect(shown).toContain('  ! swap is on, on etcd-0\n    the same on etcd-1 and etcd-2\n    next: ');
  expect(shown).toContain('0 errors, 3 warnings.');
});

it('check lists every finding, errors first', async () => {
  await expect(text(checkLines(checkReport, plainStyle, 100))).toMatchFileSnapshot(golden('check'));
});

describe('runs', () => {
  const report = reportOf(runEvents());
  it('lists runs', async () => {
    const died = reportOf(runEvents().slice(0, 5));
    await expect(text(listLines([report, died], 100))).toMatchFileSnapshot(golden('runs'));
  });
  it('tells of one without an end whether its process lives', () => {
    const opened: RunEvent = {
      type: 'run.opened',
      seq: 0,
      at: '2026-11-21T10:14:59.000Z',
      run: runEvents()[0]?.run as RunId,
      command: 'apply',
      cluster: 'lab',
      user: 'ops',
      operator: 'desk',
      process: { operatorMachineId: 'm', operatorBootId: 'b', pid: 4711, pidStart: '1' },
    };
    const shown = (state: 'running' | 'dead' | 'unknown', events: readonly RunEvent[]): string => {
      const of = reportOf(events);
      const told = { ...of, process: of.process && { ...of.process, state } };
      return text([...listLines([told], 120), ...runLines(told, { ...at, verbose: false })]);
    };
    expect(shown('dead', [opened])).toContain(
      'its process 4711, on this computer, has died without recording a result',
    );
    expect(shown('dead', [opened])).toContain('has not reached its first step');
    expect(shown('dead', [opened])).toMatch(/0\/0 +unfinished, its process is dead +ops@desk/);
    expect(shown('running', [opened, ...runEvents().slice(0, 2)])).toContain('on this computer, is at work');
    expect(shown('unknown', [opened])).toContain('keelson cannot tell whether');
    expect(shown('dead', [opened, ...runEvents()])).not.toContain('4711');
  });
  it('counts as done what is done, and neither what failed nor what was cut off', () => {
    const [head, ...events] = runEvents();
    const end = (outcome: 'failed' | 'unknown'): RunEvent[] =>
      [head, ...events.filter((e) => e.type === 'step.started')].flatMap((e): RunEvent[] => {
        if (e?.type !== 'step.started') return e === undefined ? [] : [e];
        const error = { code: 'host.unreachable', message: 'm', action: 'a' } as const;
        return [e, { ...e, type: 'step.finished', outcome, error }];
      });
    for (const outcome of ['failed', 'unknown'] as const)
      expect(text(listLines([reportOf(end(outcome))], 100))).toContain(' 0/4 ');
    expect(text(listLines([report], 100))).toContain(' 2/4 ');
  });
  it('has no line that the terminal would break within a cell', () => {
    const columns = 70;
    const lines = [...listLines([report], columns), ...runLines(report, { ...at, columns, verbose: false })];
    // A digest stands alone in its line, to be copied whole.
    expect(lines.filter((line) => width(line) > columns && !line.includes('sha256'))).toEqual([]);
    expect(lines).toContain('  steps    2/4');
  });
  it('says that a journal is damaged, whose end may be what is missing', () => {
    const damaged = { ...reportOf(runEvents().slice(0, 3)), damaged: true } as const;
    const dead = { operatorMachineId: 'm', operatorBootId: 'b', pid: 4711, pidStart: '1', state: 'dead' } as const;
    const shown = text(listLines([{ ...damaged, process: dead }], 120));
    expect(shown).toContain('not known, its journal is damaged');
    expect(shown).not.toContain('its process is dead');
    expect(text(listLines([{ ...report, damaged: true }], 120))).toContain('failed, its journal is damaged');
  });
  it('shows one with each step', async () => {
    await expect(text(runLines(report, { ...at, columns: 140, verbose: true }))).toMatchFileSnapshot(golden('run'));
  });
  it('sums up for the person who has watched', async () => {
    await expect(text(summaryLines(report, { style: plainStyle, next: ['keelson status'] }))).toMatchFileSnapshot(
      golden('summary'),
    );
  });
  it('ends the summary with the warning to copy a new identity, apart from the rest', () => {
    const notes = [{ at: '', text: 'keep a copy' }];
    const steps = report.steps.slice(0, 1).map((step) => ({ ...step, kind: 'cluster-identity', notes }));
    const lines = summaryLines({ ...report, steps }, { style: plainStyle, next: ['keelson status'] });
    expect(lines.slice(-4)).toEqual(['  next: keelson status', '', 'Do this now', '  ! keep a copy']);
  });
});

it('lock tells who, what and since when', async () => {
  const run = '20261121t101500z-3f9a1c' as RunId;
  const holder = {
    run,
    command: 'apply',
    user: 'ops',
    operator: 'desk',
    operatorMachineId: 'm',
    operatorBootId: 'b',
    pid: 4711,
    pidStart: '1',
    since: '2026-11-21T10:15:00.000Z',
    fence: 3,
  };
  const state = {
    fence: 3,
    holder,
    last: { fence: 3, run, step: 'ab00' as StepId },
    units: [{ name: 'keelson-x.service', state: 'running' as const }],
  };
  const report: LockReport = {
    holder,
    hosts: [
      { host: 'etcd-0' as HostId, is: 'known', state },
      { host: 'etcd-1' as HostId, is: 'known', state: { fence: 2, holder: null, last: null, units: [] } },
      {
        host: 'etcd-2' as HostId,
        is: 'unreachable',
        because: `etcd-2 cannot be reached: ${'a long story '.repeat(8)}`,
      },
    ],
    dead: [],
  };
  const shown = (change: Partial<LockReport>): string =>
    text(lockLines({ ...report, ...change }, new Date('2026-11-21T10:45:00.000Z'), plainStyle, 110));
  await expect(shown({})).toMatchFileSnapshot(golden('lock'));
  const narrow = lockLines(report, new Date('2026-11-21T10:45:00.000Z'), plainStyle, 60);
  expect(narrow.filter((line) => width(line) > 60)).toEqual([]);
  expect(shown({ dead: [run] })).toContain('that process was on this computer, and has ended');
  expect(shown({ dead: [run] })).not.toContain('keelson unlock');
  expect(shown({ dead: [run], holder: null })).toContain(`left by run ${run}, whose process 4711 was on this computer`);
  expect(shown({ holder: null })).toContain(`keelson unlock ${run}`);
  const away = report.hosts.filter((h) => h.is === 'unreachable');
  expect(shown({ holder: null, hosts: away })).toContain('Not known: only 0 of 1 machines could be asked.');
});

describe('error', () => {
  const error = {
    code: 'host.command-failed' as const,
    message: 'systemctl failed',
    action: 'Read its output.',
    host: 'etcd-0' as HostId,
    step: 'run containerd on etcd-0',
    output: 'Job failed.\u001b]0;title\u0007\nSee journalctl.\n',
  };
  it('says what, where and what next', async () => {
    await expect(text(errorLines(error, { ...at, verbose: false }))).toMatchFileSnapshot(golden('error'));
  });
  it('shows the output with -v, made harmless', () => {
    const shown = text(errorLines(error, { ...at, verbose: true }));
    expect(shown).toContain('    Job failed.');
    expect(shown).not.toMatch(/[\u0007\u001b]/);
  });
  it('shows the stack trace of a bug without -v', () => {
    const bug = asKeelsonError(new TypeError('nothing is there')).toJSON();
    expect(text(errorLines(bug, { ...at, verbose: false }))).toContain('views.test.ts:');
  });
  it('tells each of several reasons once', () => {
    const shown = text(
      errorLines(
        {
          ...error,
          code: 'safety.quorum',
          findings: [refusal, { ...refusal, message: 'another reason', host: 'etcd-2' as HostId }],
        },
        { ...at, verbose: false },
      ),
    );
    expect(shown).toContain('refused for 2 reasons');
    expect(shown.match(/Bring the other members back/g)).toHaveLength(2);
    expect(shown).toContain('etcd-2: another reason');
  });
  it('lists the problems of a configuration once, each at the start of its line', () => {
    const problem = 'cluster.yaml:12:16: spec.hosts[1].address: “x” is no address';
    const lines = errorLines(
      {
        code: 'config.invalid',
        message: `cluster.yaml has one problem:\n${problem}; write one`,
        action: 'Correct it.',
        where: 'cluster.yaml',
        findings: [{ code: 'config.invalid', severity: 'error', message: problem, action: 'write one' }],
      },
      { ...at, verbose: false },
    );
    expect(
      text(lines)
        .split('\n')
        .filter((line) => line.startsWith('cluster.yaml:12:16:')),
    ).toHaveLength(1);
    expect(text(lines).match(/12:16/g)).toHaveLength(1);
  });
});

it('colour changes nothing but colours', () => {
  const coloured = text(planLines(planReport, { style: makeStyle(true), columns: 100, diff: true, verbose: true }));
  expect(coloured).toContain('\u001b[');
  // biome-ignore lint/complexity/useRegexLiterals: the control character stands out here.
  expect(coloured.replace(new RegExp('\u001b\\[[0-9;]*m', 'g'), '')).toBe(
    text(planLines(planReport, { ...at, diff: true, verbose: true })),
  );
});
