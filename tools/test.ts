import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import pLimit from 'p-limit';
import { missingPrerequisites } from '../lab/index.ts';
import { describeMissing } from './lib/lab-computer.ts';
import { Interrupted, runCommand } from './lib/run-command.ts';
import { runEndToEnd } from './test/end-to-end.ts';
import { runVitest, type VitestRun } from './test/run-vitest.ts';
import { build, NOT_RUN, type Stage, stages } from './test/stages.ts';
import { quote, report, say } from './test/terminal.ts';
import { sum, type Tally } from './test/vitest-report.ts';

// `make check` (with --fast), `make test` and `make test-release` (with --release 2/4: the second of four parts, or 1/1). Everything runs, whatever fails; the
// last line is `N passed, N failed`.

const root = join(import.meta.dirname, '..');
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { fast: flag, release: { type: 'string' } } });
const release = values.release === undefined ? undefined : partFrom(values.release);
/**
 * CI kills `make test` after 90 minutes, so there it ends in time to print its result. Elsewhere only each file has a time limit: the first builds take an hour
 * on a slow computer, and a release takes half a day.
 */
const deadline = process.env.CI && release === undefined ? performance.now() + 85 * 60_000 : Number.POSITIVE_INFINITY;
/** The time limit for the tests on a control plane, with their first build. */
const CONTROL_PLANE_MS = 75 * 60_000;

function partFrom(text: string): { part: number; parts: number } {
  const [, part = 0, parts = 0] = (/^(\d+)\/(\d+)$/.exec(text) ?? []).map(Number);
  if (part >= 1 && part <= parts) return { part, parts };
  say(`PART is "${text}"; it must be the number of a part and of all parts, as in 2/4`);
  process.exit(2);
}

/** Runs the stages side by side: no stage writes what another one reads. */
async function runStages(): Promise<Tally> {
  const few = pLimit(availableParallelism());
  return sum(await Promise.all(stages.map((stage) => few(() => runStage(stage)))));
}

async function runStage({ name, argv }: Stage): Promise<Tally> {
  const started = performance.now();
  const { code, output } = await runCommand(argv, { cwd: root });
  report(name, code === 0 ? 'ok' : code === NOT_RUN ? 'not run' : 'FAILED', started);
  if (code === 0) return { passed: 1, failed: 0, skipped: 0, problems: [] };
  quote(output);
  const missed = code === NOT_RUN;
  return { passed: 0, failed: missed ? 0 : 1, skipped: missed ? 1 : 0, problems: [`${name}: ${argv.join(' ')}`] };
}

async function runWithoutMachines(name: string, how: Pick<VitestRun, 'projects' | 'yields'>): Promise<Tally> {
  const started = performance.now();
  const { tally, output } = await runVitest({ root, ...how, reporter: 'dot' });
  report(name, tally.failed === 0 ? 'ok' : 'FAILED', started, `${tally.passed} passed`);
  if (tally.failed > 0) quote(output);
  return tally;
}

const runFast = (): Promise<Tally> =>
  runWithoutMachines('tests without machines', { projects: values.fast ? ['fast*'] : ['fast*', 'slow'] });

/** Runs the long tests beside the end-to-end tests, on CPUs that these leave idle. */
const runLong = (): Promise<Tally> =>
  runWithoutMachines('long tests without machines', { projects: ['long'], yields: true });

/** Runs the tests on a real control plane without machines. The first run builds its programs, and shows the progress. */
async function runControlPlane(project: 'control-plane' | 'control-plane-release'): Promise<Tally> {
  const started = performance.now();
  const timeoutMs = Math.min(CONTROL_PLANE_MS, deadline - started);
  const { tally } = await runVitest({ root, projects: [project], reporter: 'verbose', timeoutMs });
  report('tests on a control plane', tally.failed === 0 ? 'ok' : 'FAILED', started, `${tally.passed} passed`);
  return tally;
}

/** Stages and tests run side by side, because neither keeps all CPUs busy. The build comes first, because it changes the program that tests start. */
async function runChecks(): Promise<Tally[]> {
  const built = values.fast ? [] : [await runStage(build)];
  return [...built, ...(await Promise.all([runStages(), runFast()]))];
}

/** Says at the start when lab machines cannot run here, so that users know it before all other tests have run. */
async function sayWhatCannotRun(): Promise<void> {
  // Missing packages are no obstacle: they are installed later.
  const missing = (await missingPrerequisites()).filter(({ code }) => code !== 'lab-missing-packages');
  if (missing.length === 0) return;
  say('End-to-end tests cannot run here, and count as not passed:');
  for (const line of describeMissing(missing)) say(`  ${line}`);
  say('What needs no machines is run now (that is make check).\n');
}

async function main(): Promise<number> {
  if (!values.fast) await sayWhatCannotRun();
  const tallies = release === undefined ? await runChecks() : [];
  if (release !== undefined) {
    if (release.part === release.parts) tallies.push(await runControlPlane('control-plane-release'));
    tallies.push(await runEndToEnd({ root, deadline, release }));
  } else if (!values.fast) {
    tallies.push(await runControlPlane('control-plane'));
    tallies.push(...(await Promise.all([runLong(), runEndToEnd({ root, deadline })])));
  }
  const { passed, failed, skipped, problems } = sum(tallies);
  // Where lab machines can run, everything can be installed, and no case has a reason to be skipped.
  const excused = skipped > 0 && (await missingPrerequisites()).length > 0;
  if (problems.length > 0) say(`\nNot passed:\n${problems.map((problem) => `  ${problem}`).join('\n')}`);
  if (excused)
    say(
      `\n${skipped} cases were not run, and count neither as passed nor as failed: this computer lacks what they need.`,
    );
  const allFailed = excused ? failed : failed + skipped;
  say(`\n${passed} passed, ${allFailed} failed`);
  return allFailed === 0 ? 0 : 1;
}

try {
  process.exit(await main());
} catch (error) {
  if (!(error instanceof Interrupted)) throw error;
  say('\ninterrupted');
  process.exit(error.exitCode);
}
