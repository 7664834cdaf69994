import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../tools/lib/run-command.ts';
import type { Programs } from './programs.ts';

export interface Suite {
  readonly program: 'e2e_kubeadm.test' | 'e2e.test';
  /** The tests that count, as a filter of Ginkgo's labels. */
  readonly labels: string;
  readonly atOnce: number;
  /** The tests that are not run: a part of each name, and the cause. */
  readonly exceptions: Readonly<Record<string, string>>;
}

export const SUITES: readonly Suite[] = [
  {
    program: 'e2e_kubeadm.test',
    labels: '',
    // Several of these tests change the ConfigMap cluster-info.
    atOnce: 1,
    exceptions: {
      '[copy-certs]': 'keelson keeps the Secret kubeadm-certs only while a control plane joins',
      'dual-stack': 'the cluster has only IPv4',
    },
  },
  // Most tests wait for the cluster, so more of them run at once than there are CPUs.
  { program: 'e2e.test', labels: 'Conformance', atOnce: 8, exceptions: {} },
];

export interface SuiteRun {
  readonly programs: Programs;
  readonly kubeconfig: string;
  readonly kubectl: string;
  /** The directory for Ginkgo's report, which has the log of each test. */
  readonly reports: string;
  /** A regular expression that chooses tests by name. */
  readonly focus: string | undefined;
}

export interface Verdict {
  readonly passed: number;
  /** The names of the tests that failed, or that Kubernetes skipped by itself. */
  readonly failed: readonly string[];
}

/** Runs a suite, and shows its progress. Ginkgo runs serial tests alone, after the others. */
export async function runSuite(suite: Suite, run: SuiteRun): Promise<Verdict> {
  const report = `${suite.program}.json`;
  const path = join(run.reports, report);
  await rm(path, { force: true });
  const ginkgo = [
    `--procs=${suite.atOnce}`,
    '--timeout=6h',
    '--silence-skips',
    ...(process.stdout.isTTY ? [] : ['--no-color']),
    `--label-filter=${suite.labels}`,
    `--output-dir=${run.reports}`,
    `--json-report=${report}`,
    ...(run.focus === undefined ? [] : [`--focus=${run.focus}`]),
    ...Object.keys(suite.exceptions).map((name) => `--skip=${name.replace(/[^\w ]/g, '\\$&')}`),
  ];
  const flags = ['--provider=skeleton', `--kubeconfig=${run.kubeconfig}`, `--kubectl-path=${run.kubectl}`];
  const argv = [run.programs.ginkgo, ...ginkgo, run.programs[suite.program], '--', ...flags];
  const { code } = await runCommand(argv, { cwd: run.reports, show: true });
  const text = await readFile(path, 'utf8').catch(() => '[]');
  const verdict = verdictOf(JSON.parse(text) as readonly GinkgoReport[]);
  if (code === 0 || verdict.failed.length > 0) return verdict;
  return { ...verdict, failed: [`${suite.program} ended with ${code}`] };
}

interface GinkgoReport {
  readonly SpecReports: readonly SpecReport[] | null;
}

interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  readonly LeafNodeType: string;
  readonly LeafNodeText: string;
  readonly State: string;
  /** A test that has skipped itself has this, too. One that a filter has left out has none. */
  readonly Failure?: object;
}

function verdictOf(reports: readonly GinkgoReport[]): Verdict {
  const specs = reports.flatMap(({ SpecReports }) => SpecReports ?? []);
  const nameOf = (spec: SpecReport): string =>
    [...(spec.ContainerHierarchyTexts ?? []), spec.LeafNodeText || spec.LeafNodeType].join(' ');
  return {
    passed: specs.filter(({ LeafNodeType, State }) => LeafNodeType === 'It' && State === 'passed').length,
    failed: specs.filter(({ Failure }) => Failure !== undefined).map((spec) => `${spec.State}: ${nameOf(spec)}`),
  };
}
