import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommand } from '../lib/run-command.ts';
import { recordTime } from './record.ts';
import { type Tally, tallyOf, timesOf } from './vitest-report.ts';

export interface VitestRun {
  readonly root: string;
  /** See vitest.config.ts. */
  readonly projects: readonly (
    | 'fast*'
    | 'slow'
    | 'long'
    | 'long-alone'
    | 'control-plane'
    | `control-plane-${'release' | 'matrix'}`
    | 'e2e'
  )[];
  /** Runs only this file. */
  readonly file?: string;
  /** vitest's reporter. `verbose` is shown at once; the output of `dot` is kept back and returned. */
  readonly reporter: 'dot' | 'verbose';
  readonly timeoutMs?: number;
  /** Runs and counts only the cases whose names match this pattern. */
  readonly only?: string | undefined;
  readonly env?: Readonly<Record<string, string>>;
}

export interface VitestOutcome {
  readonly tally: Tally;
  readonly output: string;
  /** The file that took longest; absent if each took less than a second. */
  readonly slowest?: { readonly name: string; readonly ms: number } | undefined;
}

export async function runVitest(run: VitestRun): Promise<VitestOutcome> {
  const { root, projects, file, reporter, timeoutMs, only, env = {} } = run;
  const folder = mkdtempSync(join(tmpdir(), 'keelson-vitest-'));
  const report = join(folder, 'report.json');
  try {
    const reporting = [`--reporter=${reporter}`, '--reporter=json', `--outputFile.json=${report}`];
    const argv = [
      'vitest',
      'run',
      ...projects.flatMap((project) => ['--project', project]),
      '--allowOnly=false',
      ...reporting,
      ...(only === undefined ? [] : [`--testNamePattern=${only}`]),
      ...(file === undefined ? [] : [file]),
    ];
    const limit = timeoutMs === undefined ? {} : { timeoutMs };
    const { code, output, timedOut } = await runCommand(argv, {
      cwd: root,
      env,
      show: reporter === 'verbose',
      ...limit,
    });
    const what = file ?? projects.join(' and ');
    const text = existsSync(report) ? readFileSync(report, 'utf8').replaceAll(`${root}/`, '') : undefined;
    const times = timesOf(text);
    for (const { kind, name, status, ms } of times) recordTime(kind, name, status, ms);
    const [slowest] = times.filter(({ kind }) => kind === 'file').toSorted((a, b) => b.ms - a.ms);
    const tally = tallyOf(text, code, what, only);
    if (!timedOut) return { tally, output, slowest };
    const problem = `${what}: killed after ${Math.round((timeoutMs ?? 0) / 60_000)} minutes`;
    return { tally: { passed: 0, failed: 1, skipped: 0, problems: [problem] }, output };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
