import { expect } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { fetchVault } from '../../../src/operations/vault/fetch.ts';
import { markLine } from '../../../src/ports/vault-versions.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { simVaultCache } from '../../../src/testing/sim/vault-cache.ts';
import { apply, planOf } from './apply.ts';
import { type Shape, subjectOf } from './world.ts';

/** Fetches the newest vault, as a command does before it chooses its machines. */
export async function fetchNewest(sim: SimCluster): Promise<void> {
  const { ports, exit } = sim.process();
  await sim.clock.drive(fetchVault(ports, sim.options.config.metadata.name, undefined, new AbortController().signal));
  exit();
}

/** Expects that `apply` only stores the recovered vault on the machines, and that nothing is left to do then. */
export async function expectOnlyStored(sim: SimCluster, shape: Shape, subject = subjectOf(shape)): Promise<void> {
  expect(await planOf(sim, shape, undefined, subject)).toMatchObject({ plan: { steps: [{ kind: 'vault-stored' }] } });
  expect(await sim.clock.drive(apply(sim.process(), shape, { subject }))).toEqual({ is: 'done' });
  expect(await planOf(sim, shape, undefined, subject)).toMatchObject({ plan: { steps: [] } });
}

/** Makes a test's edit of the vault part of the newest version, as if the last run had written it. */
export async function asStored(sim: SimCluster): Promise<void> {
  const { mark } = sim.vault.version ?? {};
  if (mark === undefined) throw new Error('the vault has no serial');
  const cache = simVaultCache(sim);
  const version = await cache.seal({ ...mark, serial: mark.serial + 1 }, []);
  await cache.stored(version);
  for (const machine of sim.machines.values()) {
    if (!machine.files.has(paths.vaultCopy)) continue;
    machine.alter(paths.vaultCopy, { content: version.text });
    machine.alter(paths.vaultSerial, { content: `${markLine(version.mark)}\n` });
  }
}
