import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import pLimit from 'p-limit';
import { ensureControlPlanePrograms } from '../../lab/bundle/index.ts';
import { ensureProgram } from '../../lab/ecosystem/programs.ts';
import { standIns } from '../../lab/stand-ins/index.ts';
import manifest from '../../package.json' with { type: 'json' };
import { runCommand } from '../lib/run-command.ts';
import { type EndToEndOptions, runEndToEnd } from './end-to-end.ts';
import type { Part } from './parts.ts';
import { describeUse, watchProcessors } from './processors.ts';
import { openResults, type Pass } from './results.ts';
import { runVitest, type VitestRun } from './run-vitest.ts';
import { OF_A_RELEASE, OF_THE_MATRIX, partOf } from './schedule.ts';
import { build, NOT_RUN, type Stage, stages } from './stages.ts';
import { quote, report, say } from './terminal.ts';
import { sum, type Tally } from './vitest-report.ts';

// The content of each of make's test targets.

const root = join(import.meta.dirname, '../..');
const all = globSync('{lab,src,test}/**/*.e2e.test.ts', { cwd: root });
const usual = all.filter((file) => !file.endsWith(OF_A_RELEASE) && !file.endsWith(OF_THE_MATRIX));
const journeyFile = (name: string): string => `test/journeys/${name}.e2e.test.ts`;

