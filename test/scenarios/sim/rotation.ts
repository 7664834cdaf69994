import { certificateFiles, etcdCa } from '../../../src/desired/certificates.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { chainsTo } from '../../../src/model/x509.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { IntentOf } from '../../../src/plan/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import type { ProcessOptions } from '../../../src/testing/sim/process.ts';
import { type Applied, apply } from './apply.ts';
import type { Shape } from './world.ts';

const HOURS = 12 * 3_600_000;

type Wanted = Omit<IntentOf<'rotate'>, 'kind'>;

/** Runs one pass of `keelson rotate`, by default of etcd's CA. */
export async function onePass(
  sim: SimCluster,
  shape: Shape,
  { cuts = [], onCall, desk, subject, ...wanted }: ProcessOptions & Wanted & { subject?: Subject } = {},
): Promise<Applied> {
  const intent = { kind: 'rotate', ...wanted } as const;
  const process = { cuts, ...(onCall === undefined ? {} : { onCall }), ...(desk === undefined ? {} : { desk }) };
  return sim.clock.drive(
    apply(sim.process(process), shape, { intent, ...(subject === undefined ? {} : { subject }) }),
    HOURS,
  );
}

/** Runs the command to its end: pass by pass, until the vault knows one CA again. */
export async function rotate(
  sim: SimCluster,
  shape: Shape,
  options: Wanted & { subject?: Subject } = {},
): Promise<Applied> {
  for (let pass = 0; pass < 6; pass += 1) {
    const applied = await onePass(sim, shape, options);
    if (applied.is !== 'done' || !(sim.vault.rotation || sim.vault.keyRotation)) return applied;
  }
  return { is: 'nothing-to-do' };
}

/** Returns what is wrong when all processes should trust only this CA, and use only its certificates. */
export function notOf(sim: SimCluster, ca: string): readonly string[] {
  const wrong: string[] = [];
  for (const { id, files } of sim.machines.values()) {
    const file = files.get(etcdCa.certPath);
    if (file !== undefined && file.content !== ca) wrong.push(`${id} has another CA`);
    for (const { certPath } of certificateFiles) {
      const pem = files.get(certPath)?.content;
      if (pem !== undefined && !chainsTo(pem, ca)) wrong.push(`another CA has signed ${certPath} on ${id}`);
    }
    if (sim.etcd.process(id) !== null && certificatesIn(sim.etcd.trustsOf(id)).join() !== ca)
      wrong.push(`etcd on ${id} trusts another CA`);
  }
  return [...wrong, ...checkMade(sim), ...sim.check()];
}
