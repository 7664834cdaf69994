import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureBundle } from '../../lab/bundle/index.ts';
import {
  newestKubernetesVersion,
  olderKubernetesVersion,
  oldestKubernetesVersions,
} from '../../lab/bundle/versions.ts';
import { sweepAbandoned } from '../../lab/cleanup.ts';
import { describeError } from '../../lab/errors.ts';
import { describeMissing, prepareLabComputer } from '../lib/lab-computer.ts';
import { runCommand } from '../lib/run-command.ts';
import { watchProcessors } from './processors.ts';
import { runVitest } from './run-vitest.ts';
import { limitOf, longestFirst, OF_A_RELEASE, partOf } from './schedule.ts';
import { report, say } from './terminal.ts';
import { sum, type Tally } from './vitest-report.ts';

/** Files without Kubernetes clusters mostly wait. */
const LANES = 3;
/** From here on a deadline can be missed for want of CPUs: in some ten seconds others had a quarter of them. */
const STOLEN = 25;

const passed: Tally = { passed: 1, failed: 0, skipped: 0, problems: [] };

function failed(problem: string): Tally {
  return { passed: 0, failed: 1, skipped: 0, problems: [problem] };
}

export interface EndToEndOptions {
  readonly root: string;
  readonly deadline: number;
  /** Which of how many parts of a release; without it the files of `make test`. */
  readonly release?: { readonly part: number; readonly parts: number };
}

/**
 * Files that make Kubernetes clusters take the whole computer, and come first, one after the other: beside anything else each takes twice as long, and
 * misses deadlines. The others share the computer. A file that no time is left for has failed. Whatever killed runs left behind is removed at the end;
 * labs of other runs, and the demo's, stay.
 */
export async function runEndToEnd(options: EndToEndOptions): Promise<Tally> {
  const { root, release } = options;
  const all = globSync('{lab,src,test}/**/*.e2e.test.ts', { cwd: root }).filter(
    (file) => file.endsWith(OF_A_RELEASE) === (release !== undefined),
  );
  const files = release === undefined ? longestFirst(all) : partOf(all, release.part, release.parts);
  const lab = await prepare(root, files);
  if (lab.failed > 0) return lab;
  const clusters = files.filter((file) => makesClusters(readFileSync(join(root, file), 'utf8')));
  const others = files.filter((file) => !clusters.includes(file));
  // The long tests without machines run beside the first files.
  const alone = await runLane(options, clusters);
  const besides = await Promise.all(Array.from({ length: LANES }, () => runLane(options, others)));
  await sweepAbandoned(undefined, say);
  return sum([lab, ...alone, ...besides.flat()]);
}

function makesClusters(source: string): boolean {
  return /from '\.\/(?:nodes|whole-clusters|ha-cluster|by-hand)\.ts'|content: 'cluster'/.test(source);
}

/** Lanes that are given the same list share it. */
async function runLane(options: EndToEndOptions, left: string[]): Promise<readonly Tally[]> {
  const tallies: Tally[] = [];
  for (let file = left.shift(); file !== undefined; file = left.shift()) {
    const first = await runFile(options, file);
    const again = first.tally.failed > 0 && first.stolen >= STOLEN;
    if (again) {
      say(`${file} is run once more: while it failed, others took up to ${first.stolen} % of the CPUs away`);
      for (const problem of first.tally.problems) say(`        ${problem}`);
    }
    tallies.push(again ? (await runFile(options, file)).tally : first.tally);
  }
  return tallies;
}

/** With what others took of the CPUs, of 100. */
async function runFile({ root, deadline }: EndToEndOptions, file: string): Promise<{ tally: Tally; stolen: number }> {
  const started = performance.now();
  const timeoutMs = Math.min(limitOf(file) * 60_000, deadline - started);
  if (timeoutMs <= 0) return { tally: failed(`${file}: not run, no time is left`), stolen: 0 };
  say(`\n${file}`);
  const stop = watchProcessors();
  const { tally } = await runVitest({ root, projects: ['e2e'], file, reporter: 'verbose', timeoutMs });
  const { busy, stolen } = stop();
  const remark = `${tally.passed} passed; processors ${busy} % busy, at most ${stolen} % taken by others`;
  report(file, tally.failed + tally.skipped === 0 ? 'ok' : 'FAILED', started, remark);
  return { tally, stolen };
}

/** Returns the other versions of Kubernetes that these test files use. */
function otherVersionsIn(sources: readonly string[]): readonly string[] {
  const named = { oldestKubernetesVersions, olderKubernetesVersion, newestKubernetesVersion };
  return Object.entries(named).flatMap(([name, versions]) =>
    sources.some((text) => text.includes(name)) ? versions : [],
  );
}

/** Installs and builds what lab machines need. Where there can be none, that is one failure, and says what is not run. */
async function prepare(root: string, files: readonly string[]): Promise<Tally> {
  const started = performance.now();
  try {
    // keelson starts three times as fast from its bundle as from the sources, and is started hundreds of times.
    const built = await runCommand(['node', 'tools/build.ts'], { cwd: root });
    if (built.code !== 0) throw new Error(`keelson cannot be built:\n${built.output}`);
    // All software at once: built within a test, it would count for the test's time.
    const computer = await prepareLabComputer(say, 'cluster');
    if (computer.is === 'ready') {
      for (const kubernetesVersion of otherVersionsIn(files.map((file) => readFileSync(join(root, file), 'utf8'))))
        await ensureBundle({ content: 'cluster', kubernetesVersion, progress: say });
      report('lab machines', 'ok', started);
      return passed;
    }
    report('lab machines', 'not run', started, 'they cannot run here:');
    for (const line of describeMissing(computer.missing)) say(`        ${line}`);
  } catch (error) {
    report('lab machines', 'FAILED', started);
    say(`        ${describeError(error)}`);
  }
  say(`        Not run: the ${files.length} files of end-to-end tests. All parts above were run.`);
  return failed(`${files.length} files of end-to-end tests were not run: no lab machines`);
}
