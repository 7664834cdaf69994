import type { RecoveryPlan } from '../../../src/operations/recover/plan.ts';
import { makeNewVault, type RecoveryReport } from '../../../src/operations/recover/recover.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { signersIn } from '../../../src/ports/key-rotation.ts';
import { authoritiesIn } from '../../../src/ports/rotation.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import type { VaultRemains } from '../../../src/vault/recover.ts';
import { type Shape, subjectOf } from './world.ts';

const nothing: VaultRemains = {
  identity: null,
  inventory: null,
  etcdCa: null,
  joining: [],
  told: null,
  backupAccess: new Map(),
};

export interface Recovering {
  subject?: Subject;
  remains?: Partial<VaultRemains>;
  except?: readonly string[];
  confirm?: (plan: RecoveryPlan) => boolean;
}

/** Recovers the vault as the command does. */
export async function recover(
  sim: SimCluster,
  shape: Shape,
  { subject = subjectOf(shape), remains = {}, except = [], confirm = () => true }: Recovering = {},
): Promise<RecoveryReport | 'nothing-lost' | null> {
  const process = sim.process();
  const vault = {
    folder: '.keelson/lab',
    remains: () => Promise.resolve({ ...nothing, ...remains }),
    write: async ({ etcdCa: { certificate, key }, rotation, ...contents }: Parameters<Writes>[0]) => {
      const ca = key === null ? null : { certificate, key };
      sim.vault = { ...emptyVault(), ...contents, ca: rotation === undefined ? ca : authoritiesIn(rotation).signs };
      if (rotation !== undefined) sim.vault.rotation = rotation;
      const { keyRotation, clusterKeys } = contents;
      if (keyRotation !== undefined) sim.vault.clusterKeys = new Map([...clusterKeys, ...signersIn(keyRotation)]);
      return { identityMade: null, setAside: null };
    },
  };
  const request = {
    except,
    confirm: async (plan: RecoveryPlan) => confirm(plan),
    signal: new AbortController().signal,
  };
  try {
    return await sim.clock.drive(makeNewVault({ subject, ports: process.ports, operator: process, vault }, request));
  } finally {
    process.exit();
  }
}
type Writes = Parameters<typeof makeNewVault>[0]['vault']['write'];
