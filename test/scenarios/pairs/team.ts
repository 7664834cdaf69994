import { keyWords } from '../../../src/desired/key-rotation.ts';
import { follows } from '../../../src/ports/vault-versions.ts';
import type { VaultStore } from '../../../src/testing/sim/vault.ts';
import type { Life } from '../life/life.ts';
import { releaseLock } from '../sim/commands.ts';
import type { Shape } from '../sim/world.ts';
import { subjectOf } from '../sim/world.ts';

export const OTHER_DESK = 'desk-2';

/** Lets the work of a killed command end, and releases its lock. */
export async function afterKill({ sim }: Life): Promise<void> {
  await sim.clock.advance(60_000);
  await sim.clock.drive(releaseLock(sim, OTHER_DESK));
}

/** Returns the certificate or key that `keelson rotate NAME` replaces. */
function keyOf({ ca, clusterKeys, encryption }: VaultStore, name: string): unknown {
  if (name === 'etcd-ca') return ca?.certificate;
  if (name === 'encryption-key') return [...(encryption?.keys.keys() ?? [])].join();
  return [...clusterKeys].find(([own]) => keyWords[own] === name)?.[1].public;
}

/** Checks that a command has replaced its keys, if it is a rotation. */
export function checkRotated({ sim }: Life, [command, name = '']: readonly string[], before: VaultStore): void {
  if (command !== 'rotate') return;
  const { vault } = sim;
  if (vault.rotation || vault.keyRotation || keyOf(vault, name) === keyOf(before, name))
    sim.violate('comes-to-its-end', `${name} is not replaced`);
}

/** Checks that the cluster has the first operator's cluster.yaml, and a vault that comes after the last one that they have stored. */
export function checkKept({ sim, shape }: Life, wanted: Shape, { version: theirs }: VaultStore): void {
  if (subjectOf(shape).configDigest !== subjectOf(wanted).configDigest)
    sim.violate('no-dead-end', 'the advice leads to a cluster.yaml without the change');
  const { version } = sim.vault;
  if (theirs !== undefined && version !== theirs && (version === undefined || !follows(version, theirs)))
    sim.violate('keys-stored', `the vault does not come after version ${theirs.mark.serial}, which a majority had`);
}
