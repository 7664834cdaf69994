import { installCommit, PREVIOUS } from '../contenders/baseline.ts';
import { type ClusterContender, clusterContenders, machinesOf, type Topology } from '../contenders/cluster.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, CaseResult, Suite } from './types.ts';

/** Measures how machines with their software and images become a highly available Kubernetes cluster, each time on new machines. */
export const clusterSuites: readonly Suite[] = (['stacked', 'external'] as const).map((topology) => ({
  name: topology,
  content: 'cluster',
  run: async (bench) => {
    await installCommit(PREVIOUS.commit);
    const cases = clusterContenders(bench.keelsonVersion, bench.kubernetesVersion).map((contender) => ({
      name: contender.name,
      run: () => onFreshMachines(contender, topology, bench),
    }));
    // Half of the rounds: each run takes a minute and a half, and kubeadm's waiting times differ little from one to the next.
    // Each run has new machines and an empty home directory, so a warm-up would leave nothing for it.
    await runRounds(topology, cases, bench, Math.ceil(bench.rounds / 2), 1);
  },
}));

/** The time limit of a run, far above what either contender takes. A hung join is ended and recorded as failed. */
const TIMEOUT_MS = 600_000;

async function onFreshMachines(contender: ClusterContender, topology: Topology, bench: Bench): Promise<CaseResult> {
  await using site = await createSite({ ...bench, name: 'bench', machines: machinesOf(topology) });
  const command = contender.prepare(site, topology);
  await settle(site.lab.name);
  const result = await measured(command, site, { signal: bench.signal, timeoutMs: TIMEOUT_MS });
  await checkOutcome(site, topology);
  return result;
}

/** Throws unless all nodes are there and Ready. */
async function checkOutcome(site: Site, topology: Topology): Promise<void> {
  const first = site.lab.machine('cp-0');
  const argv = ['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', 'get', 'nodes', '--no-headers'] as const;
  const { stdout } = await first.exec(argv);
  const ready = stdout.split('\n').filter((line) => / Ready /.test(line)).length;
  const wanted = machinesOf(topology).filter((name) => !name.startsWith('etcd')).length;
  if (ready !== wanted) throw new Error(`${ready} of ${wanted} nodes are Ready\n${stdout}`);
}
