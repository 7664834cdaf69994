/** Files with this suffix run in `make test-release`, and not in CI. */
export const OF_A_RELEASE = '.release.e2e.test.ts';
/** Files with this suffix need further versions of Kubernetes or another kernel. They run in `make test-matrix`. */
export const OF_THE_MATRIX = '.matrix.e2e.test.ts';

/** Rough minutes on two quiet CPUs. They give the order of files, their time limits and the parts of a release, and need not be exact. */
const MINUTES: Readonly<Record<string, number>> = {
  'test/e2e/upgrade-faults.release.e2e.test.ts': 25,
  'test/distributions/stand-ins.release.e2e.test.ts': 30,
  'test/e2e/cilium.release.e2e.test.ts': 25,
  'test/e2e/cilium.matrix.e2e.test.ts': 25,
  'test/e2e/endpoint-added.release.e2e.test.ts': 12,
  'test/e2e/endpoint-added.matrix.e2e.test.ts': 12,
  'test/e2e/first-application.release.e2e.test.ts': 12,
  'test/e2e/power-cut-later.release.e2e.test.ts': 10,
  'test/e2e/own-kernel.matrix.e2e.test.ts': 60,
  'test/e2e/newest-version.matrix.e2e.test.ts': 15,
  'test/e2e/adopt-old.matrix.e2e.test.ts': 15,
  'test/e2e/upgrade-path.matrix.e2e.test.ts': 22,
  'test/e2e/etcd-version.matrix.e2e.test.ts': 15,
  'test/journeys/released-version.release.e2e.test.ts': 28,
  'test/e2e/upgrade-ha.release.e2e.test.ts': 15,
  'test/journeys/upgrade.e2e.test.ts': 13,
  'test/journeys/tutorials.release.e2e.test.ts': 20,
  'test/journeys/installation.release.e2e.test.ts': 10,
  'test/journeys/relocation.release.e2e.test.ts': 12,
  'test/journeys/dead-ends.release.e2e.test.ts': 24,
  'test/journeys/trial.release.e2e.test.ts': 30,
  'test/journeys/zones.release.e2e.test.ts': 30,
  'test/journeys/kubespray.release.e2e.test.ts': 35,
  'test/journeys/adoption.e2e.test.ts': 15,
  'test/journeys/external.e2e.test.ts': 7,
  'test/e2e/adopt-shapes.release.e2e.test.ts': 30,
  'test/journeys/incidents.release.e2e.test.ts': 45,
  'test/journeys/maintenance.release.e2e.test.ts': 40,
  'test/journeys/control-planes.release.e2e.test.ts': 31,
  'test/journeys/outages.release.e2e.test.ts': 19,
  'test/journeys/pod-network.release.e2e.test.ts': 9,
  'test/journeys/settings.release.e2e.test.ts': 15,
  'test/journeys/balancers.release.e2e.test.ts': 16,
  'test/journeys/keys.release.e2e.test.ts': 41,
  'test/journeys/nodes.release.e2e.test.ts': 36,
  'test/journeys/etcd.release.e2e.test.ts': 25,
  'test/journeys/etcd-maintenance.release.e2e.test.ts': 7,
  'test/journeys/etcd-losses.release.e2e.test.ts': 8,
  'test/journeys/etcd-set.release.e2e.test.ts': 25,
  'test/journeys/ten-years.release.e2e.test.ts': 123,
  'test/journeys/real-kernel.release.e2e.test.ts': 19,
  'lab/cgroup-v2.release.e2e.test.ts': 17,
  'test/journeys/stacked.e2e.test.ts': 35,
  'test/journeys/upgrade-steered.release.e2e.test.ts': 12,
  'test/e2e/upgrade-external.release.e2e.test.ts': 12,
  'test/e2e/release.release.e2e.test.ts': 6,
  'test/e2e/backup-targets.release.e2e.test.ts': 12,
  'test/e2e/packages-etcd.release.e2e.test.ts': 4,
  'test/e2e/secrets.e2e.test.ts': 2,
  'test/contract/handlers.e2e.test.ts': 2,
  'src/host/machines.release.e2e.test.ts': 2,
  'test/e2e/stolen-keys.release.e2e.test.ts': 18,
  'test/e2e/stacked-killed.release.e2e.test.ts': 15,
  'test/e2e/variants.release.e2e.test.ts': 2,
  'test/contract/etcd-starts.release.e2e.test.ts': 4,
  'test/e2e/hosts-away.release.e2e.test.ts': 7,
  'test/contract/uutils.release.e2e.test.ts': 12,
  'test/e2e/killed.release.e2e.test.ts': 8,
};

const minutesOf = (file: string): number => MINUTES[file] ?? (file.endsWith(OF_A_RELEASE) ? 5 : 1);

/** Returns the minutes after which a file hangs, also on a slow computer. */
export const limitOf = (file: string): number => Math.max(30, 3 * minutesOf(file));

/** The long ones first, so that at the end nobody waits for one. */
export function longestFirst(files: readonly string[]): string[] {
  return files.toSorted((a, b) => minutesOf(b) - minutesOf(a) || (a < b ? -1 : 1));
}

/** `part` of `parts` that take about as long as one another; from 1. */
export function partOf(files: readonly string[], part: number, parts: number): string[] {
  const all = Array.from({ length: parts }, () => ({ minutes: 0, files: [] as string[] }));
  for (const file of longestFirst(files)) {
    const least = all.reduce((a, b) => (b.minutes < a.minutes ? b : a));
    least.minutes += minutesOf(file);
    least.files.push(file);
  }
  return all[part - 1]?.files ?? [];
}
