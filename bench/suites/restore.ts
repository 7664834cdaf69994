import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiClient, accessIn, apiClient } from '../../test/e2e/api-client.ts';
import { installCommit, PREVIOUS } from '../contenders/baseline.ts';
import { machinesOf } from '../contenders/cluster.ts';
import { type RestoreContender, restoreContenders } from '../contenders/restore.ts';
import { type MeasuredCommand, measure, mustSucceed } from '../lib/measured.ts';
import { createSite } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, CaseResult, Suite } from './types.ts';

/** Measures how three control planes and a worker get the data of a backup, each time on new machines. */
export const restoreSuite: Suite = {
  name: 'restore',
  content: 'cluster',
  run: async (bench) => {
    await installCommit(PREVIOUS.commit);
    const cases = restoreContenders(bench.keelsonVersion, bench.kubernetesVersion).map((contender) => ({
      name: contender.name,
      run: () => restored(contender, bench),
    }));
    await runRounds('restore', cases, bench, Math.ceil(bench.rounds / 2), 1);
  },
};

const TIMEOUT_MS = 600_000;
const PAUSE_MS = 250;
/** This ConfigMap is deleted after the backup, so only the restored data has it. */
const WITNESS = 'in-the-backup';

async function restored(contender: RestoreContender, bench: Bench): Promise<CaseResult> {
  await using site = await createSite({ ...bench, name: 'bench', machines: machinesOf('stacked') });
  const limits = { signal: bench.signal, timeoutMs: TIMEOUT_MS };
  const run = async (command: MeasuredCommand) =>
    mustSucceed(await measure(command, { ...limits, name: 'before' }), command.argv.join(' '));
  await run(contender.create(site));
  const first = site.lab.machine('cp-0');
  const client = apiClient(accessIn(await first.readFile('/etc/kubernetes/admin.conf')), { label: 'restore' });
  const ended = new AbortController();
  try {
    const kubectl = (...args: string[]) => first.exec(['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', ...args]);
    await kubectl('create', 'configmap', WITNESS, '--from-literal=value=kept');
    await run(contender.backUp(site));
    await kubectl('delete', 'configmap', WITNESS);
    const seen = witnessSeen(client, ended.signal);
    const result = await measured(contender.restore(site), site, limits, async ({ startedAt }) => {
      const at = await Promise.race([seen, sleep(10_000, null, { ref: false })]);
      if (at === null) throw new Error(`${contender.name} has ended, but the API does not have the backup’s data`);
      return { answersMs: at - startedAt * 1000 };
    });
    const { answersMs = 0 } = result.metrics;
    return { ...result, summary: `${result.summary}, the API after ${(answersMs / 1000).toFixed(1)} s` };
  } finally {
    ended.abort();
    client.close();
  }
}

/** Returns when the cluster's endpoint first gives the witness, in milliseconds since 1970; null if `signal` ends the wait. */
async function witnessSeen(client: ApiClient, signal: AbortSignal): Promise<number | null> {
  for (; !signal.aborted; await sleep(PAUSE_MS))
    if ((await client.read(WITNESS).catch(() => null)) !== null) return Date.now();
  return null;
}
