import { describe, expect, it } from 'vitest';
import type { RunEvent } from '../../model/events.ts';
import { reportOf } from '../../operations/reports/run-report.ts';
import { recorder } from '../io.ts';
import { runEvents } from '../testing/reports.ts';
import { runPage } from './html/run.ts';
import { liveProgress } from './human/live.ts';
import { frame } from './human/live-frame.ts';
import { runLines, summaryLines } from './human/runs.ts';
import { plainStyle } from './human/style.ts';
import { width } from './human/text.ts';
import { jsonProgress } from './json/progress.ts';
import { plainProgress } from './plain/progress.ts';

const golden = (name: string): string => `./__golden__/${name}.txt`;
const now = (): Date => new Date('2026-11-21T10:15:30.000Z');

const plain = { now, verbose: false, every: () => () => {} };
const important = (event: RunEvent): RunEvent =>
  event.type === 'step.note' ? { ...event, level: 'important' } : event;

it.each([
  ['plain', false],
  ['plain-verbose', true],
])('%s: each line has its machine in front', async (name, verbose) => {
  const out = recorder();
  const progress = plainProgress({ ...plain, write: out.write, verbose });
  progress.note('took over the lock of run x');
  for (const event of runEvents()) progress.event(important(event));
  progress.stopping('stopping at once');
  await expect(out.text()).toMatchFileSnapshot(golden(name));
  for (const line of out.text().trimEnd().split('\n')) expect(line).toMatch(/^\[[a-z0-9-]+\] \d\d:\d\d:\d\dZ /);
});

describe('plain: a slow step', () => {
  const events = runEvents().slice(0, 5);
  const note = events.at(-1);
  if (note?.type !== 'step.note') throw new Error('the run of this test has no note');

  function start(given: readonly RunEvent[]) {
    const lines: string[] = [];
    let ms = Date.parse('2026-11-21T10:15:03Z');
    let tick = (): void => {};
    const progress = plainProgress({
      write: (line) => lines.push(line),
      now: () => new Date(ms),
      verbose: false,
      every: (_ms, call) => {
        tick = call;
        return () => {
          tick = () => {};
        };
      },
    });
    for (const event of given) progress.event(event);
    const loggedIn = (seconds: number): string => {
      ms += seconds * 1000;
      tick();
      return lines.splice(0).join('');
    };
    return { progress, loggedIn };
  }

  it('says what it waits for after 30 s, and again when that changes or two minutes have passed', () => {
    const { progress, loggedIn } = start(events);
    expect(loggedIn(29)).not.toContain('etcd-1');
    expect(loggedIn(1)).toMatch(
      /^\[etcd-1\] 10:15:33Z still running: let the kubelet .* \(30.*\): waiting for etcd-1 to return\n$/,
    );
    expect(loggedIn(119)).toBe('');
    expect(loggedIn(1)).toContain(note.text);
    progress.event({ ...note, text: 'pulling an image' });
    expect(loggedIn(29)).toBe('');
    expect(loggedIn(1)).toContain('pulling an image');
    progress.close();
    expect(loggedIn(600)).toBe('');
  });
  it('is reported without a note, too', () => {
    expect(start(events.slice(0, -1)).loggedIn(30)).toMatch(/still running: .*\)\n$/);
  });
  it('is reported while it cannot begin', () => {
    const { loggedIn } = start(events.filter(({ type }) => type !== 'step.started'));
    expect(loggedIn(31)).toMatch(/still waiting: .*: waiting for etcd-1/);
  });
  it('is not reported after its end', () => {
    expect(start(runEvents().slice(0, -1)).loggedIn(600)).not.toContain('still');
  });
});

it('plain: counts one step as one', () => {
  const out = recorder();
  const [started] = runEvents();
  if (started?.type !== 'run.started') throw new Error('the run of this test has no start');
  const one = { ...started, plan: { ...started.plan, steps: started.plan.steps.slice(0, 1) } };
  plainProgress({ ...plain, write: out.write }).event(one);
  expect(out.text()).toContain('apply lab, 1 step, by');
});

it('a step that Ctrl-C has stopped is shown as interrupted, and not as failed', () => {
  const error = { code: 'interrupted', message: 'stopped during a transfer', action: 'Run it again.' } as const;
  const events = runEvents().map((event) => {
    if (event.type === 'run.finished') return { ...event, error, outcome: 'cancelled' as const };
    return 'error' in event ? { ...event, error } : event;
  });
  const out = recorder();
  const progress = plainProgress({ ...plain, write: out.write });
  for (const event of events) progress.event(event);
  const report = reportOf(events);
  const options = { style: plainStyle, columns: 140, verbose: false, next: [], damage: [], at: '' };
  expect(out.text()).toContain('Z interrupted: ');
  expect(summaryLines(report, options)[0]).toContain('1 interrupted');
  expect(runLines(report, options).join('\n')).toMatch(/ interrupted +\d/);
  expect(runPage(report, options)).toContain('1 interrupted');
  for (const shown of [out.text(), ...summaryLines(report, options), ...runLines(report, options)])
    expect(shown).not.toContain('failed');
});

