import { join } from 'node:path';
import { createProcesses } from '../../test/control-plane/processes.ts';
import { startApiServer } from '../../test/control-plane/servers.ts';
import { cleanEnvironment } from '../contenders/types.ts';
import { LARGE_READS } from '../lib/fleets.ts';
import { fillCluster } from '../lib/large-cluster.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import { asLaunched } from './library-plan.ts';
import { measuredAlone } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Suite } from './types.ts';

/** `NODES=50 make bench ARGS='--only large --results /tmp/large'` tries the suite out. */
const NODES = Number(process.env.NODES ?? 1_000);
const PODS = 100 * NODES;

/** Measures what keelson reads from the API of a large cluster. The cluster has a real API server, but no machines. */
export const largeSuite: Suite = {
  name: 'large',
  content: 'cluster',
  run: async (bench) => {
    const processes = createProcesses();
    try {
      const servers = await startApiServer(processes);
      bench.say(`large: creating ${NODES} nodes and ${PODS} pods`);
      await fillCluster(servers, NODES, PODS, bench.signal).finally(servers.api.close);
      const script = join(import.meta.dirname, '../read-large.ts');
      const commands: Record<string, MeasuredCommand['argv']> = {
        'kubectl-get': ['sh', '-c', 'exec kubectl --kubeconfig admin.conf get nodes,pods -A -o json >/dev/null'],
      };
      for (const what of LARGE_READS)
        commands[`keelson-${what}`] = [
          process.execPath,
          ...asLaunched,
          script,
          what,
          `${servers.port}`,
          `${NODES}`,
          `${PODS}`,
        ];
      const env = cleanEnvironment({ home: processes.dir }, join(bench.bundle, 'files'));
      const limits = { signal: bench.signal, timeoutMs: 900_000 };
      const cases = Object.entries(commands).map(([name, argv]) => ({
        name,
        run: () => measuredAlone({ argv, cwd: processes.dir, env }, limits, processes.cpuSeconds),
      }));
      // kubectl takes minutes, so there is no warm-up.
      await runRounds('large', cases, bench, Math.ceil(bench.rounds / 4), 1);
    } finally {
      await processes.stop();
    }
  },
};
