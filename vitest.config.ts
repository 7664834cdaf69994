import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { linuxOnly } from './tools/test/linux-only.ts';

const tests = '{src,lab,test,bench,tools}/**/*.test.ts';
/** Need machines. */
const endToEnd = '**/*.e2e.test.ts';
/** Try thousands of cases, and are for `make test-long`. */
const long = '**/*.long.test.ts';

/** Need a real control plane, but no machines. */
const controlPlane = 'test/control-plane/**/*.test.ts';
const ofRelease = 'test/control-plane/**/*.release.test.ts';
const ofMatrix = 'test/control-plane/**/*.matrix.test.ts';

/** Start many real processes, or wait for real time limits. `make test-long` runs them. */
const slow = [
  'src/host/{backup-job,remote-shell,transfer,write-host}.test.ts',
  'src/kube/faults.test.ts',
  'src/render/backup-run.test.ts',
  'src/vault/{rotation,vault}.test.ts',
];

/** Those that put others in the place of modules: whoever has loaded a module before would keep the one that it got. */
const mocking = globSync(tests, { cwd: import.meta.dirname }).filter((file) =>
  readFileSync(new URL(file, import.meta.url), 'utf8').includes('vi.mock('),
);
const replacing = mocking.filter((file) => !/\.(?:e2e|long)\.test\.ts$/.test(file));
/** The long ones among them. Those in test/scenarios/defaults replace modules through their shared fixture. */
const longReplacing = [
  ...mocking.filter((file) => file.endsWith('.long.test.ts')),
  'test/scenarios/defaults/*.long.test.ts',
];

const needLinux = process.platform === 'linux' ? [] : [...linuxOnly];

/** `expect.poll` gives up after one second by default, which a busy computer may need for a single process. */
const patient = { poll: { timeout: 30_000 } };

/** No test without machines may send SSH to the addresses of its fixtures. */
const env = { PATH: `${import.meta.dirname}/test/loopback-ssh:${process.env.PATH}` };

// By default one processor is left to vitest itself, which hardly works; of two that is half. There is one worker more, because some tests wait for time limits.
// The time limits only end tests that hang: a computer in the cloud can be many times slower for a while.
const fast = {
  maxWorkers: availableParallelism() + 1,
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: patient,
  env,
};

// Each file starts a control plane of its own. Its cases mostly wait for controllers, so many can run at once.
const onControlPlane = {
  ...fast,
  maxWorkers: 2,
  maxConcurrency: 20,
  globalSetup: 'test/control-plane/build-programs.ts',
  expect: { poll: { timeout: 90_000, interval: 200 } },
};

// `fast*` is what `make check` runs; `long` needs no machine either; `e2e` runs on lab machines, one file at a time, because the machines share
// this computer's processors.
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          ...fast,
          name: 'fast',
          include: [tests],
          exclude: [endToEnd, long, controlPlane, '**/node_modules/**', ...replacing, ...slow, ...needLinux],
          // Loading every module anew for each file would take a tenth of the time. What modules remember (certificates, founded
          // clusters of the simulation) follows from what they were asked.
          isolate: false,
        },
      },
      { test: { ...fast, name: 'slow', include: slow, isolate: false } },
      { test: { ...fast, name: 'fast-alone', include: replacing, exclude: needLinux } },
      {
        test: {
          ...fast,
          name: 'long',
          include: [long],
          exclude: ['**/node_modules/**', ...longReplacing],
          isolate: false,
          testTimeout: 1_200_000,
          hookTimeout: 1_200_000,
        },
      },
      { test: { ...fast, name: 'long-alone', include: longReplacing, testTimeout: 1_200_000, hookTimeout: 1_200_000 } },
      { test: { ...onControlPlane, name: 'control-plane', include: [controlPlane], exclude: [ofRelease, ofMatrix] } },
      { test: { ...onControlPlane, name: 'control-plane-release', include: [ofRelease] } },
      { test: { ...onControlPlane, name: 'control-plane-matrix', include: [ofMatrix] } },
      {
        test: {
          name: 'e2e',
          include: ['lab/**/*.e2e.test.ts', 'src/**/*.e2e.test.ts', 'test/**/*.e2e.test.ts'],
          fileParallelism: false,
          maxWorkers: 1,
          testTimeout: 600_000,
          hookTimeout: 600_000,
          expect: patient,
        },
      },
    ],
  },
});
