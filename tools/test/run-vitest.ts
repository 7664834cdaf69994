import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommand } from '../lib/run-command.ts';
import { type Tally, tallyOf } from './vitest-report.ts';

export interface VitestRun {
  readonly root: string;
  /** See vitest.config.ts. */
  readonly projects: readonly ('fast*' | 'slow' | 'long' | 'control-plane' | 'control-plane-release' | 'e2e')[];
  /** Runs only this file. */
  readonly file?: string;
  /** vitest's reporter. `verbose` is shown at once; the output of `dot` is kept back and returned. */
  readonly reporter: 'dot' | 'verbose';
  readonly timeoutMs?: number;
  /** Leaves most of the CPUs to others, but always gets a little: whoever gets none for half a minute meets time limits. */
  readonly yields?: boolean;
}

/** Linux schedules each session as a group, if it is told to, and then the group's priority counts and not the process's. */
const YIELDING = ['sh', '-c', '{ echo 10 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"', 'sh'];

export interface VitestOutcome {
  readonly tally: Tally;
  readonly output: string;
}

export async function runVitest(run: VitestRun): Promise<VitestOutcome> {
  const { root, projects, file, reporter, timeoutMs } = run;
  const folder = mkdtempSync(join(tmpdir(), 'keelson-vitest-'));
  const report = join(folder, 'report.json');
  try {
    const reporting = [`--reporter=${reporter}`, '--reporter=json', `--outputFile.json=${report}`];
    const argv = [
      ...(run.yields === true ? YIELDING : []),
      'vitest',
      'run',
      ...projects.flatMap((project) => ['--project', project]),
      '--allowOnly=false',
      ...reporting,
      ...(file === undefined ? [] : [file]),
    ];
    const limit = timeoutMs === undefined ? {} : { timeoutMs };
    const { code, output, timedOut } = await runCommand(argv, { cwd: root, show: reporter === 'verbose', ...limit });
    const what = file ?? projects.join(' and ');
    const text = existsSync(report) ? readFileSync(report, 'utf8') : undefined;
    const tally = tallyOf(text?.replaceAll(`${root}/`, ''), code, what);
    if (!timedOut) return { tally, output };
    const problem = `${what}: killed after ${Math.round((timeoutMs ?? 0) / 60_000)} minutes`;
    return { tally: { passed: 0, failed: 1, skipped: 0, problems: [problem] }, output };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
