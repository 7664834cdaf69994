import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import type { EventStep, RunEvent } from '../model/events.ts';
import type { StepId } from '../model/ids.ts';
import { listedRun, reportOf } from '../operations/reports/run-report.ts';
import { interruption } from './interruption.ts';
import { recorder } from './io.ts';
import { main } from './main.ts';
import { runEvents } from './testing/reports.ts';
import { noQuestion, run } from './testing/run.ts';

const YAML = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: external }
  hosts: [{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]
`;
let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(memoryFolder, 'keelson-cli-runs-'));
  mkdirSync(join(folder, '.keelson/lab/runs'), { recursive: true });
  writeFileSync(join(folder, 'cluster.yaml'), YAML);
});
afterEach(() => rmSync(folder, { recursive: true }));

const file = (): string[] => ['-f', join(folder, 'cluster.yaml')];
const idOf = (n: number): string => `20261121t10150${n}z-3f9a1c`;

function journal(n: number, lines: readonly unknown[]): void {
  const all = [{ keelson: 'journal', version: 1, run: idOf(n) }, ...lines];
  const text = all.map((line) => `${JSON.stringify(line)}\n`).join('');
  writeFileSync(join(folder, '.keelson/lab/runs', `${idOf(n)}.jsonl`), text);
}

describe('the list of runs', () => {
  it('shows every run, whatever stands in one journal', async () => {
    const [first] = runEvents();
    journal(1, runEvents());
    journal(2, [null, 7, { type: 'run.opened' }, { ...first, type: 'run.opened', process: null }]);
    journal(3, [
      { ...first, plan: { digest: 'x', steps: [null] } },
      { ...first, type: 'step.finished', error: {} },
    ]);
    journal(4, [{ ...first, type: 'of a newer version' }, ...runEvents()]);
    const { code, out, err } = await run(['runs', ...file()]);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    const shown = [4, 3, 2, 1].map((n) => out.split('\n').find((line) => line.startsWith(idOf(n))) ?? '');
    expect(shown.map((line) => line.includes('its journal is damaged'))).toEqual([false, true, true, false]);
    expect(shown.map((line) => / 2\/4 /.test(line))).toEqual([true, false, false, true]);
    expect(await run(['runs', 'show', idOf(2), ...file()])).toMatchObject({
      code: 0,
      out: expect.stringContaining('damaged lines of the journal: 2, 3, 4'),
    });
  });

  it('is that of the cluster which KEELSON_FILE names, unless -f names another', async () => {
    journal(1, runEvents());
    const env = { KEELSON_FILE: join(folder, 'cluster.yaml') };
    expect(await run(['runs'], { env })).toMatchObject({ code: 0, out: expect.stringContaining(idOf(1)) });
    expect(await run(['runs', '-f', join(folder, 'other.yaml')], { env })).toMatchObject({
      code: 1,
      err: expect.stringContaining('other.yaml does not exist'),
    });
  });

  it('takes no longer for each step when a run has many', () => {
    const [started] = runEvents();
    if (started?.type !== 'run.started') throw new Error('it begins in another way');
    const [step] = started.plan.steps as [EventStep];
    const steps = Array.from({ length: 60_000 }, (_, n) => ({ ...step, id: `step-${n}` as StepId }));
    const ends = steps.map(({ id }): RunEvent => ({ ...started, type: 'step.finished', step: id, outcome: 'changed' }));
    // With a copy of all steps at each event this takes minutes.
    const report = reportOf([{ ...started, plan: { ...started.plan, steps } }, ...ends]);
    expect(listedRun(report)).toMatchObject({ done: 60_000, run: { stepCount: 60_000 } });
  });

  it('ends between two journals when it is told to', async () => {
    for (const n of [1, 2, 3]) journal(n, runEvents() satisfies RunEvent[]);
    const stop = interruption();
    const [stdout, stderr] = [recorder(), recorder()];
    const io = { stdout, stderr, readStdin: async () => '', interactive: false, env: {}, now: () => new Date(0) };
    stop.signalled();
    const code = await main(['runs', ...file()], { ...io, monotonicMs: () => 0 }, stop, noQuestion);
    expect({ code, out: stdout.text() }).toMatchObject({ code: 130, out: '' });
    expect(stderr.text()).toContain('error[interrupted]');
  });
});

it('runs show --html writes the page of a run, and prints the same as without it', async () => {
  journal(1, runEvents());
  const page = join(folder, 'run.html');
  const { out } = await run(['runs', 'show', 'last', ...file()]);
  expect(await run(['runs', 'show', 'last', '--html', page, ...file()])).toMatchObject({ code: 0, out });
  expect(readFileSync(page, 'utf8')).toContain('etcd-0 does not answer');
});
