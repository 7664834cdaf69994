import { existsSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import pLimit from 'p-limit';
import { ensureBundle } from '../../lab/bundle/index.ts';
import {
  newestKubernetesVersion,
  oldestKubernetesVersions,
  type Software,
  versionsOf,
} from '../../lab/bundle/versions.ts';
import { sweepAbandoned } from '../../lab/cleanup.ts';
import { installPrerequisites, listLabs } from '../../lab/index.ts';
import { keepLogs } from '../../lab/logs.ts';
import { describeMissing } from '../lib/lab-computer.ts';
import { describeUse, watchProcessors } from './processors.ts';
import { runDirectory } from './record.ts';
import type { Results } from './results.ts';
import { runVitest } from './run-vitest.ts';
import { limitOf, longestFirst } from './schedule.ts';
import { quote, report, say } from './terminal.ts';
import { sum, type Tally } from './vitest-report.ts';

/** Files without Kubernetes clusters mostly wait. */
const LANES = 3;

export interface EndToEndOptions {
  readonly root: string;
  readonly files: readonly string[];
  readonly software: Software;
  /** Runs only the cases whose names match this pattern. */
  readonly only?: string;
  /** Whether journeys leave out their further cases. */
  readonly short?: true;
  /** Keeps the result of each file. */
  readonly record?: Results['record'];
}

/**
 * Files that make Kubernetes clusters get the whole computer, one after the other: beside anything else each takes twice as long, and misses deadlines. The
 * others share the computer. A file that fails is never run again, because load has exposed real faults.
 */
export async function runEndToEnd(options: EndToEndOptions): Promise<Tally> {
  const files = longestFirst(options.files);
  const sourceOf = (file: string): string => readFileSync(join(options.root, file), 'utf8');
  const clusters = files.filter((file) => makesClusters(sourceOf(file)));
  await prepare(options.software, files.map(sourceOf));
  const { record = (_, run) => run() } = options;
  const inLanes = (lanes: number, some: readonly string[]) =>
    pLimit(lanes).map(some, (file) => record(file, () => runFile(options, file)));
  const others = files.filter((file) => !clusters.includes(file));
  return sum([...(await inLanes(LANES, others)), ...(await inLanes(1, clusters))]);
}

/** `journey` makes a Kubernetes cluster, and `etcdJourney` does not. */
function makesClusters(source: string): boolean {
  const fixtures = /from '[.\w/]+\/(?:nodes|whole-clusters|ha-cluster|by-hand|cilium-cases|endpoint-added)\.ts'/;
  return fixtures.test(source) || /content: 'cluster'|\bjourney\(/.test(source);
}

async function runFile({ root, software, only, short }: EndToEndOptions, file: string): Promise<Tally> {
  const started = performance.now();
  const logs = join(runDirectory, basename(file, '.e2e.test.ts'));
  const isShown = file.startsWith('test/journeys/') || only !== undefined;
  const stop = watchProcessors();
  const { tally, output } = await runVitest({
    root,
    projects: ['e2e'],
    file,
    only,
    reporter: isShown ? 'verbose' : 'dot',
    timeoutMs: limitOf(file) * 60_000,
    env: { KEELSON_SOFTWARE: software, KEELSON_LAB_LOGS: logs, KEELSON_JOURNEYS: short ? 'short' : 'whole' },
  }).catch(async (error: unknown) => {
    // After Ctrl-C, the machines would run on until the next lab starts.
    await sweepAbandoned(undefined, say);
    throw error;
  });
  const isGood = tally.failed + tally.skipped === 0;
  const remark = `${tally.passed} passed; ${describeUse(stop())}`;
  report(file, isGood ? 'ok' : 'FAILED', started, remark);
  // A file that was killed has left its machines. Labs of other runs, and the demo's, stay.
  for (const { name, owner } of listLabs()) if (owner === 'dead') await keepLogs(name, logs);
  await sweepAbandoned(undefined, say);
  if (isGood) rmSync(logs, { recursive: true, force: true });
  else if (!isShown) quote(output);
  if (!existsSync(logs)) return tally;
  return { ...tally, problems: [...tally.problems, `${file}: the logs of its machines are in ${logs}`] };
}

/** Installs and builds all that these files need. A build within a test would count for the test's time, and run beside its cluster. */
async function prepare(software: Software, sources: readonly string[]): Promise<void> {
  const started = performance.now();
  const missing = await installPrerequisites(quote);
  if (missing.length > 0) throw new Error(describeMissing(missing).join('\n'));
  const { current, older } = versionsOf(software);
  const named = { oldestKubernetesVersions, olderKubernetesVersion: older, newestKubernetesVersion };
  const others = Object.entries(named).flatMap(([name, versions]) =>
    sources.some((text) => text.includes(name)) ? versions : [],
  );
  for (const kubernetesVersion of [current, ...others])
    await ensureBundle({ content: 'cluster', software, kubernetesVersion, progress: quote });
  if (!sources.every(makesClusters)) await ensureBundle({ software });
  report(`software of Kubernetes ${current}`, 'ok', started);
}
