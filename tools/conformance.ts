import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { cacheDir, ensureBundle, type ReadyBundle } from '../lab/bundle/index.ts';
import { defaultKubernetesVersion, olderKubernetesVersion, releaseOf } from '../lab/bundle/versions.ts';
import { describeError } from '../lab/errors.ts';
import { createJudgedCluster } from '../test/conformance/cluster.ts';
import { writeTestImages } from '../test/conformance/images.ts';
import { ensureTestPrograms } from '../test/conformance/programs.ts';
import { runSuite, SUITES, type SuiteRun, type Verdict } from '../test/conformance/suites.ts';
import { imagesOf } from '../test/e2e/registry-server.ts';
import { describeMissing, prepareLabComputer } from './lib/lab-computer.ts';
import { Interrupted } from './lib/run-command.ts';
import { say } from './test/terminal.ts';

// `make conformance` runs kubeadm's end-to-end tests and Kubernetes' conformance tests on a cluster that keelson makes.

const { values } = parseArgs({ options: { aged: { type: 'boolean', default: false }, focus: { type: 'string' } } });
const reports = join(cacheDir(), 'conformance');

async function judge(bundle: ReadyBundle, work: string): Promise<readonly Verdict[]> {
  if (values.aged) await ensureBundle({ content: 'cluster', kubernetesVersion: olderKubernetesVersion, progress: say });
  const release = releaseOf(defaultKubernetesVersion);
  const programs = await ensureTestPrograms(release, say);
  const ofKubeadm = imagesOf(bundle).filter(({ name }) => /\/(pause|etcd):/.test(name));
  const images = [...ofKubeadm, ...(await writeTestImages(work, release, programs, say))];
  await using cluster = await createJudgedCluster(images, values.aged, say);
  // kubeadm's tests expect a bootstrap token, and keelson leaves none.
  await cluster.machine('cp-0').exec(['kubeadm', 'token', 'create']);
  const kubeconfig = join(work, 'kubeconfig');
  await cluster.keelsonEnds(0, ['kubeconfig', '--out', kubeconfig]);
  const kubectl = join(bundle.dir, bundle.manifest.files.find(({ name }) => name === 'kubectl')?.path ?? '');
  const run: SuiteRun = { programs, kubeconfig, kubectl, reports, focus: values.focus };
  await mkdir(reports, { recursive: true });
  const verdicts: Verdict[] = [];
  for (const suite of SUITES) verdicts.push(await runSuite(suite, run));
  return verdicts;
}

function summarise(verdicts: readonly Verdict[]): number {
  for (const [n, { program, exceptions }] of SUITES.entries()) {
    say(`\n${program}: ${verdicts[n]?.passed} passed`);
    for (const name of verdicts[n]?.failed ?? []) say(`  ${name}`);
    for (const [name, cause] of Object.entries(exceptions)) say(`  not run: ${name}, because ${cause}`);
  }
  const passed = verdicts.reduce((sum, verdict) => sum + verdict.passed, 0);
  const failed = verdicts.flatMap((verdict) => verdict.failed).length;
  say(`\nThe log of each test is in ${reports}.\n${passed} passed, ${failed} failed`);
  return passed > 0 && failed === 0 ? 0 : 1;
}

async function main(work: string): Promise<number> {
  const computer = await prepareLabComputer(say, 'cluster');
  if (computer.is === 'ready') return summarise(await judge(computer.bundle, work));
  say(['Lab machines cannot run here:', ...describeMissing(computer.missing)].join('\n'));
  return 1;
}

const work = await mkdtemp(join(tmpdir(), 'keelson-conformance-'));
try {
  process.exitCode = await main(work);
} catch (error) {
  say(error instanceof Interrupted ? '\ninterrupted' : describeError(error));
  process.exitCode = error instanceof Interrupted ? error.exitCode : 1;
} finally {
  await rm(work, { recursive: true, force: true });
}