it('json: each event is one line, unchanged', () => {
  const out = recorder();
  const progress = jsonProgress({ write: out.write, now });
  progress.note('a remark');
  for (const event of runEvents()) progress.event(important(event));
  const [note, ...events] = out
    .text()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(note).toMatchObject({ type: 'note', text: 'a remark' });
  expect(events).toEqual(runEvents());
});

describe('a frame', () => {
  const report = reportOf(runEvents().slice(0, 6));
  const options = { style: plainStyle, columns: 100, rows: 24, nowMs: now().getTime(), tick: 0, stopping: '' };

  it('has a line for each machine with something to do', async () => {
    await expect(frame(report, options).join('\n')).toMatchFileSnapshot(golden('frame'));
  });
  it('is never wider or higher than the terminal', () => {
    for (const columns of [10, 40, 79]) {
      for (const rows of [3, 4, 24]) {
        const lines = frame(report, { ...options, columns, rows, stopping: 'stopping at the next safe boundary' });
        expect(lines.length).toBeLessThan(rows);
        for (const line of lines) expect(width(line)).toBeLessThan(columns);
      }
    }
  });
  it('tells all of why a step waits at 80 columns', () => {
    const events = runEvents().slice(0, 6);
    const why =
      'waiting: etcd-0 is not ready: its image cannot be had: registry.k8s.io/etcd:3.6.8-0: connection refused by the proxy';
    const waiting = reportOf(events.map((e) => (e.type === 'step.note' ? { ...e, text: why } : e)));
    const lines = frame(waiting, { ...options, columns: 80 });
    expect(lines.map((line) => line.trim()).join(' ')).toContain(why);
    expect(lines.filter((line) => width(line) >= 80)).toEqual([]);
  });
  it('tells all of what Ctrl-C does at 80 columns', () => {
    const stopping = 'stopping at the next safe boundary; press again to stop at once';
    expect(frame(report, { ...options, columns: 80, stopping }).at(-1)).toBe(stopping);
  });
  it('tells about a signal', () => {
    expect(frame(report, { ...options, stopping: 'stopping at once' }).at(-1)).toContain('stopping at once');
  });
  it('is empty before the run has started', () => {
    expect(frame(reportOf([]), options)).toEqual([]);
  });
});

describe('live', () => {
  function start(columns = 100) {
    const out = recorder(columns, true);
    let tick = (): void => undefined;
    let stopped = 0;
    const progress = liveProgress({
      output: out,
      style: plainStyle,
      now,
      every: (_ms, call) => {
        tick = call;
        return () => {
          stopped += 1;
        };
      },
    });
    return { out, progress, tick: () => tick(), stopped: () => stopped };
  }

  it('draws by the timer alone, however many events come', () => {
    const { out, progress, tick } = start();
    for (const event of runEvents()) progress.event(event);
    expect(out.text()).toBe('');
    tick();
    const once = out.text().length;
    expect(once).toBeGreaterThan(0);
    expect(screenOf(out.text())).toContain('✖ etcd-0    let the kubelet run etcd: etcd-0 does not answer  2.0 s');
  });

  it('keeps ended steps, and leaves nothing else behind', () => {
    const { out, progress, tick, stopped } = start();
    for (const event of runEvents()) {
      progress.event(event);
      tick();
      tick();
    }
    progress.close();
    progress.close();
    for (const event of runEvents()) progress.event(event);
    tick();
    expect(stopped()).toBe(1);
    expect(out.text().endsWith('\u001b[?25h')).toBe(true);
    expect(screenOf(out.text()).split('\n')).toEqual([
      expect.stringMatching(/^= etcd-0 /),
      expect.stringMatching(/^✔ etcd-1 /),
      'etcd-2 has been away since the start',
      expect.stringMatching(/^✖ etcd-0 /),
      '',
    ]);
  });

  it('keeps them whole where they take several rows', () => {
    const texts = [30, 200].map((columns) => {
      const { out, progress, tick } = start(columns);
      for (const event of runEvents()) {
        progress.event(event);
        tick();
      }
      progress.close();
      return screenOf(out.text(), columns).replaceAll('\n', '');
    });
    expect(texts[0]).toBe(texts[1]);
  });
});

/** Returns what a terminal shows. It knows the few codes that are used, and breaks lines that are too long for it. */
function screenOf(output: string, columns = 200): string {
  const rows: string[][] = [[]];
  let [at, column] = [0, 0];
  const down = (): void => {
    at += 1;
    column = 0;
    rows[at] ??= [];
  };
  for (const [piece] of output.matchAll(/\u001b\[[?0-9;]*[a-zA-Z]|\r|\n|[^\u001b\r\n]+/g)) {
    const up = /^\u001b\[(\d+)A$/.exec(piece)?.[1];
    if (up !== undefined) at -= Number(up);
    else if (piece === '\u001b[2K') rows[at] = [];
    else if (piece === '\u001b[J') rows.splice(at, rows.length, rows[at]?.slice(0, column) ?? []);
    else if (piece === '\n') down();
    else if (piece === '\r') column = 0;
    else if (!piece.startsWith('\u001b')) {
      for (const letter of piece) {
        if (column === columns) down();
        rows[at]?.splice(column, 1, letter);
        column += 1;
      }
    }
    if (at < 0) throw new Error('above the first line');
  }
  return rows.map((row) => row.join('')).join('\n');
}
