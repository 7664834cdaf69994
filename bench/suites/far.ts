import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installBaseline } from '../contenders/baseline.ts';
import { configOf, machinesOf } from '../contenders/cluster.ts';
import { keelsonCommand, writeClusterFile } from '../contenders/keelson.ts';
import { cleanEnvironment } from '../contenders/types.ts';
import { type MeasuredCommand, measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { SLOW_API_PORT, SLOW_PORT, slowLink } from '../lib/slow-link.ts';
import { libraryPlan, parseLibraryPlan } from './library-plan.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Suite } from './types.ts';

/** The fields of the guide to production, and backups. No API server needs the issuer to start. */
const PRODUCTION = {
  access: { login: { issuer: 'https://127.0.0.1:5556', client: 'kubernetes' }, admins: ['group:platform', 'oncall'] },
  namespaces: [{ name: 'shop', editors: ['group:shop'], podSecurity: 'baseline', quota: { cpu: 40, memory: '160Gi' } }],
  hardening: 'cis',
  encryption: { resources: ['secrets'] },
  audit: { space: '5Gi' },
  monitoring: { readers: ['monitoring/prometheus-k8s'] },
  addons: ['metrics-server'],
  backup: { schedule: '0 0 1 1 *', to: [{ kind: 'folder', path: '/srv/backups' }] },
};

/** Measures how long it takes, over a slow link, to find out that three control planes and a worker need no change. */
export const farSuite: Suite = {
  name: 'far',
  content: 'cluster',
  run: async (bench) => {
    await using site = await createSite({ ...bench, name: 'bench', machines: machinesOf('stacked') });
    await using _link = await slowLink(site);
    const { spec, ...head } = configOf(site, 'stacked', bench.kubernetesVersion);
    const config = { ...head, spec: { ...spec, ...PRODUCTION, ssh: { ...spec.ssh, port: SLOW_PORT } } };
    writeClusterFile(site, config);
    for (const machine of site.machines)
      await machine.exec(['sh', '-ec', 'mkdir -p /srv/backups; mount -t tmpfs none /srv/backups']);
    const limits = { name: 'apply', signal: bench.signal, timeoutMs: 900_000 };
    for (const words of ['hosts trust --accept-new-keys', 'apply --yes'])
      mustSucceed(await measure(keelsonCommand(site, words.split(' ')), limits), `keelson ${words}`);
    const baseline = await installBaseline(site);
    await settle(site.lab.name);
    const [plan, byHand] = [
      keelsonCommand(site, ['plan', '--detailed-exitcode']),
      await lookByHand(site, bench.bundle),
    ];
    const cases = [
      { name: 'keelson-plan', run: () => measured(plan, site, bench) },
      { name: 'keelson-library', run: () => measured(libraryPlan(site), site, bench, parseLibraryPlan) },
      { name: 'kubectl-and-ssh', run: () => measured(byHand, site, bench) },
      { name: 'baseline-plan', run: () => measured(baseline(['plan', '--detailed-exitcode']), site, bench) },
      { name: 'keelson-status', run: () => measured(keelsonCommand(site, ['status']), site, bench) },
      { name: 'baseline-status', run: () => measured(baseline(['status']), site, bench) },
    ];
    await runRounds('far', cases, bench);
  },
};

/** Returns the command that lists nodes and pods, and then logs in to one machine. */
async function lookByHand(site: Site, bundle: string): Promise<MeasuredCommand> {
  const first = site.lab.machine('cp-0');
  writeFileSync(join(site.folder, 'admin.conf'), await first.readFile('/etc/kubernetes/admin.conf'), { mode: 0o600 });
  const list = `kubectl --kubeconfig admin.conf --server https://${first.address}:${SLOW_API_PORT} get nodes,pods -A`;
  const login = `ssh -F ssh_config -p ${SLOW_PORT} cp-0 true`;
  return {
    argv: ['sh', '-ec', `${list}; ${login}`],
    cwd: site.folder,
    env: cleanEnvironment(site, join(bundle, 'files')),
  };
}
