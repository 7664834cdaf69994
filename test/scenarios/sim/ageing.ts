import { runBackupTimers } from '../../../src/testing/sim/backup-job.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimFile, SimMachine } from '../../../src/testing/sim/machine.ts';
import { endOf } from './kubeadm-certs.ts';

const DAY_MS = 86_400_000;
/** Certificates are renewed when they have less time left than this. */
const RENEWED_DAYS = 60;

/** Lets days pass while no operator does anything. `atLast` is what the machines do by themselves in the last night. */
export async function age(sim: SimCluster, days: number, atLast?: () => Promise<void>): Promise<void> {
  sim.stopClients();
  await sim.clock.advance(1_000);
  await sim.clock.advance(days * DAY_MS);
  sim.note(`${days} days later`);
  await atLast?.();
  const now = sim.clock.now().getTime();
  // In the simulation a certificate is good as long as its text is that of a pair.
  for (const machine of sim.machines.values())
    for (const [path, { content }] of certificatesOn(machine))
      if (endOf(content) <= now) machine.alter(path, { content: `${content}\n` });
  sim.etcd.settle();
  runBackupTimers(sim);
  sim.startClients();
}

/** Finds certificates that have ended, or end so soon that they had to be renewed. */
export function oldCertificates(sim: SimCluster): string[] {
  return endingWithin(sim, RENEWED_DAYS).map((where) => `the certificate in ${where} was not renewed`);
}

export function endedCertificates(sim: SimCluster): string[] {
  return endingWithin(sim, 0).map((where) => `the certificate in ${where} has ended`);
}

function endingWithin(sim: SimCluster, days: number): string[] {
  const latest = sim.clock.now().getTime() + days * DAY_MS;
  return [...sim.machines.values()]
    .filter(({ id }) => sim.lists(id))
    .flatMap((machine) =>
      certificatesOn(machine)
        .filter(([, { content }]) => endOf(content) <= latest)
        .map(([path]) => `${path} on ${machine.id}`),
    );
}

function certificatesOn({ files }: SimMachine): [string, SimFile][] {
  return [...files].filter(([path]) => /^\/etc\/kubernetes\/.*\.(?:crt|conf)$/.test(path));
}