/** These files hold keelson's commands, files and simulation to the real programs. */
const contracts = usual.filter((file) => /^(?:test\/contract|src\/pki|src\/adoption)\//.test(file));
const first = [...contracts, journeyFile('stacked')];

export const machineFiles = {
  first,
  further: usual.filter((file) => !first.includes(file)),
  /** CI has no time to compile the default version. So a release repeats on it what CI may have run on conda-forge's. */
  release: all.filter((file) => !file.endsWith(OF_THE_MATRIX)),
  matrix: all.filter((file) => file.endsWith(OF_THE_MATRIX)),
};

async function runStage({ name, argv }: Stage): Promise<Tally> {
  const started = performance.now();
  const { code, output } = await runCommand(argv, { cwd: root });
  report(name, code === 0 ? 'ok' : code === NOT_RUN ? 'not run' : 'FAILED', started);
  if (code === 0) return { passed: 1, failed: 0, skipped: 0, problems: [] };
  quote(output);
  const missed = code === NOT_RUN;
  return { passed: 0, failed: missed ? 0 : 1, skipped: missed ? 1 : 0, problems: [`${name}: ${argv.join(' ')}`] };
}

async function runProjects(name: string, run: Omit<VitestRun, 'root' | 'reporter'>): Promise<Tally> {
  const started = performance.now();
  const stop = process.platform === 'linux' ? watchProcessors() : undefined;
  const { tally, output, slowest } = await runVitest({ root, reporter: 'dot', ...run });
  const longest = slowest === undefined ? [] : [`longest: ${slowest.name}, ${Math.round(slowest.ms / 1000)} s`];
  const remarks = [`${tally.passed} passed`, ...(stop === undefined ? [] : [describeUse(stop())]), ...longest];
  report(name, tally.failed === 0 ? 'ok' : 'FAILED', started, remarks.join('; '));
  if (tally.failed > 0) quote(output);
  return tally;
}

/** Stages and tests run side by side, because neither keeps all CPUs busy. No stage writes what another one reads. */
const checks: Part = {
  name: 'checks',
  needs: [],
  run: async () => {
    const few = pLimit(availableParallelism());
    const tests = runProjects('tests without machines', { projects: ['fast*'] });
    return sum(await Promise.all([...stages.map((stage) => few(() => runStage(stage))), tests]));
  },
};

const long: Part = {
  name: 'long tests',
  needs: ['linux'],
  run: async () =>
    sum([await runStage(build), await runProjects('long tests', { projects: ['slow', 'long', 'long-alone'] })]),
};

function onControlPlane(projects: VitestRun['projects'], name = 'tests on a control plane'): Part {
  const run: Part['run'] = async (chosen) => {
    const [started, software] = [performance.now(), await chosen()];
    await ensureControlPlanePrograms({ software, progress: quote });
    await ensureProgram('helm');
    report('programs of a control plane', 'ok', started);
    return runProjects(name, { projects, env: { KEELSON_SOFTWARE: software }, timeoutMs: 60 * 60_000 });
  };
  return { name, needs: ['linux', 'go'], run };
}

function onMachines(name: string, what: Pick<EndToEndOptions, 'files' | 'only' | 'short' | 'record'>): Part {
  const run: Part['run'] = async (software) => runEndToEnd({ root, ...what, software: await software() });
  return { name, needs: ['linux', 'go', 'machines'], run };
}

/** vitest.config.ts leaves these files out of the checks on other systems. */
const ofLinux: Part = { ...checks, name: 'the tests in tools/test/linux-only.ts', needs: ['linux'] };
const check = process.platform === 'linux' ? [checks] : [checks, ofLinux];

const conformance: Part = {
  name: 'conformance',
  needs: ['linux', 'go', 'machines'],
  run: () => runStage({ name: 'conformance', argv: ['node', 'tools/conformance.ts'] }),
};

function passedEarlier(passes: readonly Pass[]): Part {
  const run: Part['run'] = async () => {
    for (const { name, commit, minutes } of passes) say(`earlier ${name}: passed on ${commit}, in ${minutes} minutes`);
    return { passed: passes.reduce((total, { passed }) => total + passed, 0), failed: 0, skipped: 0, problems: [] };
  };
  return { name: 'earlier results', needs: [], run };
}

/** Runs the parts and files that have not passed for this version yet, or else those whose names match `only`. */
function recorded(parts: readonly Part[], files: readonly string[], only: string): Part[] {
  const { passOf, record } = openResults(root, manifest.version);
  const names = [...parts.map(({ name }) => name), ...files].filter((name) => new RegExp(only).test(name));
  if (names.length === 0) throw new Error(`ONLY is "${only}"; it matches the name of no test file or part`);
  const passes = only === '' ? names.flatMap((name) => passOf(name) ?? []) : [];
  const isDue = (name: string): boolean => names.includes(name) && !passes.some((pass) => pass.name === name);
  return [
    passedEarlier(passes),
    ...parts
      .filter(({ name }) => isDue(name))
      .map((part): Part => ({ ...part, run: (software) => record(part.name, () => part.run(software)) })),
    ...(files.some(isDue) ? [onMachines('tests on machines', { files: files.filter(isDue), record })] : []),
  ];
}

function release(only: string, text: string): Part[] {
  const [, part = 0, parts = 0] = (/^(\d+)\/(\d+)$/.exec(text) ?? []).map(Number);
  if (part < 1 || part > parts)
    throw new Error(`PART is "${text}"; it must be the number of a part and of all parts, as in 2/4`);
  const withoutMachines = part === parts ? [onControlPlane(['control-plane', 'control-plane-release'])] : [];
  return recorded(withoutMachines, partOf(machineFiles.release, part, parts), only);
}

function journey(name: string, only: string): Part[] {
  const journeys = Map.groupBy(
    all.filter((file) => file.startsWith('test/journeys/')),
    (file) => basename(file).replace(/\..*/, ''),
  );
  const files = journeys.get(name);
  if (files === undefined) throw new Error(`NAME must be a journey: ${[...journeys.keys()].sort().join(', ')}`);
  return [onMachines(`the journey ${name}`, { files, ...(only === '' ? {} : { only }) })];
}

function proof(name: string): Part[] {
  if (!Object.hasOwn(standIns, name)) throw new Error(`LAB must be a stand-in: ${Object.keys(standIns).join(', ')}`);
  const files = ['test/distributions/stand-ins.release.e2e.test.ts'];
  return [onMachines(`the proof on the stand-in for ${name}`, { files, only: name })];
}

export const targets: Readonly<Record<string, (first: string, second: string) => readonly Part[]>> = {
  check: () => check,
  test: () => [
    ...check,
    onControlPlane(['control-plane']),
    onMachines('contract tests and a journey on machines', { files: first, short: true }),
  ],
  long: () => [long, onMachines('further tests on machines', { files: machineFiles.further, short: true })],
  release,
  matrix: (only) =>
    recorded(
      [onControlPlane(['control-plane-matrix'], 'a large cluster, and the trials of upgrades'), conformance],
      machineFiles.matrix,
      only,
    ),
  journey,
  proof,
};
