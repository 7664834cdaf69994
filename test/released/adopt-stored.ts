import { hostId } from '../../src/model/ids.ts';
import { vaultOptions } from '../../src/operations/open/ports.ts';
import { type AdoptionDeps, adoptWith } from '../../src/operations/unmanaged/adopt.ts';
import { backUpSurveyed } from '../../src/operations/unmanaged/backup.ts';
import { finishAdoption } from '../../src/operations/unmanaged/end-adoption.ts';
import { writeRecovered } from '../../src/vault/recover.ts';
import { putVault } from '../scenarios/adoption/adopted-as.ts';
import { editAsUsual, madeByHand, reachOf } from '../scenarios/adoption/by-hand.ts';
import { targetIn } from '../scenarios/sim/target.ts';
import { shapeOf } from '../scenarios/sim/world.ts';
import { filesIn, type StoredCluster, storedIn } from './stored-cluster.ts';

const never = new AbortController().signal;
const confirm = async () => true;

/** Runs `keelson adopt` and `keelson adopt --finish` in an empty directory, for a cluster that was made and edited by hand. */
export async function adoptStored(folder: string): Promise<StoredCluster> {
  const sim = await madeByHand(shapeOf('stacked-3+1', 'preinstalled'));
  await editAsUsual(sim);
  const stored = storedIn(folder, sim);
  const deps: AdoptionDeps = {
    reach: {
      ...reachOf(sim),
      targetOf: (address) => ({ id: hostId(address), address, user: 'root', port: 22 }),
      hostKeys: async () => [],
    },
    open: async () => {
      const context = await sim.clock.outside(stored.open('cluster.yaml'));
      return { ...context, ports: { ...context.ports, ...stored.process(context).ports } };
    },
    writeVault: (context, vault) => {
      putVault(sim, vault);
      return sim.clock.outside(writeRecovered(vaultOptions(context), vault));
    },
    backUp: backUpSurveyed,
  };
  const files = filesIn(folder, 'cluster.yaml');
  // The clients keep the simulation going while real files are written.
  sim.startClients();
  await sim.clock.drive(adoptWith(deps, files, { name: 'lab', confirm, signal: never }));
  await using context = await stored.open('cluster.yaml');
  await using target = targetIn(stored.process(context), context.subject);
  await sim.clock.drive(finishAdoption(target, { file: files.file, confirm, signals: { cancel: never, stop: never } }));
  sim.stopClients();
  return stored;
}
