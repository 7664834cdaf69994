import { ansibleContender } from '../contenders/ansible.ts';
import { installCommit, PREVIOUS } from '../contenders/baseline.ts';
import { keelsonContender, keelsons } from '../contenders/keelson.ts';
import { shellContender } from '../contenders/shell.ts';
import type { Contender } from '../contenders/types.ts';
import { createMeter } from '../lib/cgroup.ts';
import { type Prober, startProber } from '../lib/prober.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, CaseResult, Suite } from './types.ts';

/** Measures several ways in which three machines with their software and images become an etcd, each time on new machines. */
export const installSuite: Suite = {
  name: 'install',
  run: async (bench) => {
    await installCommit(PREVIOUS.commit);
    const cases = contendersOf(bench).map((contender) => ({
      name: contender.name,
      run: () => onFreshMachines(contender, bench),
    }));
    await runRounds('install', cases, bench);
  },
};

export function contendersOf(
  bench: Pick<Bench, 'ansible' | 'kubernetesVersion' | 'keelsonVersion'>,
): readonly Contender[] {
  const { ansible, kubernetesVersion, keelsonVersion } = bench;
  return [
    shellContender('shell-serial', kubernetesVersion),
    shellContender('shell-parallel', kubernetesVersion),
    shellContender('shell-parallel-ecdsa', kubernetesVersion),
    ...(ansible.is === 'there' ? [ansibleContender(ansible, kubernetesVersion)] : []),
    ...keelsons(keelsonVersion).map((keelson) => keelsonContender(keelson, kubernetesVersion)),
  ];
}

async function onFreshMachines(contender: Contender, bench: Bench): Promise<CaseResult> {
  await using site = await createSite({ ...bench, name: 'bench' });
  const command = await contender.prepare(site);
  await settle(site.lab.name);
  const observer = await createMeter('observer');
  const probers: Prober[] = [];
  try {
    for (const { name } of site.machines) probers.push(await startProber(site.lab.name, name, observer));
    const limits = { signal: bench.signal, probesCpu: observer.cpuSeconds };
    const result = await measured(command, site, limits, async (ran, firstConnect) => {
      if (firstConnect === undefined) throw new Error(`${contender.name}: no machine saw a connection`);
      const healthyAt = Math.max(...(await Promise.all(probers.map((prober) => withDeadline(prober)))));
      return {
        healthyMs: (healthyAt - ran.startedAt) * 1000,
        healthyFromConnectMs: (healthyAt - firstConnect) * 1000,
        endMs: ran.ms,
      };
    });
    await checkOutcome(site);
    const { healthyMs = 0, endMs = 0 } = result.metrics;
    return { ...result, summary: `healthy after ${seconds(healthyMs)}, end after ${seconds(endMs)}` };
  } finally {
    for (const prober of probers) prober.stop();
    await observer.remove();
  }
}

const HEALTHY_TIMEOUT_MS = 60_000;

/** Waits until a member is healthy, but not for ever: a contender may end before its members are healthy. */
async function withDeadline(prober: Prober): Promise<number> {
  const timer = setTimeout(prober.stop, HEALTHY_TIMEOUT_MS);
  try {
    return await prober.healthyAt;
  } finally {
    clearTimeout(timer);
  }
}

/** Throws unless each machine's certificates are for that machine, and no machine but the first has the CA's key. */
async function checkOutcome(site: Site): Promise<void> {
  for (const [index, machine] of site.machines.entries()) {
    const script = `cd /etc/kubernetes/pki && find . -type f | wc -l && ls etcd/ca.key 2>/dev/null
for name in server peer; do openssl x509 -in etcd/$name.crt -noout -checkip ${machine.address}; done`;
    const { stdout } = await machine.exec(['sh', '-c', script]);
    const files = Number(stdout.split('\n')[0]);
    const matches = stdout.match(/does match certificate/g)?.length;
    const hasKey = stdout.includes('ca.key');
    if (matches === 2 && files === (hasKey ? 10 : 9) && (index === 0 || !hasKey)) continue;
    throw new Error(`${machine.name} is not as the procedure wants it\n${stdout}`);
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}
