import { ensureBundle } from '../../lab/bundle/index.ts';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { accessIn } from '../../test/e2e/api-client.ts';
import { type ApiLoad, startApiLoad } from '../../test/e2e/api-load.ts';
import { machinesOf, parts } from '../contenders/cluster.ts';
import { type Release, type UpgradeContender, upgradeContenders } from '../contenders/upgrade.ts';
import { measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, CaseResult, Suite } from './types.ts';

/**
 * Measures how three control planes and a worker get the next minor version of Kubernetes, each time on new machines, while a reader and a writer use the API's
 * endpoint. Only `ms` and `residentMiB` include the preparation, which brings binaries and images to the machines.
 */
export const upgradeSuite: Suite = {
  name: 'upgrade',
  content: 'cluster',
  run: async (bench) => {
    const old = await ensureBundle({
      content: 'cluster',
      kubernetesVersion: olderKubernetesVersion,
      progress: bench.say,
    });
    const from = { version: olderKubernetesVersion, bundle: old.dir };
    const cases = upgradeContenders(bench.keelsonVersion).map((contender) => ({
      name: contender.name,
      run: () => upgraded(contender, from, bench),
    }));
    // A round takes twenty minutes, beside which a cold cache is nothing.
    await runRounds('upgrade', cases, bench, Math.ceil(bench.rounds / 4), 1);
  },
};

const TIMEOUT_MS = 1_800_000;

async function upgraded(contender: UpgradeContender, from: Release, bench: Bench): Promise<CaseResult> {
  const to = { version: bench.kubernetesVersion, bundle: bench.bundle };
  const { bare } = contender;
  await using site = await createSite({
    ...bench,
    bundle: from.bundle,
    name: 'bench',
    machines: machinesOf('stacked'),
    etcdDisks: parts.stacked.controlPlanes,
    bare,
  });
  const found = contender.found(site, from);
  mustSucceed(
    await measure(found, { name: 'found', signal: bench.signal, timeoutMs: TIMEOUT_MS }),
    found.argv.join(' '),
  );
  const limits = { signal: bench.signal, timeoutMs: TIMEOUT_MS, resident: true };
  const prepared = await measured(contender.prepare(site, to), site, limits);
  // Files that were brought in advance have reached the disk by the time of a real upgrade.
  for (const machine of site.machines) await machine.exec(['sync', '-f', '/var/lib']);
  const load = await startApiLoad(accessIn(await onFirst(site, 'cat', '/etc/kubernetes/admin.conf')), {
    name: 'upgrade',
  });
  try {
    await settle(site.lab.name);
    load.begin();
    const command = contender.upgrade(site, to);
    const result = await measured(command, site, limits, ({ startedAt }) => gapsOf(load, startedAt * 1000));
    await checkVersions(site, to.version);
    return bothParts(prepared, result);
  } finally {
    await load.stop();
  }
}

function bothParts(prepared: CaseResult, rest: CaseResult): CaseResult {
  const { ms = 0, residentMiB = 0, readGapMs = 0, writeGapMs = 0 } = rest.metrics;
  return {
    metrics: {
      ...rest.metrics,
      ms: (prepared.metrics.ms ?? 0) + ms,
      afterPrepareMs: ms,
      residentMiB: Math.max(prepared.metrics.residentMiB ?? 0, residentMiB),
    },
    quiet: prepared.quiet.disturbed ? prepared.quiet : rest.quiet,
    summary: `prepared in ${prepared.summary}; then ${rest.summary}, gaps: reads ${readGapMs} ms, writes ${writeGapMs} ms`,
  };
}

/** Returns the longest gaps, and how long after the start of the upgrade each began. */
function gapsOf(load: ApiLoad, startedAtMs: number): Readonly<Record<string, number>> {
  if (load.wrong.length > 0) throw new Error(`the API gave wrong answers: ${load.wrong.join('; ')}`);
  const { reads, writes } = load.longest();
  const at = load.longestAt();
  return {
    readGapMs: Math.round(reads),
    writeGapMs: Math.round(writes),
    readGapAtMs: Math.round(at.reads - startedAtMs),
    writeGapAtMs: Math.round(at.writes - startedAtMs),
  };
}

/** Throws unless every node is Ready, and has the version. */
async function checkVersions(site: Site, version: string): Promise<void> {
  const nodes = await onFirst(
    site,
    'kubectl',
    '--kubeconfig=/etc/kubernetes/admin.conf',
    'get',
    'nodes',
    '--no-headers',
  );
  const right = nodes.split('\n').filter((line) => / Ready /.test(line) && line.trim().endsWith(version));
  if (right.length !== site.machines.length) throw new Error(`not all nodes are Ready with ${version}\n${nodes}`);
}

async function onFirst(site: Site, program: string, ...args: readonly string[]): Promise<string> {
  return (await site.lab.machine('cp-0').exec([program, ...args])).stdout;
}
