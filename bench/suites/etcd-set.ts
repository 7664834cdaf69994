import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeVolumes, prepareForEtcdSets } from '../../lab/etcd-set-nodes.ts';
import { writeNodesConfig } from '../contenders/cluster.ts';
import { type Kubectl, type SetContender, setContenders } from '../contenders/etcd-set.ts';
import { keelsonCommand, trustHosts } from '../contenders/keelson.ts';
import { measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, CaseResult, Suite } from './types.ts';

const NODES = ['cp-0', 'worker-0', 'worker-1'];
const TIMEOUT_MS = 300_000;
/** For so long the cluster's DNS remembers that a name was not there. The members before have asked for one another until they were gone. */
const FORGOTTEN_MS = 30_000;

/** Measures how an etcd of three pods comes to be on a Kubernetes cluster, each time on empty volumes. */
export const etcdSetSuite: Suite = {
  name: 'statefulset',
  content: 'cluster',
  run: async (bench) => {
    bench.say('statefulset: three machines become a Kubernetes cluster');
    await using site = await createSite({ ...bench, name: 'bench', machines: NODES });
    writeNodesConfig(site, bench.kubernetesVersion);
    trustHosts(site);
    const made = await measure(keelsonCommand(site, ['apply', '--yes']), { name: 'nodes', signal: bench.signal });
    mustSucceed(made, 'keelson apply');
    await prepareForEtcdSets(site.machines, 'cp-0');
    const kubeconfig = join(site.folder, 'kubeconfig');
    writeFileSync(kubeconfig, await site.lab.machine('cp-0').readFile('/etc/kubernetes/admin.conf'), { mode: 0o600 });
    const kubectl = { folder: join(bench.bundle, 'files'), kubeconfig };
    const cases = setContenders(bench.keelsonVersion).map((contender) => ({
      name: contender.name,
      run: () => onEmptyVolumes(contender, site, kubectl, bench),
    }));
    await runRounds('statefulset', cases, bench, Math.ceil(bench.rounds / 2));
  },
};

async function onEmptyVolumes(
  contender: SetContender,
  site: Site,
  kubectl: Kubectl,
  bench: Bench,
): Promise<CaseResult> {
  const command = contender.prepare(site, kubectl);
  await sleep(FORGOTTEN_MS, undefined, { signal: bench.signal });
  await settle(site.lab.name);
  try {
    return await measured(command, site, { signal: bench.signal, timeoutMs: TIMEOUT_MS });
  } finally {
    const removed = await measure(contender.remove(site, kubectl), { name: 'removal', signal: bench.signal });
    mustSucceed(removed, 'the removal');
    await freeVolumes(site.machines, 'cp-0');
  }
}
